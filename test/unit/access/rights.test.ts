/** What MinikeyDB's own commands need; those of Redis are compared with it in test/integration/acl.test.ts. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { COMMANDS } from "../../../src/commands/table.js";
import { makeArgs } from "../../../src/commands/types.js";
import { keyFromText } from "../../../src/core/bytes.js";
import { keyspaceId } from "../../../src/core/ids.js";
import { systemClock } from "../../../src/platform/clock.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { accessTo } from "../../../src/server/access-to.js";
import { MemoryDatabase } from "../../support/memory-database.js";
import { wordsOf } from "../../support/words.js";

describe("a user's rights", () => {
  const database = new MemoryDatabase({ clock: systemClock() });
  const access = accessTo({ database, clock: systemClock(), logger: silentLogger });

  before(async () => {
    access.start(() => true);
    await access.whenKnown();
  });

  /**
   * Of each line whether a user with the rules may do it, in keyspace 0 unless it begins with a number. A word's `'` stands
   * for `"`.
   */
  async function expectRights(rules: string, expected: Readonly<Record<string, boolean>>): Promise<void> {
    await access.setUser("u", ["reset", "on", "nopass", ...wordsOf(rules)]);
    for (const [line, isAllowed] of Object.entries(expected)) {
      const [, number = "0", command = ""] = /^(?:(\d+)> )?(.*)$/.exec(line) ?? [];
      const args = makeArgs(wordsOf(command).map((word) => word.replaceAll("'", '"')));
      const spec = COMMANDS.byName(args.text(0))!;
      const selected = { keyspace: keyspaceId(Number(number)), number: Number(number) };
      const refusal = access.refusal(access.principalOf("u"), spec, args, selected);
      assert.equal(refusal?.code, isAllowed ? undefined : "NO_PERMISSION", `${rules}: ${line}`);
    }
  }

  it("have patterns of 64 KiB at most", async () => {
    for (const sigil of ["~", "%R~", "&"]) {
      const longest = sigil + "?".repeat(65_536);
      await access.setUser("u", ["reset", longest]);
      await assert.rejects(
        async () => await access.setUser("u", ["reset", `${longest}?`]),
        /at most 65536 bytes/,
      );
    }
  });

  it("to a path are those to every key that it may mean", async () => {
    await expectRights("+@all ~a.b*", {
      "QUERY a.b.c": false,
      "QUERY 'a.b'.c": true,
      "KV.QUERY a": false,
    });
    await expectRights("+@all %R~a*", {
      "QUERY a.b.c": true,
      "COMPUTE 2*x WHERE x = QUERY a.b": true,
      "COMPUTE x+y WHERE x = QUERY a.b AND y = QUERY b": false,
      "KV.COMPUTE radians x x b": false,
      "JSON.MGET a1 a2 $": true,
      "JSON.MGET a1 b $": false,
      "JSON.SET a1 $ 1": false,
    });
  });

  it("may name keys and channels with any byte but ASCII's blanks and zero", async () => {
    // In UTF-8 `à` ends in 0xA0, which Latin-1 has for a space.
    const city = keyFromText("città");
    await access.setUser("u", ["reset", "+@all", `~${city}:*`, `&${city}`]);
    for (const [words, code] of [
      [["GET", `${city}:1`], undefined],
      [["PUBLISH", city, "x"], undefined],
      [["GET", "citta:1"], "NO_PERMISSION"],
    ] as const) {
      const [spec, selected] = [COMMANDS.byName(words[0])!, { keyspace: keyspaceId(0) }];
      assert.equal(access.refusal(access.principalOf("u"), spec, makeArgs(words), selected)?.code, code);
    }
    for (const blank of " \t\n\v\f\r\0") {
      await assert.rejects(access.setUser("u", [`~a${blank}b`]), /Syntax error/);
      await assert.rejects(access.setUser("u", [`&a${blank}b`]), /Syntax error/);
    }
  });

  it("count for the command inside a ONCE", async () => {
    await expectRights("+set ~a*", {
      "ONCE s 1 SET a 1": true,
      "ONCE s 1 SET b 1": false,
      "ONCE s 1 DEL a": false,
    });
  });

  it("to write are enough for KV.PUT, KV.FILL and KV.DELETE, which tell no value", async () => {
    await expectRights("+@all %W~log:* %R~seen:*", {
      "KV.PUT log:1 string any 0 0 x": true,
      "KV.PUT log:1 string match 7 0 x": true,
      "KV.FILL log:1 hash any 0 0 0 x": true,
      "KV.FILL seen:1 hash any 0 0 0 x": false,
      "KV.DELETE log:1 7": true,
      "KV.GET log:1": false,
      "KV.PUT seen:1 string any 0 0 x": false,
      "KV.DELETE seen:1 0": false,
    });
  });

  it("end at the keyspaces that it may enter", async () => {
    await expectRights("+@all ~* db=1,3", {
      "GET a": false,
      "1> GET a": true,
      "3> KEYS *": true,
      "2> DBSIZE": false,
      "SELECT 1": true,
      "SELECT 2": false,
      FLUSHALL: false,
      "KEYSPACE CREATE x": false,
      "KEYSPACE DROP default": false,
      "KEYSPACE ALTER default REPLICAS 1": false,
      "CLUSTER GETKEYSINSLOT 1 10": false,
      PING: true,
      "DUMP a": false,
    });
    await expectRights("+@all ~* db=default", {
      "GET a": true,
      "1> GET a": false,
      "KEYSPACE DROP default": true,
      "KEYSPACE ALTER default REPLICAS 1": true,
    });
    await expectRights("+@all ~* db=default resetdbs", { "GET a": false });
    await expectRights("+@all ~* resetdbs alldbs", { FLUSHALL: true });
    await expectRights("db=0 +@read ~* (db=1 +@all ~*)", {
      "SET a 1": false,
      "1> SET a 1": true,
      "GET a": true,
    });
  });

  it("to keyspaces are an administrator's", async () => {
    await expectRights("+@all ~* -@admin", { "KEYSPACE DROP default": false, "KEYSPACE LIST": true });
  });
});
