/**
 * Sees to it that the cluster map binds this node's key to its place, with a proof that it has the secret, and that
 * connections go by what the map says. The member that completes the proofs writes down that nobody is let in
 * without the secret any more.
 *
 * The map is written as a whole: replicas of it on nodes of earlier releases keep what they do not know.
 */
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { MemberKey, PeerTrust } from "../../ports/peer-trust.js";
import type { SecretStatus } from "../protocol/database.js";
import { SECRETS } from "../replication/log-versions.js";
import type { ClusterMap, Member } from "./map/cluster-map.js";
import type { MapReconciler } from "./map-reconciler.js";

const AGAIN_MS = 1_000;
/** Of a member's lost disks. */
const KEYS_MAX = 8;

export interface MemberKeysParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly trust: PeerTrust;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
  /** This node's own. */
  readonly incarnation: () => number;
}

export class MemberKeys {
  readonly #parts: MemberKeysParts;
  /** What was looked at last. */
  #map: ClusterMap | undefined;
  #secretId = "";
  /** The map lacks something that this node can write. */
  #isWanting = false;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: MemberKeysParts) {
    this.#parts = parts;
  }

  /** From time to time. */
  run(): void {
    const { clock, logger, reconciler, trust } = this.#parts;
    const { map } = reconciler;
    if (map.epoch === 0) return;
    if (map !== this.#map) trust.follow(map);
    if (map !== this.#map || trust.secretId !== this.#secretId) {
      this.#map = map;
      this.#secretId = trust.secretId;
      this.#isWanting = this.#complete(map) !== map;
    }
    const nowMs = clock.monotonicMs();
    if (!this.#isWanting || nowMs - this.#askedMs < AGAIN_MS) return;
    this.#askedMs = nowMs;
    reconciler.editor
      .update((newest) => this.#complete(newest))
      .catch((error: unknown) => {
        logger.debug("the map could not be given this node's key yet", { error: String(error) });
      });
  }

  /** Which secret the cluster has, and who has not proved the newest one that this node knows. */
  status(): SecretStatus {
    const { reconciler, trust } = this.#parts;
    const { members, nextSecret, secretId } = reconciler.map;
    const missing = members.filter((member) => !hasProved(member, trust)).map(({ id }) => id);
    return { secretId, isChanging: nextSecret !== undefined, missing };
  }

  /** Resolves when all members are about to take the next secret. Rejects with `MinikeyError`. */
  async change(sealed: string): Promise<void> {
    const { reconciler, trust } = this.#parts;
    if (!trust.canOpen(sealed)) {
      throw new MinikeyError("BAD_REQUEST", "the new secret is not sealed with this cluster's secret");
    }
    await reconciler.editor.update((map) => {
      if (map.nextSecret === sealed) return map;
      if (map.secretId === undefined) {
        throw new MinikeyError("CONFLICT", "not all nodes have the cluster's first secret yet");
      }
      if (map.nextSecret !== undefined) {
        throw new MinikeyError("CONFLICT", "the cluster's secret is being changed already");
      }
      return { ...map, nextSecret: sealed };
    });
  }

  #complete(map: ClusterMap): ClusterMap {
    const { self, trust, incarnation } = this.#parts;
    return withProofs(map, self, incarnation(), trust);
  }
}

/** Throws `UNSUPPORTED` where there is none. */
export function requireSecret(keys: MemberKeys | undefined): MemberKeys {
  if (keys !== undefined) return keys;
  throw new MinikeyError("UNSUPPORTED", "this node has no secret: it was started without one, or is alone");
}

/** The map with the key of `self`, and the secret once all have proved it; the same map when that is what it says. */
export function withProofs(
  map: ClusterMap,
  self: NodeId,
  incarnation: number,
  trust: Pick<PeerTrust, "key" | "secretId" | "proofOf">,
): ClusterMap {
  const own: MemberKey = { incarnation, key: trust.key, proof: trust.proofOf(self, incarnation, trust.key) };
  const isRight = (member: Member): boolean => {
    const [latest] = member.keys ?? [];
    return latest?.key === own.key && latest.proof === own.proof;
  };
  const lacks = (member: Member): boolean =>
    member.id === self && member.incarnation === incarnation && !isRight(member);
  const members = map.members.some(lacks)
    ? map.members.map((member) => (lacks(member) ? withKey(member, own) : member))
    : map.members;
  // Nodes of version 0.1.0 know none, and may still come back.
  const isTooEarly = (map.formatsMax ?? SECRETS) < SECRETS;
  const isProved = !isTooEarly && members.every((member) => hasProved(member, trust));
  const secretId = isProved ? trust.secretId : map.secretId;
  if (members === map.members && secretId === map.secretId) return map;
  const { nextSecret, ...rest } = map;
  const isChanging = nextSecret !== undefined && secretId === map.secretId;
  return {
    ...rest,
    members,
    ...(secretId === undefined ? {} : { secretId }),
    ...(isChanging ? { nextSecret } : {}),
  };
}

/** Whether the member's key comes with a proof of the newest secret. */
function hasProved({ id, incarnation, keys = [] }: Member, trust: Pick<PeerTrust, "proofOf">): boolean {
  const current = keys.find((one) => one.incarnation === incarnation);
  return current !== undefined && current.proof === trust.proofOf(id, incarnation, current.key);
}

function withKey(member: Member, own: MemberKey): Member {
  const before = (member.keys ?? []).filter(({ incarnation }) => incarnation !== own.incarnation);
  return { ...member, keys: [own, ...before].slice(0, KEYS_MAX) };
}
