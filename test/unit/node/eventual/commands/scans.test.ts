/** Commands that go through the keys of an eventual keyspace, where there are many more deletions than keys. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { World } from "../../../../../sim/world/world.js";
import { fanOut } from "../../../../../src/commands/listing/fan-out.js";
import { TOMBSTONES_MAX } from "../../../../../src/commands/listing/scan-budget.js";
import { ScanCursors } from "../../../../../src/commands/listing/scan-cursor.js";
import type { Reply } from "../../../../../src/commands/reply.js";
import { runCommand } from "../../../../../src/commands/run.js";
import { keyReply } from "../../../../../src/commands/spec.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import type { Args } from "../../../../../src/commands/types.js";
import { replicaOf } from "../../../../../src/core/ids.js";
import { runFanOut } from "../../../../../src/node/eventual/commands/fan-out-runner.js";
import { retainReply } from "../../../../../src/node/partition/retain-reply.js";
import { argsOf, type Plain, plain } from "../../../../support/commands.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { LoneEventual, specOf } from "../eventual-fixture.js";

/** More deletions than two chunks pass over. */
const RUN = 2 * TOMBSTONES_MAX + 500;

/** Of a partition's records, in their order, these are keys; the others are deletions. */
interface Contents {
  readonly size: number;
  readonly keys: readonly number[];
}

/** Partitions of one replica each, that count what a chunk of a command looks at. */
class Scanned {
  readonly partitions: LoneEventual[] = [];
  looksMax = 0;
  #looks = 0;

  static async with(...partitions: readonly Contents[]): Promise<Scanned> {
    const scanned = new Scanned();
    const world = new World(1);
    for (const [i, { size, keys }] of partitions.entries()) {
      const lone = await new LoneEventual(world, replicaOf(1, 1), {}).start();
      scanned.partitions.push(lone);
      const names = Array.from({ length: size }, (_, at) => nameOf(i, at));
      await lone.run("DEL", ...names);
      for (const at of keys) await lone.run("SET", names[at], "x");
      scanned.#countLooks(lone);
    }
    return scanned;
  }

  #countLooks({ replica: { state } }: LoneEventual): void {
    const records = state.records.bind(state);
    const look = () => {
      this.#looks += 1;
    };
    state.records = function* (after, prefix) {
      for (const record of records(after, prefix)) {
        look();
        yield record;
      }
    };
  }

  ask(words: readonly string[], cursors = new ScanCursors(), random = Math.random): Plain {
    const context = { partitions: this.partitions.length, cursors, random, isEventual: true };
    const dialogue = fanOut(specOf(words), argsOf(...words), context);
    let step = dialogue.next([]);
    while (step.kind === "ask") {
      step = dialogue.next(step.questions.map(({ partition, args }) => this.#answer(partition, args)));
    }
    return plain(step.reply);
  }

  #answer(partition: number, args: Args): Reply {
    this.#looks = 0;
    const { replica, nowMs } = this.partitions[partition];
    const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
    assert(spec !== undefined);
    const reply = retainReply(runCommand(spec, replica.viewAt(nowMs), args));
    this.looksMax = Math.max(this.looksMax, this.#looks);
    return reply;
  }
}

const nameOf = (partition: number, at: number): string => `${partition}:${String(at).padStart(6, "0")}`;

describe("among many deletions", () => {
  const contents: readonly Contents[] = [
    { size: 3 * RUN, keys: [RUN, RUN + 1, 2 * RUN] },
    { size: RUN, keys: [] },
    { size: 2 * RUN, keys: [0, 1, 2, RUN] },
    { size: RUN, keys: [5] },
    { size: 10, keys: [2, 3] },
    { size: RUN, keys: [0, 1] },
  ];
  const all = contents.flatMap(({ keys }, partition) => keys.map((at) => nameOf(partition, at)));
  let scanned: Scanned;

  before(async () => {
    scanned = await Scanned.with(...contents);
  });

  /** No chunk looks at more than so many deletions, and at the few keys, at some of them again. */
  const assertBounded = () => assert.ok(scanned.looksMax <= TOMBSTONES_MAX + 50, `${scanned.looksMax}`);

  it("SCAN finds every key once, whatever the count, a few records at a time", () => {
    for (const count of ["1", "2", "3", "1000"]) {
      const cursors = new ScanCursors();
      const found: Plain[] = [];
      let cursor = "0";
      do {
        const [next, page] = scanned.ask(["SCAN", cursor, "COUNT", count], cursors) as [string, Plain[]];
        found.push(...page);
        cursor = next;
      } while (cursor !== "0");
      assert.deepEqual(found, all, `count ${count}`);
    }
    assertBounded();
  });

  it("SCAN comes to its end where each call meets a node that never saw the cursor", () => {
    for (const count of ["1", "2", "3", "4", "5", "6", "7"]) {
      const found: Plain[] = [];
      let cursor = "0";
      for (let calls = 0; calls === 0 || cursor !== "0"; calls += 1) {
        assert.ok(calls <= all.length, "the scan does not end");
        const [next, page] = scanned.ask(["SCAN", cursor, "COUNT", count]) as [string, Plain[]];
        found.push(...page);
        cursor = next;
      }
      assert.deepEqual(found, all, `count ${count}`);
    }
    assertBounded();
  });

  it("KEYS finds all that match, a few records at a time", () => {
    assert.deepEqual((scanned.ask(["KEYS", "*"]) as string[]).sort(), all);
    assert.deepEqual(scanned.ask(["KEYS", "3:*"]), [nameOf(3, 5)]);
    assertBounded();
  });

  it("KV.LIST says that there is no more when only deletions follow a full page", () => {
    assert.deepEqual(scanned.ask(["KV.LIST", "3:", "", "1"]), [[nameOf(3, 5)], 0]);
    assert.deepEqual(scanned.ask(["KV.LIST", "2:", nameOf(2, 1), "1"]), [[nameOf(2, 2)], 1]);
  });

  it("KV.LIST pages through the keys in order, a few records at a time", () => {
    for (const limit of [1, 2, 3, 100]) {
      const found: string[] = [];
      let more = 1;
      while (more === 1) {
        const words = ["KV.LIST", "", found.at(-1) ?? "", `${limit}`];
        const [page, hasMore] = scanned.ask(words) as [string[], number];
        assert.ok(page.length > 0 && page.length <= limit, "there was said to be more");
        found.push(...page);
        more = hasMore;
      }
      assert.deepEqual(found, all, `limit ${limit}`);
    }
    assertBounded();
  });

  it("RANDOMKEY finds a key of every partition that has one, a few records at a time", () => {
    const partitions = new Set<string>();
    for (let n = 0; n < 100; n += 1) {
      const key = scanned.ask(["RANDOMKEY"]) as string;
      assert.ok(all.includes(key), key);
      partitions.add(key.slice(0, 2));
    }
    assert.deepEqual([...partitions].sort(), ["0:", "2:", "3:", "4:", "5:"]);
    assertBounded();
  });

  it("RANDOMKEY is nil where all keys have expired", async () => {
    const expired = await Scanned.with({ size: RUN, keys: [] });
    await expired.partitions[0].run("SET", "z", "x", "PX", "1");
    assert.equal(expired.partitions[0].replica.state.live, 1);
    assert.equal(expired.ask(["RANDOMKEY"]), null);
  });
});

describe("the chunks of one command", () => {
  it("let everything else run when they have taken two milliseconds", async () => {
    const clock = new HandClock();
    const askedAtMs: number[] = [];
    let turnStartMs = clock.monotonicMs();
    const spentMs: number[] = [];
    const atTurnEnd = clock.atTurnEnd.bind(clock);
    clock.atTurnEnd = (run) => {
      spentMs.push(clock.monotonicMs() - turnStartMs);
      atTurnEnd(() => {
        turnStartMs = clock.monotonicMs();
        run();
      });
    };
    const dialogue = fanOut(specOf(["KEYS"]), argsOf("KEYS", "*"), {
      partitions: 9,
      cursors: new ScanCursors(),
      random: Math.random,
      isEventual: true,
    });
    const reply = await runFanOut(dialogue, clock, (_, answered) => {
      askedAtMs.push(clock.monotonicMs());
      clock.advance(1);
      // Each partition has a second chunk.
      answered([[], askedAtMs.length > 9 ? null : keyReply("k"), 0]);
    });
    assert.deepEqual(reply, []);
    assert.equal(askedAtMs.length, 18);
    assert.deepEqual(
      spentMs,
      Array.from({ length: 8 }, () => 2),
    );
  });
});
