/**
 * Brings a node into its cluster: carries out the steps of bootstrap-steps.ts, and writes down what they lead to before
 * anyone else hears of it.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import type { Disk } from "../../../ports/disk.js";
import type { Logger } from "../../../ports/logger.js";
import type { Greeting, Transport } from "../../../ports/transport.js";
import { encodeNoteFrame } from "../../protocol/peer-frames.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { Note } from "../cluster-view.js";
import { type Identity, writeIdentity } from "../identity.js";
import { type KnownMembers, writeKnownMembers } from "../known-members.js";
import { nextBootstrapStep } from "./bootstrap-steps.js";
import { hasLeftError, isSaidToBeMissing } from "./standing.js";

export interface BootstrapOptions {
  readonly identity: Identity;
  /** The founders, unless the node belongs to a cluster already. */
  readonly known: KnownMembers;
  readonly address: string;
  /** Used if this node is the one to name the cluster. */
  readonly freshClusterId: string;
  /** How long a node that is about to found a cluster listens for one that knows it. */
  readonly lookAroundMs: number;
}

export interface BootstrapParts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly transport: Transport;
  readonly logger: Logger;
}

const RETRY_MS = 200;
const REJOIN_AGAIN_MS = 2_000;
/** Questions. Who is no member any more gets no answer to them, and asks in another way. */
const UNANSWERED_MAX = 5;
const TELL_AFTER_MS = 3_000;

/** Of a node that has lost its disk, too. */
const removedError = (id: NodeId): MinikeyError =>
  new MinikeyError(
    "WRONG_CLUSTER",
    `${id} was removed from the cluster: started with --join in place of --cluster it enters it again`,
  );

export class Bootstrap {
  readonly #options: BootstrapOptions;
  readonly #parts: BootstrapParts;
  readonly #founders: readonly NodeId[];
  readonly #greetings = new Map<NodeId, Greeting>();
  readonly #formed: Promise<Identity>;
  #identity: Identity;
  #cancelTimer: CancelTimer | undefined;
  #isWriting = false;
  #asked = 0;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Which cluster each peer was of when it was asked: only such an answer is one. */
  readonly #askedOf = new Map<NodeId, string>();
  #toldMs: number;
  /** Until then this node founds no cluster of its own. */
  readonly #foundsFromMs: number;
  #resolve: (identity: Identity) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;

  constructor(options: BootstrapOptions, parts: BootstrapParts) {
    this.#options = options;
    this.#parts = parts;
    this.#identity = options.identity;
    this.#founders = options.known.members.map(({ id }) => id).sort();
    this.#toldMs = parts.clock.monotonicMs();
    this.#foundsFromMs = this.#toldMs + options.lookAroundMs;
    this.#formed = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // A node may be stopped before anyone waits for it.
    this.#formed.catch(() => undefined);
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Resolves once the node is a member. Rejects with `WRONG_CLUSTER`, or when the disk fails. */
  async run(): Promise<Identity> {
    this.#cancelTimer = this.#parts.clock.every(RETRY_MS, () => this.#advance());
    this.#advance();
    try {
      return await this.#formed;
    } finally {
      this.#cancelTimer();
    }
  }

  stop(): void {
    this.#reject(nodeStopping());
  }

  onGreeting(greeting: Greeting): void {
    this.#greetings.set(greeting.nodeId, greeting);
    this.#advance();
  }

  onDown(peer: NodeId): void {
    this.#greetings.delete(peer);
    this.#askedOf.delete(peer);
  }

  /** The cluster has given a disk of this node a new incarnation: this one's, unless another was lost before. */
  onRejoined(from: NodeId, { disk, memberNumber, incarnation }: Extract<Note, { kind: "rejoined" }>): void {
    const giver = this.#greetings.get(from);
    if (this.#identity.stage !== "fresh" || this.#isWriting || disk !== this.#identity.disk) return;
    if (giver?.stage !== "formed" || giver.clusterId !== this.#askedOf.get(from)) return;
    this.#become({
      ...this.#identity,
      clusterId: giver.clusterId,
      memberNumber,
      incarnation,
      stage: "formed",
    });
  }

  onRefused(from: NodeId, { disk, reason }: Extract<Note, { kind: "rejoin-refused" }>): void {
    if (this.#identity.stage !== "fresh" || disk !== this.#identity.disk) return;
    this.#parts.logger.warn("the cluster does not take this node back", { via: from, reason });
  }

  /**
   * Founders that have all lost their disks are started as they always were, and so is a node that began alone. Clients must
   * not find them empty and write to them: nodes that have joined since look for them, and are heard first.
   */
  #mayFound(): boolean {
    const member = [...this.#greetings.values()].find(({ stage }) => stage === "formed");
    if (member !== undefined) this.#reject(isMissed(this.#identity, member, this.#founders.length > 1));
    return member === undefined && this.#parts.clock.monotonicMs() >= this.#foundsFromMs;
  }

  #advance(): void {
    if (this.#isWriting) return;
    const identity = this.#identity;
    const step = nextBootstrapStep(identity, this.#founders, this.#greetings, this.#options.freshClusterId);
    switch (step.step) {
      case "done":
        this.#resolve(identity);
        break;
      case "become": {
        // Whoever follows the first has heard of a cluster that is being founded.
        const isFirst = this.#founders[0] === identity.nodeId;
        if (isFirst && identity.stage === "fresh" && !this.#mayFound()) return;
        const memberNumber = this.#founders.indexOf(identity.nodeId) + 1;
        const { clusterId, stage } = step;
        this.#become({ ...identity, clusterId, stage, memberNumber, incarnation: 1 });
        break;
      }
      case "rejoin":
        this.#askToRejoin(step.via);
        break;
      case "disagree":
        this.#tellDisagreement(step.peers);
        break;
      case "wait":
        this.#tellWaiting(step.missing);
    }
  }

  #become(identity: Identity): void {
    this.#isWriting = true;
    this.#write(identity).then(
      () => {
        this.#isWriting = false;
        this.#identity = identity;
        this.#parts.transport.updateGreeting(greetingOf(identity, this.#options.address));
        this.#advance();
      },
      (error: unknown) => this.#reject(error),
    );
  }

  async #write(identity: Identity): Promise<void> {
    const { disk } = this.#parts;
    // A member finds the others without being told again.
    if (identity.stage === "formed") await writeKnownMembers(disk, identity.clusterId, this.#options.known);
    await writeIdentity(disk, identity);
  }

  #askToRejoin(via: readonly NodeId[]): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#askedMs < REJOIN_AGAIN_MS) return;
    const peer = via[this.#asked % via.length];
    this.#asked += 1;
    const note: Note = { kind: "rejoin", disk: this.#identity.disk };
    if (!this.#parts.transport.send(peer, encodeNoteFrame(JSON.stringify(note)))) return;
    this.#askedMs = nowMs;
    this.#askedOf.set(peer, this.#greetings.get(peer)?.clusterId ?? "");
    this.#parts.logger.warn(
      this.#asked <= UNANSWERED_MAX
        ? "the data directory is empty, but the cluster knows this node: joining again with a new disk"
        : "the cluster does not answer this node: it has no majority, or has removed the node since; then start it " +
            "with --join in place of --cluster",
      { via: peer },
    );
    if (this.#asked > UNANSWERED_MAX) {
      this.#askWhetherRemoved(peer).catch((error: unknown) => this.#reject(error));
    }
  }

  /** A founder is in every map of its cluster until it is removed, however old that map is. */
  async #askWhetherRemoved(peer: NodeId): Promise<void> {
    const { nodeId, clusterId: home } = this.#identity;
    const address = this.#options.known.members.find(({ id }) => id === peer)?.address ?? "";
    const askedOf = this.#askedOf.get(peer);
    if (address === "" || askedOf === undefined) return;
    const isMissing = await isSaidToBeMissing(this.#parts.transport, address, askedOf, nodeId);
    // It may have been given a place meanwhile.
    if (!isMissing || this.#isWriting || this.#identity.stage !== "fresh") return;
    this.#reject(home === "" ? removedError(nodeId) : hasLeftError(nodeId));
  }

  #tellDisagreement(peers: readonly NodeId[]): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#toldMs < TELL_AFTER_MS) return;
    this.#toldMs = nowMs;
    this.#parts.logger.error(
      "waiting: the other nodes are of different clusters, or were started with another --cluster than this one",
      { peers: peers.join(", "), cluster: this.#founders.join(", ") },
    );
  }

  #tellWaiting(missing: readonly NodeId[]): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#toldMs < TELL_AFTER_MS) return;
    this.#toldMs = nowMs;
    this.#parts.logger.info("waiting for the other nodes: a new cluster starts when all of them are up", {
      missing: missing.join(", "),
    });
  }
}

const isMissed = (
  { nodeId: self }: Identity,
  { nodeId: member, address }: Greeting,
  isOneOfSeveral: boolean,
): MinikeyError =>
  new MinikeyError(
    "WRONG_CLUSTER",
    `the data directory is empty, but ${member} at ${address} belongs to a cluster with a node ${self}: ` +
      `start with --id ${self} --join ${address}${isOneOfSeveral ? " in place of --cluster" : ""} to go back to it`,
  );

export function greetingOf(identity: Identity, address: string): Greeting {
  const { nodeId, incarnation, clusterId, stage } = identity;
  return { nodeId, incarnation, clusterId, stage, address };
}
