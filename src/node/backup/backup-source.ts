/** What a backup holds, read from the nodes that have captured it: piece by piece, one ahead. */
import type { BackupManifest } from "../../codec/backup-file.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, groupOf, type NodeId, partitionId } from "../../core/ids.js";
import { type Keyspace, numberOf } from "../cluster/map/cluster-map.js";
import { classesIn } from "../notifications/notification-setting.js";
import type { CallAnswer } from "./calls.js";
import { MergedRecords } from "./eventual-capture.js";
import { endBackup, type Moment, type MomentHost } from "./moment.js";
import type { RecordsPiece } from "./pieces.js";
import type { PieceHead } from "./questions.js";

export interface BackupPiece {
  /** Its place in the manifest. */
  readonly keyspace: number;
  /** As backup-records.ts has them. */
  readonly records: Bytes;
  readonly count: number;
}

/** For a node that does not answer at once. */
const READ_MS = 10_000;
const READ_AGAIN_MS = 200;
const READ_TRIES = 4;
/** Nodes let go of what nobody has asked for in a minute. */
const KEEP_MS = 10_000;
const OPEN_MS = 120_000;

export class BackupSource {
  readonly manifest: BackupManifest;
  readonly #host: MomentHost;
  readonly #moment: Moment;
  readonly #nodes: ReadonlySet<NodeId>;
  readonly #pieces: AsyncIterator<BackupPiece>;
  readonly #cancelKeep: () => void;
  #ahead: Promise<IteratorResult<BackupPiece>> | undefined;
  #isClosed = false;

  constructor(
    host: MomentHost,
    moment: Moment,
    about: Pick<BackupManifest, "clusterId" | "version"> & { readonly isWhole: boolean },
  ) {
    const { map, users, keyspaces, takenAtMs, captured } = moment;
    const { clusterId, version, isWhole } = about;
    const notifyKeyspaceEvents = classesIn(moment.notifications);
    this.#host = host;
    this.#moment = moment;
    this.#nodes = new Set([
      ...map.members.map(({ id }) => id),
      ...Array.from(captured.values(), ({ node }) => node),
    ]);
    this.manifest = {
      takenAtMs,
      clusterId,
      version,
      keyspaces: keyspaces.map((keyspace) => this.#describe(keyspace)),
      ...(users === undefined || !isWhole ? {} : { users }),
      ...(notifyKeyspaceEvents === "" || !isWhole ? {} : { notifyKeyspaceEvents }),
    };
    this.#pieces = this.#readAll();
    this.#cancelKeep = host.clock.every(KEEP_MS, () => {
      for (const node of this.#nodes) {
        host.calls.ask(node, { do: "keep", backup: moment.backup }, KEEP_MS).catch(() => undefined);
      }
    });
  }

  /** The next records, undefined at the end. Rejects with `MinikeyError` when a part cannot be had any more. */
  async next(): Promise<BackupPiece | undefined> {
    const { done, value } = await (this.#ahead ?? this.#pieces.next());
    if (done === true) return undefined;
    this.#ahead = this.#pieces.next();
    // It is told when it is asked for.
    this.#ahead.catch(() => undefined);
    return value;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelKeep();
    endBackup(this.#host, this.#moment.backup, this.#nodes);
  }

  #describe(keyspace: Keyspace): BackupManifest["keyspaces"][number] {
    const { id, name, consistency, storage, replicas, partitions } = keyspace;
    const groups = Array.from({ length: partitions }, (_, i) => groupOf(id, partitionId(i)));
    const revision = groups.reduce((latest, group) => {
      return Math.max(latest, this.#moment.captured.get(group)?.revision ?? 0);
    }, 0);
    return { name, number: numberOf(keyspace), consistency, storage, replicas, partitions, revision };
  }

  async *#readAll(): AsyncIterator<BackupPiece> {
    const { keyspaces } = this.#moment;
    for (const [i, keyspace] of keyspaces.entries()) {
      for (let partition = 0; partition < keyspace.partitions; partition += 1) {
        const group = groupOf(keyspace.id, partitionId(partition));
        const isStrong = keyspace.consistency === "strong";
        const next = isStrong ? this.#strongRecords(group) : this.#eventualRecords(group);
        for (let isLast = false; !isLast; ) {
          const piece = await next();
          isLast = piece.isLast;
          if (piece.records.length > 0) yield { keyspace: i, records: piece.records, count: piece.count };
        }
      }
    }
  }

  #strongRecords(group: GroupId): () => Promise<RecordsPiece> {
    const node = this.#moment.captured.get(group)?.node;
    if (node === undefined) throw new MinikeyError("INTERNAL", `group ${group} is not in the backup`);
    return this.#reader(node, group);
  }

  #eventualRecords(group: GroupId): () => Promise<RecordsPiece> {
    const readers = (this.#moment.eventual.get(group) ?? []).map((node) => {
      const read = this.#reader(node, group);
      return async () => {
        const { records, isLast } = await read();
        return isLast ? undefined : records;
      };
    });
    const merged = new MergedRecords(readers, this.#host.clock, this.#moment.takenAtMs);
    return async () => await merged.next();
  }

  #reader(node: NodeId, group: GroupId): () => Promise<RecordsPiece> {
    let number = -1;
    return async () => {
      number += 1;
      const { value, bytes } = await this.#ask(node, {
        do: "read",
        backup: this.#moment.backup,
        group,
        number,
      });
      return { ...value, records: bytes };
    };
  }

  /** A lost answer is asked for again. */
  async #ask(node: NodeId, question: unknown): Promise<CallAnswer<PieceHead>> {
    const { calls, clock } = this.#host;
    for (let tries = 1; ; tries += 1) {
      if (this.#isClosed) throw new MinikeyError("CONFLICT", "the backup was given up");
      try {
        return await calls.ask<PieceHead>(node, question, tries === 1 ? OPEN_MS : READ_MS);
      } catch (error) {
        const isLost = error instanceof MinikeyError && error.code === "NO_QUORUM";
        if (!isLost || tries === READ_TRIES) throw error;
      }
      await new Promise<void>((resolve) => {
        clock.after(READ_AGAIN_MS * 2 ** tries, resolve);
      });
    }
  }
}
