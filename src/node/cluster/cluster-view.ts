/**
 * What a node knows of the others beside the map: who leads what, how far replicas are, who is heard from.
 * Told by every node to every other twice a second; for routing and waiting where this node has no replica, for
 * `status`, for spreading leaders, and for the checks before a disk is given up. No promise to a client rests on it.
 */
import { type GroupId, groupId, type NodeId, type ReplicaId, replicaId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { ClockNews } from "../replication/cluster-time.js";
import type { Groups } from "../replication/groups.js";
import type { HomeNews } from "../replication/homes.js";
import { LOG_VERSION, type VersionNews } from "../replication/log-versions.js";
import { ListeningTime } from "./listening-time.js";
import { FilledReplicas, type FillNews } from "./map/filled-replicas.js";
import { Sizes } from "./sizes.js";

/** How a leader sees one of its groups. */
export interface LedGroup {
  readonly term: number;
  readonly commit: number;
  /** Match index by replica. */
  readonly matches: ReadonlyMap<ReplicaId, number>;
  /** Those of them that have a vote. */
  readonly voters: readonly ReplicaId[];
}

export type Election = readonly [group: GroupId, term: number];

export interface Report extends FillNews, HomeNews, ClockNews, VersionNews {
  readonly kind: "report";
  /** [group, term, commit, [replica, match, …]] for each group that the sender leads. */
  readonly led: readonly (readonly [number, number, number, readonly number[]])[];
  /** Replicas of these groups that have no vote: [group, replica, …]. Left out by version 0.1.0. */
  readonly learners?: readonly (readonly number[])[];
  /** [group, term] for each election that the sender's replica is in, with a majority heard. Left out when there is none. */
  readonly electing?: readonly Election[];
  /** The sender's wall clock, in milliseconds since 1970. */
  readonly wallMs: number;
  /** The sender is too slow to lead (replication/slow-score.ts). */
  readonly slow?: boolean;
  /** The sender is about to stop. */
  readonly leaving?: boolean;
  /** Its keyspaces in memory are at their limit (memory-limit.ts). Left out otherwise, and by version 0.1.0. */
  readonly memoryFull?: boolean;
  /** What the sender keeps to, as `LogVersions` has it. Left out by version 0.1.0. */
  readonly logVersion?: number;
  /** What it could write, where that is more. */
  readonly logVersionKnown?: number;
  /** Then also of the map that has it keep to less. */
  readonly mapEpoch?: number;
  /** It takes the heartbeats of many groups in one frame. Left out by version 0.1.0. */
  readonly sharesHeartbeats?: boolean;
  /** It can be told of channels and messages. Left out by earlier versions. */
  readonly knowsPubSub?: boolean;
  /** The version of `notify-keyspace-events` that it has applied. Left out while that was never set. */
  readonly notifyVersion?: number;
  /** `[group, bytes, …]` of some of its replicas. Left out by version 0.1.0. */
  readonly sizes?: readonly number[];
  /** On its disk. Left out where nobody can tell. */
  readonly freeBytes?: number | undefined;
}

interface Known extends LedGroup {
  readonly leader: NodeId;
  readonly reportedMs: number;
}

/** Not heard from for so long, a node is suspect, and then inactive. */
export interface Silences {
  /** Left out: 2 s. */
  readonly suspectAfterMs?: number | undefined;
  /** Left out: 5 s. */
  readonly inactiveAfterMs?: number | undefined;
}

const SUSPECT_AFTER_MS = 2_000;
const INACTIVE_AFTER_MS = 5_000;
/** A leader that has said so no longer ago is one still. */
const LEADS_FOR_MS = 1_500;

export class ClusterView {
  readonly sizes = new Sizes();
  readonly filled = new FilledReplicas();
  readonly #clock: Clock;
  readonly #silences: Silences;
  /** Read with each report, this node's own too. */
  readonly #listened: ListeningTime;
  readonly #known = new Map<GroupId, Known>();
  readonly #heardMs = new Map<NodeId, number>();
  readonly #reportedMs = new Map<NodeId, number>();
  /** By their last reports. */
  readonly #slow = new Set<NodeId>();
  /** The same. */
  readonly #leaving = new Set<NodeId>();
  /** The same. */
  readonly #full = new Set<NodeId>();
  /** The same: the terms of their elections. Only of nodes that are in any. */
  readonly #elections = new Map<NodeId, ReadonlyMap<GroupId, number>>();
  /** Whose connection broke, and who has not been heard since. */
  readonly #lost = new Set<NodeId>();

  constructor(clock: Clock, silences: Silences = {}) {
    this.#clock = clock;
    this.#silences = silences;
    this.#listened = new ListeningTime(clock);
  }

  /** The leader that was reported last, in the highest term. */
  leaderOf(group: GroupId): NodeId | undefined {
    return this.#known.get(group)?.leader;
  }

  /** The same, when it said so lately: then a majority of the group is with it. */
  presentLeaderOf(group: GroupId): NodeId | undefined {
    const known = this.#known.get(group);
    if (known === undefined || this.#clock.monotonicMs() - known.reportedMs > LEADS_FOR_MS) return undefined;
    return known.leader;
  }

  /** The leader that was reported last is not heard, or has since reported without the group. */
  hasLostLeader(group: GroupId): boolean {
    const known = this.#known.get(group);
    if (known === undefined) return false;
    return this.stateOf(known.leader) !== "active" || known.reportedMs !== this.#reportedMs.get(known.leader);
  }

  /** A node that is heard reports an election of the group, in a term after that of the last leader. */
  isElecting(group: GroupId): boolean {
    for (const [node, terms] of this.#elections) {
      const isLater = (terms.get(group) ?? 0) > (this.#known.get(group)?.term ?? 0);
      if (isLater && this.stateOf(node) === "active") return true;
    }
    return false;
  }

  /** The groups of which that is so. */
  electing(): GroupId[] {
    const reported = [...this.#elections.values()].flatMap((terms) => Array.from(terms.keys()));
    return reported.filter((group) => this.isElecting(group));
  }

  led(group: GroupId): LedGroup | undefined {
    return this.#known.get(group);
  }

  stateOf(node: NodeId): "active" | "suspect" | "inactive" {
    const heardMs = this.#heardMs.get(node);
    const silentMs = heardMs === undefined ? Number.POSITIVE_INFINITY : this.#listened.nowMs() - heardMs;
    const { suspectAfterMs = SUSPECT_AFTER_MS, inactiveAfterMs = INACTIVE_AFTER_MS } = this.#silences;
    if (silentMs < suspectAfterMs && !this.#lost.has(node)) return "active";
    return silentMs < inactiveAfterMs ? "suspect" : "inactive";
  }

  /** Those that are inactive. Also one that was never heard: it may have been down since long before this node's start. */
  away(members: readonly { readonly id: NodeId }[]): NodeId[] {
    return members.map(({ id }) => id).filter((id) => this.stateOf(id) === "inactive");
  }

  /** Those of `nodes` that are to lead nothing. None when too few others are left to gain anything by it. */
  tooSlow(nodes: readonly NodeId[]): ReadonlySet<NodeId> {
    const slow = nodes.filter((node) => this.#slow.has(node));
    return new Set(slow.length * 2 < nodes.length ? slow : []);
  }

  /** Nobody should hand anything to it: it is about to stop. */
  isLeaving(node: NodeId): boolean {
    return this.#leaving.has(node);
  }

  /** Those without memory for more data. One that is away holds up nobody. */
  fullNodes(): NodeId[] {
    return [...this.#full].filter((node) => this.stateOf(node) !== "inactive");
  }

  /** What this node tells the others. */
  report(
    groups: Groups,
    state: { isSlow: boolean; isLeaving: boolean; logVersion: number; mapEpoch: number },
  ): Report {
    const { isSlow, isLeaving, logVersion, mapEpoch } = state;
    const leading = [...groups.all()].filter((group) => group.isLeader);
    const led: Report["led"] = leading.map(({ id, core }) => {
      const { voters, learners } = core.configuration;
      const matches = [...voters, ...learners].flatMap((member) => [member, core.matchOf(member)]);
      return [id, core.term, core.commit, matches] as const;
    });
    const learners = leading
      .filter(({ core }) => core.configuration.learners.length > 0)
      .map(({ id, core }): readonly number[] => [id as number].concat(core.configuration.learners));
    const wallMs = this.#clock.wallMs();
    // Nodes that know of nothing else leave it no leaders either.
    const slow = isSlow || isLeaving ? { slow: true } : {};
    return {
      kind: "report",
      led,
      learners,
      wallMs,
      logVersion,
      ...(logVersion < LOG_VERSION ? { logVersionKnown: LOG_VERSION, mapEpoch } : {}),
      sharesHeartbeats: true,
      knowsPubSub: true,
      ...slow,
      ...(isLeaving ? { leaving: true } : {}),
    };
  }

  /** Takes in this node's own report too. Returns the groups that have another leader than was known. */
  onReport(from: NodeId, report: Report): readonly GroupId[] {
    const news: GroupId[] = [];
    const nowMs = this.#clock.monotonicMs();
    this.onHeard(from);
    this.#reportedMs.set(from, nowMs);
    this.sizes.onTold(from, report.sizes ?? [], report.freeBytes);
    this.filled.onTold(from, report);
    if (report.slow === true) this.#slow.add(from);
    else this.#slow.delete(from);
    if (report.leaving === true) this.#leaving.add(from);
    else this.#leaving.delete(from);
    if (report.memoryFull === true) this.#full.add(from);
    else this.#full.delete(from);
    if (report.electing === undefined) this.#elections.delete(from);
    else this.#elections.set(from, new Map(report.electing));
    const learners = new Map((report.learners ?? []).map(([group, ...replicas]) => [group, replicas]));
    for (const [group, term, commit, pairs] of report.led) {
      const known = this.#known.get(groupId(group));
      if (known !== undefined && known.term > term) continue;
      if (known?.term !== term || known.leader !== from) news.push(groupId(group));
      const matches = new Map<ReplicaId, number>();
      for (let i = 0; i + 1 < pairs.length; i += 2) matches.set(replicaId(pairs[i]), pairs[i + 1]);
      const voters = [...matches.keys()].filter((replica) => learners.get(group)?.includes(replica) !== true);
      this.#known.set(groupId(group), { leader: from, term, commit, matches, voters, reportedMs: nowMs });
    }
    return news;
  }

  onHeard(node: NodeId): void {
    this.#heardMs.set(node, this.#listened.nowMs());
    this.#lost.delete(node);
  }

  /** A process that ended is missed at once, one that hangs by its silence. */
  onLost(node: NodeId): void {
    this.#lost.add(node);
  }

  forget(group: GroupId): void {
    this.#known.delete(group);
    this.sizes.forget(group);
  }

  /** Whoever leads next may do so in an earlier term than these. */
  forgetLeaders(nodes: ReadonlySet<NodeId>): void {
    for (const [group, { leader }] of this.#known) if (nodes.has(leader)) this.#known.delete(group);
  }
}

/** What nodes tell each other that is rare. */
export type Note =
  | Report
  /** The connections of these nodes to the one that says so (congestion.ts). */
  | { readonly kind: "congested"; readonly senders: readonly NodeId[]; readonly isNarrow?: boolean }
  /** `rebuild`: the node still has its data, and throws it away only when the rest can do without. */
  | { readonly kind: "rejoin"; readonly disk: string; readonly rebuild?: boolean }
  /** The answer, for the disk that was asked for: the node may have lost another one meanwhile. */
  | {
      readonly kind: "rejoined";
      readonly disk: string;
      readonly memberNumber: number;
      readonly incarnation: number;
    }
  /** It cannot be, or not yet. */
  | { readonly kind: "rejoin-refused"; readonly disk: string; readonly reason: string }
  /** To a node with an earlier disk of its own: the cluster has gone on with another. */
  | { readonly kind: "replaced"; readonly incarnation: number };

/** Undefined for text that is no note that this version knows. */
export function parseNote(text: string): Note | undefined {
  const note = parseObject(text);
  switch (note?.["kind"]) {
    case "report":
      return isReport(note) ? (note as unknown as Report) : undefined;
    case "congested":
      return isListOf(note["senders"], (each) => typeof each === "string")
        ? (note as unknown as Note)
        : undefined;
    case "rejoin":
      return typeof note["disk"] === "string" ? (note as unknown as Note) : undefined;
    case "replaced":
      return isCount(note["incarnation"]) ? (note as unknown as Note) : undefined;
    case "rejoin-refused":
      return typeof note["disk"] === "string" && typeof note["reason"] === "string"
        ? (note as unknown as Note)
        : undefined;
    case "rejoined":
      return typeof note["disk"] === "string" && isCount(note["memberNumber"]) && isCount(note["incarnation"])
        ? (note as unknown as Note)
        : undefined;
    default:
      return undefined;
  }
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

const isNumber = (value: unknown): value is number => Number.isSafeInteger(value);
const isTime = (value: unknown): boolean => isNumber(value) && value >= 0;
const isCount = (value: unknown): boolean => isNumber(value) && value > 0 && value < 65_536;

function isListOf(value: unknown, isMember: (each: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isMember);
}

function isReport(note: Readonly<Record<string, unknown>>): boolean {
  const {
    led,
    learners = [],
    electing = [],
    wallMs,
    logVersion = 0,
    logVersionKnown = 0,
    logVersionUsable = 0,
    logVersionUsed = 0,
    mapEpoch = 0,
    notifyVersion = 0,
    sizes = [],
    freeBytes = 0,
    incarnation = 0,
    unfilled = [],
    asked = [],
    inTurns = [],
    homeOf = [],
    clocks = [],
  } = note as Partial<Record<keyof Report, unknown>>;
  const areLearners = isListOf(learners, (each) => isListOf(each, isNumber));
  return (
    isListOf(led, isLedGroup) &&
    areLearners &&
    isListOf(electing, isElection) &&
    isTime(wallMs) &&
    isTime(logVersion) &&
    isTime(logVersionKnown) &&
    isTime(logVersionUsable) &&
    isTime(logVersionUsed) &&
    isTime(mapEpoch) &&
    isTime(notifyVersion) &&
    isListOf(sizes, isTime) &&
    isTime(freeBytes) &&
    isTime(incarnation) &&
    isListOf(unfilled, isTime) &&
    isListOf(asked, isTime) &&
    isListOf(inTurns, isTime) &&
    isListOf(homeOf, isTime) &&
    isListOf(clocks, isRelayedClock)
  );
}

const isElection = (value: unknown): boolean =>
  Array.isArray(value) && value.length === 2 && value.every(isTime);

function isRelayedClock(value: unknown): boolean {
  if (!Array.isArray(value) || value.length !== 3) return false;
  const [node, wallMs, ageMs] = value as readonly unknown[];
  return typeof node === "string" && isTime(wallMs) && isTime(ageMs);
}

function isLedGroup(value: unknown): boolean {
  if (!Array.isArray(value) || value.length !== 4) return false;
  const [group, term, commit, matches] = value as readonly unknown[];
  return isNumber(group) && isNumber(term) && isNumber(commit) && isListOf(matches, isNumber);
}
