import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { limitsAddressSpace } from "../../../src/platform/address-space.js";
import { makeTempDir } from "../../support/temp-dir.js";
import { PATIENCE_MS } from "../../support/wait.js";

test("the soft limit tells whether the address space is limited", () => {
  const limits = (soft: string) =>
    `Max data size  5  5  bytes\nMax address space   ${soft}   unlimited   bytes\n`;
  const texts = [limits("4000000000"), limits("unlimited"), ""];
  assert.deepEqual(texts.map(limitsAddressSpace), [true, false, false]);
});

/** Prints the length of a large value, and how many instances of WebAssembly the node has tried to make. */
const PROGRAM = `
  import { randomBytes } from "node:crypto";
  import { startNode } from ${JSON.stringify(new URL("../../support/library.js", import.meta.url))};
  let instances = 0;
  const construct = (...args) => ((instances += 1), Reflect.construct(...args));
  WebAssembly.Instance = new Proxy(WebAssembly.Instance, { construct });
  const node = await startNode({ dataDir: "data", partitions: 1 });
  const db = node.client();
  const before = await db.getBuffer("k");
  await db.put("k", randomBytes(100_000));
  await node.stop();
  console.log(String(before?.length), String(instances));`;

const skip = process.platform !== "linux" && "only Linux keeps to that limit";

test("under that limit a node reserves no large map, and folds no checksums", { skip }, async (t) => {
  const options = { cwd: makeTempDir(t), timeout: PATIENCE_MS, killSignal: "SIGKILL" } as const;
  const printedWith = async (limit: string): Promise<string> => {
    const node = [process.execPath, "--input-type=module", "--eval", PROGRAM];
    const args = ["-c", `ulimit -v ${limit} && exec "$0" "$@"`, ...node];
    return (await promisify(execFile)("sh", args, options)).stdout.trim();
  };
  assert.equal(await printedWith("unlimited"), "undefined 1");
  assert.equal(await printedWith("16000000"), "100000 0");
});
