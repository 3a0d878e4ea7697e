/** Nodes on machines of their own: whoever listens on the network between them reads neither keys nor values. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { findNamespaces } from "../../torture/machine/namespaces.js";
import { makeTempDir } from "../support/temp-dir.js";
import type { Heard } from "../support/three-machines.js";

const namespaces = findNamespaces();

function obstacle(): string | false {
  if ("reason" in namespaces) return `no network namespaces: ${namespaces.reason}`;
  return (
    spawnSync("python3", ["-c", "import socket; socket.AF_PACKET"]).status !== 0 &&
    "no python3 to listen with"
  );
}

test("what nodes say to each other from machine to machine cannot be read on the way", {
  skip: obstacle(),
}, (t) => {
  assert.ok("command" in namespaces);
  const [file, ...args] = namespaces.command;
  const program = fileURLToPath(new URL("../support/three-machines.js", import.meta.url));
  const options = { encoding: "utf8", timeout: 180_000 } as const;
  const { stdout, stderr, status } = spawnSync(
    file,
    [...args, "--mount", process.execPath, program, makeTempDir(t)],
    options,
  );
  assert.equal(status, 0, stderr);
  const { betweenNodes, fromClient } = JSON.parse(stdout) as Heard;
  assert.ok(fromClient > 0);
  // Keys, values, and what nodes greet each other with.
  assert.deepEqual(betweenNodes, {
    "hidden-key": 0,
    "hidden-value": 0,
    MINIKEY: 0,
    "10.77.0.1:7380": 0,
  });
});
