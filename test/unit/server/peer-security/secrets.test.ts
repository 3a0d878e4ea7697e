import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import {
  formatSecret,
  makeSecret,
  parseSecret,
} from "../../../../src/server/peer-security/cluster-secret.js";
import { isSecured, readSecrets } from "../../../../src/server/peer-security/configured-secrets.js";
import { makeTempDir } from "../../../support/temp-dir.js";

describe("a cluster secret", () => {
  it("is 256 bits that can be copied as a text", () => {
    const text = makeSecret();
    assert.notEqual(text, makeSecret());
    const secret = parseSecret(text);
    assert.ok(Buffer.isBuffer(secret));
    assert.equal(secret.length, 32);
    assert.equal(formatSecret(secret), text);
  });

  it("is refused with any one character changed, and with its reason", () => {
    const text = makeSecret();
    for (let i = 5; i < text.length; i += 1) {
      const changed = `${text.slice(0, i)}${text[i] === "A" ? "B" : "A"}${text.slice(i + 1)}`;
      assert.match(String(parseSecret(changed)), /has a typing error/, changed);
    }
    assert.match(String(parseSecret(text.slice(0, -3))), /has 50 characters in place of 53/);
    assert.match(String(parseSecret("s3cret")), /is too short to be a cluster secret: make one/);
    assert.match(String(parseSecret("x".repeat(60))), /is no cluster secret/);
  });
});

describe("the secrets that a node is told", () => {
  const read = (clusterSecretFile?: string, clusterSecret?: string) =>
    readSecrets({ clusterSecretFile, clusterSecret });

  function write(t: TestContext, text: string, mode = 0o600): string {
    const path = join(makeTempDir(t), "secret");
    writeFileSync(path, text);
    chmodSync(path, mode);
    return path;
  }

  it("come from a file, one a line, or from the environment", async (t) => {
    const [first, second] = [makeSecret(), makeSecret()];
    const path = write(t, `# since May\r\n${first}\r\n\r\n${second}\r\n`);
    assert.deepEqual(await read(path), [parseSecret(first), parseSecret(second)]);
    assert.deepEqual(await read(undefined, first), [parseSecret(first)]);
    assert.deepEqual(await read(), []);
    const of = (clusterSecretFile?: string, clusterSecret?: string) =>
      isSecured({ clusterSecretFile, clusterSecret });
    assert.deepEqual([of(), of(path), of(undefined, first)], [false, true, true]);
  });

  it("are refused with the cause and the cure", async (t) => {
    const refused = async (reason: RegExp, path?: string, secret?: string): Promise<void> => {
      await assert.rejects(read(path, secret), (error: Error & { code?: string }) => {
        assert.match(error.message, reason);
        return error.code === "BAD_CONFIG";
      });
    };
    const text = makeSecret();
    await refused(
      /there is no such file; `minikey secret > .*missing` makes it/,
      join(makeTempDir(t), "missing"),
    );
    await refused(/other users can read the cluster secret .*: chmod 600 /, write(t, text, 0o644));
    await refused(/chmod 600/, write(t, text, 0o640));
    await refused(/holds no cluster secret/, write(t, "\n"));
    await refused(/too short/, write(t, "hunter2"));
    await refused(/\(line 2\) has a typing error/, write(t, `${text}\n${text.slice(0, -2)}__`));
    await refused(/there are two cluster secrets/, write(t, text), text);
    await refused(/cannot read the cluster secret/, makeTempDir(t));
  });

  it("are never repeated by a message", async (t) => {
    const text = makeSecret();
    const mistyped = `${text.slice(0, -1)}${text.endsWith("_") ? "-" : "_"}`;
    for (const bad of [text.slice(1), `${text}x`, mistyped, text.slice(0, 30)]) {
      await assert.rejects(read(write(t, bad)), (error: Error) => !error.message.includes(bad.slice(10, 25)));
    }
  });
});
