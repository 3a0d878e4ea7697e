/** The steps of a split in the logs of partitions, also those that come late or twice. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { OK } from "../../../../src/commands/reply.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { Sessions } from "../../../../src/node/partition/sessions.js";
import { encodeCopiedKeys } from "../../../../src/node/partition/split-commands.js";
import { SplitSource } from "../../../../src/node/partition/split-source.js";
import { apply, newMachine, type Words } from "./partition-fixture.js";

/** A partition, and what becomes of a command that somebody else sends it each time. */
async function newPartition(sources: readonly number[] = []) {
  const machine = await newMachine(sources);
  let session = 0;
  const write = (...words: Words) => {
    session += 1;
    return apply(machine, { session, sequence: 1, commands: [words] });
  };
  return { machine, write };
}

test("a late step of a split that was given up changes nothing in the next one", async () => {
  const { machine, write } = await newPartition();
  write("SPLIT.COPY", "5", "1");
  write("SPLIT.GIVEUP", "5");
  write("SPLIT.COPY", "6", "2");
  write("SET", "a", "1");
  assert.deepEqual(write("SPLIT.COPY", "5", "3").replies, ["DEPOSED"]);
  assert.equal(machine.split.source?.changed.size, 1, "what has changed is still to be copied");
  write("SPLIT.SEAL", "6", "2");
  for (const into of ["5", "7"]) assert.deepEqual(write("SPLIT.COPY", into, "3").replies, ["DEPOSED"]);
  assert.equal(write("SET", "a", "2").status, "blocked", "others have taken over");
});

test("a partition that was ready for a split that was given up is not for the next", async () => {
  const { machine, write } = await newPartition();
  write("SPLIT.COPY", "5", "1");
  machine.split.source?.onCopied({ revision: 0, copiedTo: undefined, isAtEnd: true, taken: new Map() });
  assert.deepEqual([write("SPLIT.ASK", "5").replies, write("SPLIT.ASK", "6").replies], [["READY"], ["OPEN"]]);
});

test("a write that one of two old partitions has forgotten is not carried out again in a session that the other knows", async () => {
  const [forgetting, knowing] = [new Sessions(), new Sessions()];
  knowing.remember("1000_old", 4, 44);
  knowing.remember("3000_new", 1, 11);
  forgetting.remember("1000_old", 5, 1);
  for (let i = 0; i < 16_384; i += 1) forgetting.remember(`500_${i}`, 1, 1);
  const { machine, write } = await newPartition([0, 1]);
  for (const [source, sessions] of [forgetting, knowing].entries()) {
    for (const part of sessions.clientParts(1 << 24, false))
      write("SPLIT.SESSIONS", `${source}`, "1", "0", part);
    write("SPLIT.FINISH", `${source}`, "1", "0", "0", "9");
  }
  machine.restore(machine.capture());
  const once = (session: string, number: number) =>
    write("ONCE", session, `${number}`, "INCR", "n").replies[0];
  assert.match((once("1000_old", 5) as Error).message, /sessions opened up to second 1000 were forgotten/);
  assert.deepEqual([once("1000_old", 4), once("3000_new", 1), once("3000_new", 2)], [44, 11, 1]);
});

test("changes are noted up to a limit: past it the split is behind, and all would be copied anew", async () => {
  const { machine, write } = await newPartition();
  write("SPLIT.COPY", "5", "1");
  const source = machine.split.source;
  assert(source !== undefined);
  source.onCopied({ revision: 0, copiedTo: undefined, isAtEnd: true, taken: new Map() });
  // As if other keys had changed before: 8 MiB of names.
  const name = "k".repeat(1 << 20);
  for (let i = 0; i < 8; i += 1) source.noteChange(`${i}${name.slice(1)}`, 0);
  assert.deepEqual(write("SPLIT.ASK").replies, ["READY"]);
  write("SET", "a", "1");
  assert.deepEqual(write("SPLIT.ASK").replies, ["BEHIND"]);
  write("SET", "b", "1");
  assert.deepEqual([source.changed.size, source.isAtEnd], [0, false]);

  const again = await newMachine();
  again.restore(machine.capture());
  assert.deepEqual([again.split.source?.isBehind, again.split.source?.clearedAt], [true, 1]);
});

test("a partition remembers 100,000 changes, however short their keys are", () => {
  const source = new SplitSource(keyspaceId(5));
  for (let i = 0; i < 100_000; i += 1) source.noteChange(`${i}`, i + 1);
  assert.deepEqual([source.isBehind, source.changed.size], [false, 100_000]);
  source.noteChange("0", 100_001);
  assert(!source.isBehind, "a key that changes again takes no more room");
  source.noteChange("one more", 100_002);
  assert.deepEqual([source.isBehind, source.changed.size], [true, 0]);
});

test("a new partition that has lost steps takes no others, until all is copied anew", async () => {
  const { machine, write } = await newPartition([3]);
  const records = (...keys: readonly string[]) => {
    const copied = keys.map((key, i) => {
      const bytes = makeArgs([key]).bytes;
      return {
        key,
        entry: { type: "string", expiresAtMs: 0, version: i + 1, bytes, start: 0, end: 1 },
      } as const;
    });
    return [...encodeCopiedKeys(copied, machine.view.pages)][0];
  };
  const put = (steps: number, ...keys: readonly string[]) =>
    write("SPLIT.PUT", "3", "1", `${steps}`, records(...keys)).replies[0];
  assert.deepEqual([put(0, "a"), put(1, "b"), put(1, "b")], [1, 2, 3], "a repeat counts, too");
  const before = machine.capture();
  assert.equal(put(3, "c"), 4);
  machine.restore(before);
  assert.equal(put(4, "d"), "LACKING");
  assert.deepEqual(write("SPLIT.FINISH", "3", "1", "4", "0", "9").replies, ["LACKING"]);
  assert.deepEqual(write("SPLIT.ASK").replies, ["FILLING"]);
  assert.deepEqual(write("SPLIT.CLEAR", "3", "1", "0", "4").replies, [4]);
  assert.deepEqual(
    ["a", "b"].map((key) => machine.view.has(key)),
    [false, true],
    "b is not of that partition",
  );
  assert.deepEqual(write("SPLIT.FINISH", "3", "1", "4", "0", "9").replies, [OK]);
  assert.deepEqual(write("SPLIT.FINISH", "3", "1", "4", "0", "9").replies, ["FINISHED"]);
  assert.deepEqual(write("SPLIT.ASK").replies, ["OPEN"]);
  assert.equal(machine.view.revision, 9);
});

test("which collections were sent as edits outlasts a restart", async () => {
  const { machine, write } = await newPartition();
  write("SPLIT.COPY", "5", "1");
  const progress = { revision: 0, copiedTo: undefined, isAtEnd: true, taken: new Map(), edited: ["a", "b"] };
  machine.split.source?.onCopied(progress);
  const again = await newMachine();
  again.restore(machine.capture());
  assert.deepEqual(again.split.source?.edited, new Set(["a", "b"]));
});
