/** One real replica on a simulated disk; the test is the rest of its group and tells it what a leader would. */

import { DurableState, SimEngine, SimLog } from "../../../../sim/disk/durable.js";
import { SimProcess, World } from "../../../../sim/world/world.js";
import type { Configuration, Entry, Message, SnapshotMeta } from "../../../../src/codec/raft-types.js";
import type { Bytes } from "../../../../src/core/bytes.js";
import { logIndex, replicaId, term } from "../../../../src/core/ids.js";
import { restore } from "../../../../src/node/cluster/group-manager.js";
import { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { type GroupHost, GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { encodeFirstChunk } from "../../../../src/node/replication/snapshot-sender.js";
import { DeflateCompressor } from "../../../../src/platform/deflate.js";
import { Raft } from "../../../../src/raft/raft.js";
import type { RaftOptions } from "../../../../src/raft/types.js";
import {
  batchOf,
  commandEntry,
  GROUP,
  lookup,
  machineOn,
  newStore,
  VALUE_BYTES_MAX,
} from "../partition/partition-fixture.js";

export const SELF = replicaId(1);
export const LEADER = replicaId(2);
export const OTHER = replicaId(3);
export const CONFIGURATION: Configuration = {
  voters: [SELF, LEADER, OTHER],
  votersOutgoing: [],
  learners: [],
};

const RAFT: RaftOptions = {
  id: SELF,
  random: () => 0.5,
  electionTicks: 10,
  heartbeatTicks: 2,
  inflightMessagesMax: 64,
  appendBytesMax: 1 << 20,
  uncommittedBytesMax: 1 << 20,
  readMode: "quorum",
  elapsedTicks: () => 0,
  preVote: true,
  checkQuorum: true,
};

export class LoneReplica {
  readonly world = new World(1);
  readonly durable: DurableState;
  readonly sent: Message[] = [];
  onInstalled: () => void = ignore;
  /** Its clock shows 0: with that, a turn has time for one entry. */
  turnEndMs = Number.POSITIVE_INFINITY;
  #engine: SimEngine | undefined;
  #group: GroupReplica | undefined;
  #process = new SimProcess(this.world, 0);

  constructor(durable = new DurableState()) {
    this.durable = durable;
  }

  get group(): GroupReplica {
    if (this.#group === undefined) throw new Error("the replica does not run");
    return this.#group;
  }

  get engine(): SimEngine {
    if (this.#engine === undefined) throw new Error("the replica does not run");
    return this.#engine;
  }

  /** Starts with what the disk holds. */
  async start(): Promise<this> {
    const process = new SimProcess(this.world, 0);
    this.#process = process;
    this.#engine = new SimEngine("disk", this.durable, process);
    const store = await this.#engine.openGroup(GROUP);
    const log = new SimLog(this.durable, process, this.world);
    const host: GroupHost = {
      expander: new DeflateCompressor(),
      log,
      logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      nowMs: () => 0,
      monotonicMs: () => 0,
      mayCorrectTime: () => true,
      awaitSnapshotTurn: async () => await Promise.resolve(0),
      replicasOf: () => 3,
      isLogWantedOnDisk: () => false,
      isRebalanceFast: () => false,
      hasLostReplicas: () => false,
      sendsSnapshotTo: () => false,
      sendMessage: (_, message) => this.sent.push(message),
      wake: (group) => {
        process.later(0, () => {
          group.advance(this.turnEndMs);
          log.flush();
        });
      },
      placesIn: () => undefined,
      onApplied: ignore,
      onRoleChange: ignore,
      onInstalled: () => this.onInstalled(),
      onDiskFailure: (error) => {
        throw error;
      },
    };
    const restored = restore(store, this.durable.recovered().get(GROUP), CONFIGURATION);
    const machine = new PartitionMachine(store, restored.snapshot.configuration, VALUE_BYTES_MAX, lookup);
    const group = new GroupReplica(GROUP, new Raft(RAFT, restored), machine, store, host);
    store.onCheckpoint(() => group.capture());
    this.#group = group;
    host.wake(group);
    await this.pass();
    return this;
  }

  crash(): void {
    this.#process.isAlive = false;
    this.#group = undefined;
    this.#engine = undefined;
  }

  /** Lets everything under way end. */
  async pass(timeMs = 50): Promise<void> {
    await this.world.run(timeMs, () => false);
  }

  /** A leader's entries, the first at `prevIndex + 1`. */
  append(
    leaderTerm: number,
    prev: { index: number; term: number },
    entries: readonly Entry[],
    commit: number,
  ): void {
    this.group.step({
      type: "append",
      from: leaderTerm % 2 === 0 ? OTHER : LEADER,
      to: SELF,
      term: term(leaderTerm),
      prevIndex: logIndex(prev.index),
      prevTerm: term(prev.term),
      entries,
      commit: logIndex(commit),
    });
  }

  snapshotChunk(
    leaderTerm: number,
    meta: SnapshotMeta,
    offsetBytes: number,
    data: Bytes,
    done: boolean,
  ): void {
    this.group.step({
      type: "snapshot",
      from: leaderTerm % 2 === 0 ? OTHER : LEADER,
      to: SELF,
      term: term(leaderTerm),
      meta,
      offsetBytes,
      data,
      done,
    });
  }
}

/** A write of `key`, as the entry `index` of every log. */
export function writeEntry(index: number, entryTerm = 1): Entry {
  const batch = batchOf({ session: 5, sequence: index, commands: [["SET", `key${index}`, `value${index}`]] });
  return { ...commandEntry(index, batch), term: term(entryTerm) };
}

export interface SnapshotChunks {
  readonly meta: SnapshotMeta;
  readonly first: Bytes;
  readonly rest: readonly Bytes[];
}

/** A snapshot of a replica that has applied `writeEntry(1)` to `writeEntry(index)`. */
export async function snapshotAt(index: number, lastTerm = 1): Promise<SnapshotChunks> {
  const store = await newStore();
  const machine = machineOn(store, CONFIGURATION);
  store.onCheckpoint(() => machine.capture());
  for (let i = 1; i <= index; i += 1) machine.apply(writeEntry(i, i === index ? lastTerm : 1));
  const meta: SnapshotMeta = { index: logIndex(index), term: term(lastTerm), configuration: CONFIGURATION };
  const snapshot = await store.snapshot();
  const rest: Bytes[] = [];
  for (;;) {
    const chunk = await snapshot.next(100);
    if (chunk === undefined) break;
    rest.push(chunk);
  }
  return { meta, first: encodeFirstChunk(snapshot.applied), rest };
}

function ignore(): void {
  // The test does not ask for it.
}
