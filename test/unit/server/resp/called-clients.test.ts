/** What clients ask once they are called, of a database that the test answers for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { type Reply, Status } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import type { ReplySink } from "../../../../src/node/protocol/database.js";
import { refusalError } from "../../../../src/node/protocol/refusal.js";
import { BlockedClients } from "../../../../src/server/resp/blocked-clients.js";
import { BlockedCommand, type BlockedHost } from "../../../../src/server/resp/blocked-command.js";
import { HandClock } from "../../../support/hand-clock.js";

function start() {
  const clock = new HandClock();
  const underWay: { line: string; sink: ReplySink }[] = [];
  const turns: ((key: string) => void)[] = [];
  const database: BlockedHost["database"] = {
    submit(args, _context, sink) {
      const line = Array.from({ length: args.count }, (_, i) => args.key(i)).join(" ");
      underWay.push({ line, sink });
    },
    waits: {
      wait(_context, _waitedFor, onTurn) {
        turns.push(onTurn);
        return { again: () => undefined, end: () => undefined, isHeard: false };
      },
    },
  };
  const host = { database, clock, blockedClients: new BlockedClients(), putBack: () => assert.fail() };
  const waiting = (line: string): void => {
    const args = makeArgs(line.split(" "));
    const spec = COMMANDS.byName(args.key(0));
    assert(spec?.waits !== undefined);
    const client = new BlockedCommand(host, {
      spec,
      waits: spec.waits,
      args,
      context: newContext(),
      answer: () => undefined,
    });
    client.begin();
  };
  /** A client that has just been called for `low`. */
  const called = (line: string): void => {
    waiting(line);
    turns.at(-1)?.("low");
  };
  const asked = (): string[] => underWay.map(({ line }) => line);
  /** Answers the oldest commands. */
  const answer = (...replies: Reply[]): void => {
    for (const reply of replies) (underWay.shift() ?? assert.fail("nothing is asked")).sink.onReply(reply);
  };
  return { clock, turns, waiting, called, asked, answer };
}

const LIST = new Status("list");

test("a client asks an earlier key also when another's pop of it is under way, which may fail", () => {
  const { called, asked, answer } = start();
  called("BLMPOP 0 2 high low LEFT COUNT 3");
  called("BLPOP high low 0");
  answer(LIST, LIST, new MinikeyError("VALUE_TOO_LARGE", "too large"));
  assert.deepEqual(asked(), ["BLPOP high 0"]);
});

test("a client whose pop was refused begins with its first key again", () => {
  const { clock, called, turns, asked, answer } = start();
  called("BLPOP high middle low 0");
  answer(LIST, LIST, refusalError("unreachable"));
  clock.advance(100);
  turns[0]("high");
  assert.deepEqual(asked(), ["BLPOP high 0"]);
});

test("a client whose time ends while it finds nothing in one key looks at all of them, once", () => {
  const { clock, called, asked, answer } = start();
  called("BLPOP low other 0.01");
  clock.advance(10);
  assert.deepEqual(asked(), ["BLPOP low 0.01"]);
  answer(null);
  assert.deepEqual(asked(), ["BLPOP low other 0.01"]);
  answer(null);
  assert.deepEqual(asked(), []);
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

test("a consumer of many streams is announced to some at a time, and to no more once it reads them all", () => {
  const { clock, turns, waiting, asked, answer } = start();
  const keys = Array.from({ length: 100 }, (_, i) => `s${i}`);
  const announced = () => asked().map((line) => line.split(" ").at(-2));
  waiting(`XREADGROUP GROUP g c BLOCK 0 STREAMS ${keys.join(" ")}${" >".repeat(keys.length)}`);
  clock.advance(20);
  assert.deepEqual(announced(), keys.slice(0, 16));
  for (let i = 0; i < 50; i += 1) answer(null);
  assert.deepEqual(announced(), keys.slice(50, 66));
  turns[0]("s0");
  for (let i = 0; i < 16; i += 1) answer(null);
  assert.deepEqual(announced(), [">"]);
});

const MANY = Array.from({ length: 300 }, (_, i) => `k${i}`).join(" ");

test("a client reads its many earlier keys in several turns, and pops when it has read them all", () => {
  const { clock, called, asked, answer } = start();
  called(`BLPOP ${MANY} low 0`);
  assert.equal(asked().length, 128);
  clock.advance(0);
  answer(...Array.from({ length: 299 }, () => new Status("none")), LIST);
  assert.deepEqual(asked(), ["BLPOP k299 0"]);
});

test("a reader asks for the ends of its many streams in several turns, and for no more once it has failed", () => {
  const { clock, waiting, asked, answer } = start();
  waiting(`XREAD BLOCK 0 STREAMS ${MANY}${" $".repeat(300)}`);
  assert.equal(asked().length, 128);
  answer(refusalError("unreachable"));
  clock.advance(0);
  assert.equal(asked().length, 127);
});
