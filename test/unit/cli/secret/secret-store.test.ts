/** The file of a secret that is being changed. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openStore } from "../../../../src/cli/secret/secret-store.js";
import { makeSecret } from "../../../../src/server/peer-security/cluster-secret.js";
import { skipWithoutStrace, traceSyncs } from "../../../support/strace.js";
import { makeTempDir } from "../../../support/temp-dir.js";

const skip = skipWithoutStrace("it shows what is synced");

test("a power loss does not take back a secret that is saved", { skip }, (t) => {
  const save = `
    (await import("node:fs")).writeFileSync("secret", "${makeSecret()}", { mode: 0o600 });
    const store = await it.openStore("secret");
    await store.save(store.secrets);
    await store.close();`;
  const calls = traceSyncs(t, import.meta.resolve("../../../../src/cli/secret/secret-store.js"), save);
  assert.deepEqual(calls, ["sync ./secret.new", "rename ./secret", "sync ."]);
});

test("a secret is saved in a directory that allows no sync, but not when the sync fails", {
  skip: process.platform === "win32" && "Windows syncs no directories",
}, async (t) => {
  const file = join(makeTempDir(t), "secret");
  fs.writeFileSync(file, makeSecret(), { mode: 0o600 });
  const store = await openStore(file);
  const saveWith = async (call: "open" | "fsync", code: string): Promise<void> => {
    const fail = (...args: unknown[]) =>
      (args.at(-1) as (error: Error) => void)(Object.assign(new Error(code), { code }));
    const { mock } = t.mock.method(fs, call, fail);
    await store.save(store.secrets).finally(() => mock.restore());
  };
  try {
    await saveWith("open", "EACCES");
    await saveWith("fsync", "EINVAL");
    await assert.rejects(saveWith("fsync", "EIO"), /cannot write .*EIO/);
  } finally {
    await store.close();
  }
});
