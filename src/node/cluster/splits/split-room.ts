/**
 * Whether the disks have room for a keyspace twice, as a split takes it (docs/adr/0024). A node whose disk is full stops, so
 * that is asked before the split begins: each member says what the keyspace takes on its disk, and what is free there.
 *
 * It is an estimate. Members that do not answer in time, or know no such question, are taken to have room.
 */
import { MinikeyError } from "../../../core/errors.js";
import { type KeyspaceId, keyspaceOf, type NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { DiskRoom, StorageEngine } from "../../../ports/storage-engine.js";
import type { Answer, Greeting, Transport } from "../../../ports/transport.js";
import type { ClusterView } from "../cluster-view.js";
import type { Identity } from "../identity.js";
import type { KeyspaceSplit } from "../map/split-map.js";
import type { MapReconciler } from "../map-reconciler.js";

export interface SplitRoomParts {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "ask">;
  readonly diskEngine: Pick<StorageEngine, "diskRoom">;
  readonly view: Pick<ClusterView, "stateOf">;
  readonly reconciler: Pick<MapReconciler, "map">;
  /** This node's own. */
  readonly identity: () => Identity;
}

/** For members to answer. */
const ASKED_MS = 1_000;
/** Pages that fill up in another order than they were filled before, and the log of it all. */
const COPY_TAKES = 1.25;
const MIB = 1024 * 1024;

export class SplitRoom {
  readonly #parts: SplitRoomParts;

  constructor(parts: SplitRoomParts) {
    this.#parts = parts;
  }

  /** Rejects with `MinikeyError` when a node has none for its share of the new partitions. */
  async check({ source, target }: KeyspaceSplit): Promise<void> {
    if (source.storage !== "disk") return;
    const rooms = await this.#roomsFor(source.id);
    const copies = target.placement.flat();
    const usedBytes = rooms.reduce((sum, [, room]) => sum + room.usedBytes, 0);
    for (const [node, { freeBytes }] of rooms) {
      const share = copies.filter((one) => one === node).length / copies.length;
      const neededBytes = usedBytes * share * COPY_TAKES;
      if (neededBytes > freeBytes) throw noRoom(source.name, node, neededBytes, freeBytes);
    }
  }

  /** What another member asks. Undefined for a question of another kind. */
  onQuestion(from: Greeting, text: string): string | undefined {
    const question = parseObject(text);
    const keyspace = question?.["keyspace"];
    if (question?.["ask"] !== "room" || typeof keyspace !== "number") return undefined;
    const isMember = from.stage === "formed" && from.clusterId === this.#parts.identity().clusterId;
    return isMember ? JSON.stringify(this.#own(keyspace)) : undefined;
  }

  #own(keyspace: number): DiskRoom {
    return this.#parts.diskEngine.diskRoom((group) => keyspaceOf(group) === keyspace);
  }

  async #roomsFor(keyspace: KeyspaceId): Promise<readonly (readonly [NodeId, DiskRoom])[]> {
    const { self, reconciler, view } = this.#parts;
    const question = JSON.stringify({ ask: "room", keyspace });
    const rooms = await Promise.all(
      reconciler.map.members.map(async ({ id, peerAddress }) => {
        if (id === self) return [[id, this.#own(keyspace)] as const];
        if (view.stateOf(id) !== "active" || peerAddress === "") return [];
        return (await this.#ask(peerAddress, question)).flatMap((answer) => {
          const room = answer.isReached && answer.from.nodeId === id ? parseRoom(answer.text) : undefined;
          return room === undefined ? [] : [[id, room] as const];
        });
      }),
    );
    return rooms.flat();
  }

  async #ask(address: string, question: string): Promise<readonly Answer[]> {
    const { clock, transport } = this.#parts;
    return await new Promise((resolve, reject) => {
      const cancel = clock.after(ASKED_MS, () => resolve([]));
      transport.ask(address, question).then(resolve, reject).finally(cancel);
    });
  }
}

/** Undefined for what an earlier version says. */
function parseRoom(text: string): DiskRoom | undefined {
  const { usedBytes, freeBytes } = parseObject(text) ?? {};
  if (typeof usedBytes !== "number") return undefined;
  // JSON has no infinity: the system does not say what is free.
  return { usedBytes, freeBytes: typeof freeBytes === "number" ? freeBytes : Number.POSITIVE_INFINITY };
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

const noRoom = (name: string, node: NodeId, neededBytes: number, freeBytes: number): MinikeyError =>
  new MinikeyError(
    "CONFLICT",
    `the disk of ${node} has no room to split '${name}', whose data take twice the room meanwhile: about ` +
      `${Math.ceil(neededBytes / MIB)} MiB are needed there, and ${Math.floor(freeBytes / MIB)} MiB are free; free ` +
      "some, or add nodes first",
  );
