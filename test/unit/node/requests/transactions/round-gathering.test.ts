import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import { listOf } from "../../../../../src/core/lists.js";
import type { QueuedTransaction } from "../../../../../src/node/requests/transactions/queued-transaction.js";
import { RoundGathering } from "../../../../../src/node/requests/transactions/round-gathering.js";
import { HandClock } from "../../../../support/hand-clock.js";

const shipmentOf = (connections: number): QueuedTransaction =>
  ({
    sender: {},
    transaction: { place: { isMixed: false }, origin: { node: nodeId("n2"), connections } },
  }) as QueuedTransaction;

test("a round waits for the clients of other nodes, however many of them share a shipment", () => {
  const gathering = new RoundGathering(new HandClock(), () => {});
  const eightClients = listOf(8, () => shipmentOf(1));
  for (let round = 0; round < 30; round += 1) {
    gathering.mustWait(eightClients, eightClients);
    gathering.onLeft(eightClients);
  }
  const [five, three] = [shipmentOf(5), shipmentOf(3)];
  // The last round is not over, so a wait has its whole time.
  assert.equal(gathering.mustWait([five], [...eightClients, five]), true);
  assert.equal(gathering.mustWait([five, three], [...eightClients, five, three]), false);
});
