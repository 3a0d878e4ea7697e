/** The table "Missing commands" of docs/redis-compatibility.md says exactly what redis-server has and MinikeyDB has not. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { besideRedis } from "../support/beside-redis.js";
import { skipWithoutRedis } from "../support/redis-server.js";
import { repositoryRoot } from "../support/repository.js";
import { RespClient } from "../support/resp-client.js";

/** `COMMAND LIST` has them, and they refuse every use. Each with arguments that Redis would take. */
const REFUSED: Readonly<Record<string, readonly string[]>> = {
  "CLIENT PAUSE": ["1"],
  "CLIENT TRACKING": ["ON"],
  "MODULE LOAD": ["some.so"],
  "MODULE LOADEX": ["some.so"],
  "MODULE UNLOAD": ["some"],
  "OBJECT FREQ": ["key"],
  "OBJECT IDLETIME": ["key"],
  "SCRIPT DEBUG": ["YES"],
};

/** The names in the table's column of commands. `GEO*` stands for all that begin so. */
function tableNames(): string[] {
  const text = readFileSync(join(repositoryRoot, "docs/redis-compatibility.md"), "utf8");
  const [, section] = text.split("\n## Missing commands\n");
  const rows = section.split("\n## ")[0].split("\n");
  const cells = rows.filter((row) => row.startsWith("| ")).map((row) => row.split(" | ")[1]);
  return cells.flatMap((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name]) => name));
}

/** A command stands for its subcommands too. */
const covers = (entry: string, name: string): boolean =>
  entry.endsWith("*") ? name.startsWith(entry.slice(0, -1)) : name === entry || name.startsWith(`${entry} `);

/** With subcommands, as `CLIENT LIST`. */
async function commandList(port: number): Promise<string[]> {
  const client = await RespClient.connect(port);
  const names = (await client.call("COMMAND", "LIST", "FILTERBY", "PATTERN", "*")) as string[];
  client.close();
  return names.map((name) => name.toUpperCase().replace("|", " ")).toSorted();
}

describe("the table of missing commands", { skip: skipWithoutRedis() }, () => {
  const ports = besideRedis();
  const table = tableNames();

  it("has what COMMAND LIST of redis-server has and ours has not, and nothing that works", async () => {
    const [theirs, own] = await Promise.all([ports.redisPort, ports.ownPort].map(commandList));
    assert.deepEqual(
      theirs.filter((name) => table.some((entry) => covers(entry, name))),
      theirs.filter((name) => !own.includes(name) || name in REFUSED),
    );
    assert.deepEqual(
      table.filter((entry) => !theirs.some((name) => covers(entry, name))),
      [],
    );
  });

  it("has only commands that the rules of a user may name", async (t) => {
    const client = await RespClient.connect(ports.ownPort);
    t.after(() => client.close());
    const rules = (await commandList(ports.redisPort)).map((name) => `-${name.replace(" ", "|")}`);
    assert.equal(await client.call("ACL", "SETUSER", "app", "+@all", ...rules), "OK");
  });

  it("is right about those that are listed and refused", async (t) => {
    const client = await RespClient.connect(ports.ownPort);
    t.after(() => client.close());
    await client.call("SET", "key", "value");
    for (const [name, args] of Object.entries(REFUSED)) {
      await assert.rejects(client.call(...name.split(" "), ...args), /is not supported: /, name);
    }
  });
});
