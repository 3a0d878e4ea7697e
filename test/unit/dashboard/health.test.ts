import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { nodeId } from "../../../src/core/ids.js";
import { healthOf } from "../../../src/dashboard/cluster/health.js";
import type { ClusterAnswer } from "../../../src/server/http/routes/cluster-answer.js";

type Member = ClusterAnswer["members"][number];
type Partition = ClusterAnswer["partitions"][number];

const member = (id: string, more: Partial<Member> = {}): Member => ({
  id: nodeId(id),
  incarnation: 1,
  state: "active",
  zone: "",
  peerAddress: `10.0.0.${id.slice(1)}:7380`,
  respAddress: "",
  httpAddress: "",
  self: id === "n1",
  draining: false,
  replicas: 2,
  ...more,
});

const copy = { keyspace: 0, partition: 0, to: nodeId("n4"), bytes: 3_072, copiedBytes: 1_024 };

const partition = (number: number, leader: string | null, more: Partial<Partition> = {}): Partition => ({
  keyspace: 0,
  partition: number,
  slots: [],
  leader: leader === null ? null : nodeId(leader),
  replicas: ["n1", "n2", "n3"].map((id) => ({
    node: nodeId(id),
    role: id === leader ? ("leader" as const) : ("follower" as const),
    lag: 0,
  })),
  leaving: [],
  ...more,
});

const cluster = (more: Partial<ClusterAnswer> = {}): ClusterAnswer => ({
  clusterId: "c",
  nodeId: nodeId("n1"),
  epoch: 1,
  version: "1",
  uptimeSeconds: 1,
  ready: true,
  loading: false,
  formats: { inUse: 1, known: 1, held: false, older: [] },
  members: ["n1", "n2", "n3"].map((id) => member(id)),
  keyspaces: [
    { id: 0, number: 0, name: "default", consistency: "strong", storage: "disk", replicas: 3, partitions: 2 },
  ],
  partitions: [partition(0, "n1"), partition(1, "n2")],
  replication: [],
  ...more,
});

const away = (id: string, more: Partial<Member> = {}): Member => member(id, { state: "inactive", ...more });

describe("the cluster's health", () => {
  it("is a sentence when all is well", () => {
    const { state, sentence, findings } = healthOf(cluster());
    assert.deepEqual([state, findings], ["good", []]);
    assert.equal(sentence, "All is well: 3 nodes answer, and every key is on 3 of them at least.");
  });

  it("is bad when no node answers that has an eventual partition's data", () => {
    const keyspaces = [{ ...cluster().keyspaces[0], consistency: "eventual" as const }];
    const on = (node: string, role: "replica" | "learner") => [{ node: nodeId(node), role, lag: 0 }];
    const partitions = [
      partition(0, null, { replicas: on("n1", "learner"), leaving: [nodeId("n3")] }),
      partition(1, null, { replicas: on("n2", "replica"), leaving: [nodeId("n3")] }),
    ];
    const members = [member("n1"), member("n2"), away("n3")];
    const { state, findings } = healthOf(cluster({ members, keyspaces, partitions }));
    assert.equal(state, "bad");
    assert.match(findings[0].text, /^1 of 2 partitions of default have no copy/);
    assert.equal(findings[0].advice, "Start n3 again.");
  });

  it("names the node that is away, and what to type", () => {
    const { state, findings } = healthOf(cluster({ members: [member("n1"), member("n2"), away("n3")] }));
    assert.equal(state, "warning");
    assert.equal(findings[0]?.text, "n3 does not answer.");
    assert.match(findings[0]?.advice ?? "", /minikey node remove n3 --force$/);
  });

  it("says first which data cannot be reached", () => {
    const members = [member("n1"), away("n2"), away("n3")];
    const { state, findings } = healthOf(
      cluster({ members, partitions: [partition(0, null), partition(1, "n1")] }),
    );
    assert.equal(state, "bad");
    assert.match(findings[0]?.text ?? "", /^1 of 2 partitions of default have no leader/);
    assert.match(findings[0]?.advice ?? "", /^Start n2 and n3 again\. .*minikey node recover$/);
  });

  it("tells a node that is alone how it gets company", () => {
    const { state, sentence, findings } = healthOf(cluster({ members: [member("n1")] }));
    assert.deepEqual([state, sentence], ["good", "All is well."]);
    assert.match(findings[0]?.advice ?? "", /minikey start --join 10\.0\.0\.1:7380$/);
  });

  it("names a backup that failed", () => {
    const failure = { atMs: 1, node: "n2", message: "no space left on device" };
    const { state, findings } = healthOf(
      cluster({ backups: { directory: "/backups", everySeconds: 3600, keep: 24, failure } }),
    );
    assert.equal(state, "warning");
    assert.equal(findings[0]?.text, "The last backup failed on n2: no space left on device");
  });

  it("names old backups that cannot be removed", () => {
    const last = { takenAtMs: 1, node: "n2", file: "b", sizeBytes: 1, keys: 1, pruneFailure: "EACCES" };
    const { findings } = healthOf(cluster({ backups: { directory: "/b", everySeconds: 60, keep: 2, last } }));
    assert.equal(findings[0]?.text, "Old backups cannot be removed on n2: EACCES");
  });

  it("says what is on the move, which is no worry", () => {
    const { state, findings } = healthOf(
      cluster({
        members: [member("n1"), member("n2"), member("n3", { draining: true, replicas: 1 }), member("n4")],
        partitions: [partition(0, "n1", { leaving: [nodeId("n3")] }), partition(1, "n2")],
        moves: { copies: [{ ...copy, state: "copying" }], pace: "gentle", secondsLeft: 90 },
      }),
    );
    assert.equal(state, "good");
    assert.deepEqual(
      findings.map(({ text }) => text),
      [
        "1 partition is being copied to another node: 2 KiB to go, in about 1 minute.",
        "n3 is being emptied: it holds 1 more copy.",
      ],
    );
  });

  it("names a node whose disk holds a move up", () => {
    const { state, findings } = healthOf(
      cluster({ moves: { copies: [{ ...copy, state: "no-room" }], pace: "gentle", secondsLeft: null } }),
    );
    assert.equal(state, "warning");
    assert.equal(findings[0]?.text, "The disk of n4 has no room for a copy that it is to hold.");
  });
});
