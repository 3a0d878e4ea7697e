/** What commands of eventual keyspaces wait in: for replicas to be reached, and for the first of a repeat. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Reply, Slice } from "../../../../../src/commands/reply.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { groupId, nodeId } from "../../../../../src/core/ids.js";
import { OnceMemory } from "../../../../../src/node/eventual/commands/once-memory.js";
import { RetryQueue } from "../../../../../src/node/eventual/commands/retry-queue.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { Peers } from "../peers.js";

const GROUP = groupId(7);
/** Takes over from it. */
const SPLIT_OFF = groupId(9);
const FAR_MS = Number.MAX_SAFE_INTEGER;

const [HOLDER, OTHER] = [nodeId("n2"), nodeId("n3")];

function start() {
  const clock = new HandClock();
  const map = { epoch: 1 };
  const retryQueue = new RetryQueue({
    clock,
    epoch: () => map.epoch,
    holdersOf: () => [HOLDER],
    isMoving: () => false,
    predecessorsOf: (group) => (group === SPLIT_OFF ? [GROUP] : []),
  });
  retryQueue.followMap();
  return { clock, map, retryQueue };
}

/** Tries until it is refused, or `isMet`; says how often it tried. */
function persist(retryQueue: RetryQueue, isMet: () => boolean, deadlineMs = FAR_MS) {
  const outcome = { tries: 0, end: "waits" as "waits" | "met" | "refused" };
  const attempt = () => {
    outcome.tries += 1;
    if (isMet()) outcome.end = "met";
    else if (!retryQueue.wait(GROUP, deadlineMs, attempt)) outcome.end = "refused";
  };
  attempt();
  return outcome;
}

describe("RetryQueue with a partition that has too few replicas", () => {
  it("lasts until a second after a replica's node was lost or found", () => {
    const { clock, retryQueue } = start();
    clock.advance(5_000);
    for (let i = 0; i < 2; i += 1) {
      retryQueue.onTurned(HOLDER);
      clock.advance(500);
      const waiting = persist(retryQueue, () => false);
      clock.advance(400);
      assert.equal(waiting.end, "waits");
      clock.advance(200);
      assert.equal(waiting.end, "refused");
    }
    assert.equal(clock.pendingTimers, 0);
  });

  it("keeps what goes to new partitions behind what has waited for the one before", () => {
    const { clock, retryQueue } = start();
    const tried: string[] = [];
    assert(retryQueue.wait(GROUP, FAR_MS, () => tried.push("first")));
    assert(retryQueue.follow(SPLIT_OFF, () => tried.push("second")));
    assert.equal(retryQueue.isWaiting(groupId(8)), false);
    clock.advance(100);
    assert.deepEqual(tried, ["first", "second"]);
  });

  it("is over for all who come later, however long nobody came", () => {
    const { clock, retryQueue } = start();
    retryQueue.onTurned(HOLDER);
    for (let i = 0; i < 3; i += 1) {
      clock.advance(1_500);
      retryQueue.onTurned(OTHER);
      assert.equal(persist(retryQueue, () => false).end, "refused");
    }
  });

  it("begins anew with another cluster map: the keyspace may have been made a moment ago", () => {
    const { clock, map, retryQueue } = start();
    clock.advance(5_000);
    assert.equal(persist(retryQueue, () => false).end, "refused");
    map.epoch += 1;
    assert.equal(persist(retryQueue, () => false).end, "waits");
  });

  it("lasts as long as a command's time where replicas have too much to do", () => {
    const { clock, retryQueue } = start();
    clock.advance(5_000);
    let tries = 0;
    const deadlineMs = clock.monotonicMs() + 2_000;
    const retry = () => {
      tries += 1;
      retryQueue.waitForRoom(GROUP, deadlineMs, retry);
    };
    retry();
    clock.advance(1_900);
    assert(retryQueue.isWaiting(GROUP) && tries > 50);
    clock.advance(200);
    assert(!retryQueue.isWaiting(GROUP));
  });

  it("ends as soon as there are enough, in the order in which commands came", () => {
    const { clock, retryQueue } = start();
    let isMet = false;
    const order: number[] = [];
    for (const i of [1, 2, 3]) {
      persist(retryQueue, () => {
        if (isMet) order.push(i);
        return isMet;
      });
    }
    assert(retryQueue.isWaiting(GROUP));
    isMet = true;
    clock.advance(100);
    assert.deepEqual(order, [1, 2, 3]);
    assert(!retryQueue.isWaiting(GROUP));
  });

  it("does not outlast a command's time, or the node", () => {
    const { clock, retryQueue } = start();
    const short = persist(retryQueue, () => false, clock.monotonicMs() + 300);
    clock.advance(310);
    assert.equal(short.end, "refused");
    const last = persist(retryQueue, () => false);
    assert.equal(last.end, "waits");
    retryQueue.close();
    assert.equal(last.end, "refused");
  });
});

describe("The memory of numbered writes", () => {
  const answersOf = (memory: OnceMemory, number: string, group = GROUP) => {
    const answers: Reply[] = [];
    const tell = memory.begin(group, "1_a", number, (reply) => answers.push(reply));
    return { answers, tell };
  };

  it("answers a repeat with the first's reply, whether it comes while that runs or after", () => {
    const memory = new OnceMemory();
    const first = answersOf(memory, "1");
    const during = answersOf(memory, "1");
    assert.equal(during.tell, undefined);
    first.tell?.(5);
    const after = answersOf(memory, "1");
    assert.deepEqual([first.answers, during.answers, after.answers], [[5], [5], [5]]);
    assert.notEqual(answersOf(memory, "2").tell, undefined);
  });

  it("lets what was certainly not done be tried again, and nothing else", () => {
    const memory = new OnceMemory();
    answersOf(memory, "1").tell?.(new MinikeyError("NO_QUORUM", "nobody is there"));
    const again = answersOf(memory, "1");
    assert.notEqual(again.tell, undefined);
    again.tell?.(new MinikeyError("OUTCOME_UNKNOWN", "1 of the 2 replicas"));
    assert.equal(answersOf(memory, "1").tell, undefined);
  });

  it("keeps a reply's bytes, and of a long one that it was given", () => {
    const memory = new OnceMemory();
    const bytes = latin1ToBytes("value");
    answersOf(memory, "1").tell?.(new Slice(bytes, 0, bytes.length));
    bytes.fill(0);
    const [kept] = answersOf(memory, "1").answers;
    assert(kept instanceof Slice);
    assert.equal(kept.bytes.latin1Slice(kept.start, kept.end), "value");
    const long = latin1ToBytes("x".repeat(10_000));
    const first = answersOf(memory, "2");
    first.tell?.(new Slice(long, 0, long.length));
    assert(first.answers[0] instanceof Slice);
    const [repeated] = answersOf(memory, "2").answers;
    assert(repeated instanceof MinikeyError && repeated.outcome === "unknown");
  });

  it("knows a number in its own partition only", () => {
    const memory = new OnceMemory();
    answersOf(memory, "1").tell?.(5);
    assert.notEqual(answersOf(memory, "1", groupId(8)).tell, undefined, "it is another write");
  });

  it("knows in a new partition what was answered, or runs, in the one that it has taken over from", () => {
    const memory = new OnceMemory();
    answersOf(memory, "1").tell?.(5);
    const running = answersOf(memory, "2");
    const undone = answersOf(memory, "3");
    const later: Reply[][] = ["1", "2", "3"].map((number) => {
      const answers: Reply[] = [];
      const predecessors = () => [groupId(9), GROUP];
      const tell = memory.begin(groupId(8), "1_a", number, (reply) => answers.push(reply), predecessors);
      assert.equal(tell, undefined, number);
      return answers;
    });
    running.tell?.(6);
    undone.tell?.(new MinikeyError("NO_QUORUM", "nobody is there"));
    assert.deepEqual(later.slice(0, 2), [[5], [6]]);
    assert.notEqual(answersOf(memory, "3", groupId(8)).tell, undefined, "it may be tried again");
  });

  it("forgets the oldest, and stays small", () => {
    const memory = new OnceMemory();
    for (let i = 0; i < 1_000; i += 1) answersOf(memory, `${i}`).tell?.(i);
    assert.notEqual(answersOf(memory, "0").tell, undefined, "it is carried out as another");
    assert.deepEqual(answersOf(memory, "999").answers, [999]);
  });
});

describe("a read whose turn comes while a write waits for replicas", () => {
  it("stays behind it however often that has to wait", async () => {
    const peers = await Peers.start([{}, {}, {}]);
    const [first, second, third] = peers.nodes;
    await first.ask(["SET", "k", "old"]);
    second.goDown();
    third.goDown();
    first.submit(["SET", "k", "new"], { writeLevel: "quorum" });
    const { answers } = first.submit(["GET", "k"], {}, "read");
    await peers.pass(200);
    second.isDown = false;
    await peers.pass(200);
    assert.deepEqual(answers, ["new"]);
  });
});
