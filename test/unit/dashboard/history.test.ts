/** What the console leaves in the browser's storage, and takes from there. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { readHistory, remember } from "../../../src/dashboard/console/history.js";

const PLACE = "minikey-console";
const SECRETS = [
  "AUTH secret",
  "hello 3 auth ada secret",
  '"ACL" SETUSER ada >secret',
  "CONFIG SET requirepass secret",
  "MIGRATE host 6379 a 0 1000 AUTH secret",
];

function storeInBrowser(t: TestContext, lines: readonly unknown[]): Map<string, string> {
  const items = new Map([[PLACE, JSON.stringify(lines)]]);
  const value = { getItem: (name: string) => items.get(name) ?? null, setItem: items.set.bind(items) };
  Object.defineProperty(globalThis, "localStorage", { value, configurable: true });
  t.after(() => Reflect.deleteProperty(globalThis, "localStorage"));
  return items;
}

test("lines that may hold a password are not stored", (t) => {
  const items = storeInBrowser(t, []);
  let history = readHistory();
  for (const line of ["GET a", ...SECRETS, "GET b"]) history = remember(history, line);
  assert.equal(items.get(PLACE), '["GET a","GET b"]');
});

test("stored lines that may hold a password are not recalled, and go with the next line", (t) => {
  const items = storeInBrowser(t, ["GET a", ...SECRETS, 7]);
  assert.deepEqual(readHistory(), ["GET a"]);
  remember(readHistory(), "GET b");
  assert.equal(items.get(PLACE), '["GET a","GET b"]');
});
