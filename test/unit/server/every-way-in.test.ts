/** Nothing is done for those who may not: every command of the table and every route is tried, also those still to come. */
import assert from "node:assert/strict";
import { beforeEach, describe, it } from "node:test";
import { CommandCatalog } from "../../../src/access/command-catalog.js";
import { COMMANDS } from "../../../src/commands/table.js";
import type { Args, CommandSpec } from "../../../src/commands/types.js";
import type { ReplySink, RequestContext } from "../../../src/node/protocol/database.js";
import { systemClock } from "../../../src/platform/clock.js";
import { silentLogger } from "../../../src/platform/logger.js";
import { accessTo } from "../../../src/server/access-to.js";
import { startHttpServer } from "../../../src/server/http/server.js";
import { SUBCOMMANDS } from "../../../src/server/resp/local-commands.js";
import { MemoryDatabase } from "../../support/memory-database.js";
import { startMemoryServer } from "../../support/memory-server.js";
import { RawConnection } from "../../support/raw-replies.js";

/** By which people get in, or leave. */
const FOR_EVERYBODY: ReadonlySet<string> = new Set(["HELLO", "AUTH", "QUIT", "RESET"]);
const PROBES: ReadonlySet<string> = new Set(["/health", "/ready"]);
/** They tell nothing but what the routes are, and how many nodes there are. */
const FOR_ALL_USERS = /^\/$|^\/docs|^\/dashboard|^\/openapi.json$/;

class WatchedDatabase extends MemoryDatabase {
  readonly asked: string[] = [];

  override submit(args: Args, context: RequestContext, sink: ReplySink): void {
    this.asked.push(args.text(0));
    super.submit(args, context, sink);
  }
}

const catalog = new CommandCatalog(SUBCOMMANDS);

/** With as many arguments as it takes at least. */
function wordsOf(spec: CommandSpec): string[] {
  const names = spec.name.split("|");
  const more = Math.abs(spec.arity) - names.length;
  return [...names, ...Array.from({ length: Math.max(0, more) }, () => "1")];
}

function insideOnce({ name, arity }: CommandSpec): CommandSpec {
  return { ...COMMANDS.byName("ONCE")!, name: `ONCE|s|1|${name}`, arity: 3 + Math.abs(arity) };
}

describe("every way in", () => {
  const clock = systemClock();
  let database: WatchedDatabase;

  beforeEach(async () => {
    database = new WatchedDatabase({ clock });
    const access = accessTo({ database, clock, logger: silentLogger });
    await access.setUser("default", [">secret"]);
    await access.setUser("nobody", ["on", "nopass", "~*"]);
    database.asked.length = 0;
  });

  async function replies(specs: readonly CommandSpec[], ...login: string[]): Promise<[string, string][]> {
    const server = await startMemoryServer(0, database);
    const connection = await RawConnection.open(Number(server.address.split(":")[1]));
    if (login.length > 0) assert.equal(String(await connection.call("AUTH", ...login)), "+OK\r\n");
    const all: [string, string][] = [];
    for (const spec of specs) all.push([spec.name, String(await connection.call(...wordsOf(spec)))]);
    connection.close();
    await server.stop();
    return all;
  }

  const guarded = catalog.all.filter((spec) => !FOR_EVERYBODY.has(spec.name));
  // Alone they are no commands.
  const callable = guarded.filter((spec) => catalog.subcommandsOf(spec) === undefined || spec.arity === -1);

  it("of RESP needs a login", async () => {
    assert.ok(callable.length > 150);
    for (const [name, reply] of await replies(callable)) assert.match(reply, /^-NOAUTH /, name);
    // Whoever has not logged in may ask for the command inside, but not this way.
    const once = COMMANDS.byName("ONCE")!;
    for (const inner of FOR_EVERYBODY) {
      const spec = { ...once, name: `ONCE|s|1|${inner}`, arity: 6 };
      assert.match((await replies([spec]))[0][1], /^-NOAUTH /, spec.name);
    }
    assert.deepEqual(database.asked, []);
  });

  it("of RESP needs the right to the command", async () => {
    for (const [name, reply] of await replies(callable, "nobody", "x")) {
      assert.match(reply, /^-NOPERM /, name);
    }
    assert.deepEqual(database.asked, []);
  });

  it("of RESP is judged by ACL DRYRUN as it is when it is taken", async (t) => {
    const server = await startMemoryServer(0, database);
    const connection = await RawConnection.open(Number(server.address.split(":")[1]));
    t.after(() => {
      connection.close();
      return server.stop();
    });
    const call = async (line: string) => String(await connection.call(...line.split(" ")));
    assert.equal(await call("AUTH secret"), "+OK\r\n");
    assert.equal(await call("ACL SETUSER writer on nopass ~a* +set"), "+OK\r\n");
    assert.equal(await call("ACL DRYRUN writer ONCE s 1 SET a 1"), "+OK\r\n");
    assert.match(await call("ACL DRYRUN writer ONCE s 1 SET b 1"), /permissions to access the 'b' key/);
    assert.match(await call("ACL DRYRUN writer ONCE s 1 DEL a"), /permissions to run the 'del' command/);
    assert.match(await call("ACL DRYRUN default ONCE s 1 SPOP.SEED a 1"), /^-ERR Command .* not found/);
  });

  it("of RESP is closed to the node's own commands", async () => {
    const own = COMMANDS.specs.filter((spec) => spec.internal);
    for (const [name, reply] of await replies(own, "secret"))
      assert.match(reply, /^-ERR unknown command/, name);
  });

  it("of RESP is closed to the node's own commands inside a ONCE", async () => {
    const access = accessTo({ database, clock, logger: silentLogger });
    await access.setUser("writer", ["on", "nopass", "~*", "+@write", "-spop"]);
    const wrapped = COMMANDS.specs.filter((spec) => spec.internal).map(insideOnce);
    for (const login of [["writer", "x"], ["secret"]]) {
      for (const [name, reply] of await replies(wrapped, ...login)) {
        assert.match(reply, /^-ERR unknown command/, name);
      }
    }
    assert.deepEqual(database.asked, []);
  });

  it("of HTTP needs a login, and the right", async (t) => {
    const server = await startHttpServer({
      ...{ host: "127.0.0.1", port: 0, names: [], database, clock, logger: silentLogger },
    });
    t.after(() => server.stop());
    const send = async (method: string, url: string, authorization?: string): Promise<number> => {
      const path = url.replace(":keyspace", "default").replace("*", "a");
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`, {
        method,
        headers: {
          "content-type": "application/json",
          ...(authorization === undefined ? {} : { authorization }),
        },
        ...(["PUT", "POST", "PATCH"].includes(method)
          ? {
              body: url.endsWith("compute")
                ? '{"expression":"1"}'
                : url.endsWith("command")
                  ? '{"command":["GET","a"]}'
                  : url === "/keyspaces"
                    ? '{"name":"x"}'
                    : '{"value":1}',
            }
          : {}),
      });
      await response.arrayBuffer();
      return response.status;
    };
    const routes = server.routes.flatMap(({ url, methods }) =>
      methods.map((method) => [method, url] as const),
    );
    assert.ok(routes.length > 20);
    const nobody = `Basic ${Buffer.from("nobody:x").toString("base64")}`;
    for (const [method, url] of routes) {
      const isProbe = PROBES.has(url);
      assert.equal(await send(method, url), isProbe ? 200 : 401, `${method} ${url}`);
      if (isProbe) continue;
      const status = FOR_ALL_USERS.test(url) ? 200 : 403;
      assert.equal(await send(method, url, nobody), status, `${method} ${url}, without the right`);
    }
    assert.equal(await send("GET", "/cluster", "Basic eDp5"), 401, "a wrong password");
    assert.deepEqual(database.asked, []);
  });
});
