import assert from "node:assert/strict";
import { test } from "node:test";
import { kindOf, mayTakeLong } from "../../../src/client/command-kinds.js";

test("reads may be sent again, writes of one key with a number, others never", () => {
  assert.equal(kindOf(["get", "k"]), "read");
  assert.equal(kindOf(["Set", "k", "v"]), "write-once");
  assert.equal(kindOf(["MSET", "a", "1", "b", "2"]), "write");
  assert.equal(kindOf(["FLUSHDB"]), "write");
  assert.equal(kindOf(["KEYSPACE", "list"]), "read");
  assert.equal(kindOf(["KEYSPACE", "DROP", "list"]), "write");
  assert.equal(kindOf(["FLUSHALL"]), "write");
  assert.equal(kindOf(["publish", "channel", "message"]), "write");
  assert.equal(kindOf(["RESTORE", "k", "0", "dump", "REPLACE"]), "write");
});

test("a list of keys is a write of one key only when it holds one", () => {
  assert.equal(kindOf(["DEL", "a"]), "write-once");
  assert.equal(kindOf(["DEL", "a", "b"]), "write");
});

test("a write without its key is sent as it is, so that the error names it", () => {
  assert.equal(kindOf(["SET"]), "write");
  assert.equal(kindOf(["DEL"]), "write");
});

test("a write that its caller numbered is not numbered again", () => {
  assert.equal(kindOf(["ONCE", "s", "1", "SET", "k", "v"]), "write");
});

test("an unknown command is never sent again", () => {
  assert.equal(kindOf(["NO.SUCH", "k"]), "write");
});

test("a script that may write is not sent again, and neither is the removal of a user", () => {
  for (const name of ["EVAL", "evalsha"]) assert.equal(kindOf([name, "script", 1, "k"]), "write");
  for (const name of ["EVAL_RO", "EVALSHA_RO"]) assert.equal(kindOf([name, "script", 1, "k"]), "read");
  assert.deepEqual([kindOf(["ACL", "deluser", "u"]), kindOf(["ACL", "LIST"])], ["write", "read"]);
});

test("a change of settings may be sent again, but is no read; what names a client of one node may not", () => {
  const kinds = ["ACL setuser u", "CONFIG SET a b", "CONFIG GET a", "CLIENT KILL ID 7", "CLIENT ID"].map(
    (text) => kindOf(text.split(" ")),
  );
  assert.deepEqual(kinds, ["repeatable", "repeatable", "read", "write", "read"]);
});

test("a write of megabytes may take long, one of kilobytes not", () => {
  const values = [Buffer.alloc(2_000_000), "v".repeat(2_000_000), "v".repeat(2_000), 2_000_000];
  assert.deepEqual(
    values.map((value) => mayTakeLong(["SET", "k", value])),
    [true, true, false, false],
  );
});

test("so may a pop with a count, and no pop of one item", () => {
  const pops = [
    ["LPOP", "k", 5_000],
    ["LPOP", "k"],
    ["ZPOPMIN", "k"],
  ];
  assert.deepEqual(pops.map(mayTakeLong), [true, false, false]);
});
