/** What is published in bulk leaves over many turns, and in its order. A test says when a turn begins. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { listOf } from "../../../../src/core/lists.js";
import type { MessageBatch, PublishedMessage } from "../../../../src/node/protocol/pubsub-control.js";
import { BACKLOG_BYTES_MAX, SHORT_BATCH_MAX } from "../../../../src/node/pubsub/backlog.js";
import { PubSub } from "../../../../src/node/pubsub/pubsub.js";
import { silentLogger } from "../../../../src/platform/logger.js";

const LONG = 5_000;

function messageOf(text: string): PublishedMessage {
  return { kind: "channel", channel: "c", bytes: latin1ToBytes(text), start: 0, end: text.length };
}

const textsOf = (name: string, count: number): string[] => listOf(count, (i) => `${name}${i}`);

function batchOf(name: string, count: number, sizeBytes = 0): MessageBatch {
  return { count, at: (i) => messageOf(`${name}${i}`), sizeBytes: () => sizeBytes };
}

function newNode() {
  const next: (() => void)[] = [];
  const after = (_delayMs: number, run: () => void) => {
    next.push(run);
    return () => undefined;
  };
  const pubsub = new PubSub({
    clock: { after, monotonicMs: () => 0 },
    logger: silentLogger,
    random: { below: () => 0 },
    transport: { isUp: () => false, send: () => false },
  });
  const listen = (onText: (text: string) => unknown): void => {
    const onMessage = ({ bytes, start, end }: PublishedMessage): boolean => {
      onText(bytes.latin1Slice(start, end));
      return true;
    };
    assert.equal(pubsub.subscribe("channel", ["c"], { onMessage }), undefined);
  };
  /** Runs turns until nothing is put off, and `afterEach` behind each. Returns how many they were. */
  const runTurns = (afterEach?: () => void): number => {
    let turns = 0;
    for (; next.length > 0; turns += 1) {
      for (const run of next.splice(0)) run();
      afterEach?.();
    }
    return turns;
  };
  /** As a RESP connection does. `then` is what the connection goes on with. */
  const publishInTurn = (text: string, then?: () => void): void => {
    const goOn = (): void => {
      if (pubsub.mustWait(goOn)) return;
      pubsub.publish(messageOf(text));
      then?.();
    };
    goOn();
  };
  const heard: string[] = [];
  return { pubsub, heard, listen, runTurns, publishInTurn, hear: () => listen((text) => heard.push(text)) };
}

test("a short batch leaves at once, and a long one over many turns", () => {
  const { pubsub, heard, hear, runTurns } = newNode();
  hear();
  pubsub.publishAll(batchOf("a", SHORT_BATCH_MAX));
  assert.equal(heard.splice(0).length, SHORT_BATCH_MAX);
  pubsub.publishAll(batchOf("b", 20_000));
  const byTurn = [heard.splice(0)];
  runTurns(() => byTurn.push(heard.splice(0)));
  assert.deepEqual(byTurn.flat(), textsOf("b", 20_000));
  assert.ok(byTurn.every(({ length }) => length <= SHORT_BATCH_MAX));
  assert.ok(pubsub.isIdle);
});

test("a long batch that nobody hears takes many turns, too", () => {
  const { pubsub, runTurns } = newNode();
  pubsub.publishAll(batchOf("a", 10 * SHORT_BATCH_MAX));
  assert.ok(runTurns() >= 10);
});

test("what comes behind a long batch follows it, and makes as many older messages leave", () => {
  const { pubsub, heard, hear, runTurns } = newNode();
  hear();
  pubsub.publishAll(batchOf("a", LONG));
  pubsub.publishAll(batchOf("b", 3));
  const single = messageOf("c");
  assert.equal(pubsub.publish(single), 1);
  single.bytes.fill(0);
  assert.deepEqual(heard, textsOf("a", 4));
  runTurns();
  assert.deepEqual(heard, [...textsOf("a", LONG), ...textsOf("b", 3), "c"]);
});

test("a publisher waits for the messages before it, and not for later ones", () => {
  const { pubsub, heard, hear, runTurns, publishInTurn } = newNode();
  hear();
  pubsub.publishAll(batchOf("a", LONG));
  publishInTurn("b");
  pubsub.publishAll(batchOf("c", LONG));
  runTurns();
  assert.deepEqual(heard, [...textsOf("a", LONG), "b", ...textsOf("c", LONG)]);
});

test("what follows a publisher on its connection does not overtake later messages with it", () => {
  const followers = [
    ({ publishInTurn }: ReturnType<typeof newNode>) => publishInTurn("d0"),
    ({ pubsub }: ReturnType<typeof newNode>) => pubsub.publishAll(batchOf("d", 1)),
  ];
  for (const follow of followers) {
    const node = newNode();
    node.hear();
    node.pubsub.publishAll(batchOf("a", LONG));
    node.publishInTurn("b", () => follow(node));
    node.pubsub.publishAll(batchOf("c", LONG));
    node.runTurns();
    assert.deepEqual(node.heard.slice(LONG), ["b", ...textsOf("c", LONG), "d0"]);
  }
});

test("pipelined publishers wait for the backlog once, also when it never empties", () => {
  const { pubsub, heard, hear, runTurns } = newNode();
  hear();
  const texts = textsOf("p", 3_000);
  let sentCount = 0;
  // Each command waits with a callback of its own.
  const goOns = texts.map(() => () => publishRest());
  const publishRest = (): void => {
    for (; sentCount < texts.length && !pubsub.mustWait(goOns[sentCount]); sentCount += 1) {
      pubsub.publish(messageOf(texts[sentCount]));
    }
  };
  pubsub.publishAll(batchOf("a", LONG));
  publishRest();
  const sentByTurn: number[] = [];
  runTurns(() => {
    if (sentByTurn.length < 20) pubsub.publishAll(batchOf("b", LONG));
    sentByTurn.push(sentCount);
  });
  assert.equal(sentByTurn[20], texts.length);
  assert.ok(sentByTurn.every((count, i) => count - (sentByTurn[i - 1] ?? 0) <= SHORT_BATCH_MAX));
  assert.deepEqual(
    heard.filter((text) => text.startsWith("p")),
    texts,
  );
});

test("a publisher that has waited does not overtake a batch of its own", () => {
  const { pubsub, heard, hear, runTurns, publishInTurn } = newNode();
  hear();
  pubsub.publishAll(batchOf("a", LONG));
  publishInTurn("b", () => {
    pubsub.publishAll(batchOf("c", LONG));
    pubsub.publish(messageOf("d"));
  });
  runTurns();
  assert.deepEqual(heard.slice(LONG), ["b", ...textsOf("c", LONG), "d"]);
});

test("a message that is published amid a delivery neither repeats nor overtakes one", () => {
  const { pubsub, heard, hear, listen, runTurns } = newNode();
  const owed = ["b"];
  listen(() => owed.splice(0).map((text) => pubsub.publish(messageOf(text))));
  hear();
  pubsub.publishAll(batchOf("a", LONG));
  runTurns();
  assert.deepEqual(heard, [...textsOf("a", LONG), "b"]);
});

test("when batches come faster than they leave, no more messages wait than the longest had", () => {
  const { pubsub, heard, hear, runTurns } = newNode();
  hear();
  const counts = [LONG, LONG, 2 * LONG, LONG, 3 * LONG, LONG];
  let published = 0;
  const waitingCounts = counts.map((count, i) => {
    pubsub.publishAll(batchOf(`${i}:`, count));
    published += count;
    return (published - heard.length) / LONG;
  });
  assert.deepEqual(waitingCounts, [1, 1, 2, 2, 3, 3]);
  runTurns();
  assert.deepEqual(
    heard,
    counts.flatMap((count, i) => textsOf(`${i}:`, count)),
  );
});

test("when few messages take much memory, the oldest leave at once, and none is lost", () => {
  const { pubsub, heard, hear, runTurns } = newNode();
  hear();
  pubsub.publishAll(batchOf("a", LONG));
  const names = "bcdefgh".split("");
  const waitingCounts = names.map((name, i) => {
    pubsub.publishAll(batchOf(name, 1, 0.4 * BACKLOG_BYTES_MAX));
    return LONG + i + 1 - heard.length;
  });
  assert.deepEqual(waitingCounts, [LONG, LONG, LONG, 4, 4, 4, 4]);
  runTurns();
  assert.deepEqual(heard, [...textsOf("a", LONG), ...names.map((name) => `${name}0`)]);
});
