/**
 * Operators who do not know of each other, at one keyspace that is in use. They act most often just when the cluster map has
 * changed: that is when a split or a restore takes over. Each is answered, and nothing is left of what was dropped or given up.
 */
import assert from "node:assert/strict";
import type { BackedUpKeyspace } from "../../../src/codec/backup-file.js";
import { writeBackupRecord } from "../../../src/codec/backup-records.js";
import { ByteWriter } from "../../../src/codec/byte-writer.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { type GroupId, keyspaceOf, META_GROUP } from "../../../src/core/ids.js";
import type { ClusterMap } from "../../../src/node/cluster/map/cluster-map.js";
import type { MinikeyNode } from "../../../src/node/node.js";
import { isRefused } from "../../cluster/client.js";
import type { SimCluster, SimNode } from "../../cluster/cluster.js";
import type { SimProcess } from "../../world/world.js";
import type { SimLoad, SimWorkload } from "../workload.js";
import { COUNTER, contestedIn, isNodesMistake, isQuiet, MARKS, NAME, RESTORED } from "./contested.js";
import { Tenants } from "./tenants.js";

const OPERATORS = 2;
const PARTITIONS_MAX = 6;
const LOOK_EVERY_MS = 1;
const PAUSE_MS_MAX = 600;
/** Of the changes of the map, those at which an operator acts at once. */
const PROMPT_SHARE = 0.35;
const CLEAN_LIMIT_MS = 30_000;

type Action = "create" | "drop" | "split" | "cancel" | "alter" | "backup" | "restore";

const WHILE_WRITTEN: readonly Action[] = ["split", "split", "split", "drop", "cancel", "alter", "backup"];
const WHILE_QUIET: readonly Action[] = ["restore", "restore", "restore", "drop", "split"];
const AT_A_TAKEOVER: readonly Action[] = ["drop", "drop", "drop", "cancel", "alter", "backup", "restore"];

type Shape = Omit<BackedUpKeyspace, "number" | "revision">;

export class Operators implements SimWorkload {
  readonly name = "operators";
  readonly property = "operators may race";
  /** Fewer replicas than nodes may be lost with a disk. */
  readonly #replicasMin: number;
  /** No fault strikes in this life: everybody is told what has become of a request. */
  readonly #isCalm: boolean;
  /** What was asked of a process, and is not answered. */
  readonly #open = new Set<{ readonly process: SimProcess }>();

  constructor(replicasMin: number, isCalm: boolean) {
    this.#replicasMin = replicasMin;
    this.#isCalm = isCalm;
  }

  start(load: SimLoad): void {
    new Tenants(load, this.#isCalm).start();
    for (let i = 0; i < OPERATORS; i += 1) this.#watch(load);
  }

  /** Acts after a pause, or before when the map changes, and then watches again. */
  #watch(load: SimLoad): void {
    const { cluster } = load;
    const { world } = cluster;
    const dueMs = world.nowMs + world.random.below(PAUSE_MS_MAX);
    const look = (seen: unknown) => {
      if (load.isOver()) return;
      const map = cluster.newestMap;
      if (world.nowMs >= dueMs || (map !== seen && world.random.chance(PROMPT_SHARE))) {
        this.#act(load);
        this.#watch(load);
      } else world.schedule(LOOK_EVERY_MS, () => look(map));
    };
    const first = cluster.newestMap;
    world.schedule(LOOK_EVERY_MS, () => look(first));
  }

  #act({ cluster, expect }: SimLoad): void {
    const { random, trace } = cluster.world;
    const { id, node, process } = random.pick(cluster.nodes);
    if (node === undefined || process === undefined) return;
    const action = random.pick(actionsAt(cluster.newestMap));
    const request = { process };
    const onOver = (outcome: string) => {
      this.#open.delete(request);
      trace.tell(this.name, `${id}: ${action} ← ${outcome}`);
    };
    this.#open.add(request);
    trace.tell(this.name, `${id}: ${action}`);
    process.deliver(() => {
      this.#carryOut(cluster, node, action).then(
        () => onOver("done"),
        (error: unknown) => {
          onOver(String(error));
          const isWrong = isNodesMistake(error) || (this.#isCalm && !isRefused(error));
          expect(!isWrong || !process.isAlive, `${action} on ${id}: ${String(error)}`);
        },
      );
    });
  }

  #carryOut({ world: { random } }: SimCluster, node: MinikeyNode, action: Action): Promise<unknown> {
    const shape: Shape = {
      name: NAME,
      consistency: "strong",
      storage: random.pick(["disk", "memory"] as const),
      replicas: this.#replicasMin + random.below(4 - this.#replicasMin),
      partitions: 1 + random.below(3),
    };
    switch (action) {
      case "create":
        return node.createKeyspace(shape);
      case "drop":
        return node.dropKeyspace(NAME);
      case "split": {
        const partitions = (contestedIn(node.clusterMap)?.partitions ?? 1) + 1;
        return node.splitKeyspace(NAME, Math.min(partitions, PARTITIONS_MAX));
      }
      case "cancel":
        return node.cancelSplit(NAME);
      case "alter":
        return node.alterKeyspace(NAME, { replicas: shape.replicas });
      case "backup":
        return backUp(node);
      case "restore":
        return restore(node, shape);
    }
  }

  /** A node that has ended will not answer. */
  isChanging(): boolean {
    return [...this.#open].some(({ process }) => process.isAlive);
  }

  async check({ cluster }: SimLoad): Promise<void> {
    const isInMap = (id: number) => cluster.newestMap?.keyspaces.some((keyspace) => keyspace.id === id);
    const left = () =>
      cluster.nodes
        .flatMap(groupsOf)
        .filter((group) => group !== META_GROUP && isInMap(keyspaceOf(group)) !== true);
    const isClean = await cluster.world.run(CLEAN_LIMIT_MS, () => left().length === 0);
    assert(isClean, `groups of keyspaces that are no more are left: ${left().join(" ")}`);
  }
}

/** On the modelled disks, or open in an engine. */
function groupsOf({ durable: { log, stores }, diskEngine, memoryEngine }: SimNode): GroupId[] {
  const places = [log, stores.disk, stores.memory, diskEngine?.groups, memoryEngine?.groups];
  return places.flatMap((held) => Array.from(held?.keys() ?? []));
}

function actionsAt(map: ClusterMap | undefined): readonly Action[] {
  const keyspace = contestedIn(map);
  if (keyspace === undefined) return ["create"];
  if (map?.keyspaces.some(({ hidden }) => hidden === "replaced") === true) return AT_A_TAKEOVER;
  return isQuiet(keyspace) ? WHILE_QUIET : WHILE_WRITTEN;
}

async function backUp(node: MinikeyNode): Promise<void> {
  const reading = await node.backups.take(NAME);
  try {
    while ((await reading.next()) !== undefined);
  } finally {
    reading.close();
  }
}

async function restore(node: MinikeyNode, shape: Shape): Promise<void> {
  const records = new ByteWriter();
  const write = (key: string, text: string) => {
    const bytes = latin1ToBytes(text);
    writeBackupRecord(records, key, {
      type: "string",
      version: 1,
      expiresAtMs: 0,
      bytes,
      start: 0,
      end: bytes.length,
    });
  };
  write(COUNTER, `${RESTORED.count}`);
  for (const key of MARKS) write(key, RESTORED.mark);
  const writing = await node.backups.restore([{ ...shape, number: 1, revision: 1 }]);
  try {
    await writing.put(0, records.toBytes());
    await writing.finish();
  } catch (error) {
    await writing.abort();
    throw error;
  }
}
