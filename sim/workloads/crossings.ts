/**
 * Crossings: two connections each write their own new keys and read those of the other, without waiting in between. One of the
 * two commands is over several partitions (docs/adr/0046), or both are of one (docs/adr/0047), so they take effect in their
 * order. Where both write first, one at least finds the other's write; where both read first, one at most does.
 *
 * These are "store buffering" and "load buffering" of Alglave, Maranget and Tautschnig, "Herding Cats" (2014), section 4.
 */
import assert from "node:assert/strict";
import { MinikeyError } from "../../src/core/errors.js";
import { type Answer, isKnown, newContext } from "../cluster/client.js";
import { spreadKeys } from "./spread-keys.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

type Write = "SET" | "MSET";
type Read = "GET" | "MGET" | "QUERY";

const PAIRS: readonly (readonly [Write, Read])[] = [
  ["MSET", "GET"],
  ["MSET", "QUERY"],
  ["MSET", "MGET"],
  ["SET", "MGET"],
  ["SET", "GET"],
];
const UNDER_WAY_MAX = 8;

/** What one of the two connections does, and is told. */
interface Side {
  readonly keys: readonly string[];
  isWritten: boolean;
  /** Undefined as long as nobody knows. */
  hasFound: boolean | undefined;
}

interface Crossing {
  readonly write: Write;
  readonly read: Read;
  readonly readsFirst: boolean;
  readonly sides: readonly [Side, Side];
}

export class Crossings implements SimWorkload {
  readonly name = "crossings";
  readonly property = "order of a connection";
  readonly #crossings: Crossing[] = [];

  start(load: SimLoad): void {
    if (load.cluster.partitionsNow === 1) return;
    for (let i = 0; i < UNDER_WAY_MAX; i += 1) repeat(load, (next) => this.#cross(load, next));
  }

  #cross(load: SimLoad, next: () => void): void {
    const { random } = load.cluster.world;
    const [write, read] = random.pick(PAIRS);
    const prefix = `x${this.#crossings.length}`;
    const side = (name: string): Side => ({
      keys: write === "SET" && read === "GET" ? [`{${prefix}}${name}`] : spreadKeys(prefix + name, 2),
      isWritten: false,
      hasFound: undefined,
    });
    const [first, second] = [side("a"), side("b")];
    const crossing: Crossing = { write, read, readsFirst: random.chance(0.5), sides: [first, second] };
    this.#crossings.push(crossing);
    const sendSecond = () => this.#send(load, crossing, second, first, () => undefined);
    // A read that its connection's write has passed is found out only by what follows that write.
    this.#send(load, crossing, first, second, crossing.readsFirst ? sendSecond : () => undefined);
    if (!crossing.readsFirst) sendSecond();
    load.world.schedule(random.below(20 * load.pauseMs), next);
  }

  #send(load: SimLoad, crossing: Crossing, own: Side, other: Side, onWritten: () => void): void {
    const { world, nodes, submissions } = load.cluster;
    const [sim, context] = [world.random.pick(nodes), newContext()];
    if (sim.node === undefined) return;
    const write = () => {
      const keys = crossing.write === "MSET" ? own.keys : [world.random.pick(own.keys)];
      submissions.submit(sim, [crossing.write, ...keys.flatMap((key) => [key, "1"])], context, (answer) => {
        own.isWritten = isKnown(answer);
        onWritten();
      });
    };
    const read = () => {
      const keys = crossing.read === "MGET" ? other.keys : [world.random.pick(other.keys)];
      submissions.submit(sim, [crossing.read, ...keys], context, (answer) => {
        own.hasFound = showsValue(answer);
      });
    };
    for (const send of crossing.readsFirst ? [read, write] : [write, read]) send();
  }

  check(): Promise<void> {
    for (const { write, read, readsFirst, sides } of this.#crossings) {
      const isCycle = sides.every(({ isWritten, hasFound }) => isWritten && hasFound === readsFirst);
      const keys = sides.flatMap((side) => side.keys).join(" ");
      const what = readsFirst ? `${read}, ${write}: each found` : `${write}, ${read}: each missed`;
      assert(!isCycle, `${what} the other's write, of ${keys}`);
    }
    return Promise.resolve();
  }
}

function showsValue(answer: Answer): boolean | undefined {
  if (answer instanceof MinikeyError && answer.code === "PATH_NOT_FOUND") return false;
  return isKnown(answer) ? [answer].flat().includes("1") : undefined;
}
