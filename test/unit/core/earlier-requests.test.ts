import assert from "node:assert/strict";
import { test } from "node:test";
import { EarlierRequests } from "../../../src/core/earlier-requests.js";

test("what waits runs in order, each when all requests before it have ended", () => {
  const requests = new EarlierRequests();
  const ran: string[] = [];
  const wait = (name: string): void => requests.whenEnded(() => ran.push(name));
  wait("at once");
  const [first, second] = [requests.begin(), requests.begin()];
  wait("a");
  wait("b");
  const third = requests.begin();
  wait("c");
  requests.end(third);
  requests.end(second);
  assert.deepEqual(ran, ["at once"]);
  requests.end(first);
  assert.deepEqual(ran, ["at once", "a", "b", "c"]);
  wait("d");
  assert.equal(ran.at(-1), "d");
});
