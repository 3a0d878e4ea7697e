/** The library in programs that a bundler has put together, and in those that run with globals of their own. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import * as vm from "node:vm";
import { type BuildOptions, buildSync, transformSync } from "esbuild";
import * as own from "../support/library.js";
import { packageRoot, repositoryRoot } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";
import { makeTempDir } from "../support/temp-dir.js";

const PROGRAM = `
  import { connect, MinikeyError, startNode } from "minikeydb";
  const main = async () => {
    const node = await startNode({ dataDir: "data" });
    const db = node.client();
    await db.put("greeting", { text: "hello" });
    console.log(await db.query("greeting.text"));
    await db.incr("greeting").catch((error) => console.log(error instanceof MinikeyError, error.code));
    await node.stop();
    const member = await startNode({ dataDir: "data", id: "n1" });
    console.log(await member.client().query("greeting.text"));
    await member.stop();
    await connect("127.0.0.1:1", { timeoutMs: 50 }).get("key").catch((error) => console.log(error.code));
  };
  main().catch((error) => console.log(String(error)));
`;

/** The second greeting is that of a node in a thread. */
const PRINTED = "hello\ntrue WRONG_TYPE\nhello\nCONNECTION_LOST\n";

/** A directory in which the package is installed, with a program. */
function makeProject(t: TestContext): string {
  const directory = makeTempDir(t);
  mkdirSync(join(directory, "node_modules"));
  symlinkSync(packageRoot, join(directory, "node_modules/minikeydb"));
  writeFileSync(join(directory, "program.mjs"), PROGRAM);
  return directory;
}

function bundle(directory: string, outfile: string, options: BuildOptions): void {
  const { warnings } = buildSync({
    absWorkingDir: directory,
    entryPoints: ["program.mjs"],
    outfile,
    bundle: true,
    platform: "node",
    preserveSymlinks: true,
    logLevel: "silent",
    ...options,
  });
  assert.deepEqual(warnings, []);
}

function run(directory: string, program: string): string {
  const { stdout, stderr } = spawnSync(process.execPath, [program], { cwd: directory, encoding: "utf8" });
  assert.equal(stderr, "");
  return stdout;
}

for (const [format, file] of [
  ["esm", "out/program.mjs"],
  ["cjs", "out/program.cjs"],
] as const) {
  test(`a program that is bundled as ${format} has a database inside, and connects`, (t) => {
    const directory = makeProject(t);
    bundle(directory, file, { format, minify: true });
    assert.equal(run(directory, file), PRINTED);
  });
}

/** CI installs the larger bundlers there. */
const bundlers = createRequire(join(repositoryRoot, ".ci/bundlers/package.json"));

function findBundler(name: string): string | undefined {
  try {
    return bundlers.resolve(name);
  } catch {
    return undefined;
  }
}

const bundlerMissing = (name: string): string | false =>
  skipWithout(
    "bundlers",
    findBundler(name) === undefined ? `${name} is missing: npm ci --prefix .ci/bundlers` : undefined,
  );

interface Stats {
  readonly hasErrors: () => boolean;
  readonly hasWarnings: () => boolean;
  readonly toString: () => string;
}
type Webpack = (options: object, done: (error: Error | null, stats?: Stats) => void) => void;

test("a program that webpack has bundled has a database inside, and connects", {
  skip: bundlerMissing("webpack"),
}, async (t) => {
  const directory = makeProject(t);
  const webpack = bundlers("webpack") as Webpack;
  const stats = await new Promise<Stats | undefined>((resolve, reject) => {
    const options = {
      context: directory,
      entry: "./program.mjs",
      target: "node",
      mode: "production",
      // Takes ten seconds, and changes names alone.
      optimization: { minimize: false },
      output: { path: join(directory, "out") },
    };
    webpack(options, (error, built) => (error === null ? resolve(built) : reject(error)));
  });
  assert.ok(stats !== undefined && !stats.hasErrors() && !stats.hasWarnings(), stats?.toString());
  assert.equal(run(directory, "out/main.js"), PRINTED);
});

interface Vite {
  readonly build: (options: object) => Promise<unknown>;
}

test("a program that Vite has bundled with its packages has a database inside, and connects", {
  skip: bundlerMissing("vite"),
}, async (t) => {
  const directory = makeProject(t);
  const { build } = (await import(pathToFileURL(findBundler("vite") ?? "").href)) as Vite;
  await build({
    root: directory,
    configFile: false,
    logLevel: "error",
    build: { ssr: "program.mjs", outDir: "out" },
    ssr: { noExternal: true },
  });
  assert.equal(run(directory, "out/program.mjs"), PRINTED);
});

test("a bundle that runs where the package is not installed says so, and how to cure it", (t) => {
  const directory = makeProject(t);
  const elsewhere = makeTempDir(t);
  bundle(directory, join(elsewhere, "program.cjs"), { format: "cjs" });
  assert.match(
    run(elsewhere, "program.cjs"),
    /^MinikeyError: startNode needs .* npm install minikeydb there/,
  );
});

test("a bundle that holds the whole package, against its advice, fails when the database is opened", (t) => {
  const directory = makeProject(t);
  bundle(directory, "out/program.mjs", { format: "esm", conditions: ["node"] });
  assert.match(
    run(directory, "out/program.mjs"),
    /^MinikeyError: .*writer-thread\.js is missing; .* leave minikeydb out/,
  );
});

test("the scripts for CommonJS are strict, as the modules are that they are made of", () => {
  for (const name of ["index.cjs", "program.cjs"]) {
    const text = readFileSync(join(packageRoot, "dist/bundle", name), "utf8");
    assert.throws(() => vm.compileFunction(`${text}\nwith ({});`), /Strict mode/, name);
  }
});

test("in a node's script, what each command passes through has its constants as such", () => {
  const text = readFileSync(join(packageRoot, "dist/bundle/program.cjs"), "utf8");
  for (const name of ["LOOP_BYTES_MAX", "Args", "COMMANDS", "PartitionMachine", "Overlay", "RespWriter"]) {
    assert.ok(text.includes(`\nconst ${name} = `), `${name}: something that is imported late imports it`);
  }
});

test("modules that are loaded again share a database as docs/library.md says", (t) => {
  const directory = makeProject(t);
  const docs = readFileSync(join(packageRoot, "docs/library.md"), "utf8");
  const [, pattern] = /### Development servers.*?```ts\n(.*?)```/s.exec(docs) ?? [];
  assert.ok(pattern !== undefined);
  writeFileSync(join(directory, "database.mjs"), transformSync(pattern, { loader: "ts" }).code);
  const program = `
    for (const time of ["first", "second"]) {
      const { openDatabase } = await import("./database.mjs?" + time);
      console.log(await (await openDatabase()).incr("loaded"));
    }
    const { startNode } = await import("minikeydb");
    await startNode({ dataDir: "./data" }).catch((error) => console.log(error.code, error.message));
    await (await globalThis.minikeyNode).stop();
  `;
  writeFileSync(join(directory, "server.mjs"), program);
  assert.match(
    run(directory, "server.mjs"),
    /^1\n2\nDATA_IN_USE .*, which is this one: .* globalThis \(docs\/library\.md, Development servers\)\n$/,
  );
});

interface Library {
  readonly MinikeyError: typeof import("../../src/client/index.js").MinikeyError;
  readonly startNode: typeof import("../../src/client/index.js").startNode;
}

/**
 * Loads the package for CommonJS as Jest does: JavaScript's own globals are others than Node.js's, `Error` and `Promise`
 * say, but for those of binary data.
 */
function loadAmongOwnGlobals(): { library: Library; evaluate: (expression: string) => unknown } {
  const path = join(packageRoot, "dist/bundle/index.cjs");
  const context = vm.createContext({ ArrayBuffer, Uint8Array });
  const evaluate = (expression: string): unknown => vm.runInContext(expression, context);
  const global = evaluate("globalThis") as object;
  for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(globalThis))) {
    if (!(name in global)) Object.defineProperty(global, name, property);
  }
  const names = ["module", "exports", "require", "__filename", "__dirname"];
  const load = vm.compileFunction(readFileSync(path, "utf8"), names, {
    parsingContext: context,
    filename: path,
  });
  const module = { exports: {} };
  load(module, module.exports, createRequire(path), path, dirname(path));
  return { library: module.exports as Library, evaluate };
}

test("a database runs among globals of its own, and its errors are made of them", async (t) => {
  const { library, evaluate } = loadAmongOwnGlobals();
  for (const thread of [{}, { id: "n1" }]) {
    const node = await library.startNode({ dataDir: join(makeTempDir(t), "data"), ...thread });
    t.after(() => node.stop());
    const db = node.client();
    await db.put("key", Uint8Array.of(1, 2));
    assert.equal(await db.type("key"), "string");
    const isError = evaluate("(error) => error instanceof Error") as (error: unknown) => boolean;
    await assert.rejects(db.incr("key"), (error) => isError(error) && error instanceof library.MinikeyError);
  }
});

test("errors of one copy of the package are MinikeyErrors to every other copy", () => {
  const other = createRequire(join(packageRoot, "package.json"))("minikeydb") as Library;
  assert.notEqual(own.MinikeyError, other.MinikeyError);
  for (const [{ MinikeyError }, maker] of [
    [own, other],
    [other, own],
    [own, own],
  ]) {
    assert.ok(new maker.MinikeyError("NOT_FOUND", "gone") instanceof MinikeyError);
  }
  class Derived extends own.MinikeyError {}
  assert.ok(new Derived("NOT_FOUND", "gone") instanceof own.MinikeyError);
  assert.ok(!(new own.MinikeyError("NOT_FOUND", "gone") instanceof Derived));
  const others: unknown[] = [new Error("gone"), undefined, null, "gone", {}];
  for (const value of others) assert.ok(!(value instanceof own.MinikeyError));
});
