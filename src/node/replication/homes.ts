/**
 * Which node is the home of a keyspace: the one that its clients send nearly all commands to. It is to lead all that it
 * holds of it, so that these commands are passed on to nobody (docs/adr/0036).
 *
 * Nodes tell each other how much they are asked. Each decides for itself alone whether it is a home, and tells that too:
 * so no two of them hand leaders back and forth since they have counted differently.
 *
 * ```
 *   no home ── asked enough, and three quarters of all, for 3 s ──▶ home
 *   no home ◀── less than half of all for 3 s, or all together not asked enough for a minute ── home
 * ```
 */
import { type KeyspaceId, keyspaceId, type NodeId } from "../../core/ids.js";

/** Part of a node's report. Left out by version 0.1.0, and while there is nothing to say. */
export interface HomeNews {
  /** `[keyspace, commands a second, …]` from the sender's own clients. */
  readonly asked?: readonly number[];
  readonly homeOf?: readonly number[];
}

export interface HomeRules {
  /** Commands a second: less is not worth a move. */
  readonly askedMin: number;
  /** Of what all nodes are asked: a home begins at the first, and ends below the second. */
  readonly shareToBegin: number;
  readonly shareToStay: number;
}

export const HOME_RULES: HomeRules = { askedMin: 50, shareToBegin: 0.75, shareToStay: 0.5 };

const SECOND_MS = 1_000;
const SECONDS_TO_CHANGE = 3;
/** A program that works in bursts finds its leaders where it left them. */
const IDLE_SECONDS_MAX = 60;

interface Standing {
  isHome: boolean;
  /** In a row, that spoke for a change; idle ones between them say nothing. */
  seconds: number;
  idleSeconds: number;
}

export class Homes {
  readonly #self: NodeId;
  readonly #rules: HomeRules | undefined;
  /** By keyspace, since `#countedMs`. */
  #counts: (number | undefined)[] = [];
  #countedMs: number;
  #asked = new Map<KeyspaceId, number>();
  /** Of keyspaces whose home this node is, or may soon be. */
  readonly #standings = new Map<KeyspaceId, Standing>();
  readonly #told = new Map<NodeId, { asked: Map<number, number>; homeOf: ReadonlySet<number> }>();

  /** Without `rules` this node is never a home. */
  constructor(self: NodeId, rules: HomeRules | undefined, nowMs: number) {
    this.#self = self;
    this.#rules = rules;
    this.#countedMs = nowMs;
  }

  /** A command of a client of this node. */
  count(keyspace: KeyspaceId): void {
    this.#counts[keyspace] = (this.#counts[keyspace] ?? 0) + 1;
  }

  /** About once a second. */
  judge(nowMs: number): void {
    const seconds = Math.max(1, (nowMs - this.#countedMs) / SECOND_MS);
    const counts = Object.entries(this.#counts);
    this.#asked = new Map(
      counts.map(([id, count = 0]) => [keyspaceId(Number(id)), Math.ceil(count / seconds)]),
    );
    this.#counts = [];
    this.#countedMs = nowMs;
    const rules = this.#rules;
    if (rules === undefined) return;
    for (const keyspace of new Set([...this.#asked.keys(), ...this.#standings.keys()])) {
      const own = this.#asked.get(keyspace) ?? 0;
      let all = own;
      for (const [node, { asked }] of this.#told) if (node !== this.#self) all += asked.get(keyspace) ?? 0;
      const standing = this.#standings.get(keyspace) ?? { isHome: false, seconds: 0, idleSeconds: 0 };
      advance(standing, own, all, rules);
      if (standing.isHome || standing.seconds > 0) this.#standings.set(keyspace, standing);
      else this.#standings.delete(keyspace);
    }
  }

  news(): HomeNews {
    const homeOf = [...this.#standings].filter(([, { isHome }]) => isHome).map(([keyspace]) => keyspace);
    return {
      ...(this.#asked.size === 0 ? {} : { asked: [...this.#asked].flat() }),
      ...(homeOf.length === 0 ? {} : { homeOf }),
    };
  }

  /** This node's own report too. */
  onTold(from: NodeId, { asked: pairs = [], homeOf = [] }: HomeNews): void {
    const asked = new Map<number, number>();
    for (let i = 0; i + 1 < pairs.length; i += 2) asked.set(pairs[i], pairs[i + 1]);
    this.#told.set(from, { asked, homeOf: new Set(homeOf) });
  }

  onDown(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** Of two that say so, as after a network was split, the first by name. */
  homeOf(keyspace: KeyspaceId, available: ReadonlySet<NodeId>): NodeId | undefined {
    return [...available].filter((node) => this.#told.get(node)?.homeOf.has(keyspace) === true).sort()[0];
  }
}

/** By a second in which this node was asked `own` commands of `all`. */
function advance(standing: Standing, own: number, all: number, rules: HomeRules): void {
  if (all < rules.askedMin) {
    standing.idleSeconds += 1;
    if (standing.idleSeconds < IDLE_SECONDS_MAX) return;
    standing.isHome = false;
    standing.seconds = 0;
    return;
  }
  const isForChange = standing.isHome ? own < rules.shareToStay * all : own >= rules.shareToBegin * all;
  standing.seconds = isForChange ? standing.seconds + 1 : 0;
  standing.idleSeconds = 0;
  if (standing.seconds < SECONDS_TO_CHANGE) return;
  standing.isHome = !standing.isHome;
  standing.seconds = 0;
}
