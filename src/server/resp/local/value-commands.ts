/** OBJECT and MEMORY: how a value is kept, and what a node's memory holds. Source: Redis 7.0, `object.c`. */

import { textEncoding } from "../../../commands/collections/size.js";
import { VALUE_FACTS, type ValueFact } from "../../../commands/derived/value-facts.js";
import { DoubleReply, MapReply, OK, type Reply, type Slice, VerbatimReply } from "../../../commands/reply.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { RequestContext } from "../../../node/protocol/database.js";
import { ask } from "./ask.js";
import type { LocalHandler, LocalServices } from "./services.js";
import { container, MAY_DIFFER, type Subcommand } from "./subcommands.js";

function ofValue({ arity, derive }: ValueFact): Pick<Subcommand, "arity" | "run"> {
  const run: LocalHandler = (services, client, args) => {
    const derivation = derive(args, services);
    return sizeOf(services, client.session.context, args.key(2)).then((size) => derivation.answer([size]));
  };
  return { arity, run };
}

/** As `KV.SIZE` answers. */
async function sizeOf(services: LocalServices, context: RequestContext, key: Key): Promise<Reply> {
  const size = await ask(services, context, "KV.SIZE", key);
  if (!(size instanceof MinikeyError && NOT_KNOWN_YET.has(size.code))) return size;
  const reply = await ask(services, context, "KV.GET", key);
  if (!Array.isArray(reply)) return reply;
  const [type, , , value] = reply as [string, number, number, Slice];
  return [value.end - value.start, textEncoding(type, value)];
}

/** While nodes of the version before are in the cluster, which holds texts and documents only. */
const NOT_KNOWN_YET: ReadonlySet<string> = new Set(["UNSUPPORTED", "NOT_READY"]);

// --- OBJECT ---

const OF_KEY = { keys: { first: 2, last: 2, step: 1 }, keyAccess: ["RO"], flags: ["readonly"] };
const OF_OBJECT = { ...OF_KEY, ...MAY_DIFFER, categories: ["@keyspace", "@read", "@slow"] };

export const objectCommand = container(
  "OBJECT",
  {
    ENCODING: {
      help: "<key> -- Return how Redis would keep the value.",
      ...OF_OBJECT,
      ...ofValue(VALUE_FACTS["OBJECT ENCODING"]),
    },
    REFCOUNT: { help: "<key> -- Return 1.", ...OF_OBJECT, ...ofValue(VALUE_FACTS["OBJECT REFCOUNT"]) },
    IDLETIME: {
      help: "<key> -- Refused; the time of the last access is not kept.",
      ...OF_OBJECT,
      ...ofValue(VALUE_FACTS["OBJECT IDLETIME"]),
    },
    FREQ: {
      help: "<key> -- Refused; HOTKEYS tells which keys are asked for most.",
      ...OF_OBJECT,
      ...ofValue(VALUE_FACTS["OBJECT FREQ"]),
    },
  },
  { categories: ["@keyspace", "@slow"] },
);

// --- MEMORY ---

const stats: LocalHandler = (services) => {
  const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
  const used = heapUsed + external;
  return new MapReply([
    ["total.allocated", used],
    ["clients.normal", services.clientBuffers.sizes.totalBytes],
    ["allocator.allocated", heapUsed],
    ["allocator.active", heapTotal],
    ["allocator.resident", rss],
    ["allocator-fragmentation.ratio", new DoubleReply(heapTotal / heapUsed)],
    ["allocator-fragmentation.bytes", heapTotal - heapUsed],
  ]);
};

const doctor: LocalHandler = () => new VerbatimReply("INFO memory has what a node knows of its memory.\n");

const noAllocatorStats: LocalHandler = () => {
  throw new MinikeyError("UNSUPPORTED", "Stats not supported for the current allocator");
};

export const memoryCommand = container("MEMORY", {
  USAGE: {
    help: "<key> [SAMPLES <count>] -- Return about how many bytes a key and its value take.",
    ...OF_KEY,
    categories: ["@read", "@slow"],
    ...ofValue(VALUE_FACTS["MEMORY USAGE"]),
  },
  STATS: { arity: 2, help: "-- Return what the node's memory holds.", ...MAY_DIFFER, run: stats },
  DOCTOR: { arity: 2, help: "-- Say where to look.", ...MAY_DIFFER, run: doctor },
  PURGE: { arity: 2, help: "-- Accepted; memory is freed by itself.", run: () => OK },
  "MALLOC-STATS": {
    arity: 2,
    help: "-- Refused; the allocator keeps none.",
    ...MAY_DIFFER,
    run: noAllocatorStats,
  },
});
