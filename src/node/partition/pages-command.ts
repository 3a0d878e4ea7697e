/**
 * `KV.PAGES page [page …]`: pages of a partition's collections, for a node that runs a transaction on them. The nodes' own.
 *
 * The reply has the pages in their order, nil for one that is gone, and ends early when it has grown long. Pages never change,
 * so no lock matters.
 */
import { type Reply, Slice } from "../../commands/reply.js";
import { command, numberArg } from "../../commands/spec.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import { StoreView } from "./store-view.js";
import type { LockingCommand } from "./transactions.js";

const REPLY_BYTES = 4 * 1024 * 1024;

function runPages({ pages }: StoreView, args: Args): Reply {
  const replies: Reply[] = [];
  for (let i = 1, sizeBytes = 0; i < args.count && sizeBytes < REPLY_BYTES; i += 1) {
    const node = pages.find(numberArg(args, i));
    replies.push(node === undefined ? null : new Slice(node.bytes, node.start, node.end));
    sizeBytes += node === undefined ? 0 : node.end - node.start;
  }
  return replies;
}

export const KV_PAGES: CommandSpec & LockingCommand = {
  ...command({
    name: "KV.PAGES",
    opcode: 226,
    arity: -2,
    routing: "single",
    access: "read",
    group: "minikey",
    summary: "Get pages of collections",
    internal: true,
    run(view, args) {
      assert(view instanceof StoreView, "a node's partitions are read through their stores");
      return runPages(view, args);
    },
  }),
  ignoresLocks: true,
};
