/** The keyspace events of a partition's log entries, where redis-server has nothing to compare with. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { spanOf } from "../../../../src/collections/node.js";
import { EventLog } from "../../../../src/commands/events/event-log.js";
import { EVENT_RULES } from "../../../../src/commands/events/event-rules.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { Bundle } from "../../../../src/commands/transactions/bundle.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { recordsOf } from "../../../support/records.js";
import {
  apply,
  encodePreparePart,
  GROUP,
  newMachine,
  readOf,
  type Words,
} from "../partition/partition-fixture.js";

/** Applies batches with all classes on. Returns the events of each, as `name key`. */
async function recordingMachine() {
  const machine = await newMachine();
  let latest = 0;
  return (
    commands: readonly (string | Words)[],
    { timeMs = 1_000, sequence = latest + 1 } = {},
  ): string[] => {
    latest = sequence;
    const log = new EventLog("g$lshzxtnKE");
    machine.view.events = log;
    const words = commands.map((command) => (typeof command === "string" ? command.split(" ") : command));
    apply(machine, { session: 1, sequence, acked: sequence === 1 ? 1 : 0, timeMs, commands: words });
    return log.events.map(({ name, key }) => `${name} ${key}`);
  };
}

function transaction(...lines: readonly string[]): Words {
  const bundle = new Bundle();
  for (const line of lines) bundle.add(readOf(...line.split(" ")).spec, makeArgs(line.split(" ")));
  return bundle.words;
}

test("every write command has a rule for its events, unless it is known to need none", () => {
  const writes = COMMANDS.specs.filter(({ access }) => access === "write").map(({ name }) => name);
  assert.deepEqual(writes.filter((name) => !EVENT_RULES.has(name)).toSorted(), [
    ...["ENDKEY", "FLUSHDB", "FLUSHPART", "ONCE", "SCRIPT.RUN", "TRANSACT", "TRANSACT.HERE", "TRANSACT.LONG"],
  ]);
  assert.deepEqual(
    [...EVENT_RULES.keys()].filter((name) => !writes.includes(name)),
    [],
  );
});

test("MinikeyDB's own commands send the events of Redis's nearest ones", async () => {
  const run = await recordingMachine();
  assert.deepEqual(run(["PUT a 1", "DELETE a b"]), ["new a", "set a", "del a"]);
  assert.deepEqual(run(["KV.PUT a string nx 0 5000 1", "KV.PUT a string nx 0 0 2"]), [
    "new a",
    "set a",
    "expire a",
  ]);
  assert.deepEqual(run([["KV.LOAD", "a", recordsOf(["a", "1"], ["b", "2"])]]), ["set a", "new b", "set b"]);
  assert.deepEqual(run(["KV.DELETE a 0", "KV.DELETE a 0"]), ["del a"]);
  assert.deepEqual(
    run(['JSON.SET d $ {"n":1,"m":2}', "JSON.NUMINCRBY d $.n 1", "JSON.DEL d $.n", "JSON.DEL d"]),
    [...["new d", "json.set d", "json.numincrby d", "json.del d", "json.del d", "del d"]],
  );
});

test("a repeated batch and a repeated ONCE send nothing", async () => {
  const run = await recordingMachine();
  assert.deepEqual(run(["ONCE 1_client 1 INCR a"]), ["new a", "incrby a"]);
  assert.deepEqual(run(["ONCE 1_client 1 INCR a", "INCR a"]), ["incrby a"]);
  assert.deepEqual(run(["ONCE 1_client 1 INCR a", "INCR a"], { sequence: 2 }), []);
});

test("expired is sent once, by the purge or before the write that finds the key expired", async () => {
  const run = await recordingMachine();
  run(["a", "b", "c", "d", "e"].map((key) => `SET ${key} 1 PXAT 2000`));
  assert.deepEqual(run(["PURGE a"]), []);
  const later = { timeMs: 2_000 };
  assert.deepEqual(run(["PURGE a", "PURGE a", "DEL b", "LPUSH c 1"], later), [
    ...["expired a", "expired b", "expired c", "new c", "lpush c"],
  ]);
  assert.deepEqual(run([transaction("SET d 2", "DEL e")], later), ["expired d", "new d", "set d"]);
  assert.deepEqual(run(["PURGE b", "PURGE c", "PURGE d", "PURGE e"], later), ["expired e"]);
});

test("a transaction that is given up sends nothing", async () => {
  const run = await recordingMachine();
  run(["SETRANGE large 1000000 x"]);
  const tooMuch = Array.from({ length: 70 }, () => "GET large");
  assert.deepEqual(run(["SET a 1", transaction("SET b 1", ...tooMuch), "DEL a b"]), [
    "new a",
    "set a",
    "del a",
  ]);
});

test("a partition sends nothing for its part of a transaction, which the coordinator notifies", async () => {
  const run = await recordingMachine();
  run(["SET a 1 PXAT 2000"]);
  const part = encodePreparePart({
    participants: [GROUP],
    checks: [{ key: "a", version: -1 }],
    writes: [{ action: "put", key: "a", type: "string", expiresAtMs: 0, value: spanOf(latin1ToBytes("2")) }],
    wantsValues: false,
  });
  // An `expired` from here could arrive after the coordinator's `set`.
  assert.deepEqual(run([["TXN.PREPARE", "t", part], "TXN.COMMIT t", "DEL a"], { timeMs: 2_000 }), ["del a"]);
});
