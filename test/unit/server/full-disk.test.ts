import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { MinikeyError } from "../../../src/core/errors.js";
import { asDiskFull } from "../../../src/server/full-disk.js";

test("a quota that is used up is a full disk, also where Node.js has no name for it", () => {
  const error = Object.assign(new Error("Unknown system error"), { errno: -constants.errno.EDQUOT });
  assert.equal(asDiskFull(error)?.message, "the disk is full (EDQUOT)");
});

test("what LMDB says of a full disk is kept, and called a full disk", () => {
  const error = new MinikeyError("DISK_FAILED", "writing to d failed: Error: No space left on device");
  assert.equal(asDiskFull(error)?.message, `${error.message}: the disk is full (ENOSPC)`);
});

test("other failures are no full disk", () => {
  assert.equal(asDiskFull(new MinikeyError("DISK_FAILED", "Input/output error")), undefined);
  assert.equal(asDiskFull(Object.assign(new Error("denied"), { code: "EACCES" })), undefined);
});
