/**
 * Every command of redis-server about strings, keys, channels, the connection and the server: answered alike, or named in the
 * table of differences in docs/redis-compatibility.md. redis-server itself says which there are.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { COMMANDS } from "../../src/commands/table.js";
import { COMMAND_SAMPLES, ONLY_72 } from "../support/command-samples.js";
import { type MemoryServer, startMemoryServer } from "../support/memory-server.js";
import { RawConnection } from "../support/raw-replies.js";
import { asExpectedHere, withoutSanitizing } from "../support/redis-releases.js";
import { isRedis72, type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { decode, fieldsOf, plainOf, shapeOf } from "../support/reply-text.js";
import { repositoryRoot } from "../support/repository.js";
import { waitFor } from "../support/wait.js";

const GROUPS = new Set(["string", "generic", "connection", "server", "pubsub"]);

/** The code in the table of differences, in upper case. */
function documentedCode(): string[] {
  const text = readFileSync(join(repositoryRoot, "docs/redis-compatibility.md"), "utf8");
  const [, section] = text.split("## Different on purpose");
  const rows = section.split("\n## ")[0].split("\n");
  const code = rows.filter((row) => row.startsWith("| ")).join("\n");
  return [...code.matchAll(/`([^`]+)`/g)].map(([, words]) => words.toUpperCase());
}

const DOCUMENTED = documentedCode();

/** Described here as the other release does. The table of differences has those of 7.2. */
const DESCRIBED_OTHERWISE = new Set(
  isRedis72()
    ? ["wait", "command|getkeys", "command|getkeysandflags", "cluster|slots", "cluster|shards"]
    : ["zrank", "zrevrank"],
);
const OF_COLLECTIONS = COMMANDS.specs
  .filter(({ group, needs }) => needs === "collections" && group !== "minikey")
  .filter(({ internal }) => !internal)
  .map(({ name }) => name);

const isDocumented = (name: string): boolean =>
  DOCUMENTED.some((code) => code === name || code.startsWith(`${name} `));

/** redis-server refuses these while it still carries out an earlier one. */
const SAVING = /^~ BG(?:SAVE|REWRITEAOF)$/;

async function isIdle(redis: RawConnection): Promise<boolean> {
  const text = (await redis.call("INFO", "persistence")).toString();
  return /rdb_bgsave_in_progress:0\b/.test(text) && /aof_rewrite_in_progress:0\b/.test(text);
}

interface Sample {
  readonly line: string;
  readonly rule: "equal" | "alike" | "different";
  readonly words: readonly string[];
}

function parseSample(line: string): Sample {
  const rule = line.startsWith("~ ") ? "alike" : line.startsWith("! ") ? "different" : "equal";
  const words = [...line.replace(/^[~!] /, "").matchAll(/"([^"]*)"|(\S+)/g)];
  return { line, rule, words: words.map(([, quoted, word]) => quoted ?? word) };
}

const SAMPLES = COMMAND_SAMPLES.filter((line) => isRedis72() || !line.endsWith(ONLY_72)).map((line) =>
  parseSample(line.replace(ONLY_72, "")),
);

/** `CLIENT LIST` for a line of it, when there is such a subcommand; else `CLIENT`. */
function commandOf({ words }: Sample, names: ReadonlySet<string>): string {
  const [name, subcommand = ""] = words.map((word) => word.toUpperCase());
  return names.has(`${name} ${subcommand}`) ? `${name} ${subcommand}` : name;
}

/** Of the groups that count, subcommands too. */
async function commandNames(port: number): Promise<Set<string>> {
  const connection = await RawConnection.open(port);
  const docs = fieldsOf(decode(await connection.call("COMMAND", "DOCS")));
  connection.close();
  const names = new Set<string>();
  for (const [name, facts] of docs) {
    const fields = fieldsOf(facts);
    if (!GROUPS.has(String(plainOf(fields.get("group")!)))) continue;
    names.add(name.toUpperCase());
    const subcommands = fields.get("subcommands");
    if (subcommands === undefined) continue;
    for (const [subcommand] of fieldsOf(subcommands)) names.add(subcommand.toUpperCase().replace("|", " "));
  }
  return names;
}

describe("the commands of redis-server", { skip: skipWithoutRedis() }, () => {
  let redis: RedisServer;
  let server: MemoryServer;
  let names: ReadonlySet<string>;

  before(async () => {
    redis = await startRedis(DEFAULT_VALUE_BYTES_MAX);
    server = await startMemoryServer();
    names = await commandNames(redis.port);
    assert.ok(names.size > 130);
  });

  after(async () => {
    await server.stop();
    await redis.stop();
  });

  const ownPort = (): number => Number(server.address.split(":")[1]);

  for (const protocol of ["2", "3"]) {
    it(`are answered alike in RESP${protocol}, or as the documentation says`, async () => {
      const theirs = await RawConnection.open(redis.port);
      const own = await RawConnection.open(ownPort());
      const problems: string[] = [];
      for (const connection of [theirs, own]) await connection.call("HELLO", protocol);
      for (const sample of SAMPLES) {
        if (SAVING.test(sample.line)) await waitFor("redis-server has saved", () => isIdle(theirs));
        const [expected, actual] = await Promise.all([
          theirs.call(...sample.words),
          own.call(...sample.words),
        ]);
        const problem = compare(sample, expected, actual);
        if (problem === undefined) continue;
        problems.push(
          `${sample.line}: ${problem}\n  redis-server: ${show(expected)}\n  MinikeyDB:    ${show(actual)}`,
        );
      }
      assert.equal(problems.join("\n"), "");
    });
  }

  function compare(sample: Sample, expected: Buffer, actual: Buffer): string | undefined {
    if (sample.rule === "equal") {
      const wanted = withoutSanitizing(asExpectedHere(expected.toString("latin1")));
      return wanted === actual.toString("latin1") ? undefined : "not equal";
    }
    if (sample.rule === "alike") {
      const [a, b] = [expected, actual].map((reply) => shapeOf(decode(reply), 1));
      return a === b ? undefined : "not of the same kinds";
    }
    if (expected.equals(actual)) return "equal after all";
    const name = commandOf(sample, names);
    return isDocumented(name) ? undefined : `${name} is not in the documentation's table of differences`;
  }

  it("are described as there: arity, flags, keys and what is done to them, categories, subcommands", async () => {
    const descriptions = async (port: number): Promise<Map<string, unknown>> => {
      const connection = await RawConnection.open(port);
      const wanted = [...names, ...OF_COLLECTIONS, "READONLY", "READWRITE", "ASKING", "CLUSTER"].filter(
        (name) => !name.includes(" "),
      );
      const infos = plainOf(decode(await connection.call("COMMAND", "INFO", ...wanted)));
      connection.close();
      return describeAll(infos);
    };
    const [theirs, own] = [await descriptions(redis.port), await descriptions(ownPort())];
    const common = [...own.keys()].filter((name) => theirs.has(name) && !DESCRIBED_OTHERWISE.has(name));
    assert.ok(common.length > 120);
    for (const name of common) assert.deepEqual(own.get(name), theirs.get(name), name);
    const more = [...own.keys()].filter((name) => !theirs.has(name));
    const added = [
      "acl|revoke",
      "acl|token",
      "acl|tokens",
      "client|no-versions",
      "cluster|partitions",
      "cluster|secret",
    ];
    const later = isRedis72() ? [] : ["client|no-touch", "client|setinfo", "cluster|myshardid"];
    assert.deepEqual(more.toSorted(), [...added, ...later].toSorted());
  });

  it("are all among the samples", () => {
    const sampled = new Set(SAMPLES.map((sample) => commandOf(sample, names)));
    assert.deepEqual(
      [...names].filter((name) => !sampled.has(name)),
      [],
    );
  });

  it("are all there, or in the documentation's table of differences", async () => {
    const own = await RawConnection.open(ownPort());
    const listed = [...names];
    const infos = plainOf(
      decode(await own.call("COMMAND", "INFO", ...listed.map((name) => name.replace(" ", "|")))),
    ) as unknown[];
    own.close();
    assert.deepEqual(
      listed.filter((name, i) => infos[i] === null && !isDocumented(name.split(" ")[0])),
      [],
    );
  });
});

/** By name; subcommands are commands of their own. */
function describeAll(infos: unknown): Map<string, unknown> {
  const all = new Map<string, unknown>();
  for (const info of infos as (readonly unknown[] | null)[]) {
    if (info === null) continue;
    const [name, arity, flags, first, last, step, categories, tips, keys, subcommands] = info;
    all.set(name as string, {
      arity,
      // Scripts may call commands that block since 7.2.
      flags: sorted(flags).filter((flag) => flag !== "noscript" || !sorted(flags).includes("blocking")),
      keys: [first, last, step, withoutNotes(keys)],
      categories: sorted(categories),
      // Which nodes to ask: here any.
      tips: sorted(tips).filter((tip) => !/^(?:request|response)_policy:/.test(tip)),
    });
    for (const [subcommand, description] of describeAll(subcommands)) all.set(subcommand, description);
  }
  return all;
}

const sorted = (words: unknown): string[] => (words as string[]).toSorted();

/** Of each key specification what programs read. */
const withoutNotes = (keys: unknown): unknown[] =>
  (keys as unknown[][]).map((key) => (key[0] === "notes" ? key.slice(2) : key));

const show = (reply: Buffer): string => JSON.stringify(reply.toString("latin1").slice(0, 500));
