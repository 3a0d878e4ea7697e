/**
 * Takes in a snapshot chunk by chunk, beside the live state, and replaces that state in one step at the end.
 *
 * Until then this replica is as it was: a crash half-way, or a new leader with another snapshot, loses nothing
 * that this replica has acknowledged. Nor does a chunk that is not what a leader would send: it ends the transfer,
 * which the leader begins anew. Only the disk's own failures stop the node.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { encodeConfiguration } from "../../codec/raft-entry.js";
import type { SnapshotMeta } from "../../codec/raft-types.js";
import { crc32c } from "../../core/crc32c.js";
import { MinikeyError } from "../../core/errors.js";
import { logIndex, term } from "../../core/ids.js";
import type { AppliedState, GroupInstall } from "../../ports/storage-engine.js";
import type { SnapshotWrite } from "../../raft/types.js";
import { checkState } from "../partition/partition-machine.js";
import type { SnapshotGroup } from "./snapshot-group.js";
import { CHECKSUM_BYTES } from "./snapshot-sender.js";

interface Receipt {
  readonly meta: SnapshotMeta;
  readonly install: GroupInstall;
  readonly applied: AppliedState;
  storedBytes: number;
  isCommitting: boolean;
}

export class SnapshotReceiver {
  readonly #group: SnapshotGroup;
  #receipt: Receipt | undefined;
  #queue: Promise<void> = Promise.resolve();
  #queued = 0;

  constructor(group: SnapshotGroup) {
    this.#group = group;
  }

  get isActive(): boolean {
    return this.#receipt !== undefined && !this.#isOvertaken(this.#receipt);
  }

  /** A chunk is being stored: if it is the last, the state is replaced at any moment. */
  get isBusy(): boolean {
    return this.#queued > 0;
  }

  /** The store may hold the snapshot already. */
  get isCommitting(): boolean {
    return this.#receipt?.isCommitting === true;
  }

  get storedBytes(): number {
    return this.#receipt?.storedBytes ?? 0;
  }

  /** Chunks are stored one after the other, in the order received. */
  write(chunk: SnapshotWrite): void {
    this.#enqueue(async () => await this.#store(chunk));
  }

  /** The state machine has come further: perhaps as far as the snapshot, which nobody sends on then. */
  onApplied(): void {
    if (this.#receipt === undefined || !this.#isOvertaken(this.#receipt)) return;
    this.#enqueue(async () => {
      if (this.#receipt !== undefined && this.#isOvertaken(this.#receipt)) await this.#abort();
    });
  }

  /**
   * Before the state is captured: the store may hold what was installed, while this has yet to hear that it is
   * done. The state machine and the store must be of one moment.
   */
  adoptInstalled(): void {
    const receipt = this.#receipt;
    if (receipt?.isCommitting !== true) return;
    if (this.#group.store.durableIndex() === receipt.applied.index)
      this.#group.machine.restore(receipt.applied);
  }

  #enqueue(work: () => Promise<void>): void {
    this.#queued += 1;
    this.#queue = this.#queue.then(async () => {
      try {
        await work();
      } catch (error) {
        this.#group.onDiskFailure(error);
      }
      this.#queued -= 1;
      this.#group.wake();
    });
  }

  #isOvertaken({ meta, isCommitting }: Receipt): boolean {
    return !isCommitting && meta.index <= this.#group.machine.appliedIndex;
  }

  async close(): Promise<void> {
    await this.#queue;
    await this.#abort();
  }

  async #store(chunk: SnapshotWrite): Promise<void> {
    const { core } = this.#group;
    if (chunk.offsetBytes === 0 && !(await this.#begin(chunk))) return;
    const receipt = this.#receipt;
    if (
      receipt === undefined ||
      receipt.meta.index !== chunk.meta.index ||
      receipt.meta.term !== chunk.meta.term ||
      receipt.storedBytes !== chunk.offsetBytes
    ) {
      // Out of step with the sender: say where this replica is.
      core.snapshotStored(chunk.meta, receipt?.storedBytes ?? 0, false);
      return;
    }
    if (chunk.offsetBytes > 0 && chunk.data.length > 0) {
      const problem = await problemOf(async () => await receipt.install.write(chunk.data));
      if (problem !== undefined) return await this.#refuse(chunk, problem);
    }
    receipt.storedBytes += chunk.data.length;
    if (chunk.done) {
      if (this.#isOvertaken(receipt)) {
        // The log has brought this replica further than the snapshot would.
        await this.#abort();
        core.snapshotRejected(chunk.meta);
        return;
      }
      this.#group.machine.view.pages.beginToEnd();
      receipt.isCommitting = true;
      await receipt.install.commit(receipt.applied);
      this.#receipt = undefined;
      this.#group.machine.restore(receipt.applied);
      core.snapshotStored(chunk.meta, receipt.storedBytes, true);
      this.#group.onInstalled();
      this.#group.logger.info("installed a snapshot", {
        group: this.#group.groupId,
        index: chunk.meta.index,
        bytes: receipt.storedBytes,
      });
      return;
    }
    core.snapshotStored(chunk.meta, receipt.storedBytes, false);
  }

  /** False when the chunk, the state beside the tables, is not what its description says. */
  async #begin(chunk: SnapshotWrite): Promise<boolean> {
    await this.#abort();
    let applied: AppliedState | undefined;
    const problem = await problemOf(() => {
      applied = readFirstChunk(chunk);
    });
    if (applied === undefined) {
      await this.#refuse(chunk, problem ?? "");
      return false;
    }
    const install = this.#group.store.beginInstall();
    this.#receipt = { meta: chunk.meta, install, applied, storedBytes: 0, isCommitting: false };
    return true;
  }

  async #refuse(chunk: SnapshotWrite, problem: string): Promise<void> {
    await this.#abort();
    this.#group.core.snapshotRejected(chunk.meta);
    this.#group.logger.warn("a chunk of a snapshot cannot be used", {
      group: this.#group.groupId,
      from: chunk.from,
      offset: chunk.offsetBytes,
      problem,
    });
  }

  async #abort(): Promise<void> {
    const receipt = this.#receipt;
    this.#receipt = undefined;
    if (receipt !== undefined) await receipt.install.abort();
  }
}

/** What is wrong with bytes that another node sent; rejects with what is wrong with this one. */
async function problemOf(read: () => Promise<void> | void): Promise<string | undefined> {
  try {
    await read();
    return undefined;
  } catch (error) {
    const isSenders =
      error instanceof MinikeyError && ["PROTOCOL", "DATA_CORRUPT", "DATA_NEWER"].includes(error.code);
    if (!isSenders) throw error;
    return error.message;
  }
}

/** Throws `MinikeyError` for bytes that this replica could not go on from. */
function readFirstChunk({ meta, data, done }: SnapshotWrite): AppliedState {
  const reader = new ByteReader(data, "snapshot");
  if (reader.u32() !== crc32c(data, CHECKSUM_BYTES)) throw reader.error("its checksum does not match", 0);
  const index = logIndex(reader.varint());
  const applied: AppliedState = { index, term: term(reader.varint()), state: reader.blob() };
  reader.expectEnd();
  if (applied.index !== meta.index || applied.term !== meta.term) {
    throw reader.error(`the state at ${applied.index}, not ${meta.index}`, 0);
  }
  if (done) throw reader.error("a snapshot of one chunk", 0);
  const configuration = checkState(applied);
  if (!encodeConfiguration(configuration).equals(encodeConfiguration(meta.configuration))) {
    throw reader.error("other members than its description names", 0);
  }
  return applied;
}
