/** What large users cost, counted in the patterns and categories that are looked at. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CommandCatalog } from "../../../src/access/command-catalog.js";
import { applyRules } from "../../../src/access/rules.js";
import type { KeyPattern } from "../../../src/access/selector.js";
import { newUser } from "../../../src/access/user.js";
import { Glob } from "../../../src/commands/glob/glob.js";
import { COMMANDS } from "../../../src/commands/table.js";
import { makeArgs } from "../../../src/commands/types.js";
import { keyspaceId } from "../../../src/core/ids.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { accessTo } from "../../../src/server/access-to.js";
import { HandClock } from "../../support/hand-clock.js";
import { MemoryDatabase } from "../../support/memory-database.js";

const SELECTED = { keyspace: keyspaceId(0) };

const hundredOf = (wordOf: (i: number) => string): string[] =>
  Array.from({ length: 100 }, (_, i) => wordOf(i));

async function setUp(rules: readonly string[]) {
  const clock = new HandClock();
  const access = accessTo({ database: new MemoryDatabase({ clock }), clock, logger: silentLogger });
  await access.setUser("app", ["on", "nopass", ...rules]);
  const principal = access.principalOf("app");
  const isAllowed = (...words: string[]): boolean =>
    access.refusal(principal, COMMANDS.byName(words[0])!, makeArgs(words), SELECTED) === undefined;
  return { access, principal, isAllowed };
}

describe("a user with many rules", () => {
  it("has its commands worked out once, at their first use", async (t) => {
    const lookups = t.mock.method(CommandCatalog.prototype, "inCategory");
    const selectors = hundredOf((i) => `(+@write ~s${i})`);
    const { isAllowed } = await setUp(["+@read", ...hundredOf((i) => `~k${i}`), ...selectors]);
    const countOf = (name: string) => lookups.mock.calls.filter((call) => call.arguments[0] === name).length;
    assert.ok(isAllowed("GET", "k1") && isAllowed("GET", "k2"));
    assert.deepEqual([countOf("read"), countOf("write")], [1, 0]);
  });

  it("has its patterns gone through once, however many are added", (t) => {
    const context = { catalog: new CommandCatalog(new Map()), verifiersOf: () => [] };
    const user = applyRules(newUser("app", context.catalog), ["~first"], context);
    const [first] = user.root.fields.keys as readonly KeyPattern[];
    const reads = t.mock.fn(() => "first");
    Object.defineProperty(first, "pattern", { get: reads });
    const changed = applyRules(
      user,
      hundredOf((i) => `~k${i}`),
      context,
    );
    assert.deepEqual([changed.root.fields.keys.length, user.root.fields.keys.length], [101, 1]);
    assert.equal(reads.mock.callCount(), 1);
  });

  it("has a key or channel held against the patterns with its prefix alone", async (t) => {
    const { isAllowed } = await setUp([
      "+@all",
      ...hundredOf((i) => `%R~t${i}:*`),
      ...hundredOf((i) => `&t${i}:*`),
    ]);
    const tries = t.mock.method(Glob.prototype, "matches").mock;
    assert.ok(isAllowed("GET", "t99:a") && isAllowed("PUBLISH", "t99:a", "x"));
    assert.equal(tries.callCount(), 2);
    assert.ok(!isAllowed("SET", "t99:a", "1") && !isAllowed("GET", "t100:a") && !isAllowed("SUBSCRIBE", "t"));
    assert.ok(isAllowed("PSUBSCRIBE", "t99:*") && !isAllowed("PSUBSCRIBE", "t99:a*"));
  });

  it("has the keys of a command read once for all selectors", async (t) => {
    const { access, principal } = await setUp(hundredOf((i) => `(+mget ~t${i}:*)`));
    const args = makeArgs(["MGET", "t99:a", "t99:b"]);
    const reads = t.mock.method(args, "key").mock;
    assert.equal(access.refusal(principal, COMMANDS.byName("MGET")!, args, SELECTED), undefined);
    assert.equal(reads.callCount(), 2);
  });

  it("is not let listen to what another has subscribed to on its connection, whichever user changes", async () => {
    const { access, principal } = await setUp(["+@all", "&news:*"]);
    await access.setUser("other", ["on"]);
    assert.equal(access.mayListen(principal, [{ name: "news:1", isPattern: false }]), true);
    assert.equal(access.mayListen(principal, [{ name: "secret", isPattern: false }]), false);
  });
});
