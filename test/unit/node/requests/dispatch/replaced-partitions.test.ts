/** What becomes of requests to partitions that were replaced, once they are deleted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../../../../src/commands/reply.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { SPLIT_ASK } from "../../../../../src/node/partition/split-commands.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import type { RequestsHost } from "../../../../../src/node/requests/requests-host.js";
import { GROUP } from "../../partition/partition-fixture.js";

test("a step of the node itself to a partition that has been replaced and deleted comes to an end", () => {
  let isThere = true;
  const host = {
    congestion: { isAnywhere: false },
    compression: { begin: () => undefined },
    clock: { monotonicMs: () => 0, wallMs: () => 0, after: () => () => undefined },
    random: { below: () => 1 },
    requestTimeoutMs: 1_000,
    map: () => undefined,
    exists: () => isThere,
    applyingReplica: () => undefined,
    isReplaced: () => true,
    scheduleTurn: () => undefined,
  } as unknown as RequestsHost;
  const requests = new Requests(host);
  const replies: Reply[] = [];
  const sink = { onReply: (reply: Reply) => replies.push(reply) };
  requests.writeOwn(GROUP, SPLIT_ASK, makeArgs([SPLIT_ASK.name]), "majority", sink);
  requests.onNewMap();
  assert.deepEqual([requests.pending, replies.length], [1, 0], "it is still there");
  isThere = false;
  requests.onNewMap();
  assert.deepEqual([requests.pending, replies.length], [0, 1]);
  assert(replies[0] instanceof MinikeyError);
});
