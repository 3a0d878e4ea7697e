/** The package as `npm install git+…` makes it: npm clones the repository, installs what the build needs, and builds. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { gitEnvironment, whyNoClone } from "../support/git.js";
import { repositoryRoot } from "../support/repository.js";
import { skipWithout } from "../support/requirement.js";
import { makeTempDir } from "../support/temp-dir.js";

const PROGRAM = `
  import { startNode } from "minikeydb";
  const node = await startNode({ dataDir: "data" });
  console.log(await node.client().incr("visits"));
  await node.stop();
`;

test("an installation from a git address has all that the command and the library need", {
  skip: skipWithout("git", whyNoClone()),
}, async (t) => {
  const directory = makeTempDir(t);
  writeFileSync(join(directory, "package.json"), '{ "private": true, "type": "module" }');
  const address = `git+${pathToFileURL(repositoryRoot).href}`;
  const npm = spawn("npm", ["install", "--prefer-offline", "--no-audit", address], {
    cwd: directory,
    env: { NODE_EXTRA_CA_CERTS: process.env["MINIKEYDB_TEST_REGISTRY_CA"], ...gitEnvironment },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let output = "";
  npm.stderr.on("data", (chunk: Buffer) => {
    output += chunk.toString();
  });
  const status = await new Promise((resolve, reject) => {
    npm.once("error", reject);
    npm.once("close", resolve);
  });
  assert.equal(status, 0, output);
  assert.doesNotMatch(output, /EBADENGINE/);
  const run = (...args: string[]): string =>
    spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" }).stdout;
  assert.match(run("node_modules/.bin/minikey", "--version"), /^\d+\.\d+\.\d+\n$/);
  writeFileSync(join(directory, "program.js"), PROGRAM);
  assert.equal(run("program.js"), "1\n");
});
