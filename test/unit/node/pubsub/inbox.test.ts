/** Messages of other nodes that wait to be handed out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { DeliveryPace, WORK_A_TURN } from "../../../../src/node/pubsub/delivery-pace.js";
import { Inbox } from "../../../../src/node/pubsub/inbox.js";

test("a message that waits counts as taken only once it is handed out", () => {
  const turns: (() => void)[] = [];
  const after = (_delayMs: number, run: () => void) => {
    turns.push(run);
    return () => undefined;
  };
  const pace = new DeliveryPace({ after });
  const events: string[] = [];
  const inbox = new Inbox(pace, ({ bytes, start, end }) => {
    events.push(`handed out ${bytes.latin1Slice(start, end)}`);
    pace.note(1024 * 1024, WORK_A_TURN);
  });
  for (const text of ["a", "b", "c"]) {
    const bytes = latin1ToBytes(text);
    inbox.add({ kind: "channel", channel: "news", bytes, start: 0, end: 1 }, () =>
      events.push(`taken ${text}`),
    );
  }
  for (const text of ["a", "b", "c"]) {
    assert.deepEqual(events.splice(0), [`handed out ${text}`, `taken ${text}`]);
    turns.shift()?.();
  }
  assert.deepEqual([events, turns], [[], []]);
});
