/** What clients ask once they are called, of a database that the test answers for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { Reply } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import type { ReplySink } from "../../../../src/node/protocol/database.js";
import { BlockedClients } from "../../../../src/server/resp/blocked-clients.js";
import { BlockedCommand, type BlockedHost } from "../../../../src/server/resp/blocked-command.js";
import { HandClock } from "../../../support/hand-clock.js";

function start() {
  const clock = new HandClock();
  clock.atTurnEnd = (run) => void clock.after(0, run);
  const endTurn = () => clock.advance(0);
  const underWay: { line: string; readLevel: string; sink: ReplySink }[] = [];
  const turns: ((key: string) => void)[] = [];
  const database: BlockedHost["database"] = {
    submit(args, { readLevel }, sink) {
      const line = Array.from({ length: args.count }, (_, i) => args.key(i)).join(" ");
      underWay.push({ line, readLevel, sink });
    },
    waits: {
      wait(_context, _waitedFor, onTurn) {
        turns.push(onTurn);
        return { again: () => undefined, end: () => undefined, isHeard: false };
      },
    },
  };
  const host = { database, clock, blockedClients: new BlockedClients(), putBack: () => assert.fail() };
  /** A client that has just been called for `low`. */
  const called = (line: string, context = newContext()): BlockedCommand => {
    const args = makeArgs(line.split(" "));
    const spec = COMMANDS.byName(args.key(0));
    assert(spec?.waits !== undefined);
    const client = new BlockedCommand(host, {
      spec,
      waits: spec.waits,
      args,
      context,
      answer: () => undefined,
    });
    client.begin();
    turns.at(-1)?.("low");
    return client;
  };
  /** What is under way at the end of the turn. */
  const asked = (): string[] => {
    endTurn();
    return underWay.map(({ line }) => line);
  };
  /** Answers the oldest commands. */
  const answer = (...replies: Reply[]): void => {
    endTurn();
    for (const reply of replies) (underWay.shift() ?? assert.fail("nothing is asked")).sink.onReply(reply);
  };
  return { clock, underWay, turns, called, asked, answer };
}

test("clients of one turn share their reads, and as many pop a key as it has elements", () => {
  const { called, asked, answer } = start();
  for (let i = 0; i < 4; i += 1) called("BLPOP high middle low 0");
  assert.deepEqual(asked(), ["LLEN high", "LLEN middle"]);
  answer(2, 1);
  assert.deepEqual(asked(), ["BLPOP high 0", "BLPOP high 0", "BLPOP middle 0", "BLPOP low 0"]);
});

test("a client that finds nothing goes on to the next key that has something left", () => {
  const { called, asked, answer } = start();
  for (let i = 0; i < 2; i += 1) called("BLPOP high middle low 0");
  answer(2, 1, null, null);
  assert.deepEqual(asked(), ["BLPOP middle 0", "BLPOP low 0"]);
});

test("a client claims as many elements as its COUNT", () => {
  const { called, asked, answer } = start();
  for (let i = 0; i < 3; i += 1) called("BZMPOP 0 2 high low MIN COUNT 2");
  answer(3);
  assert.deepEqual(
    asked(),
    ["high", "high", "low"].map((key) => `BZMPOP 0 1 ${key} MIN COUNT 2`),
  );
});

test("no read is shared once it is sent, nor between keyspaces or types", () => {
  const { called, asked } = start();
  called("BLPOP high low 0");
  called("BLPOP high low 0", newContext({ keyspace: keyspaceId(1) }));
  called("BZPOPMIN high low 0");
  assert.deepEqual(asked(), ["LLEN high", "LLEN high", "ZCARD high"]);
  called("BLPOP high low 0");
  assert.equal(asked().length, 4);
});

for (const fate of ["gone", "lost its rights"]) {
  test(`a client that has ${fate} claims nothing, and its read serves the others at their level`, () => {
    const { called, asked, answer, underWay } = start();
    const first = called("BRPOP high low 0", newContext({ readLevel: "stale" }));
    called("BLPOP high low 0");
    if (fate === "gone") first.abandon();
    else first.checkAgain(() => new MinikeyError("SYNTAX", "refused"));
    assert.deepEqual([asked(), underWay[0].readLevel], [["LLEN high"], "linearizable"]);
    answer(1);
    assert.deepEqual(asked(), ["BLPOP high 0"]);
  });
}

test("each new client asks a key of another type, for the error", () => {
  const { called, asked, answer } = start();
  for (let i = 0; i < 2; i += 1) called("BLPOP high low 0");
  answer(new MinikeyError("WRONG_TYPE", "another type"));
  assert.deepEqual(asked(), ["BLPOP high 0", "BLPOP high 0"]);
});

for (const [apartMs, attempts] of [
  [10, 5],
  [5_000, 20],
]) {
  test(`a client that is called for nothing every ${apartMs} ms tries ${attempts} times of 20 without a pause`, () => {
    const { clock, called, turns, asked, answer } = start();
    called("BLPOP low 0");
    let tried = 0;
    for (; tried < 20 && asked().length > 0; tried += 1) {
      clock.advance(apartMs);
      answer(null);
      turns[0]("low");
    }
    assert.equal(tried, attempts);
  });
}
