/** The file of a secret that is being changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { makeSecret } from "../../../../src/server/peer-security/cluster-secret.js";
import { skipWithoutStrace, traceSyncs } from "../../../support/strace.js";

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
