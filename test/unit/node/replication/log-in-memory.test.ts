/** What a leader keeps of its log in memory, and for whom. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../../../../src/codec/raft-types.js";
import { logIndex, type ReplicaId } from "../../../../src/core/ids.js";
import { SnapshotSender } from "../../../../src/node/replication/snapshot-sender.js";
import { batchOf } from "../partition/partition-fixture.js";
import { LEADER as FRIEND, LoneReplica, OTHER, SELF } from "./lone-replica.js";

type Answer<T extends Message["type"]> = Omit<Extract<Message, { type: T }>, "from" | "to" | "term">;

/** The lone replica as the leader of its group; the test speaks for the two others. */
class LoneLeader {
  readonly replica = new LoneReplica();
  #sequence = 0;

  async start(): Promise<this> {
    const { replica } = this;
    await replica.start();
    replica.group.core.campaign();
    for (const pre of [true, false]) {
      await this.pass();
      this.#answer(FRIEND, { type: "vote-response", pre, reject: false }, pre ? 1 : 0);
    }
    await this.pass();
    assert(replica.group.isLeader);
    return this;
  }

  /** Lets everything under way end. */
  async pass(timeMs = 50): Promise<void> {
    this.replica.group.advance();
    await this.replica.pass(timeMs);
  }

  get lastIndex(): number {
    return this.replica.group.core.lastIndex;
  }

  get firstIndex(): number {
    return this.replica.group.core.status().firstIndex;
  }

  async write(count: number): Promise<void> {
    for (let i = 0; i < count; i += 1) {
      this.#sequence += 1;
      const commands = [["SET", `key${this.#sequence}`, "v".repeat(1_000)]];
      this.replica.group.propose(batchOf({ session: 5, sequence: this.#sequence, commands }));
    }
    await this.pass();
    await this.has(FRIEND, this.lastIndex);
  }

  /** The log of `from` is known to be the leader's up to `index`. */
  async has(from: ReplicaId, index: number): Promise<void> {
    this.#answer(from, {
      type: "append-response",
      index: logIndex(index),
      reject: false,
      hintIndex: logIndex(0),
      hintTerm: this.replica.group.core.status().term,
    });
    await this.pass();
  }

  /** The chunks of snapshots sent so far. */
  get chunks(): Extract<Message, { type: "snapshot" }>[] {
    return this.replica.sent.filter((message) => message.type === "snapshot");
  }

  /** The last chunk has been stored. */
  store(from: ReplicaId): void {
    const { meta, offsetBytes, data } = this.chunks[this.chunks.length - 1];
    const stored = offsetBytes + data.length;
    this.#answer(from, { type: "snapshot-response", index: meta.index, offsetBytes: stored, reject: false });
  }

  #answer(
    from: ReplicaId,
    answer: Answer<"vote-response"> | Answer<"append-response"> | Answer<"snapshot-response">,
    termAhead = 0,
  ): void {
    const { group } = this.replica;
    const term = (group.core.status().term + termAhead) as Message["term"];
    group.step({ ...answer, from, to: SELF, term });
  }
}

test("what was kept for a follower goes when it has caught up, even if nothing more is written", async () => {
  const leader = await new LoneLeader().start();
  await leader.has(OTHER, 1);
  await leader.write(50);
  const { group } = leader.replica;
  group.trimLog(10_000, 0);
  assert.equal(leader.firstIndex, 2, "the follower lacks it");
  await leader.has(OTHER, leader.lastIndex);
  group.trimLog(10_000, 0);
  assert(leader.firstIndex > 35, `the log starts at ${leader.firstIndex}`);
});

test("a log is trimmed once it has grown by an eighth, and small entries count with what they take in memory", async () => {
  const leader = await new LoneLeader().start();
  const keptAfter = async (writes: number): Promise<number> => {
    await leader.write(writes);
    await leader.has(OTHER, leader.lastIndex);
    leader.replica.group.trimLog(40_000, 0);
    return leader.lastIndex - leader.firstIndex + 1;
  };
  const kept = await keptAfter(100);
  assert.ok(kept > 20 && kept < 35, `${kept} entries of a kilobyte`);
  assert.deepEqual([await keptAfter(2), await keptAfter(4)], [kept + 2, kept]);
});

/** A leader that sends a snapshot, of which the first chunk has been stored. */
async function sending(): Promise<LoneLeader> {
  const leader = await new LoneLeader().start();
  await leader.write(50);
  leader.replica.group.trimLog(1_000, 0);
  await leader.has(OTHER, 0);
  for (let i = 0; i < 20 && leader.chunks.length === 0; i += 1) {
    leader.replica.group.tick();
    await leader.has(OTHER, 0);
  }
  assert.equal(leader.chunks.length, 1, "a snapshot is under way");
  await leader.write(10);
  return leader;
}

test("a snapshot that is outrun while a chunk of it is read is begun anew, not sent to its end", async () => {
  const leader = await sending();
  const { group } = leader.replica;
  const outrun = leader.chunks[0].meta.index;
  leader.store(OTHER);
  // The next chunk is being read.
  group.advance();
  group.trimLog(1_000, 0);
  for (let i = 0; i < 20 && leader.chunks.at(-1)?.meta.index === outrun; i += 1) {
    await leader.pass();
    group.tick();
    await leader.has(OTHER, 0);
  }
  const [, next] = leader.chunks;
  assert.equal(next.offsetBytes, 0);
  assert(next.meta.index > outrun);
});

test("entries that are kept only for a follower are packed, and no others", async (t) => {
  const leader = await new LoneLeader().start();
  await leader.has(OTHER, 1);
  await leader.write(50);
  const { group } = leader.replica;
  const pack = t.mock.method(group.core, "pack");
  group.trimLog(10_000, 0);
  await leader.has(OTHER, leader.lastIndex);
  group.trimLog(10_000, 0);
  assert.deepEqual(
    pack.mock.calls.map((call) => call.arguments[0]),
    [leader.firstIndex - 1],
  );
});

test("twice the log is kept for a member whose snapshot was outrun, until it has caught up", async (t) => {
  const giveUp = t.mock.method(SnapshotSender.prototype, "giveUp");
  const leader = await sending();
  leader.replica.group.trimLog(1_000, 0);
  const sender = giveUp.mock.calls[0].this as SnapshotSender;
  sender.sweep();
  assert.equal(sender.logBytesMax(OTHER, 100), 200);
  await leader.has(OTHER, leader.lastIndex);
  sender.sweep();
  assert.equal(sender.logBytesMax(OTHER, 100), 100);
});
