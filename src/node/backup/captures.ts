/**
 * What this node does for backups as the leader of partitions: writes wait for some milliseconds, until those of all
 * partitions of the cluster do, and each is captured (docs/adr/0026).
 *
 * Nothing is left behind by a node that asks and dies: writes go on after the time that it named, by this node's clock,
 * and what was captured is let go of when nobody has asked for it for a minute.
 */
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, META_GROUP } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import { MAP_KEY } from "../cluster/map/cluster-map.js";
import { NOTIFICATIONS_KEY } from "../notifications/notification-setting.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { Groups } from "../replication/groups.js";
import type { PausedWrites } from "../requests/writes/paused-writes.js";
import type { CallAnswer } from "./calls.js";
import { EventualCapture } from "./eventual-capture.js";
import { PartitionCapture } from "./partition-capture.js";
import {
  asBackupQuestion,
  type BackupQuestion,
  type Captured,
  type CapturedGroup,
  type Opened,
} from "./questions.js";

export interface CapturesHost {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly groups: Pick<Groups, "serving" | "preloads">;
  /** The replicas of eventual partitions. */
  readonly eventual: {
    get(group: GroupId): { readonly store: GroupStore; readonly isComplete: boolean } | undefined;
  };
  readonly paused: Pick<PausedWrites, "pause" | "resume">;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
}

/** Where the users are in the metadata group. */
export const USERS_KEY = "users";
/** Pauses are some tens of milliseconds long; nobody may ask for more. */
const PAUSE_MS_MAX = 2_000;
const LOOK_AGAIN_MS = 1;
/** Whoever makes a backup asks more often, also while its client is slow. */
const UNHEARD_MS = 60_000;

/** A group whose writes wait. */
interface PausedGroup {
  readonly replica: GroupReplica;
  readonly term: number;
}

class Capture {
  /** Those that were to wait: one that does not any more has gone on too early. */
  readonly groups: readonly GroupId[];
  readonly paused = new Map<GroupId, PausedGroup>();
  readonly partitions = new Map<GroupId, PartitionCapture>();
  readonly eventual = new Map<GroupId, EventualCapture>();
  readonly opened: Opened[] = [];
  heardMs: number;
  cancelPause: (() => void) | undefined;

  constructor(nowMs: number, groups: readonly GroupId[] = []) {
    this.heardMs = nowMs;
    this.groups = groups;
  }
}

export class Captures {
  readonly #host: CapturesHost;
  readonly #captures = new Map<string, Capture>();

  constructor(host: CapturesHost) {
    this.#host = host;
  }

  /** Rejects with `MinikeyError` for what cannot be done. */
  async answer(value: unknown): Promise<CallAnswer> {
    const question = asBackupQuestion(value);
    if (question === undefined) throw new MinikeyError("PROTOCOL", "no question about a backup");
    const capture = this.#captures.get(question.backup);
    if (capture !== undefined) capture.heardMs = this.#host.clock.monotonicMs();
    if (question.do === "read") {
      const { records, count, isLast } = await partitionIn(capture, question.group).read(question.number);
      return { value: { count, isLast }, bytes: records };
    }
    return { value: await this.#answerOther(question, capture), bytes: EMPTY_BYTES };
  }

  async #answerOther(
    question: Exclude<BackupQuestion, { do: "read" }>,
    capture: Capture | undefined,
  ): Promise<unknown> {
    switch (question.do) {
      case "pause":
        await this.#pause(question);
        return true;
      case "capture":
        return await this.#capture(known(capture));
      case "open":
        return this.#open(question.backup, question.groups);
      case "vote":
        return strongIn(capture, question.group).isCommitted(question.id);
      case "decide": {
        const committed = new Set(question.committed);
        const partitions = [...known(capture).partitions.values()];
        await Promise.all(partitions.map(async ({ ready }) => await ready));
        for (const partition of partitions) partition.decide(committed);
        return true;
      }
      case "keep":
        return capture !== undefined;
      case "end":
        if (capture !== undefined) this.#end(question.backup, capture);
        return true;
    }
  }

  /** From time to time: lets go of what nobody asks for any more. */
  sweep(): void {
    const nowMs = this.#host.clock.monotonicMs();
    for (const [backup, capture] of this.#captures) {
      if (nowMs - capture.heardMs < UNHEARD_MS) continue;
      this.#host.logger.warn("nobody asks for a backup any more: its state is let go of", { backup });
      this.#end(backup, capture);
    }
  }

  close(): void {
    for (const [backup, capture] of this.#captures) this.#end(backup, capture);
  }

  #open(backup: string, groups: readonly GroupId[]): readonly Opened[] {
    const { clock, eventual } = this.#host;
    const capture = this.#captures.get(backup) ?? new Capture(clock.monotonicMs());
    this.#captures.set(backup, capture);
    for (const group of groups) {
      const replica = capture.eventual.has(group) ? undefined : eventual.get(group);
      if (replica === undefined) continue;
      capture.eventual.set(group, new EventualCapture(replica.store));
      capture.opened.push({ group, isComplete: replica.isComplete });
    }
    return capture.opened;
  }

  async #pause({ backup, groups, forMs }: Extract<BackupQuestion, { do: "pause" }>): Promise<void> {
    const { clock, paused } = this.#host;
    if (this.#captures.has(backup)) throw notNow("it was asked for twice");
    const capture = new Capture(clock.monotonicMs(), groups);
    this.#captures.set(backup, capture);
    try {
      for (const group of groups) {
        const replica = this.#ledReplica(group);
        if (!paused.pause(group)) throw notNow("another backup is being taken");
        capture.paused.set(group, { replica, term: replica.core.term });
      }
      capture.cancelPause = clock.after(Math.min(forMs, PAUSE_MS_MAX), () => this.#resumeAll(capture));
      await this.#untilStill(capture);
    } catch (error) {
      this.#end(backup, capture);
      throw error;
    }
  }

  #ledReplica(group: GroupId): GroupReplica {
    const replica = this.#host.groups.serving(group);
    if (replica?.isLeader !== true || !replica.core.canServe) throw notNow("a partition has another leader");
    const { source, target } = replica.machine.split;
    if (source?.isSealed === true || target !== undefined) {
      throw notNow("new partitions are taking over from old ones");
    }
    return replica;
  }

  /** Until all that was proposed is carried out. */
  async #untilStill({ paused }: Capture): Promise<void> {
    const { clock } = this.#host;
    for (const [group, { replica, term }] of [...paused]) {
      while (replica.machine.appliedIndex < replica.core.lastIndex) {
        await new Promise<void>((resolve) => {
          clock.after(LOOK_AGAIN_MS, resolve);
        });
        if (!paused.has(group)) throw notNow("its partitions were not still in time");
        if (replica.core.term !== term || !replica.isLeader) throw notNow("a partition has another leader");
      }
    }
  }

  /** Each group is captured, and goes on, as soon as it is known that this node still leads it. */
  async #capture(capture: Capture): Promise<Captured> {
    const captured: CapturedGroup[] = [];
    let metadata: Captured["metadata"];
    await Promise.all(
      capture.groups.map(async (group) => {
        const { replica, term } = capture.paused.get(group) ?? wentOn();
        const isConfirmed = await new Promise<boolean>((resolve) => replica.awaitReadable(resolve));
        const isStill = capture.paused.has(group) && replica.isLeader && replica.core.term === term;
        if (!isConfirmed || !isStill) wentOn();
        if (group === META_GROUP) metadata = readMetadata(replica);
        else captured.push(this.#captureGroup(capture, group, replica));
        this.#resume(capture, group);
      }),
    );
    return { groups: captured, ...(metadata === undefined ? {} : { metadata }) };
  }

  #captureGroup(capture: Capture, group: GroupId, replica: GroupReplica): CapturedGroup {
    const partition = new PartitionCapture(
      replica,
      this.#host.clock,
      this.#host.nowMs(),
      this.#host.groups.preloads?.preloader,
    );
    capture.partitions.set(group, partition);
    const { revision, prepared } = partition;
    return { group, revision, prepared: prepared.map(({ id, participants }) => ({ id, participants })) };
  }

  #resume(capture: Capture, group: GroupId): void {
    if (capture.paused.delete(group)) this.#host.paused.resume(group);
  }

  #resumeAll(capture: Capture): void {
    for (const group of [...capture.paused.keys()]) this.#resume(capture, group);
  }

  #end(backup: string, capture: Capture): void {
    this.#captures.delete(backup);
    capture.cancelPause?.();
    this.#resumeAll(capture);
    for (const partition of [...capture.partitions.values(), ...capture.eventual.values()])
      partition.release();
  }
}

function known(capture: Capture | undefined): Capture {
  if (capture !== undefined) return capture;
  throw new MinikeyError(
    "CONFLICT",
    "the state of a partition is gone that the backup was to hold: start it again",
  );
}

function partitionIn(capture: Capture | undefined, group: GroupId): PartitionCapture | EventualCapture {
  const { partitions, eventual } = known(capture);
  const partition = partitions.get(group) ?? eventual.get(group);
  if (partition !== undefined) return partition;
  throw new MinikeyError("PROTOCOL", `group ${group} was not captured here`);
}

function strongIn(capture: Capture | undefined, group: GroupId): PartitionCapture {
  const partition = partitionIn(capture, group);
  if (partition instanceof PartitionCapture) return partition;
  throw new MinikeyError("PROTOCOL", `group ${group} has no transactions`);
}

function readMetadata({ machine }: GroupReplica): NonNullable<Captured["metadata"]> {
  const [map, users, notifications] = [MAP_KEY, USERS_KEY, NOTIFICATIONS_KEY].map((key) => {
    const entry = machine.view.get(key);
    return entry?.bytes.utf8Slice(entry.start, entry.end);
  });
  if (map === undefined) throw notNow("the cluster has no map yet");
  return {
    map,
    ...(users === undefined ? {} : { users }),
    ...(notifications === undefined ? {} : { notifications }),
  };
}

function wentOn(): never {
  throw notNow("a partition went on too early");
}

/** Worth trying again in a moment. */
const notNow = (why: string): MinikeyError =>
  new MinikeyError("CONFLICT", `no backup can be taken just now: ${why}`);
