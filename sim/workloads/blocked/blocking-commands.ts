/** The commands that wait for an element, each with the commands that feed it and look at what it has left. */
import type { Answer } from "../../cluster/client.js";

export interface BlockingCommand {
  readonly name: string;
  /** A command that may be repeated, to be sent before the first client waits. */
  readonly prepare?: (key: string) => string[];
  readonly push: (key: string, elements: readonly string[]) => string[];
  /** `timeoutMs`: 0 for none. */
  readonly wait: (key: string, timeoutMs: number) => string[];
  /** In a reply that is not nil. */
  readonly elementOf: (reply: Answer) => string;
  /** Lua for the elements that wait in `key`, as a table. */
  readonly left: string;
  /** Lua for those that were taken, where the server keeps them: then none is lost with a reply. */
  readonly taken?: string;
}

const seconds = (timeoutMs: number): string => `${timeoutMs / 1_000}`;
const pushList = (key: string, elements: readonly string[]): string[] => ["RPUSH", key, ...elements];
const LIST = "redis.call('LRANGE', key, 0, -1)";

/** Lua for the elements of the stream between two bounds; `last` is the id that its group was given last. */
const streamRange = (from: string, to: string): string => `(function()
  local last, elements = redis.call('XINFO', 'GROUPS', key)[1][8], {}
  for i, entry in ipairs(redis.call('XRANGE', key, ${from}, ${to})) do elements[i] = entry[2][2] end
  return elements
end)()`;

export const BLOCKING_COMMANDS: readonly BlockingCommand[] = [
  {
    name: "BLPOP",
    push: pushList,
    // The first key stays empty, and is mostly in another partition.
    wait: (key, timeoutMs) => ["BLPOP", `${key}:urgent`, key, seconds(timeoutMs)],
    elementOf: (reply) => (reply as string[])[1],
    left: LIST,
  },
  {
    name: "BLMOVE",
    push: pushList,
    wait: (key, timeoutMs) => ["BLMOVE", key, `${key}:taken`, "LEFT", "RIGHT", seconds(timeoutMs)],
    elementOf: String,
    left: LIST,
    taken: "redis.call('LRANGE', key .. ':taken', 0, -1)",
  },
  {
    name: "BZPOPMIN",
    push: (key, elements) => ["ZADD", key, ...elements.flatMap((element) => ["1", element])],
    wait: (key, timeoutMs) => ["BZPOPMIN", key, seconds(timeoutMs)],
    elementOf: (reply) => (reply as string[])[1],
    left: "redis.call('ZRANGE', key, 0, -1)",
  },
  {
    name: "XREADGROUP",
    prepare: (key) => ["EVAL", "redis.pcall('XGROUP', 'CREATE', KEYS[1], 'g', 0, 'MKSTREAM')", "1", key],
    push: (key, elements) => [
      ...["EVAL", "for _, e in ipairs(ARGV) do redis.call('XADD', KEYS[1], '*', 'e', e) end", "1", key],
      ...elements,
    ],
    wait: (key, timeoutMs) => [
      ...["XREADGROUP", "GROUP", "g", "consumer", "COUNT", "1"],
      ...["BLOCK", `${timeoutMs}`, "STREAMS", key, ">"],
    ],
    elementOf: (reply) => (reply as string[][][][][])[0][1][0][1][1],
    left: streamRange("'(' .. last", "'+'"),
    taken: streamRange("'-'", "last"),
  },
];
