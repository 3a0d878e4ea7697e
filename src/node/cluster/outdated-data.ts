/**
 * A data directory that lacks entries which it has acknowledged: an older copy that was put back, or one on a disk that
 * loses what it has synced. With its vote a majority could go on without writes that were answered (ADR 0006).
 *
 * A leader's heartbeat shows it, as it commits only what this replica has acknowledged. The node then ends. It leaves a file,
 * `outdated`, with the name of its disk: a supervisor would start it again, perhaps when no leader knows of the gap any more.
 */
import { MinikeyError } from "../../core/errors.js";
import type { GroupId, LogIndex, NodeId } from "../../core/ids.js";
import type { Disk } from "../../ports/disk.js";
import type { Logger } from "../../ports/logger.js";
import { readTextFile, replaceTextFile } from "../../storage/text-file.js";
import type { Identity } from "./identity.js";

const FILE = "outdated";
/** One may be a peer's fault, and that ends no node. */
const HEARTBEATS_NEEDED = 3;

export interface OutdatedDataParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly identity: () => Identity;
  readonly onFatal: (error: unknown) => void;
}

export class OutdatedData {
  readonly #parts: OutdatedDataParts;
  /** Heartbeats in a row that have committed beyond the group's log. */
  readonly #gaps = new Map<GroupId, number>();
  #isProven = false;

  constructor(parts: OutdatedDataParts) {
    this.#parts = parts;
  }

  /** The node is about to end, and must not vote until then. */
  get isProven(): boolean {
    return this.#isProven;
  }

  onHeartbeat(leader: NodeId, group: GroupId, commit: LogIndex, lastIndex: LogIndex): void {
    if (commit <= lastIndex) {
      this.#gaps.delete(group);
      return;
    }
    const count = (this.#gaps.get(group) ?? 0) + 1;
    this.#gaps.set(group, count);
    if (count < HEARTBEATS_NEEDED || this.#isProven) return;
    this.#isProven = true;
    const evidence = `${leader} knows of entry ${commit} of group ${group}, and the log ends at ${lastIndex}`;
    const { disk, identity, logger, onFatal } = this.#parts;
    replaceTextFile(disk, FILE, identity().disk)
      .catch((error: unknown) => logger.error("cannot mark the data as outdated", { reason: String(error) }))
      .finally(() => onFatal(outdatedError(evidence)));
  }
}

/** The mark of an earlier disk counts for nothing: a rebuild may be killed before it has removed it. */
export async function isMarkedOutdated(disk: Disk, identity: Identity): Promise<boolean> {
  return (await readTextFile(disk, FILE)) === identity.disk;
}

export async function removeOutdatedMark(disk: Disk): Promise<void> {
  if ((await disk.list("")).includes(FILE)) await disk.remove(FILE);
}

export function outdatedError(evidence = `the file '${FILE}' says so`): MinikeyError {
  return new MinikeyError(
    "DATA_CORRUPT",
    `this node lacks writes that it has acknowledged (${evidence}): its data is an older copy, or its disk has lost them`,
  );
}
