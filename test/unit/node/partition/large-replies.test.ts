/** What a replica answers, and copies, for commands that ask for one large value many times. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../sim/workloads/transfers.js";
import { LongList, type Reply, Slice, Status, VerbatimReply } from "../../../../src/commands/reply.js";
import { replyBytesOf, valueBytesOf } from "../../../../src/commands/reply-encoding.js";
import { isSentInParts } from "../../../../src/commands/sent-in-parts.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { atOnce } from "../../../../src/core/work.js";
import { plain } from "../../../support/commands.js";
import { batchOf, commandEntry, newMachine, readOf, type Words } from "./partition-fixture.js";

const LARGE = "x".repeat(1_000_000);
const times = <T>(count: number, item: T): T[] => Array.from({ length: count }, () => item);
const multi = (...commands: string[][]) => transactionWords(commands, new Map());

async function newReplica() {
  const machine = await newMachine();
  const write = (words: Words) => {
    const sequence = machine.appliedIndex + 1;
    const entry = commandEntry(sequence, batchOf({ session: 1, sequence, commands: [words] }));
    const precomputation = machine.precompute(entry);
    return machine.apply(entry, undefined, precomputation && atOnce(precomputation)).replies[0];
  };
  const read = (...words: readonly string[]) => {
    const { spec, args } = readOf(...words);
    return machine.read(spec, args, 0);
  };
  return { machine, pages: machine.view.pages, write, read };
}

test("a transaction whose replies are too large writes nothing", async () => {
  const { write, read } = await newReplica();
  write(["JSON.SET", "j", "$", `{"a":"${LARGE}"}`]);
  write(["SET", "k", LARGE]);
  for (const reads of [times(70, ["JSON.MGET", "j", "$.a"]), [["MGET", ...times(300, "k")]]]) {
    assert.match(String(plain(write(multi(["SET", "a", "1"], ...reads)))).slice(0, 200), /more than 64 MiB/);
    assert.equal(read("EXISTS", "a"), 0);
  }
  const [[value]] = write(multi(["JSON.MGET", "j", "$.a"])) as unknown[][];
  assert(value instanceof Slice, "the limit of a batch counts it");
});

test("a partition tells while it keeps a long list for its origin", async () => {
  const { machine, write } = await newReplica();
  write(["RPUSH", "l", ...times(20_000, "job")]);
  write(["LPOP", "l", "500"]);
  assert.equal(machine.sessions.hasLongUnacknowledged, false, "a steady consumer always has such a one");
  write(["LPOP", "l", "9000"]);
  assert.equal(machine.sessions.hasLongUnacknowledged, true);
  machine.apply(commandEntry(4, batchOf({ session: 1, sequence: 4, acked: 3, commands: [] })));
  assert.equal(machine.sessions.hasLongUnacknowledged, false);
  write(["LPOP", "l", "9000"]);
  assert.equal(machine.sessions.hasLongUnacknowledged, true);
  machine.capture();
  assert.equal(machine.sessions.hasLongUnacknowledged, false, "no second checkpoint waits for it");
});

test("a replica keeps hundreds of popped items as one list, and a few as they are", async () => {
  const { write } = await newReplica();
  const items = Array.from({ length: 2_000 }, (_, i) => `${i}`);
  write(["RPUSH", "l", ...items]);
  write(["SADD", "s", ...items]);
  write(["ZADD", "z", ...items.flatMap((item) => [item, item])]);
  for (const pop of [
    "LPOP l #",
    "LMPOP 1 l RIGHT COUNT #",
    "SPOP.SEED s # 7",
    "ZPOPMIN z #",
    "ZMPOP 1 z MAX COUNT #",
  ]) {
    const areLong = [100, 300].map((count) =>
      isSentInParts(write(multi(pop.replace("#", `${count}`).split(" ")))),
    );
    assert.deepEqual(areLong, [false, true], pop);
  }
});

test("the scores or memberships of many members are a long list, and count as they do at once", async () => {
  const { write, read } = await newReplica();
  write(["ZADD", "z", "1.5", "a"]);
  write(["SADD", "s", "a"]);
  const members = times(5_000, ["a", "b"]).flat();
  for (const words of [
    ["ZMSCORE", "z", ...members],
    ["SMISMEMBER", "s", ...members],
  ]) {
    const [inSteps] = write(multi(words)) as Reply[];
    assert(inSteps instanceof LongList, words[0]);
    assert.deepEqual(inSteps.whole(), read(...words));
    assert.equal(replyBytesOf(inSteps, 64), replyBytesOf(read(...words), 64));
  }
});

test("texts count towards the replies of a transaction", async () => {
  const { write } = await newReplica();
  write(["SET", "k", LARGE]);
  write(["XGROUP", "CREATE", "x", "g", "0", "MKSTREAM"]);
  const short = ["XACK", "x", "g", "1"];
  const quoting = ["XPENDING", "x", "g".repeat(200_000)];
  const reads = times(67, ["GET", "k"]);
  assert(Array.isArray(write(multi(...reads, short))));
  assert(write(multi(...reads, quoting)) instanceof MinikeyError);
});

test("texts do not count towards the limit of a batch, as in version 0.1.0", () => {
  const reply = ["ab", [new Status("cde"), new VerbatimReply("f")], new MinikeyError("SYNTAX", "short")];
  assert.deepEqual([valueBytesOf(reply), replyBytesOf(reply)], [0, 6]);
});

test("MGET stops reading when its reply is too large", async () => {
  const { write, read } = await newReplica();
  write(["SET", "k", LARGE]);
  assert(read("MGET", ...times(1_074, "k")) instanceof MinikeyError);
  assert(Array.isArray(read("MGET", ...times(1_073, "k"))));
});

test("a page with a large item is read once for all searches of a command", async (t) => {
  const { pages, write, read } = await newReplica();
  write(["HSET", "h", "f", LARGE, "g", LARGE]);
  write(["SADD", "s", LARGE, `${LARGE}y`]);
  write(["ZADD", "z", "1", LARGE, "2", `${LARGE}y`]);
  write(["XADD", "x", "1", "f", LARGE]);
  write(["XGROUP", "CREATE", "x", "g", "0"]);
  const mocks = [t.mock.method(pages, "read").mock, t.mock.method(pages, "peek").mock];
  const assertFewReads = (command: string): void => {
    const calls = mocks.flatMap((mock) => mock.calls);
    const count = calls.filter(({ result }) => result && result.end - result.start > LARGE.length).length;
    assert(count >= 1 && count <= 3, `${command}: ${count} reads`);
    for (const mock of mocks) mock.resetCalls();
  };
  for (const [command, key] of [
    ["HMGET", "h"],
    ["SMISMEMBER", "s"],
    ["ZMSCORE", "z"],
  ]) {
    read(command, key, ...times(100, "f"));
    assertFewReads(command);
  }
  write(["XCLAIM", "x", "g", "c", "0", ...times(300, "1"), "FORCE", "JUSTID"]);
  assertFewReads("XCLAIM");
});

test("lists that are kept for repeats are bounded behind a pop, and not behind what version 0.1.0 knows", async () => {
  const { write } = await newReplica();
  const once = (number: number, ...words: string[]) => write(["ONCE", "client", `${number}`, ...words]);
  const popDocument = (number: number) => once(number, "JSON.ARRPOP", "j", "$");
  for (let number = 1; number <= 20; number += 1) {
    write(["JSON.SET", "j", "$", `["${LARGE}"]`]);
    popDocument(number);
  }
  assert(Array.isArray(popDocument(1)));
  once(21, "LPOP", "list", "2");
  assert.deepEqual([popDocument(1) instanceof MinikeyError, Array.isArray(popDocument(20))], [true, true]);
});
