import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { type ErrorCode, MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import type { ClusterAccess } from "../../../../src/server/access/cluster-access.js";
import { Passwords } from "../../../../src/server/access/passwords.js";
import { accessTo } from "../../../../src/server/access-to.js";
import { restoreUsers } from "../../../../src/server/backup/restored-users.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import type { MemoryDocument } from "../../../support/memory-document.js";
import { waitFor } from "../../../support/wait.js";

const DEFAULT_KEYSPACE = { keyspace: keyspaceId(0) };

function setUp(firstPassword?: string) {
  const clock = new HandClock();
  const logger = new LogRecorder();
  const database = new MemoryDatabase({ clock });
  const access = accessTo({ database, clock, logger, firstPassword });
  return { clock, logger, database, access };
}

async function setUpKnown() {
  const parts = setUp();
  parts.access.start(() => true);
  await parts.access.whenKnown();
  return parts;
}

/** What is wrong with a command, for the user or for nobody. */
function refusalOf(access: ClusterAccess, line: string, user?: string): string | undefined {
  const args = makeArgs(line.split(" "));
  const spec = COMMANDS.byName(args.text(0))!;
  const principal = user === undefined ? undefined : access.principalOf(user);
  return access.refusal(principal, spec, args, DEFAULT_KEYSPACE)?.toRespText();
}

/** The document cannot be read for sure, until the returned function is called. */
function cutOff(document: MemoryDocument, code: ErrorCode = "NO_QUORUM"): () => void {
  const refuse = (): Promise<never> => Promise.reject(new MinikeyError(code, "told to fail"));
  Object.assign(document, { catchUp: refuse, update: refuse });
  return () => {
    for (const name of ["catchUp", "update"]) Reflect.deleteProperty(document, name);
  };
}

describe("a node that does not know the users yet", () => {
  it("lets nobody without a login reach data, until it has asked", async () => {
    const { access } = setUp();
    assert.match(refusalOf(access, "GET a") ?? "", /^LOADING /);
    assert.equal(refusalOf(access, "PING"), undefined);
    assert.equal(refusalOf(access, "INFO"), undefined);
    for (const name of ["MULTI", "DISCARD", "UNWATCH"]) assert.equal(refusalOf(access, name), undefined);
    assert.match(refusalOf(access, "CONFIG GET a") ?? "", /^LOADING /);
    assert.match(refusalOf(access, "CLUSTER GETKEYSINSLOT 0 9") ?? "", /^LOADING /);
    assert.match(refusalOf(access, "CLUSTER COUNTKEYSINSLOT 0") ?? "", /^LOADING /);
    assert.equal(refusalOf(access, "CLUSTER SLOTS"), undefined);
    access.start(() => false);
    await access.whenKnown();
    assert.equal(refusalOf(access, "GET a"), undefined);
  });

  it("goes on with those it knows when there is no majority", async () => {
    const { access, database } = setUp();
    await access.setUser("default", [">secret"]);
    cutOff(database.users);
    access.start(() => true);
    await access.whenKnown();
    assert.match(refusalOf(access, "GET a") ?? "", /^NOAUTH /);
    assert.notEqual(await access.authenticate("default", "secret"), undefined);
  });

  it("waits for those that it knows to be on their way", async () => {
    const { access, database, clock } = setUp();
    const reconnect = cutOff(database.users, "OUTCOME_UNKNOWN");
    access.start(() => true);
    await new Promise(setImmediate);
    assert.match(refusalOf(access, "GET a") ?? "", /^LOADING /);
    reconnect();
    clock.advance(1_000);
    await access.whenKnown();
    assert.equal(refusalOf(access, "GET a"), undefined);
  });

  it("waits with a first password for a majority", async () => {
    const { access, database, clock } = setUp("secret");
    const reconnect = cutOff(database.users);
    access.start(() => true);
    await new Promise(setImmediate);
    assert.match(refusalOf(access, "GET a") ?? "", /^LOADING /);
    assert.equal(access.needsPassword, true);
    reconnect();
    clock.advance(1_000);
    await access.whenKnown();
    assert.match(refusalOf(access, "GET a") ?? "", /^NOAUTH /);
    assert.notEqual(await access.authenticate("default", "secret"), undefined);
  });
});

describe("a login before the users are known", () => {
  it("waits for them: who needed no password may have one by now", async () => {
    const { access, database, clock } = setUp("secret");
    const reconnect = cutOff(database.users);
    access.start(() => false);
    await assert.rejects(
      async () => {
        const login = access.authenticate("default", "any");
        await new Promise(setImmediate);
        clock.advance(10_000);
        await login;
      },
      { code: "NOT_READY" },
    );
    const [right, wrong] = ["secret", "any"].map((password) => access.authenticate("default", password));
    reconnect();
    let answers: readonly unknown[] | undefined;
    Promise.all([right, wrong]).then((both) => {
      answers = both.map((principal) => principal?.user);
    }, assert.fail);
    clock.advance(1_000);
    await access.whenKnown();
    await waitFor("the answers", () => {
      clock.advance(100);
      return answers !== undefined;
    });
    assert.deepEqual(answers, ["default", undefined]);
  });
});

describe("a first password", () => {
  it("does nothing to users who were set before, and says so", async () => {
    const { access, database, logger, clock } = setUp();
    await access.setUser("default", [">older"]);
    const second = accessTo({ database, clock, logger, firstPassword: "newer" });
    second.start(() => true);
    await second.whenKnown();
    await waitFor("the warning", () => {
      clock.advance(1_000);
      return logger.lines.some(({ message }) => message.includes("MINIKEY_PASSWORD has no effect"));
    });
    assert.ok(!JSON.stringify(logger.lines).includes("newer"));
    assert.notEqual(await second.authenticate("default", "older"), undefined);
  });
});

describe("logins", () => {
  it("are answered late when they are wrong, and later each time", async () => {
    const { access, clock } = await setUpKnown();
    await access.setUser("app", ["on", ">secret"]);
    for (const delayMs of [100, 200, 400]) {
      let answer: unknown = "none";
      const guess = access.authenticate("app", "wrong", "10.0.0.1").then((principal) => {
        answer = principal;
      });
      await waitFor("the password to be compared", () => clock.pendingTimers > 0);
      clock.advance(delayMs - 1);
      await new Promise(setImmediate);
      assert.equal(answer, "none");
      clock.advance(1);
      await guess;
      assert.equal(answer, undefined);
    }
    assert.equal((await access.authenticate("app", "secret", "10.0.0.1"))?.user, "app");
  });

  it("count for nothing when the user has changed before they are through", {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const { access, clock } = await setUpKnown();
    for (const [rule, isLetIn] of [
      ["off", false],
      ["resetpass", false],
      ["+get", true],
    ] as const) {
      await access.setUser("app", ["reset", "on", ">secret"]);
      let answer: unknown = "none";
      const login = access.authenticate("app", "secret").then((principal) => {
        answer = principal?.user;
      });
      await access.setUser("app", [rule]);
      assert.equal(answer, "none");
      await waitFor("an answer", () => {
        clock.advance(5_000);
        return answer !== "none";
      });
      await login;
      assert.equal(answer, isLetIn ? "app" : undefined, rule);
    }
  });

  it("share no comparison with a login that began before the user changed", {
    skip: IN_SHORT_RUNS,
  }, async () => {
    for (const [before, rule, expected] of [
      ["on", "off", undefined],
      ["on", "resetpass", undefined],
      ["off", "on", "app"],
    ] as const) {
      const { access, clock } = await setUpKnown();
      await access.setUser("app", [before, ">secret"]);
      const earlier = access.authenticate("app", "secret");
      await access.setUser("app", [rule]);
      const later = access.authenticate("app", "secret");
      let answers: readonly unknown[] | undefined;
      Promise.all([earlier, later])
        .then(async ([, joined]) => {
          answers = [joined?.user, (await access.authenticate("app", "secret"))?.user];
        })
        .catch(assert.fail);
      await waitFor("the answers", () => {
        clock.advance(5_000);
        return answers !== undefined;
      });
      assert.deepEqual(answers, [expected, expected], rule);
    }
  });

  it("by token end with their time, their user, and a new password", async () => {
    const { access, clock } = await setUpKnown();
    await access.setUser("app", ["on", ">secret"]);
    const [short, long] = [await access.makeToken("app", 10), await access.makeToken("app", 1_000)];
    assert.equal(access.byToken(short)?.user, "app");
    assert.equal(access.byToken(`${long.slice(0, -1)}!`), undefined);
    clock.advance(10_000);
    assert.equal(access.byToken(short), undefined);
    assert.equal(access.byToken(long)?.user, "app");
    assert.deepEqual(access.tokensOf("app").length, 1);
    await access.setUser("app", ["off"]);
    assert.equal(access.byToken(long), undefined);
    await access.setUser("app", ["on"]);
    assert.equal(access.byToken(long)?.user, "app");
    await access.setUser("app", ["resetpass", ">newer"]);
    assert.equal(access.byToken(long), undefined);
    const last = await access.makeToken("app", 10);
    await access.deleteUsers(["app"]);
    await access.setUser("app", ["on", ">secret"]);
    assert.equal(access.byToken(last), undefined);
    await assert.rejects(access.makeToken("nobody", 10), { message: "User 'nobody' not found" });
  });
});

describe("users", () => {
  it("keep nothing of a list of rules with a mistake in it", async () => {
    const { access, database } = setUp();
    await assert.rejects(access.setUser("app", ["on", ">secret", "+nosuch"]), /Unknown command or category/);
    assert.equal(access.accountOf("app"), undefined);
    assert.equal(database.users.text, undefined);
  });

  it("who were deleted and made again are others to those who had logged in", async () => {
    const { access, database } = setUp();
    await access.setUser("app", ["on", "nopass", "+@all", "~*"]);
    const principal = access.principalOf("app");
    // Both changes reach a node at once.
    const { text } = database.users;
    await access.deleteUsers(["app"]);
    assert.ok(access.isGone(principal));
    await access.setUser("app", ["on", "nopass", "+@all", "~*"]);
    assert.ok(access.isGone(principal));
    assert.notEqual(database.users.text, text);
  });

  it("may have rules of a later version: what is known of them holds, and a change leaves the rest as it was", async () => {
    const { access, database } = setUp();
    const users = [
      { id: 1, name: "default", rules: ["on", "nopass", "~*", "&*", "+@all"] },
      { id: 2, name: "app", rules: ["on", "nopass", "~*", "resetchannels", "-@all", "+get", "+vector.find"] },
      { id: 3, name: "odd", rules: ["on", "nopass", "+@all", "only-on-sundays"] },
    ];
    await database.users.update(() => Promise.resolve(JSON.stringify({ nextId: 4, users })));
    assert.equal(refusalOf(access, "GET a", "app"), undefined);
    assert.match(refusalOf(access, "SET a 1", "app") ?? "", /^NOPERM /);
    assert.match(refusalOf(access, "GET a", "odd") ?? "", /NOPERM|LOADING/);
    await access.setUser("app", ["+set"]);
    const stored = JSON.parse(database.users.text ?? "") as { users: { rules: string[] }[] };
    assert.ok(stored.users[1].rules.includes("+vector.find"));
    assert.deepEqual(stored.users[2], users[2]);
  });
});

describe("changes of users at the same time", () => {
  it("share a write, and a wrong one fails alone", async (t) => {
    const { access, database } = await setUpKnown();
    const updates = t.mock.method(database.users, "update").mock;
    const rules = ["on", "on", "+nosuch", "on", "on"];
    const results = await Promise.allSettled(rules.map((rule, i) => access.setUser(`u${i}`, [rule])));
    assert.deepEqual(
      results.map(({ status }) => status === "fulfilled"),
      rules.map((rule) => rule === "on"),
    );
    assert.equal(access.accounts.map(({ user }) => user.name).join(), "default,u0,u1,u3,u4");
    assert.equal(updates.callCount(), 2);
  });

  it("all fail with their write, and later ones are made", async () => {
    const { access, database } = await setUpKnown();
    const heal = cutOff(database.users);
    const changes = ["a", "b", "c"].map((name) => access.setUser(name, ["on"]));
    await Promise.all(changes.map((change) => assert.rejects(change, { code: "NO_QUORUM" })));
    heal();
    await access.setUser("d", ["on"]);
    assert.equal(access.accounts.map(({ user }) => user.name).join(), "d,default");
  });

  it("hash a password once, although another node was faster", async (t) => {
    const { access, database, clock, logger } = await setUpKnown();
    const otherNode = accessTo({ database, clock, logger });
    const hashes = t.mock.method(Passwords.prototype, "verifier").mock;
    await Promise.all([access.setUser("app", ["on", ">secret"]), otherNode.setUser("other", ["on"])]);
    assert.deepEqual([access.accounts.length, hashes.callCount()], [3, 1]);
  });
});

describe("the limit of all users' size", () => {
  const TOO_LARGE = { code: "BAD_REQUEST", message: /more than 16 MiB: delete some first/ };
  const patternOf = (kib: number): string[] => ["~".padEnd(kib * 1024, "x")];
  const namesIn = (access: ClusterAccess): string => access.accounts.map(({ user }) => user.name).join();

  /** The bulk is a field that nobody reads: as patterns it would take seconds. */
  async function setUpWithRoom(kib: number) {
    const parts = await setUpKnown();
    const users = [
      { id: 1, name: "default", rules: ["on", "nopass", ...patternOf(1), "resetchannels", "+@all"] },
      { id: 2, name: "large", rules: [], bulk: "x".repeat((16 * 1024 - 2 - kib) * 1024) },
    ];
    await parts.database.users.update(() => Promise.resolve(JSON.stringify({ nextId: 3, users })));
    return parts;
  }

  it("refuses just the change that passes it, of several in one write", async () => {
    const { access } = await setUpWithRoom(16);
    const results = await Promise.allSettled(
      [6, 6, 6, 3].map((kib, i) => access.setUser(`u${i}`, patternOf(kib))),
    );
    assert.equal(results.map(({ status }) => status).join(), "fulfilled,fulfilled,rejected,fulfilled");
    assert.equal(namesIn(access), "default,large,u0,u1,u3");
    await assert.rejects(access.setUser("u3", patternOf(5)), TOO_LARGE);
    await access.setUser("u0", ["-get"]);
  });

  it("lets a larger document shrink step by step", async () => {
    const { access } = await setUpWithRoom(-16);
    await assert.rejects(access.makeToken("default", 60), TOO_LARGE);
    await access.setUser("default", ["resetkeys"]);
    assert.equal(await access.deleteUsers(["large"]), 1);
    await access.setUser("small", patternOf(32));
    assert.equal(namesIn(access), "default,small");
  });

  it("lets a user be locked out or get a password, though that takes more room", {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const { access } = await setUpWithRoom(-16);
    for (const rule of ["off", ">secret", "resetdbs", "-flushall"]) await access.setUser("default", [rule]);
    assert.equal(access.accountOf("default")?.user.isOn, false);
    await assert.rejects(access.setUser("default", ["off", "~more"]), TOO_LARGE);
    await assert.rejects(access.setUser("new", ["off"]), TOO_LARGE);
  });

  it("has an end for passwords, too", async () => {
    const { access } = await setUpWithRoom(-16 * 1024 - 16);
    await assert.rejects(access.setUser("default", [">secret"]), TOO_LARGE);
  });

  it("holds for the users that a restore adds", async () => {
    const { access, database } = await setUpWithRoom(4);
    const backedUp = JSON.stringify({ nextId: 2, users: [{ id: 1, name: "saved", rules: patternOf(9) }] });
    await assert.rejects(restoreUsers(database.users, backedUp), TOO_LARGE);
    assert.equal(namesIn(access), "default,large");
  });
});

describe("a user's stored rules", () => {
  async function setUpStored(rules: readonly string[]) {
    const parts = await setUpKnown();
    const users = [{ id: 1, name: "default", rules }];
    await parts.database.users.update(() => Promise.resolve(JSON.stringify({ nextId: 2, users })));
    return parts;
  }

  it("can be read again when the rights to * add up beside another pattern", async () => {
    const { access } = await setUpKnown();
    await access.setUser("app", ["on", "nopass", "+@all", "%R~*", "%W~app:*"]);
    await access.setUser("app", ["%W~*"]);
    assert.equal(refusalOf(access, "SET other 1", "app"), undefined);
    await access.setUser("app", ["reset", "(+set %R~* %W~app:* %W~*)"]);
    assert.equal(refusalOf(access, "SET other 1", "app"), undefined);
    await assert.rejects(access.setUser("app", ["%RW~*", "~a"]), /Adding a pattern after the \* pattern/);
  });

  it("have every digit of a keyspace's number", async () => {
    const { access } = await setUpKnown();
    await access.setUser("app", ["on", "nopass", "+@all", "~*", "db=00,007,1000000000000000000000"]);
    assert.ok(access.accountOf("app")?.stored.rules.includes("db=0,7,1000000000000000000000"));
    assert.equal(refusalOf(access, "GET a", "app"), undefined);
  });

  it("hold where they have a pattern behind ~*", async () => {
    const { access } = await setUpStored(["on", "nopass", "~*", "%W~app:*", "+@all"]);
    assert.equal(refusalOf(access, "GET a"), undefined);
  });

  it("give way to a leading reset where they cannot be read", async () => {
    const { access } = await setUpStored(["on", "nopass", "~*", "db=1e+21", "+@all"]);
    await assert.rejects(access.setUser("default", ["alldbs"]), /cannot be read.*begin with 'reset'/);
    await access.setUser("default", ["RESET", "on", "nopass", "~*", "+get"]);
    assert.equal(refusalOf(access, "GET a"), undefined);
  });
});
