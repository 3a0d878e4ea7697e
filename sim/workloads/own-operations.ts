/** What a connection does to keys of its own (own-writes.ts), and what one server would answer. */
import type { Answer } from "../cluster/client.js";

const SET_ALL = "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end return #KEYS";
const GET_ALL = "return redis.call('MGET', unpack(KEYS))";

/** In place of the errors that say that a key is not there. */
export const MISSING = "missing";

export type Values = Map<string, string>;

export interface Operation {
  /** The reply to the last one counts. */
  readonly commands: readonly (readonly string[])[];
  /** What an error leaves done: all or nothing, as it says; any of the keys; or nothing. */
  readonly writes: "atomic" | "each key" | "none";
  /** Changes the values, and returns the right reply. `answer`: the one that came. */
  run(values: Values, answer: Answer): unknown;
}

/** `keys`: one or more, in any order. */
export type Make = (keys: readonly string[], value: string) => Operation;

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

const set: Make = ([key], value) => write([["SET", key, value]], setting([key], value, "OK"));
const setAll: Make = (keys, value) =>
  write([["MSET", ...keys.flatMap((key) => [key, value])]], setting(keys, value, "OK"));
const deleteAll: Make = (keys) => ({
  commands: [["DEL", ...keys]],
  writes: "each key",
  run: (values) => keys.filter((key) => values.delete(key)).length,
});

const PLAIN_READS: readonly Make[] = [
  ([key]) => read([["GET", key]], (values) => values.get(key) ?? null),
  (keys) => read([["MGET", ...keys]], (values) => valuesOf(keys, values)),
  ([key]) => read([["QUERY", key]], (values) => values.get(key) ?? MISSING),
  ([key]) => read([["KEYS", key]], (values) => (values.has(key) ? [key] : [])),
  ([key]) =>
    read([["SCAN", "0", "MATCH", key, "COUNT", "100000"]], (values) => ["0", values.has(key) ? [key] : []]),
  (keys) => read([["EXISTS", ...keys]], (values) => keys.filter((key) => values.has(key)).length),
];

export interface Operations {
  readonly writes: readonly Make[];
  readonly reads: readonly Make[];
}

export const STRONG_OPERATIONS: Operations = {
  writes: [
    set,
    setAll,
    deleteAll,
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
  ],
  reads: [
    ...PLAIN_READS,
    (keys) => read(inMulti(keys.map((key) => ["GET", key])), (values) => valuesOf(keys, values)),
    (keys) => read([["EVAL_RO", GET_ALL, `${keys.length}`, ...keys]], (values) => valuesOf(keys, values)),
  ],
};

export const EVENTUAL_OPERATIONS: Operations = {
  writes: [
    set,
    (keys, value) => ({ ...setAll(keys, value), writes: "each key" }),
    deleteAll,
    ([key], value) =>
      write([["GETSET", key, value]], (values) => setting([key], value, values.get(key) ?? null)(values)),
    ([key]) =>
      write([["INCR", key]], (values) => {
        const sum = Number(values.get(key) ?? 0) + 1;
        return setting([key], `${sum}`, sum)(values);
      }),
  ],
  reads: PLAIN_READS,
};
