/** A disk that is full at the start or for LMDB alone: a tmpfs in a mount namespace, which ends with the process. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import { findNamespaces } from "../../../torture/machine/namespaces.js";
import { freePortRange } from "../../../torture/machine/ports.js";
import { minikeyPath } from "../../support/repository.js";
import { skipWithout } from "../../support/requirement.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { PATIENCE_MS } from "../../support/wait.js";

const namespaces = findNamespaces();
const skip = skipWithout(
  "namespaces",
  "reason" in namespaces ? `no namespaces: ${namespaces.reason}` : undefined,
);

const LIBRARY = JSON.stringify(new URL("../../support/library.js", import.meta.url).href);
const START = [minikeyPath, "start", "--resp-port", "0", "--http-port", "0", "--data"];
const program = (text: string): string[] => [
  "--input-type=module",
  "--eval",
  `import { startNode } from ${LIBRARY}; const dataDir = process.argv[1]; ${text}`,
];

/** Runs Node.js with `args` and a data directory, after the shell's `setUp`, where "$0" is the directory above it. */
function runAfter(t: TestContext, setUp: string, args: readonly string[]) {
  assert.ok("command" in namespaces);
  const directory = makeTempDir(t);
  const [file, ...inside] = [...namespaces.command, "--mount", "sh", "-ec", `${setUp}; exec "$@" "$0/data"`];
  const ended = spawnSync(file, [...inside, directory, process.execPath, ...args], {
    encoding: "utf8",
    timeout: PATIENCE_MS,
  });
  return { ...ended, full: `${directory}/data: .*the disk is full .*; free some space there.*\n` };
}

const leave = (kib: number): string => `mount -t tmpfs -o size=${kib + 4}k tmpfs "$0"; echo >"$0/ballast"`;

for (const [what, setUp] of [
  ["its directory", 'mount -t tmpfs -o nr_inodes=1 tmpfs "$0"'],
  ["its lock", leave(0)],
  ["its identity", leave(4)],
  ["the files of LMDB", 'mkdir "$0/data"; mount -t tmpfs -o size=4112k tmpfs "$0/data"'],
]) {
  test(`a node without room for ${what} says in one line where, and what to do`, { skip }, (t) => {
    const { status, stderr, full } = runAfter(t, setUp, START);
    assert.match(stderr, new RegExp(`^minikey: ${full}$`));
    assert.equal(status, 1);
  });
}

test("a cluster without room for its lock says the same", { skip }, async (t) => {
  const first = await freePortRange(3);
  const ports = ["resp", "http", "peer"].flatMap((name, i) => [`--${name}-port`, `${first + i}`]);
  const { stderr, full } = runAfter(t, leave(0), [
    minikeyPath,
    "cluster",
    "--nodes",
    "1",
    ...ports,
    "--data",
  ]);
  assert.match(stderr, new RegExp(`^minikey: ${full}$`));
});

test("a program whose node found the disk full holds no lock, and is told the same again", { skip }, (t) => {
  const attempt = "await startNode({ dataDir }).catch((error) => console.log(error.code, error.message));";
  const { stdout, full } = runAfter(t, leave(0), program(attempt + attempt));
  assert.match(stdout, new RegExp(`^(DISK_FAILED ${full}){2}$`));
});

test("when the disk fills under LMDB, the reason says so on a line of its own", { skip }, (t) => {
  const text = `
    import { appendFileSync } from "node:fs";
    const onFatal = (error) => { console.error(error.message); process.exit(1); };
    const node = await startNode({ dataDir, partitions: 1, onFatal });
    await node.client().put("key", "x".repeat(1_000_000));
    try { for (;;) appendFileSync(dataDir + "/../ballast", Buffer.alloc(1 << 20)); } catch {}
    await node.stop().catch(onFatal);`;
  const { stderr, full } = runAfter(t, leave(16 * 1024), program(text));
  assert.match(stderr, new RegExp(`^${full}$`, "m"));
});
