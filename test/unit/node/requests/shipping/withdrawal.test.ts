/** Whatever becomes of a shipment's receiver, its clients see a pause, and each script counts once (docs/adr/0059). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openTransactions } from "../../../../../sim/checks/replicas.js";
import { Slice } from "../../../../../src/commands/reply.js";
import { type Bytes, concatBytes, latin1ToBytes } from "../../../../../src/core/bytes.js";
import { Sessions } from "../../../../../src/node/partition/sessions.js";
import { TXN_WITHDRAW } from "../../../../../src/node/partition/withdraw-command.js";
import { encodeShipmentFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { refusalError } from "../../../../../src/node/protocol/refusal.js";
import {
  type Answer,
  encodeAnswer,
  type ShipmentFrame,
} from "../../../../../src/node/requests/shipping/frames.js";
import { CommitPace } from "../../../../../src/node/requests/transactions/commit-pace.js";
import { ask, outcomeOf, pass, until } from "../../scenario.js";
import { beside, C, type Crowd, PATIENCE_MS, shipmentIn, shippingCrowd } from "./crowd.js";

const COUNT_ON_C = beside(`return redis.call('INCR', '${C}')`, "marked");

const frameOf = (answer: Answer): Bytes => concatBytes(encodeShipmentFrame(encodeAnswer(answer)));

/** Stands for a frame that is lost. */
const UNASKED = frameOf({ session: "nobody's", sequence: 1, hasRival: false, reply: null });

async function untilSent(crowd: Crowd, type: ShipmentFrame["type"]): Promise<void> {
  const { length } = crowd.frames;
  await until(crowd.cluster, `${type} is sent`, () =>
    crowd.frames.slice(length).some((one) => one.type === type),
  );
}

/** From now on the receiver's answers have this reply; without one they are lost. */
function changeAnswers({ cluster }: Crowd, reply?: Slice): void {
  cluster.world.network.tamper = (_from, _to, bytes) => {
    const frame = shipmentIn(bytes);
    if (frame?.type !== "answer") return bytes;
    return reply === undefined ? UNASKED : frameOf({ ...frame, reply });
  };
}

const untilLocked = ({ cluster }: Crowd): Promise<void> =>
  until(cluster, "a partition has voted for a receipt", () => openTransactions(cluster).length > 0);

for (const [moment, untilThen] of [
  ["as a shipment is on its way", (crowd: Crowd) => untilSent(crowd, "request")],
  ["while it has their keys locked", untilLocked],
  ["as it answers", (crowd: Crowd) => untilSent(crowd, "answer")],
] as const) {
  test(`a receiver that dies ${moment} holds its senders up for less than a second`, async () => {
    const crowd = await shippingCrowd();
    await untilThen(crowd);
    crowd.cluster.crash(crowd.receiver);
    const before = crowd.counts.length;
    await until(crowd.cluster, "the clients go on", () => crowd.counts.length > before + 20, 1_000);
    await crowd.expectExactCounts();
  });
}

test("senders go on while their receiver stands still, and it carries out nothing of theirs when it wakes", async () => {
  const crowd = await shippingCrowd();
  await untilSent(crowd, "answer");
  crowd.receiver.process?.pause();
  const before = crowd.counts.length;
  await until(crowd.cluster, "the clients go on", () => crowd.counts.length > before + 200);
  crowd.receiver.process?.resume();
  await pass(crowd.cluster, 5_000);
  await crowd.expectExactCounts();
  await until(crowd.cluster, "nothing is open", () => openTransactions(crowd.cluster).length === 0);
});

test("a shipment that comes after its withdrawal is not carried out", async () => {
  const crowd = await shippingCrowd();
  const { cluster, receiver, senders } = crowd;
  await crowd.stop();
  const { network } = cluster.world;
  const heldBack: Bytes[] = [];
  network.tamper = (_from, _to, bytes) => {
    if (shipmentIn(bytes)?.type !== "request") return bytes;
    heldBack.push(bytes);
    return UNASKED;
  };
  assert.equal(await crowd.send(COUNT_ON_C), 1);
  assert.equal(heldBack.length, 1);
  // In place of the next frame on that connection.
  network.tamper = (from, to, bytes) =>
    (from === senders[0].id && to === receiver.id ? heldBack.pop() : undefined) ?? bytes;
  await untilSent(crowd, "answer");
  assert.equal(await ask(cluster, receiver, ["GET", C]), "1");
});

test("the replies of a shipment whose answer is lost are those of its receipt", async () => {
  const crowd = await shippingCrowd();
  changeAnswers(crowd);
  assert.equal(await crowd.send(COUNT_ON_C), 1);
  assert(crowd.hasShipped("marked"));
  await crowd.expectExactCounts();
});

test("a sender that is cut off says that the outcome is unknown", async () => {
  const crowd = await shippingCrowd();
  const { cluster, senders } = crowd;
  const answer = crowd.connect().send(COUNT_ON_C, PATIENCE_MS);
  await until(cluster, "it is shipped", () => crowd.hasShipped("marked"));
  for (const { id } of cluster.nodes) if (id !== senders[0].id) cluster.world.network.cut(senders[0].id, id);
  assert.match(String(await outcomeOf(cluster, "it is answered", answer)), /all or none may be done/);
});

for (const stretch of [1, 3]) {
  test(`but not before ${stretch} times a request's time, though its withdrawal is refused at once`, async (t) => {
    const crowd = await shippingCrowd();
    const { world, requestTimeoutMs } = crowd.cluster;
    await crowd.stop();
    t.mock.getter(CommitPace.prototype, "stretch", () => stretch);
    changeAnswers(crowd);
    t.mock.method(TXN_WITHDRAW, "apply", () => refusalError("overloaded"));
    const sentMs = world.nowMs;
    assert.match(String(await crowd.send(COUNT_ON_C)), /all or none may be done/);
    assert(world.nowMs - sentMs >= stretch * requestTimeoutMs, `${world.nowMs - sentMs} ms`);
  });
}

test("a sender that cannot read the receipt says the same", async () => {
  const crowd = await shippingCrowd();
  changeAnswers(crowd, new Slice(latin1ToBytes("\x01\xff"), 0, 2));
  assert.match(String(await crowd.send(COUNT_ON_C)), /all or none may be done/);
});

test("a sender whose sessions the partitions have forgotten goes on in later ones, whatever its clock says", async (t) => {
  const crowd = await shippingCrowd();
  const secondOf = (session: string): number => Number(session.split("_")[0]);
  const forgotten = secondOf(crowd.frames[0].session) + 3_600;
  // All replicas must forget at the same place in their logs.
  await crowd.stop();
  await pass(crowd.cluster, 200);
  t.mock.method(Sessions.prototype, "forgottenWith", (session: string) =>
    secondOf(session) > forgotten ? undefined : forgotten,
  );
  await crowd.start();
  const isLater = (frame: ShipmentFrame) =>
    frame.type === "answer" && frame.reply instanceof Slice && secondOf(frame.session) > forgotten;
  await until(crowd.cluster, "it ships in a later one", () => crowd.frames.some(isLater));
  await crowd.expectExactCounts();
});

test("shipments whose answers are lost while the keyspace is split count once", async () => {
  const crowd = await shippingCrowd();
  const { cluster, receiver } = crowd;
  changeAnswers(crowd);
  await pass(cluster, 500);
  await outcomeOf(cluster, "it is split", receiver.node?.splitKeyspace("default", 8));
  await pass(cluster, 3_000);
  assert.equal(receiver.node?.status().partitions.length, 8);
  await crowd.expectExactCounts();
});
