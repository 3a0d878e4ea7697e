/**
 * Read your writes: a Redis connection alone writes some keys, by every kind of command, and reads them, mostly at level `stale`.
 * Each reply is what one server would give that takes the commands in their order, however far the replicas on the
 * connection's node lag, and whether or not it has any. The keys are given up after a write of unknown outcome, and where stale
 * reads may miss writes (docs/consistency.md, "Levels"): their node has asked a follower, or may have been cut off for long.
 */
import { isDeepStrictEqual } from "node:util";
import { FollowerReads } from "../checks/follower-reads.js";
import { type Answer, isKnown, isRefused } from "../cluster/client.js";
import type { RedisConnection } from "../library/redis-connection.js";
import { repeatConnected, type SimLoad, type SimWorkload } from "./workload.js";

const CLIENTS = 3;
const KEYS = 3;
const BURST_MAX = 5;
const STALE_SHARE = 0.7;
const ALL_SHARE = 0.15;
/** Connections whose keys are all in one partition. */
const TAGGED_SHARE = 0.25;
const SHOWN_MAX = 12;

const SET_ALL = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end return #KEYS";
const GET_ALL = "return redis.call('MGET', unpack(KEYS))";

/** In place of the errors that say that a key is not there. */
const MISSING = "missing";

type Values = Map<string, string>;

interface Operation {
  /** The reply to the last one counts. */
  readonly commands: readonly (readonly string[])[];
  /** What an error leaves done: all or nothing, as it says; any of the keys; or nothing. */
  readonly writes: "atomic" | "each key" | "none";
  /** Changes the values, and returns the right reply. `answer`: the one that came. */
  run(values: Values, answer: Answer): unknown;
}

/** `keys`: one or more, in any order. */
type Make = (keys: readonly string[], value: string) => Operation;

const inMulti = (commands: readonly (readonly string[])[]) => [["MULTI"], ...commands, ["EXEC"]];
const valuesOf = (keys: readonly string[], values: Values) => keys.map((key) => values.get(key) ?? null);

const write = (commands: Operation["commands"], run: Operation["run"]): Operation => ({
  commands,
  writes: "atomic",
  run,
});
const read = (commands: Operation["commands"], run: Operation["run"]): Operation => ({
  commands,
  writes: "none",
  run,
});

const setting = (keys: readonly string[], value: string, reply: unknown) => (values: Values) => {
  for (const key of keys) values.set(key, value);
  return reply;
};

const WRITES: readonly Make[] = [
  ([key], value) => write([["SET", key, value]], setting([key], value, "OK")),
  (keys, value) => write([["MSET", ...keys.flatMap((key) => [key, value])]], setting(keys, value, "OK")),
  (keys, value) =>
    write([["EVAL", SET_ALL, `${keys.length}`, ...keys, value]], setting(keys, value, keys.length)),
  (keys, value) =>
    write(inMulti(keys.map((key) => ["GETSET", key, value])), (values) =>
      setting(keys, value, valuesOf(keys, values))(values),
    ),
  ([from, to = `${from}.copy`]) =>
    write([["COPY", from, to, "REPLACE"]], (values) => {
      const value = values.get(from);
      return value === undefined ? 0 : setting([to], value, 1)(values);
    }),
  ([from, to = `${from}.copy`]) =>
    write([["RENAME", from, to]], (values) => {
      const value = values.get(from);
      values.delete(from);
      return value === undefined ? MISSING : setting([to], value, "OK")(values);
    }),
  (keys, value) =>
    write([["MSETNX", ...keys.flatMap((key) => [key, value])]], (values) =>
      keys.some((key) => values.has(key)) ? 0 : setting(keys, value, 1)(values),
    ),
  // `EXEC` may answer nil though nothing has changed (docs/redis-compatibility.md, "Transactions").
  (keys, value) =>
    write([["WATCH", ...keys], ...inMulti([["SET", keys[0], value]])], (values, answer) =>
      answer === null ? null : setting([keys[0]], value, ["OK"])(values),
    ),
  (keys) => ({
    commands: [["DEL", ...keys]],
    writes: "each key",
    run: (values) => keys.filter((key) => values.delete(key)).length,
  }),
];

const READS: readonly Make[] = [
  ([key]) => read([["GET", key]], (values) => values.get(key) ?? null),
  (keys) => read([["MGET", ...keys]], (values) => valuesOf(keys, values)),
  ([key]) => read([["QUERY", key]], (values) => values.get(key) ?? MISSING),
  ([key]) => read([["KEYS", key]], (values) => (values.has(key) ? [key] : [])),
  (keys) => read([["EXISTS", ...keys]], (values) => keys.filter((key) => values.has(key)).length),
  (keys) => read(inMulti(keys.map((key) => ["GET", key])), (values) => valuesOf(keys, values)),
  (keys) => read([["EVAL_RO", GET_ALL, `${keys.length}`, ...keys]], (values) => valuesOf(keys, values)),
];

/** The keys of one connection, and what it knows of them. */
class OwnValues {
  readonly connection: RedisConnection;
  readonly level: "stale" | "default";
  isCertain = true;
  readonly #load: SimLoad;
  readonly #keys: readonly string[];
  readonly #values: Values = new Map();
  readonly #history: string[] = [];
  #drawn = 0;

  constructor(load: SimLoad, connection: RedisConnection, name: string) {
    const { random } = load.world;
    this.#load = load;
    this.connection = connection;
    this.level = random.chance(STALE_SHARE) ? "stale" : "default";
    const prefix = random.chance(TAGGED_SHARE) ? `{${name}}` : name;
    this.#keys = Array.from({ length: KEYS }, (_, i) => `${prefix}k${i}`);
  }

  async sendBurst(followerReads: FollowerReads): Promise<void> {
    const { world, cluster } = this.#load;
    const sentMs = world.nowMs;
    const operations = Array.from({ length: 1 + world.random.below(BURST_MAX) }, () => this.#draw());
    const answers = await Promise.all(operations.map(async (operation) => await this.#send(operation)));
    const mayBeCutOff = world.nowMs - sentMs > cluster.requestTimeoutMs / 2 || !answers.every(isKnown);
    const mayMiss = mayBeCutOff || followerReads.hasAskedSince(this.connection.sim.id, sentMs);
    if (this.level === "stale" && mayMiss) this.isCertain = false;
    operations.forEach((operation, i) => this.#check(operation, answers[i]));
  }

  #draw(): Operation {
    const { random } = this.#load.world;
    const first = random.below(KEYS);
    const keys = Array.from({ length: 1 + random.below(KEYS) }, (_, i) => this.#keys[(first + i) % KEYS]);
    this.#drawn += 1;
    return random.pick(random.chance(0.5) ? WRITES : READS)(keys, `${this.#drawn}`);
  }

  async #send({ commands }: Operation): Promise<Answer> {
    const answer = (await Promise.all(commands.map(async (words) => await this.connection.send(words)))).at(
      -1,
    );
    return answer instanceof Error && answer.message.includes("no such key") ? MISSING : answer;
  }

  #check(operation: Operation, answer: Answer): void {
    if (!this.isCertain) return;
    const told = answer instanceof Error ? answer.message : JSON.stringify(answer);
    this.#history.push(`\n  ${operation.commands.map((words) => words.join(" ")).join("; ")} → ${told}`);
    if (!isKnown(answer)) {
      this.isCertain = operation.writes === "none" || (operation.writes === "atomic" && isRefused(answer));
      return;
    }
    const expected = operation.run(this.#values, answer);
    if (isDeepStrictEqual(answer, expected)) return;
    const heading = `${this.connection.sim.id}, at level ${this.level}, should have said ${JSON.stringify(expected)}:`;
    this.#load.expect(false, heading + this.#history.slice(-SHOWN_MAX).join(""));
  }
}

export class OwnWrites implements SimWorkload {
  readonly name = "own-writes";
  readonly property = "order of a connection";
  #names = 0;

  start(load: SimLoad): void {
    const followerReads = new FollowerReads(load.cluster);
    for (let i = 0; i < CLIENTS; i += 1) this.#runClient(load, followerReads);
  }

  #runClient(load: SimLoad, followerReads: FollowerReads): void {
    let own: OwnValues | undefined;
    repeatConnected(load, async (connection) => {
      if (own?.connection !== connection || !own.isCertain) {
        this.#names += 1;
        own = new OwnValues(load, connection, `w${this.#names}`);
        await connection.send(["CONSISTENCY", "READ", own.level]);
        await connection.send([
          "CONSISTENCY",
          "WRITE",
          load.world.random.chance(ALL_SHARE) ? "all" : "default",
        ]);
      }
      await own.sendBurst(followerReads);
    });
  }

  /** Each reply was checked as it came. */
  check(): Promise<void> {
    return Promise.resolve();
  }
}
