/**
 * Which node is the home of a keyspace, and is to lead all that it holds of it (docs/adr/0036): the one that its clients send nearly
 * all commands to, so that these are passed on to nobody. Or one of several that take turns on its keys: their rounds follow each
 * other in any case, and with one leader each round takes one write of every log.
 *
 * Nodes tell each other how much they are asked. Each decides for itself alone whether it is a home, and tells that too:
 * so no two of them hand leaders back and forth since they have counted differently.
 *
 * ```
 *   no home ── asked three quarters of all; or the first of nodes that take turns with a fifth of all; for 3 s ──▶ home
 *   no home ◀── asked less than half, and less than a tenth take turns, for 3 s; or all not asked enough for a minute ── home
 * ```
 * Turns count only for a node that has a real part in them, and has no other home to give way to.
 */
import { type KeyspaceId, keyspaceId, type NodeId } from "../../core/ids.js";

/** Part of a node's report. Left out by version 0.1.0, and while there is nothing to say. */
export interface HomeNews {
  /** `[keyspace, commands a second, …]` from the sender's own clients. */
  readonly asked?: readonly number[];
  /** The same for commands that have waited for the turn of another node; one that is tried again counts again. */
  readonly inTurns?: readonly number[];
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

/** As in `HomeRules`, of the commands that take turns. Of a reliable queue's push, move and removal, only the move does. */
const TURNS_TO_BEGIN = 0.2;
const TURNS_TO_STAY = 0.1;
/** Of the turns of the node that has most: with less, a node would lead for the clients of others. */
const PART_TO_BEGIN = 0.5;
const PART_TO_STAY = 0.125;
const SECOND_MS = 1_000;
const SECONDS_TO_CHANGE = 3;
/** A program that works in bursts finds its leaders where it left them. */
const IDLE_SECONDS_MAX = 60;

/** By keyspace, commands a second. */
type Rates = ReadonlyMap<number, number>;

interface Load {
  readonly asked: Rates;
  readonly inTurns: Rates;
}

/** Of one node and one keyspace, in commands a second. */
interface NodeDemand {
  readonly node: NodeId;
  readonly asked: number;
  readonly inTurns: number;
  readonly isHome: boolean;
}

/** Of one keyspace. */
interface Demand {
  readonly own: NodeDemand;
  readonly others: readonly NodeDemand[];
  /** Of all nodes together. */
  readonly asked: number;
  readonly inTurns: number;
  /** Of the node that has most. */
  readonly inTurnsMax: number;
}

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
  #countsInTurns: (number | undefined)[] = [];
  #countedMs: number;
  #own: Load = { asked: new Map(), inTurns: new Map() };
  /** Of keyspaces whose home this node is, or may soon be. */
  readonly #standings = new Map<KeyspaceId, Standing>();
  readonly #told = new Map<NodeId, Load & { readonly homeOf: ReadonlySet<number> }>();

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

  /** So many of those have waited for the turn of another node. A node that is never a home tells of none, or the others would leave it to that one. */
  countInTurn(keyspace: KeyspaceId, commands: number): void {
    if (this.#rules !== undefined)
      this.#countsInTurns[keyspace] = (this.#countsInTurns[keyspace] ?? 0) + commands;
  }

  /** About once a second. */
  judge(nowMs: number): void {
    const seconds = Math.max(1, (nowMs - this.#countedMs) / SECOND_MS);
    this.#own = { asked: ratesOf(this.#counts, seconds), inTurns: ratesOf(this.#countsInTurns, seconds) };
    this.#counts = [];
    this.#countsInTurns = [];
    this.#countedMs = nowMs;
    const rules = this.#rules;
    if (rules === undefined) return;
    for (const id of new Set([
      ...this.#own.asked.keys(),
      ...this.#own.inTurns.keys(),
      ...this.#standings.keys(),
    ])) {
      const keyspace = keyspaceId(id);
      const standing = this.#standings.get(keyspace) ?? { isHome: false, seconds: 0, idleSeconds: 0 };
      advance(standing, this.#demandOf(keyspace, standing), rules);
      if (standing.isHome || standing.seconds > 0) this.#standings.set(keyspace, standing);
      else this.#standings.delete(keyspace);
    }
  }

  #demandOf(keyspace: KeyspaceId, standing: Standing): Demand {
    const at = (node: NodeId, load: Load, isHome: boolean): NodeDemand => ({
      node,
      isHome,
      asked: load.asked.get(keyspace) ?? 0,
      inTurns: load.inTurns.get(keyspace) ?? 0,
    });
    const own = at(this.#self, this.#own, standing.isHome);
    const others = [...this.#told]
      .filter(([node]) => node !== this.#self)
      .map(([node, told]) => at(node, told, told.homeOf.has(keyspace)));
    const all = [own, ...others];
    return {
      own,
      others,
      asked: all.reduce((sum, { asked }) => sum + asked, 0),
      inTurns: all.reduce((sum, { inTurns }) => sum + inTurns, 0),
      inTurnsMax: Math.max(...all.map(({ inTurns }) => inTurns)),
    };
  }

  news(): HomeNews {
    const { asked, inTurns } = this.#own;
    const homeOf = [...this.#standings].filter(([, { isHome }]) => isHome).map(([keyspace]) => keyspace);
    return {
      ...(asked.size === 0 ? {} : { asked: [...asked].flat() }),
      ...(inTurns.size === 0 ? {} : { inTurns: [...inTurns].flat() }),
      ...(homeOf.length === 0 ? {} : { homeOf }),
    };
  }

  /** This node's own report too. */
  onTold(from: NodeId, { asked = [], inTurns = [], homeOf = [] }: HomeNews): void {
    this.#told.set(from, { asked: ratesIn(asked), inTurns: ratesIn(inTurns), homeOf: new Set(homeOf) });
  }

  onDown(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** Of two that say so, as after a network was split, the first by name. */
  homeOf(keyspace: KeyspaceId, available: ReadonlySet<NodeId>): NodeId | undefined {
    return [...available].filter((node) => this.#told.get(node)?.homeOf.has(keyspace) === true).sort()[0];
  }
}

const ratesOf = (counts: readonly (number | undefined)[], seconds: number): Rates =>
  new Map(Object.entries(counts).map(([id, count = 0]) => [Number(id), Math.ceil(count / seconds)]));

/** `pairs`: as `HomeNews` has them. */
function ratesIn(pairs: readonly number[]): Rates {
  const rates = new Map<number, number>();
  for (let i = 0; i + 1 < pairs.length; i += 2) rates.set(pairs[i], pairs[i + 1]);
  return rates;
}

/** By a second with that demand. */
function advance(standing: Standing, demand: Demand, rules: HomeRules): void {
  if (demand.asked < rules.askedMin) {
    standing.idleSeconds += 1;
    if (standing.idleSeconds < IDLE_SECONDS_MAX) return;
    standing.isHome = false;
    standing.seconds = 0;
    return;
  }
  const isForChange = demand.own.isHome ? !mayStay(demand, rules) : mayBegin(demand, rules);
  standing.seconds = isForChange ? standing.seconds + 1 : 0;
  standing.idleSeconds = 0;
  if (standing.seconds < SECONDS_TO_CHANGE) return;
  standing.isHome = !standing.isHome;
  standing.seconds = 0;
}

function mayBegin({ own, others, asked, inTurns, inTurnsMax }: Demand, rules: HomeRules): boolean {
  if (own.asked >= rules.shareToBegin * asked) return true;
  const takesPart = (demand: NodeDemand): boolean => demand.inTurns >= PART_TO_BEGIN * inTurnsMax;
  const givesWay = others.some((other) => other.isHome || (other.node < own.node && takesPart(other)));
  return inTurns >= TURNS_TO_BEGIN * asked && takesPart(own) && !givesWay;
}

/** Of two homes, only one gives way. */
function mayStay({ own, others, asked, inTurns, inTurnsMax }: Demand, rules: HomeRules): boolean {
  const isAsked = (demand: NodeDemand): boolean => demand.asked >= rules.shareToStay * asked;
  if (isAsked(own)) return true;
  const givesWay = others.some((other) => other.isHome && (other.node < own.node || isAsked(other)));
  return inTurns >= TURNS_TO_STAY * asked && own.inTurns >= PART_TO_STAY * inTurnsMax && !givesWay;
}
