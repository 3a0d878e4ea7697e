/**
 * Fills keyspaces from a backup, and shows them when all is there (cluster/map/restore-map.ts). Whatever ends it before leaves
 * the cluster as it was.
 *
 * Steps are retried each by itself, so a partition may apply them in any order. It ignores a part of a collection that comes
 * before the preceding one. So such a part is in the same step as that one, or is sent after that one is acknowledged.
 */

import type { BackedUpKeyspace } from "../../codec/backup-file.js";
import { type BackedUpRecord, isFirstRecord, readBackupRecords } from "../../codec/backup-records.js";
import { OK, type Reply } from "../../commands/reply.js";
import { type Args, makeArgs } from "../../commands/types.js";
import { allEnded } from "../../core/all-ended.js";
import { type Bytes, EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
import { type GroupId, groupOf, type KeyspaceId, type NodeId, partitionId } from "../../core/ids.js";
import { majorityOf } from "../../eventual/membership.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { Random } from "../../ports/random.js";
import { partitionOfSlot } from "../../sharding/partitions.js";
import { slotOfKey } from "../../sharding/slots.js";
import { TurnSlices } from "../../storage/turn-slices.js";
import type { ClusterMap, Keyspace } from "../cluster/map/cluster-map.js";
import { disksGone } from "../cluster/map/members.js";
import {
  restoredBy,
  restoreGivenUp,
  withoutRestores,
  withRestored,
  withRestoring,
} from "../cluster/map/restore-map.js";
import { isPublic } from "../cluster/map/split-map.js";
import type { MemoryLimit } from "../cluster/memory-limit.js";
import { upgradeFirst } from "../cluster/upgrade.js";
import { type NodeCommandSpec } from "../partition/node-commands.js";
import { RESTORE_PUT } from "../partition/restore-command.js";
import { retainReply } from "../partition/retain-reply.js";
import { SPLIT_ASK } from "../partition/split-commands.js";
import type { ReplySink, RequestContext } from "../protocol/database.js";
import { asReply } from "../protocol/refusal.js";
import type { HeldWrites } from "./held-writes.js";
import { piecesOf, RestoreStep, STEP_BYTES } from "./restore-step.js";

export interface RestoreHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Pick<Random, "id48">;
  /** As this node follows it. */
  readonly map: () => ClusterMap;
  readonly changeMap: (make: (map: ClusterMap) => ClusterMap) => Promise<void>;
  /** Nodes that cannot apply all that a backup may hold; undefined as long as some have not said. */
  readonly olderNodes: () => readonly NodeId[] | undefined;
  readonly awayNodes: () => readonly NodeId[];
  readonly memoryLimit: Pick<MemoryLimit, "refusalIn">;
  writeOwn(group: GroupId, command: NodeCommandSpec, args: Args, level: "majority", sink: ReplySink): void;
  submit(args: Args, context: RequestContext, sink: ReplySink): void;
  holdWrites(keyspace: KeyspaceId): Promise<HeldWrites>;
  /** This node's disk is behind: what can wait is to wait. */
  isPressed(): boolean;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
}

/** Of what waits to become a step, all partitions together. */
const GATHERED_BYTES_MAX = 16 * 1024 * 1024;
/** Steps, and keys of eventual keyspaces, that are under way at once. */
const STEPS_MAX = 16;
const KEYS_MAX = 512;
/** Of all that is under way; one that is larger goes alone. */
const UNDER_WAY_BYTES_MAX = 16 * 1024 * 1024;
/** Without any progress of a step: then the restore fails. */
const GIVE_UP_MS = 60_000;
const RETRY_MS = 50;
/** A large step has so much longer for each `STEP_BYTES` of it; the client waits five minutes for an answer. */
const GIVE_UP_A_STEP_MS = 250;
const GIVE_UP_MS_MAX = 240_000;
const BACKOFF_MS_MAX = 15_000;
/** Records between two looks at the clock. */
const RECORDS_A_LOOK = 64;
const LOOK_AGAIN_MS = 10;
const SHOW_TRIES_MAX = 3;
const NOT_FOLLOWING = "this node does not follow the cluster map";

/** One keyspace on its way. */
interface Filled {
  readonly keyspace: Keyspace;
  /** Above all versions that it had. */
  revision: number;
  /** By partition. */
  readonly gathered: Map<number, RestoreStep>;
}

export class Restore {
  /** Names it in the cluster map. */
  readonly id: string;
  readonly #host: RestoreHost;
  readonly #onOver: () => void;
  #filled: readonly Filled[] = [];
  #mapAtStart: ClusterMap | undefined;
  #gatheredBytes = 0;
  readonly #underWay = new Set<Promise<void>>();
  #underWayBytes = 0;
  #onRoom: () => void = () => undefined;
  #failure: unknown;
  #stage: "filling" | "shown" | "aborted" = "filling";

  /** `onOver`: what it may have left in the map is nobody's any more. */
  constructor(host: RestoreHost, onOver: () => void) {
    this.#host = host;
    this.#onOver = onOver;
    this.id = `${host.self}.${host.random.id48().toString(36)}`;
  }

  /** `keyspaces`: with the names that they are to get. Rejects with `MinikeyError` when they cannot be. */
  async begin(keyspaces: readonly BackedUpKeyspace[]): Promise<void> {
    const { map, changeMap, olderNodes, awayNodes, self } = this.#host;
    const older = await this.#until(() => olderNodes(), "a node has yet to say what it can take part in");
    if (older.length > 0) {
      throw new MinikeyError(
        "UNSUPPORTED",
        `nothing can be restored while nodes run an earlier version, or may go back to one: ${upgradeFirst(map(), older)}`,
      );
    }
    const names = keyspaces.map(({ name }) => name);
    await this.#requireEmpty(names);
    let begun = map();
    await changeMap((now) => (begun = withRestoring(now, keyspaces, this.id, self, awayNodes())));
    await this.#until(() => map().nextKeyspace >= begun.nextKeyspace || undefined, NOT_FOLLOWING);
    const made = restoredBy(map(), this.id);
    this.#mapAtStart = map();
    this.#filled = keyspaces.map(({ name, revision }) => {
      const keyspace = made.find(({ restoring }) => restoring?.name === name);
      if (keyspace === undefined) throw restoreGivenUp();
      return { keyspace, revision, gathered: new Map<number, RestoreStep>() };
    });
  }

  /** `records`: as backup-records.ts has them. Resolves when there is room for more. Rejects with `MinikeyError`. */
  async put(keyspace: number, records: Bytes): Promise<void> {
    const filled = this.#filled[keyspace];
    const nowMs = this.#host.nowMs();
    const slices = new TurnSlices(this.#host.clock);
    let looked = 0;
    for (const record of readBackupRecords(records)) {
      looked += 1;
      if (looked % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
      if (record.expiresAtMs !== 0 && record.expiresAtMs <= nowMs) continue;
      if (filled.keyspace.consistency === "strong") {
        for (const piece of piecesOf(record)) await this.#gather(filled, piece);
      } else {
        const set = async () => await this.#set(filled.keyspace, record);
        await this.#start(set, KEYS_MAX, record.end - record.start);
      }
    }
    if (this.#gatheredBytes > GATHERED_BYTES_MAX) await this.#sendAll(false);
  }

  /** Resolves when all keyspaces are there, and serve. */
  async finish(): Promise<void> {
    await this.#sendAll(true);
    await this.#drain();
    const names = this.#filled.map(({ keyspace }) => keyspace.restoring?.name ?? "");
    await this.#requireEmpty(names);
    for (const filled of this.#filled) await this.#raiseVersionsOfReplaced(filled);
    for (let tries = 1; !(await this.#tryShow(names, tries === SHOW_TRIES_MAX)); tries += 1);
    for (const { keyspace } of this.#filled)
      if (keyspace.former !== undefined) await this.#untilOpen(keyspace);
  }

  /** False when it has taken so long that writes are about to go on, unless it is the last try. */
  async #tryShow(names: readonly string[], isLast: boolean): Promise<boolean> {
    const { changeMap, map } = this.#host;
    const held: HeldWrites[] = [];
    try {
      await allEnded(this.#filled.map(async (filled) => await this.#holdWritesToReplaced(filled, held)));
      await this.#requireEmpty(names);
      let isInTime = true;
      await changeMap((now) => {
        isInTime = isLast || held.every((writes) => writes.lastsOn());
        return isInTime ? withRestored(this.#requireKept(now), this.id) : now;
      });
      if (!isInTime) return false;
      this.#stage = "shown";
      this.#onOver();
      await this.#until(() => restoredBy(map(), this.id).length === 0 || undefined, NOT_FOLLOWING);
      await Promise.all(held.map(async (writes) => await writes.untilSealed()));
      return true;
    } finally {
      for (const writes of held) writes.release();
    }
  }

  /** Removes what is there of it. Harmless when it is over. */
  async abort(): Promise<void> {
    if (this.#stage !== "filling") return;
    this.#stage = "aborted";
    this.#failure ??= new MinikeyError("CONFLICT", "the restore was given up");
    try {
      await this.#host.changeMap((map) => withoutRestores(map, ({ restore }) => restore === this.id));
    } finally {
      this.#onOver();
    }
  }

  /** The empty keyspace in whose place it comes. Where that is gone, the restore will be refused in a moment. */
  #replacedBy({ former }: Keyspace): Keyspace | undefined {
    return this.#host.map().keyspaces.find(({ id }) => id === former?.at(-1)?.id);
  }

  async #holdWritesToReplaced({ keyspace }: Filled, held: HeldWrites[]): Promise<void> {
    const replaced = this.#replacedBy(keyspace);
    if (replaced === undefined) return;
    await this.#insist((sink) => {
      const onHeld = (writes: HeldWrites): void => {
        held.push(writes);
        sink.onReply(OK);
      };
      this.#host.holdWrites(replaced.id).then(onHeld, (error: unknown) => sink.onReply(asReply(error)));
    });
  }

  /** A write that is not held back after all, as when this node dies, is to be later than the backup's value of its key. */
  async #raiseVersionsOfReplaced({ keyspace, revision }: Filled): Promise<void> {
    const replaced = this.#replacedBy(keyspace);
    if (replaced === undefined) return;
    for (let partition = 0; partition < replaced.partitions; partition += 1) {
      await this.#send(replaced, partition, new Map(), revision);
    }
    await this.#drain();
  }

  async #gather(filled: Filled, record: BackedUpRecord): Promise<void> {
    const refusal = this.#host.memoryLimit.refusalIn(filled.keyspace);
    if (refusal !== undefined) throw refusal;
    // Transactions that were under way at the backup's moment have versions above its revision.
    filled.revision = Math.max(filled.revision, record.version, 1);
    const { keyspace, gathered, revision } = filled;
    if (!isFirstRecord(record)) await this.#drain();
    const partition = partitionOfSlot(slotOfKey(record.key), keyspace.partitions);
    const step = gathered.get(partition) ?? new RestoreStep();
    gathered.set(partition, step);
    this.#gatheredBytes += step.add(record);
    if (step.isFull) await this.#send(keyspace, partition, gathered, revision);
  }

  /** `isLast`: partitions without a key are told of the versions, too. */
  async #sendAll(isLast: boolean): Promise<void> {
    for (const { keyspace, gathered, revision } of this.#filled) {
      if (keyspace.consistency !== "strong") continue;
      for (let partition = 0; partition < keyspace.partitions; partition += 1) {
        if (isLast || gathered.has(partition)) await this.#send(keyspace, partition, gathered, revision);
      }
    }
  }

  async #send(
    keyspace: Pick<Keyspace, "id">,
    partition: number,
    gathered: Map<number, RestoreStep>,
    revision: number,
  ): Promise<void> {
    const records = gathered.get(partition)?.records ?? EMPTY_BYTES;
    gathered.delete(partition);
    this.#gatheredBytes -= records.length;
    const args = makeArgs([RESTORE_PUT.name, `${revision}`, records]);
    const group = groupOf(keyspace.id, partitionId(partition));
    while (this.#host.isPressed() && this.#stage === "filling") await this.#pause(RETRY_MS);
    const write = async () => {
      await this.#insist(
        (sink) => this.#host.writeOwn(group, RESTORE_PUT, args, "majority", sink),
        records.length,
      );
    };
    await this.#start(write, STEPS_MAX, records.length);
  }

  /** A key of an eventual keyspace, written as any other. */
  async #set(keyspace: Keyspace, record: BackedUpRecord): Promise<void> {
    const { key, type, expiresAtMs, bytes, start, end } = record;
    const args = makeArgs(["KV.PUT", key, type, "any", "0", `${expiresAtMs}`, bytes.subarray(start, end)]);
    const context = { keyspace: keyspace.id, readLevel: "default", writeLevel: "quorum" } as const;
    await this.#insist((sink) => this.#host.submit(args, { ...context }, sink), end - start);
  }

  /** Starts it when there is room for its bytes. Resolves when less than `max` are under way. */
  async #start(work: () => Promise<void>, max: number, sizeBytes: number): Promise<void> {
    while (this.#underWay.size > 0 && this.#underWayBytes + sizeBytes > UNDER_WAY_BYTES_MAX)
      await this.#room();
    this.#throwFailure();
    this.#underWayBytes += sizeBytes;
    const started: Promise<void> = work()
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => {
        this.#underWay.delete(started);
        this.#underWayBytes -= sizeBytes;
        this.#onRoom();
      });
    this.#underWay.add(started);
    while (this.#underWay.size >= max) await this.#room();
  }

  /** Until one of those under way is over. */
  async #room(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onRoom = resolve;
    });
  }

  /** Resolves when all that was started is acknowledged. */
  async #drain(): Promise<void> {
    await Promise.all(this.#underWay);
    this.#throwFailure();
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /**
   * Every step may be taken twice: it is tried until it is known to be taken. A copy whose outcome is unknown may still keep
   * a node busy, so the next one waits the longer, the larger it is and the more there were.
   */
  async #insist(step: (sink: ReplySink) => void, sizeBytes = 0): Promise<Reply> {
    const { clock } = this.#host;
    const weight = Math.floor(sizeBytes / STEP_BYTES);
    const giveUpMs = clock.monotonicMs() + Math.min(GIVE_UP_MS + weight * GIVE_UP_A_STEP_MS, GIVE_UP_MS_MAX);
    let backoffMs = 0;
    for (;;) {
      const reply = await this.#attempt(step, giveUpMs);
      if (!(reply instanceof MinikeyError)) return reply;
      if (!mayPass(reply) || this.#stage === "aborted" || clock.monotonicMs() >= giveUpMs) throw reply;
      const mayBeUnderWay = reply.outcome === "unknown";
      if (mayBeUnderWay) backoffMs = Math.min(backoffMs + RETRY_MS * (1 + weight), BACKOFF_MS_MAX);
      await this.#pause(mayBeUnderWay ? backoffMs : RETRY_MS);
    }
  }

  /** A write that is overdue is still under way: its reply is waited for until `giveUpMs`. */
  async #attempt(step: (sink: ReplySink) => void, giveUpMs: number): Promise<Reply> {
    const { clock } = this.#host;
    return await new Promise<Reply>((resolve) => {
      let cancel: CancelTimer | undefined;
      step({
        onOverdue(error) {
          cancel = clock.after(Math.max(0, giveUpMs - clock.monotonicMs()), () => resolve(error));
        },
        onReply(reply) {
          cancel?.();
          resolve(retainReply(reply));
        },
      });
    });
  }

  async #requireEmpty(names: readonly string[]): Promise<void> {
    const present = this.#host.map().keyspaces.filter((one) => isPublic(one) && names.includes(one.name));
    for (const { id, name } of present) {
      const context: RequestContext = { keyspace: id, readLevel: "default", writeLevel: "default" };
      const keys = Number(
        await this.#insist((sink) => this.#host.submit(makeArgs(["DBSIZE"]), context, sink)),
      );
      if (keys === 0) continue;
      throw new MinikeyError(
        "KEYSPACE_EXISTS",
        `the keyspace '${name}' has ${keys} ${keys === 1 ? "key" : "keys"}, and a restore overwrites nothing: ` +
          `restore it beside as --keyspace ${name}=NEWNAME, or empty it first`,
      );
    }
  }

  /** A strong partition stops when it has lost its majority. An eventual one goes on with what is left. */
  #requireKept(map: ClusterMap): ClusterMap {
    const lost = disksGone(this.#mapAtStart ?? map, map);
    const mayLack = ({ consistency, placement }: Keyspace) =>
      consistency === "eventual" && placement.some((nodes) => lost >= majorityOf(nodes.length));
    if (!this.#filled.some(({ keyspace }) => mayLack(keyspace))) return map;
    throw new MinikeyError(
      "CONFLICT",
      "nodes have left, or have lost their data, during the restore: start it again",
    );
  }

  /** Until its partitions have taken over from the empty ones. */
  async #untilOpen({ id, partitions }: Keyspace): Promise<void> {
    const args = makeArgs([SPLIT_ASK.name]);
    const giveUpMs = this.#host.clock.monotonicMs() + GIVE_UP_MS;
    for (let partition = 0; partition < partitions; ) {
      const group = groupOf(id, partitionId(partition));
      const stage = await this.#insist((sink) =>
        this.#host.writeOwn(group, SPLIT_ASK, args, "majority", sink),
      );
      if (stage === "FILLING") {
        if (this.#host.clock.monotonicMs() > giveUpMs) throw notSeen("its partitions do not take over yet");
        await this.#pause(LOOK_AGAIN_MS);
      } else partition += 1;
    }
  }

  async #until<T>(get: () => T | undefined, why: string): Promise<T> {
    const { clock } = this.#host;
    const giveUpMs = clock.monotonicMs() + GIVE_UP_MS;
    for (;;) {
      const value = get();
      if (value !== undefined) return value;
      if (clock.monotonicMs() > giveUpMs) throw notSeen(why);
      await this.#pause(LOOK_AGAIN_MS);
    }
  }

  async #pause(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#host.clock.after(delayMs, resolve);
    });
  }
}

const notSeen = (why: string): MinikeyError =>
  new MinikeyError("NOT_READY", `the restore does not go on: ${why}`);
