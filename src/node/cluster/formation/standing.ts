/**
 * Whether this node still belongs to its cluster, and whom it will look for at its next start.
 *
 * A member that was removed while it was away, or that the others have let go of before they could tell it, hears of no
 * leader any more. It then asks the others, one after the other, and ends when one says that it has left.
 *
 * Members that were given up with a majority (recovery.ts) may come back together, and still elect each other. So whoever has
 * a leader asks, too, from time to time: those whom it does not hear.
 */
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, META_GROUP, type NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Disk } from "../../../ports/disk.js";
import type { Logger } from "../../../ports/logger.js";
import type { Transport } from "../../../ports/transport.js";
import type { ClusterView } from "../cluster-view.js";
import type { Identity } from "../identity.js";
import { type KnownMember, type KnownMembers, writeKnownMembers } from "../known-members.js";
import { type ClusterMap, foundersIn } from "../map/cluster-map.js";
import { hasLeft } from "../map/members.js";
import type { MapReconciler } from "../map-reconciler.js";
import { type ClusterQuestion, parseAnswer } from "../questions.js";
import { addressesIn } from "./admission.js";

export interface StandingParts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly transport: Pick<Transport, "ask" | "isUp">;
  readonly view: Pick<ClusterView, "stateOf">;
  readonly known: KnownMembers;
  /** This node's own. */
  readonly identity: () => Identity;
  /** As this node follows it. */
  readonly reconciler: Pick<MapReconciler, "map">;
  readonly leaderOf: (group: GroupId) => NodeId | undefined;
  readonly onFatal: (error: unknown) => void;
}

/** An election is over by then. */
const LEADERLESS_MS = 2_000;
const ASK_AGAIN_MS = 1_000;
const ASK_SILENT_MS = 10_000;
const GOODBYE_MS = 500;

export class Standing {
  readonly #parts: StandingParts;
  /** As they were written down last, or read. */
  #known: KnownMembers;
  /** What was looked at last. */
  #map: ClusterMap | undefined;
  #ledMs: number;
  #writing: Promise<void> = Promise.resolve();
  #asked = 0;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StandingParts) {
    this.#parts = parts;
    this.#known = parts.known;
    this.#ledMs = parts.clock.monotonicMs();
  }

  /** Resolves when nothing is being written down. */
  get settled(): Promise<void> {
    return this.#writing;
  }

  /** From time to time. */
  run(): void {
    const { clock, identity, onFatal } = this.#parts;
    const map = this.#parts.reconciler.map;
    if (map !== this.#map && map.epoch > 0) {
      const { memberNumber, nodeId } = identity();
      // Whoever asked for it by this node has a moment to hear that it is done.
      if (hasLeft(map, memberNumber)) clock.after(GOODBYE_MS, () => onFatal(hasLeftError(nodeId)));
      else this.#remember(map);
    }
    this.#map = map;
    const nowMs = clock.monotonicMs();
    const isLed = this.#isLed;
    if (isLed) this.#ledMs = nowMs;
    else if (nowMs - this.#ledMs < LEADERLESS_MS) return;
    if (nowMs - this.#askedMs < (isLed ? ASK_SILENT_MS : ASK_AGAIN_MS)) return;
    const { view } = this.#parts;
    const asked = this.#others.filter(({ id }) => !isLed || view.stateOf(id) === "inactive");
    if (asked.length === 0) return;
    this.#askedMs = nowMs;
    this.#ask(asked).catch(this.#parts.onFatal);
  }

  get #others(): readonly KnownMember[] {
    const { memberNumber } = this.#parts.identity();
    return this.#known.members.filter(({ number, address }) => number !== memberNumber && address !== "");
  }

  /** Whether the metadata group has a leader that this node can hear. */
  get #isLed(): boolean {
    const { identity, leaderOf, transport } = this.#parts;
    const leader = leaderOf(META_GROUP);
    return leader !== undefined && (leader === identity().nodeId || transport.isUp(leader));
  }

  #remember(map: ClusterMap): void {
    const { disk, identity, logger } = this.#parts;
    // Whoever came back without its data has been told the founders by a person, who may be wrong.
    const known = { founders: foundersIn(map), members: addressesIn(map) };
    if (JSON.stringify(known) === JSON.stringify(this.#known)) return;
    this.#known = known;
    // One after the other: all are written through the same temporary file.
    this.#writing = this.#writing
      .then(async () => await writeKnownMembers(disk, identity().clusterId, known))
      .catch((error: unknown) => {
        // What the file said before leads to the cluster as well, as long as one of those is there.
        logger.warn("cannot write down where the other nodes are", { reason: String(error) });
      });
  }

  async #ask(others: readonly KnownMember[]): Promise<void> {
    const { identity, onFatal, transport } = this.#parts;
    const { clusterId, memberNumber, nodeId } = identity();
    const { address } = others[this.#asked % others.length];
    this.#asked += 1;
    if (await isSaidToHaveLeft(transport, address, clusterId, memberNumber)) onFatal(hasLeftError(nodeId));
  }
}

/** Whether a node at `address` knows that the member has left the cluster. False, too, when nobody answers there. */
export async function isSaidToHaveLeft(
  transport: Pick<Transport, "ask">,
  address: string,
  clusterId: string,
  memberNumber: number,
): Promise<boolean> {
  const question: ClusterQuestion = { ask: "standing", clusterId, number: memberNumber };
  const answers = await transport.ask(address, JSON.stringify(question));
  return answers.some((answer) => {
    const parsed = answer.isReached ? parseAnswer(answer.text) : undefined;
    return parsed?.answer === "standing" && parsed.hasLeft;
  });
}

/** Whether a node of that cluster at `address` knows its members, and none of the name. Its map may be an old one. */
export async function isSaidToBeMissing(
  transport: Pick<Transport, "ask">,
  address: string,
  clusterId: string,
  id: NodeId,
): Promise<boolean> {
  const question: ClusterQuestion = { ask: "members" };
  const answers = await transport.ask(address, JSON.stringify(question));
  return answers.some((answer) => {
    const parsed = answer.isReached ? parseAnswer(answer.text) : undefined;
    if (parsed?.answer !== "members" || parsed.clusterId !== clusterId) return false;
    return parsed.known.members.every((member) => member.id !== id);
  });
}

/** The node cannot tell whether its replicas were moved before it was removed. */
export const hasLeftError = (id: string): MinikeyError =>
  new MinikeyError(
    "WRONG_CLUSTER",
    `${id} was removed from the cluster: if that was by \`minikey node recover\` or with --force, its data directory may ` +
      "hold the last copy of some keys, so keep it until you know that none is missing; " +
      "with an empty directory it can join again",
  );
