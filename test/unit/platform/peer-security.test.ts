import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { describe, it } from "node:test";
import { nodeId } from "../../../src/core/ids.js";
import type { LearntSecrets, PeerSecurity } from "../../../src/platform/peer-security/peer-security.js";
import { SecretKeys } from "../../../src/platform/peer-security/secret-keys.js";
import { greetingOf } from "../../contract/transport.js";
import { makeSecurity, until } from "../../support/tcp-harness.js";

const [OLD, NEW, LATER] = [randomBytes(32), randomBytes(32), randomBytes(32)];
const idOf = (secret: Buffer): string => new SecretKeys(secret).id;
const seal = (present: Buffer, next: Buffer): string => new SecretKeys(present).seal(next);
const accepted = (security: PeerSecurity): Buffer[] =>
  [OLD, NEW, LATER].filter((secret) => security.secretOf(idOf(secret)) !== undefined);

/** A node's disk, and its lives. */
class Life {
  learnt: LearntSecrets | undefined;

  start(...secrets: Buffer[]): PeerSecurity {
    return makeSecurity({
      secrets,
      ...(this.learnt === undefined ? {} : { learnt: this.learnt }),
      keep: async (learnt) => {
        this.learnt = learnt;
      },
    });
  }
}

describe("a node whose cluster changes its secret", () => {
  it("has the next one once it is on its disk, and both until all have proved it", async () => {
    const life = new Life();
    const security = life.start(OLD);
    security.follow({ members: [], secretId: idOf(OLD), nextSecret: seal(OLD, NEW) });
    assert.equal(security.secretId, idOf(OLD), "nothing is proved that a restart could lose");
    await until(() => security.secretId === idOf(NEW), "taken");
    assert.deepEqual(life.learnt?.secrets, [NEW]);
    assert.deepEqual(accepted(security), [OLD, NEW]);
    security.follow({ members: [], secretId: idOf(NEW) });
    assert.deepEqual(accepted(security), [NEW]);
  });

  it("keeps to it after a restart, though it is still told the old one", async () => {
    const life = new Life();
    const security = life.start(OLD);
    security.follow({ members: [], secretId: idOf(OLD), nextSecret: seal(OLD, NEW) });
    await until(() => security.secretId === idOf(NEW), "taken");
    assert.deepEqual(accepted(life.start(OLD)), [OLD, NEW], "in the middle of the change");
    security.follow({ members: [], secretId: idOf(NEW) });
    await until(() => life.learnt?.provedId === idOf(NEW), "remembered");
    assert.deepEqual(accepted(life.start(OLD)), [NEW]);
    assert.deepEqual(accepted(life.start(NEW)), [NEW], "told the new one");
    assert.deepEqual(accepted(life.start(LATER)), [LATER], "told one that it cannot know");
    assert.deepEqual(accepted(life.start(LATER, NEW)), [NEW, LATER], "changed by files");
    assert.deepEqual(
      accepted(life.start(LATER, OLD)),
      [NEW, LATER],
      "changed in a file of before the change",
    );
  });

  it("follows several changes", async () => {
    const life = new Life();
    const first = life.start(OLD);
    first.follow({ members: [], secretId: idOf(OLD), nextSecret: seal(OLD, NEW) });
    await until(() => first.secretId === idOf(NEW), "taken");
    first.follow({ members: [], secretId: idOf(NEW), nextSecret: seal(NEW, LATER) });
    await until(() => first.secretId === idOf(LATER), "taken");
    first.follow({ members: [], secretId: idOf(LATER) });
    await until(() => life.learnt?.provedId === idOf(LATER), "remembered");
    for (const told of [OLD, NEW, LATER]) assert.deepEqual(accepted(life.start(told)), [LATER]);
  });

  it("takes none that was not sealed with its own", async () => {
    const security = new Life().start(OLD);
    assert.equal(security.canOpen(seal(LATER, NEW)), false);
    assert.equal(security.canOpen("nonsense"), false);
    security.follow({ members: [], secretId: idOf(OLD), nextSecret: seal(LATER, NEW) });
    await new Promise(setImmediate);
    assert.deepEqual(accepted(security), [OLD]);
  });

  it("goes on with members that have proved the new one, on connections of the old one, and with nobody else", () => {
    const security = new Life().start(NEW, OLD);
    const id = nodeId("b");
    const proof = { key: "key of b", secretId: idOf(OLD) };
    const keys = [{ incarnation: 1, key: proof.key, proof: security.proofOf(id, 1, proof.key) }];
    security.follow({ members: [{ id, incarnation: 1, keys }], secretId: idOf(NEW) });
    const refusalOf = (node: string, key: string, stage: "formed" | "fresh" = "formed") =>
      security.refusalOf(greetingOf(node, { stage }), { ...proof, key }, "c1");
    assert.equal(refusalOf("b", proof.key), undefined);
    for (const refusal of [refusalOf("b", "another"), refusalOf("x", "new", "fresh")]) {
      assert.match(String(refusal), /its secret is not accepted any more/);
    }
  });
});

describe("a node that was removed from the cluster", () => {
  const security = new Life().start(NEW);
  const keysOf = (key: string) => [{ incarnation: 1, key, proof: "" }];
  const members = [{ id: nodeId("b"), incarnation: 1, keys: keysOf("new b") }];
  security.follow({ members, removed: [{ keys: keysOf("old b") }, { keys: keysOf("c") }] });
  const refusalOf = (node: string, key: string) =>
    security.refusalOf(greetingOf(node), { key, secretId: idOf(NEW) }, "c1");

  it("is refused by its key, also where another has its name", () => {
    assert.match(String(refusalOf("b", "old b")), /b was removed from the cluster.*the last copy/);
    assert.match(String(refusalOf("c", "c")), /c was removed from the cluster/);
    assert.equal(refusalOf("b", "new b"), undefined);
  });

  it("is told from one that has entered since this node has read the map", () => {
    assert.equal(refusalOf("d", "d"), undefined);
  });
});
