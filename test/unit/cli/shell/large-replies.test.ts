import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { test } from "node:test";
import { Endpoints } from "../../../../src/cli/endpoints.js";
import { runOnce } from "../../../../src/cli/shell/batch.js";
import { writeOutput } from "../../../../src/cli/shell/output.js";
import { type Form, print } from "../../../../src/cli/shell/result.js";
import { Shell } from "../../../../src/cli/shell/shell.js";
import { connect } from "../../../../src/client/connect.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { ScriptedNode } from "../../client/scripted-node.js";

/** Takes a chunk at a time, as a slow terminal does, and keeps what it is told to keep. */
class Reader extends Writable {
  text = "";
  sizeBytes = 0;
  longestBytes = 0;
  readonly #isKept: boolean;

  constructor(isKept = true) {
    super({ highWaterMark: 1 });
    this.#isKept = isKept;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (this.#isKept) this.text += chunk.toString();
    this.sizeBytes += chunk.length;
    this.longestBytes = Math.max(this.longestBytes, chunk.length);
    setImmediate(done);
  }
}

test("KEYS gives every key once, however many pages they fill, in every form", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  const client = connect(server.address);
  t.after(() => client.close());
  const names = Array.from({ length: 25_001 }, (_, i) => `key ${i}`).toSorted();
  await client.mset(names.map((name) => [name, ""] as const));
  await client.put("other", "");
  const shell = await Shell.open({
    endpoints: new Endpoints([server.address]),
    verbose: false,
    timeoutMs: 5_000,
  });
  t.after(() => shell.close());
  for (const json of [false, true]) {
    const stdout = new Reader();
    assert.equal(await runOnce(shell, "KEYS key*", { stdout, stderr: stdout, json }), 0);
    const keys = json ? (JSON.parse(stdout.text) as string[]) : stdout.text.trimEnd().split("\n");
    assert.deepEqual(keys.toSorted(), names);
  }
});

test("KEYS is asked for in pages, and ends with the first that is refused", async (t) => {
  const asked: string[] = [];
  const node = await ScriptedNode.start((command) => {
    asked.push(command);
    return asked.length === 1
      ? "*2\r\n$1\r\n7\r\n*2\r\n$1\r\na\r\n$1\r\na\r\n"
      : "-CLUSTERDOWN no majority\r\n";
  });
  t.after(() => node.stop());
  const shell = await Shell.open({
    endpoints: new Endpoints([node.address]),
    verbose: false,
    timeoutMs: 300,
  });
  t.after(() => shell.close());
  const result = await shell.execute("KEYS a*");
  assert.ok(result.kind === "reply" && result.reply instanceof MinikeyError);
  assert.deepEqual(asked.slice(0, 2), ["SCAN 0 MATCH a* COUNT 10000", "SCAN 7 MATCH a* COUNT 10000"]);
});

test("a long list is printed in every form without ever being one string, which could not be so long", async () => {
  const text = Buffer.alloc(64 * 1024, "x");
  const reply = Array.from({ length: 500 }, () => text);
  const forms: Form[] = [
    { to: "terminal", json: false },
    { to: "pipe", json: false },
    { to: "once", json: true },
  ];
  for (const form of forms) {
    const reader = new Reader(false);
    const { out } = print({ kind: "reply", reply, warning: "careful" }, form);
    assert.ok(out !== undefined);
    await writeOutput(reader, out);
    assert.ok(reader.sizeBytes > reply.length * text.length, form.to);
    assert.ok(reader.longestBytes < 3 * text.length, `${reader.longestBytes} bytes at once, ${form.to}`);
  }
});

test("a long list looks like a short one", async () => {
  const keys = Array.from({ length: 1_001 }, (_, i) => Buffer.from(`k${i}`));
  const shown = async (form: Form): Promise<string> => {
    const reader = new Reader();
    const { out } = print({ kind: "reply", reply: keys, warning: "careful" }, form);
    await writeOutput(reader, out ?? "");
    return reader.text;
  };
  const terminal = await shown({ to: "terminal", json: false });
  assert.ok(terminal.startsWith('careful\n   1) "k0"\n   2) "k1"\n'));
  assert.ok(terminal.endsWith('\n1001) "k1000"\n'));
  assert.equal(await shown({ to: "pipe", json: false }), `${keys.join("\n")}\n`);
  assert.equal(await shown({ to: "once", json: true }), `${JSON.stringify(keys.map(String))}\n`);
});
