/** Whom the new leader of two partitions calls, where every key has one element. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SimDisk } from "../../../../sim/disk/sim-disk.js";
import { type GroupId, groupId, nodeId } from "../../../../src/core/ids.js";
import { StoreView } from "../../../../src/node/partition/store-view.js";
import { KeyLine } from "../../../../src/node/waiting/key-line.js";
import { Lines } from "../../../../src/node/waiting/lines.js";
import { TaskQueue } from "../../../../src/node/waiting/task-queue.js";
import { openMemoryEngine } from "../../../../src/storage/memory/engine.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";

const [CROWDED, QUIET] = [groupId(0), groupId(1)];

async function elected(t: TestContext) {
  const clock = new HandClock();
  const disk = new SimDisk(() => 0.5);
  const engine = await openMemoryEngine({ disk, directory: "memory", clock, logger: new LogRecorder() });
  const views = new Map<GroupId, StoreView>();
  for (const id of [CROWDED, QUIET]) views.set(id, new StoreView(await engine.openGroup(id), 100));
  t.mock.method(KeyLine.prototype, "countAvailable", () => 1);
  const electedMs = clock.monotonicMs();
  const called: string[] = [];
  const lines: Lines = new Lines({
    clock,
    tasks: new TaskQueue(clock),
    isSilent: () => false,
    viewOf: (id) => views.get(id),
    sinceElectedMs: () => clock.monotonicMs() - electedMs,
    isLocked: () => false,
    call: ({ node }) => called.push(node),
    confirm: () => undefined,
    tellDue: () => undefined,
    sendAway: () => assert.fail(),
    onWritten: () => clock.after(0, () => lines.callNext()),
  });
  let number = 0;
  const hear = (node: string, group: GroupId, isNew: boolean): void => {
    number += 1;
    const sinceMs = isNew ? clock.wallMs() : 0;
    const waitedFor = { type: "list", consumerGroup: undefined, count: 1, key: "q" } as const;
    lines.add(nodeId(node), { kind: "wait", number, group, isNew, sinceMs, ...waitedFor });
  };
  const hearCrowdFor = (timeMs: number): void => {
    for (let ms = 0; ms < timeMs; ms += 1) {
      for (let i = 0; i < 2; i += 1) hear("crowd", CROWDED, false);
      clock.advance(1);
    }
  };
  return { clock, called, hear, hearCrowdFor };
}

test("a client that comes while a node tells of another partition's crowd is behind those of that node", async (t) => {
  const { clock, called, hear, hearCrowdFor } = await elected(t);
  hearCrowdFor(300);
  hear("later", QUIET, true);
  hearCrowdFor(300);
  hear("earlier", QUIET, false);
  clock.advance(300);
  assert.deepEqual(called.toSorted(), ["crowd", "earlier"]);
});

test("a client that comes when the crowd has been told of is called at once", async (t) => {
  const { clock, called, hear, hearCrowdFor } = await elected(t);
  hearCrowdFor(300);
  clock.advance(300);
  hear("later", QUIET, true);
  assert.deepEqual(called, ["crowd", "later"]);
});
