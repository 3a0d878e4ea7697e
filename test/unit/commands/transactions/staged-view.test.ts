import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runCommand } from "../../../../src/commands/run.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import {
  ANY_VERSION,
  Draft,
  type DraftSource,
  NotAtHand,
} from "../../../../src/commands/transactions/draft.js";
import { StagedView } from "../../../../src/commands/transactions/staged-view.js";
import type { Args, CommandSpec, Entry, KeyValueView } from "../../../../src/commands/types.js";
import { allocBytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { argsOf, plain } from "../../../support/commands.js";
import { MemoryView } from "../../../support/memory-view.js";

const specOf = (args: Args): CommandSpec => COMMANDS.lookup(args.bytes, args.start(0), args.end(0))!;
const TERMS = { nowMs: 1_000, valueBytesMax: 1_000 };

function entry(text: string, expiresAtMs = 0): Entry {
  const bytes = latin1ToBytes(`..${text}..`);
  return { type: "string", bytes, start: 2, end: 2 + text.length, expiresAtMs, version: 1 };
}

/** A view on these entries, which have no pages. */
function stagedOn(entry: DraftSource["entry"]) {
  const draft = new Draft({ entry, page: () => assert.fail("there are no pages") });
  const view = new StagedView(TERMS, draft);
  /** Once all has run: as `key=value@expiry` and `-key`. */
  const writes = (): string[] => {
    view.apply();
    const written = [...view.touchedKeys]
      .filter((key) => draft.isWritten(key))
      .flatMap((key) => draft.writesOf(key));
    return written.map((write) =>
      write.action === "put"
        ? `${write.key}=${write.value.bytes.latin1Slice(write.value.start, write.value.end)}@${write.expiresAtMs}`
        : `-${write.key}`,
    );
  };
  return { draft, view, writes };
}

/** The writes, and the reply. */
function decide(words: readonly string[], entries: Readonly<Record<string, Entry>>): unknown[] {
  const args = argsOf(...words);
  const { view, writes } = stagedOn((key) => entries[key]);
  const reply = view.run((own) => runCommand(specOf(args), own, args));
  return [...writes().sort(), plain(reply)];
}

describe("a command on a staged view", () => {
  it("sets all pairs, the last one of a key named twice", () => {
    assert.deepEqual(decide(["MSET", "a", "1", "b", "2", "a", "3"], {}), ["a=3@0", "b=2@0", "+OK"]);
  });

  it("sets all pairs or none when one exists", () => {
    assert.deepEqual(decide(["MSETNX", "a", "1", "b", "2"], {}), ["a=1@0", "b=2@0", 1]);
    assert.deepEqual(decide(["MSETNX", "a", "1", "b", "2"], { b: entry("x") }), [0]);
  });

  it("renames with the value and its expiry", () => {
    assert.deepEqual(decide(["RENAME", "a", "b"], { a: entry("x", 7), b: entry("y") }), [
      "-a",
      "b=x@7",
      "+OK",
    ]);
    assert.deepEqual(decide(["RENAME", "a", "a"], { a: entry("x") }), ["+OK"]);
    assert.deepEqual(decide(["RENAME", "a", "b"], { b: entry("y") }), ["-NOT_FOUND no such key"]);
    assert.deepEqual(decide(["RENAMENX", "a", "b"], { a: entry("x"), b: entry("y") }), [0]);
    assert.deepEqual(decide(["RENAMENX", "a", "a"], { a: entry("x") }), [0]);
    assert.deepEqual(decide(["RENAMENX", "a", "b"], { a: entry("x") }), ["-a", "b=x@0", 1]);
  });

  it("copies, over an existing key only when told", () => {
    assert.deepEqual(decide(["COPY", "a", "b"], { a: entry("x", 7) }), ["b=x@7", 1]);
    assert.deepEqual(decide(["COPY", "a", "b"], { a: entry("x"), b: entry("y") }), [0]);
    assert.deepEqual(decide(["COPY", "a", "b", "REPLACE"], { a: entry("x"), b: entry("y") }), ["b=x@0", 1]);
    assert.deepEqual(decide(["COPY", "a", "b", "REPLACE"], { b: entry("y") }), [0]);
  });
});

/** The replies to these lines on a view. */
function runLines(entries: Readonly<Record<string, Entry>>, ...lines: readonly string[]) {
  const staged = stagedOn((key) => entries[key]);
  const replies = lines.map((line) => {
    const args = argsOf(...line.split(" "));
    return plain(staged.view.run((own) => runCommand(specOf(args), own, args)));
  });
  return { ...staged, replies };
}

describe("a staged view", () => {
  it("shows commands what those before them have written, and makes one write a key", () => {
    const { writes, replies } = runLines(
      { a: entry("1"), b: entry("x", 5_000) },
      ...[
        "INCR a",
        "INCR a",
        "GET a",
        "DEL b",
        "EXISTS a b",
        "SET b y",
        "PTTL b",
        "RENAME a c",
        "GET a",
        "GET c",
      ],
    );
    assert.deepEqual(replies, [2, 3, "3", 1, 1, "+OK", -1, "+OK", null, "3"]);
    assert.deepEqual(writes(), ["-a", "b=y@0", "c=3@0"]);
  });

  it("tells which versions all rests on: of what was read, not of what was only written", () => {
    const { draft } = runLines({ a: { ...entry("1"), version: 7 } }, "GET a", "SET b 1", "GET b", "EXISTS c");
    assert.deepEqual(
      ["a", "b", "c"].map((key) => draft.versionOf(key)),
      [7, ANY_VERSION, 0],
    );
  });

  it("has a missing entry go through every command", () => {
    const { view } = stagedOn((key) => {
      throw new NotAtHand(key);
    });
    const args = argsOf("RENAME", "a", "b");
    assert.throws(
      () => view.run((own) => runCommand(specOf(args), own, args)),
      (error) => error instanceof NotAtHand && error.key === "a",
    );
  });

  it("holds back 64 MiB at most: then nothing is written", () => {
    const bytes = allocBytes(1024 * 1024);
    const { view, writes } = stagedOn(() => undefined);
    const reply = view.run((own) => {
      for (let i = 0; i <= 64; i += 1) own.set(`k${i}`, "string", bytes, 0, bytes.length, 0);
      return 1;
    });
    assert.ok(reply instanceof MinikeyError && reply.code === "VALUE_TOO_LARGE");
    assert.deepEqual(writes(), []);
  });
});

describe("collections on a staged view", () => {
  const run = (view: KeyValueView, ...words: readonly string[]): unknown => {
    const args = argsOf(...words);
    return plain(runCommand(specOf(args), view, args));
  };
  const fields = (from: number, to: number): string[] =>
    Array.from({ length: to - from }, (_, i) => [`field-${from + i}`, `value ${from + i}`]).flat();

  it("are changed in a partition as they are there, page by page, and all at once", () => {
    const [direct, partition] = [new MemoryView(), new MemoryView()];
    for (const view of [direct, partition]) {
      run(view, "HSET", "a", ...fields(0, 500));
      run(view, "HSET", "b", ...fields(0, 300));
    }
    const staged = new StagedView(partition, partition);
    for (const words of [
      ["HSET", "a", ...fields(400, 600)],
      ["HDEL", "a", "field-0", "field-1"],
      ["RENAME", "a", "c"],
      ["COPY", "c", "d"],
      ["HDEL", "d", "field-2"],
      ["HSET", "b", "field-0", "x"],
      ["DEL", "b"],
      ["HSET", "b", "new", "1"],
      ["HLEN", "c"],
    ]) {
      assert.deepEqual(run(staged, ...words), run(direct, ...words), words[0]);
    }
    assert.equal(run(partition, "HLEN", "a"), 500);
    assert.equal(run(partition, "HGET", "b", "field-0"), "value 0");
    staged.apply();
    for (const key of ["a", "b", "c", "d"]) {
      assert.deepEqual(run(partition, "HGETALL", key), run(direct, "HGETALL", key), key);
    }
    assert.deepEqual(partition.pages.numbers(), direct.pages.numbers());
  });

  it("count towards what is held back as they are in the end, however often a page was made anew", () => {
    const partition = new MemoryView();
    run(partition, "HSET", "a", ...fields(0, 5_000));
    const staged = new StagedView(partition, partition);
    for (let i = 0; i < 1_000; i += 1) run(staged, "HSET", "a", "field-7", `${i}`);
    const { start, end } = staged.get("a")!;
    assert.ok(staged.writtenBytes < 1_000 * (end - start) + 3 * 1024, `${staged.writtenBytes} bytes`);
  });
});
