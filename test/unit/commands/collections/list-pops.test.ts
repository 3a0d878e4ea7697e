/** Pops with a count, beside what precomputation.test.ts shows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../../sim/cluster/client.js";
import { runCommand, runInSteps } from "../../../../src/commands/run.js";
import { weightOn } from "../../../../src/commands/weight.js";
import { atOnce } from "../../../../src/core/work.js";
import { apply, newMachine, readOf } from "../../node/partition/partition-fixture.js";

test("one that is too large is refused once that shows, at once and in steps, and takes nothing", async (t) => {
  const machine = await newMachine();
  const element = Buffer.alloc(1_000_000).toString("latin1");
  for (let sequence = 1; sequence <= 100; sequence += 1)
    apply(machine, { session: 5, sequence, commands: [["RPUSH", "l", element]] });
  const { view } = machine;
  const { spec, args } = readOf("LPOP", "l", "100");
  const reads = t.mock.method(view.pages, "read").mock;
  for (const pop of [() => runCommand(spec, view, args), () => atOnce(runInSteps(spec, view, args))]) {
    reads.resetCalls();
    const reply = pop();
    assert.ok(reply instanceof Error);
    assert.match(reply.message, /more than 64 MiB/);
    const pages = new Set(reads.calls.map(({ arguments: [page] }) => page));
    assert.ok(pages.size < 75, `${pages.size} pages were read`);
  }
  const length = readOf("LLEN", "l");
  assert.equal(plain(machine.read(length.spec, length.args, 0)), 100);
});

test("a usual one is light also where nobody knows the list", () => {
  const { spec, args } = readOf("LPOP", "l", "100");
  assert.ok(weightOn(undefined, spec, args) < 10);
});
