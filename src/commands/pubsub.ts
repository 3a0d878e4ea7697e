/**
 * Publish and subscribe. What the commands do is in `server/resp/local/pubsub-commands.ts`. A shard channel has the place of a key
 * for clients of clusters, which look for the node that has it; here every node has all.
 */
import { KEY_BYTES_MAX } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { ALL_KEYS, command, ONE_KEY } from "./spec.js";
import type { Args, CommandSpec } from "./types.js";

/** Of an argument that stands where a key would. */
export const NOT_A_KEY = "not_key";

/** Of a channel, and of a pattern. */
export const tooLongName = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `a channel or pattern has at most ${KEY_BYTES_MAX} bytes`);

/** Throws `MinikeyError` for a channel that nobody can listen to. */
export function checkPublish(args: Args): void {
  if (args.lengthBytes(1) > KEY_BYTES_MAX) throw tooLongName();
}

const SUBSCRIBING = {
  flags: ["pubsub", "noscript", "loading", "stale"],
  categories: ["@pubsub", "@slow"],
} as const;

const PUBLISHING = {
  arity: 3,
  flags: ["pubsub", "loading", "stale", "fast"],
  categories: ["@pubsub", "@fast"],
  check: checkPublish,
} as const;

const LOCAL = { routing: "local", access: "none", group: "pubsub" } as const;
const SHARD_CHANNELS = { keys: ALL_KEYS, keyAccess: [NOT_A_KEY] } as const;

export const PUBSUB_COMMANDS: readonly CommandSpec[] = [
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    name: "SUBSCRIBE",
    arity: -2,
    summary: "Listen for messages published to the given channels",
  }),
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    name: "UNSUBSCRIBE",
    arity: -1,
    summary: "Stop listening to channels",
  }),
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    name: "PSUBSCRIBE",
    arity: -2,
    summary: "Listen for messages published to channels that match the given patterns",
  }),
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    name: "PUNSUBSCRIBE",
    arity: -1,
    summary: "Stop listening to patterns",
  }),
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    ...SHARD_CHANNELS,
    name: "SSUBSCRIBE",
    arity: -2,
    summary: "Listen for messages published to the given shard channels",
  }),
  command({
    ...LOCAL,
    ...SUBSCRIBING,
    ...SHARD_CHANNELS,
    name: "SUNSUBSCRIBE",
    arity: -1,
    summary: "Stop listening to shard channels",
  }),
  command({ ...LOCAL, ...PUBLISHING, name: "PUBLISH", summary: "Post a message to a channel" }),
  command({
    ...LOCAL,
    ...PUBLISHING,
    name: "SPUBLISH",
    keys: ONE_KEY,
    keyAccess: [NOT_A_KEY],
    summary: "Post a message to a shard channel",
  }),
  command({
    ...LOCAL,
    name: "PUBSUB",
    arity: -2,
    categories: ["@slow"],
    summary: "Commands about who listens to what",
  }),
];
