/** What a start makes of a data directory before anything in it is opened. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MapDisk } from "../../../sim/disk/map-disk.js";
import { SimDisk, seededChance } from "../../../sim/disk/sim-disk.js";
import { SeededRandom } from "../../../sim/world/random.js";
import { type Bytes, latin1ToBytes } from "../../../src/core/bytes.js";
import { nodeId } from "../../../src/core/ids.js";
import { type Identity, readIdentity, writeIdentity } from "../../../src/node/cluster/identity.js";
import { writeKnownMembers } from "../../../src/node/cluster/known-members.js";
import { systemClock } from "../../../src/platform/clock.js";
import { type DirectorySettings, prepareDirectory } from "../../../src/server/data-directory.js";

const quiet = { debug() {}, info() {}, warn() {}, error() {} };

function settingsOf(
  settings: Partial<DirectorySettings> & Pick<DirectorySettings, "disk">,
): DirectorySettings {
  return {
    id: nodeId("n1"),
    dataDir: "data",
    founders: [{ id: nodeId("n1"), address: "n1:1" }],
    join: [],
    address: "n1:1",
    rebuild: false,
    random: new SeededRandom(1),
    clock: systemClock(),
    logger: quiet,
    transportOf: () => assert.fail("nobody is asked"),
    meetCluster: async () => undefined,
    beginLog: () => assert.fail("no cluster is entered"),
    ...settings,
  };
}

async function prepare(
  files: Map<string, Bytes>,
  settings: Partial<DirectorySettings> = {},
): Promise<Identity> {
  const { identity } = await prepareDirectory(settingsOf({ disk: new MapDisk(files), ...settings }));
  return identity;
}

for (const path of ["wal/000001.log", "disk/data.mdb", "memory/0/1.snapshot"]) {
  test(`data without an identity is refused, not thrown away: ${path}`, async () => {
    const files = new Map([[path, latin1ToBytes("all that there is")]]);
    await assert.rejects(prepare(files), { code: "DATA_CORRUPT", message: /identity\.json is missing/ });
    assert.deepEqual([...files.keys()], [path]);
  });
}

for (const [beside, advice] of [
  ["cluster.json", /data of other nodes, in n1, n2: `minikey cluster` goes on with them/],
  ["notes.txt", /in n1, n2: each is started with its own, such as data\/n1;/],
] as const) {
  test(`a directory of other nodes' directories is no place for a new database: beside ${beside}`, async () => {
    const own = latin1ToBytes("{}");
    const files = new Map([beside, "n1/identity.json", "n2/identity.json"].map((path) => [path, own]));
    await assert.rejects(prepare(files), { code: "BAD_CONFIG", message: advice });
    assert.equal(files.size, 3);
  });
}

test("a node that has its data beside other nodes' goes on", async () => {
  const files = new Map<string, Bytes>();
  const { disk } = await prepare(files);
  files.set("n1/identity.json", latin1ToBytes("{}"));
  assert.equal((await prepare(files)).disk, disk);
});

for (const [left, name] of [
  ["", "n1"],
  ["n2", "n2"],
] as const) {
  test(`after a --join that came to nothing, a node started alone is ${name}, and waits for nobody`, async () => {
    const disk = new MapDisk(new Map<string, Bytes>());
    const fresh = { clusterId: "", memberNumber: 0, incarnation: 0, disk: "d", stage: "fresh" } as const;
    await writeIdentity(disk, { ...fresh, nodeId: nodeId(left) });
    const { identity, known } = await prepareDirectory(
      settingsOf({ disk, id: undefined, founders: undefined }),
    );
    assert.deepEqual([identity.nodeId, known.members.map(({ id }) => id)], [name, [name]]);
  });
}

test("an empty directory becomes that of a new node", async () => {
  const files = new Map<string, Bytes>();
  const { stage, nodeId: id } = await prepare(files);
  assert.deepEqual([stage, id], ["fresh", "n1"]);
  assert.equal((await readIdentity(new MapDisk(files)))?.stage, "fresh");
});

test("what lies beside the identity of a node that is no member yet is removed", async () => {
  const files = new Map<string, Bytes>();
  await prepare(files);
  files.set("wal/000001.log", latin1ToBytes("of an earlier life"));
  await prepare(files);
  assert.deepEqual([...files.keys()], ["identity.json"]);
});

test("a power loss takes nothing back that a start has found, though a kill had cut its sync off", async (t) => {
  const member = { nodeId: nodeId("n1"), clusterId: "C", memberNumber: 1, incarnation: 1, disk: "d" };
  const members = [{ id: nodeId("n1"), number: 1, address: "n1:1" }];
  for (let seed = 1; seed <= 20; seed += 1) {
    const killed = new SimDisk(seededChance(seed));
    await writeKnownMembers(killed, "C", { founders: 1, members });
    await writeIdentity(killed, { ...member, stage: "fresh" });
    killed.setContents("memory/snapshot.new", latin1ToBytes("all writes"));
    t.mock.method(killed, "syncDirectory", async () => undefined);
    await writeIdentity(killed, { ...member, stage: "formed" });
    await killed.rename("memory/snapshot.new", "memory/snapshot");
    const started = killed.restart("kill");
    await prepareDirectory(settingsOf({ disk: started }));
    const after = started.restart("power loss");
    assert.deepEqual(
      [(await readIdentity(after))?.stage, await after.list("memory")],
      ["formed", ["snapshot"]],
    );
  }
});

/** A member that the cluster has named, and that is started as it was when it joined. */
async function rebuildThird(damage: (files: Map<string, Bytes>) => void): Promise<string> {
  const files = new Map<string, Bytes>();
  const disk = new MapDisk(files);
  const n3: Identity = {
    ...{ nodeId: nodeId("n3"), clusterId: "C", memberNumber: 3, incarnation: 1 },
    ...{ disk: "its first", stage: "formed" },
  };
  await writeIdentity(disk, n3);
  const members = ["n1", "n2", "n3"].map((id, i) => {
    return { id: nodeId(id), number: i + 1, address: `${id}:1` };
  });
  await writeKnownMembers(disk, "C", { founders: 1, members });
  damage(files);
  const transportOf = ({ nodeId: id }: Identity) => {
    throw new Error(`greets others as ${id}`);
  };
  const start = { id: undefined, founders: undefined, join: ["n1:1"], rebuild: true, transportOf };
  return await prepare(files, start).then(() => "it has started", String);
}

test("a node that is rebuilt without being named goes by the name in its directory", async () => {
  assert.equal(await rebuildThird(() => undefined), "Error: greets others as n3");
});

test("the mark of outdated data holds for the disk that it names, also where --rebuild was left on the command line", async () => {
  const start = async (marked: string, rebuild: boolean): Promise<string> => {
    const files = new Map([["outdated", latin1ToBytes(marked)]]);
    const disk = new MapDisk(files);
    const member = { nodeId: nodeId("n1"), clusterId: "C", memberNumber: 1, incarnation: 2 };
    await writeIdentity(disk, { ...member, disk: "second", stage: "formed", rebuilt: true });
    const members = ["n1", "n2"].map((id, i) => ({ id: nodeId(id), number: i + 1, address: `${id}:1` }));
    await writeKnownMembers(disk, "C", { founders: 2, members });
    const transportOf = () => assert.fail("asks to be rebuilt");
    return await prepare(files, { rebuild, transportOf }).then(() => "it has started", String);
  };
  assert.match(await start("second", false), /lacks writes that it has acknowledged/);
  assert.match(await start("second", true), /asks to be rebuilt/);
  assert.equal(await start("first", false), "it has started");
  assert.equal(await start("first", true), "it has started");
});

test("a damaged directory that nobody names is not rebuilt as another node's", async () => {
  const reason = await rebuildThird((files) => files.set("identity.json", latin1ToBytes("{")));
  assert.match(reason, /identity\.json is damaged.*--id/);
});
