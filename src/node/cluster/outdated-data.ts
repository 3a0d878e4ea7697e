/**
 * A data directory that lacks writes which it has acknowledged: an older copy that was put back, or one on a disk that
 * loses what it has synced. With its vote a majority could go on without answered writes (ADR 0006). In an eventual keyspace
 * it would number new writes as earlier ones, which the other replicas would never take.
 *
 * Peers show it: a leader's heartbeat commits only what this replica has acknowledged, and a vector has only those of its
 * writes that were on its disk. The node then ends. It leaves a file, `outdated`, with the name of its disk: a supervisor
 * would start it again, perhaps when nobody who knows of the gap is up.
 */
import { MinikeyError } from "../../core/errors.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Disk } from "../../ports/disk.js";
import type { Logger } from "../../ports/logger.js";
import { readTextFile, replaceTextFile } from "../../storage/text-file.js";
import type { Identity } from "./identity.js";

const FILE = "outdated";
/** One may be a peer's fault, and that ends no node. */
const CLAIMS_NEEDED = 3;

export interface OutdatedDataParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly identity: () => Identity;
  readonly onFatal: (error: unknown) => void;
}

export class OutdatedData {
  readonly #parts: OutdatedDataParts;
  /** By peer and group: claims in a row of more than is here. */
  readonly #gaps = new Map<string, number>();
  #isProven = false;

  constructor(parts: OutdatedDataParts) {
    this.#parts = parts;
  }

  /** The node is about to end, and must not vote until then. */
  get isProven(): boolean {
    return this.#isProven;
  }

  /** `peer` says that this node has the group's entries, or its own writes, up to `claimed`; they end at `held`. */
  onClaim(peer: NodeId, group: GroupId, claimed: number, held: number): void {
    if (claimed <= held) {
      if (this.#gaps.size > 0) this.#gaps.delete(`${peer} ${group}`);
      return;
    }
    const count = (this.#gaps.get(`${peer} ${group}`) ?? 0) + 1;
    this.#gaps.set(`${peer} ${group}`, count);
    if (count >= CLAIMS_NEEDED)
      this.#end(`${peer} knows of ${claimed} in group ${group}, this node of ${held}`);
  }

  #end(evidence: string): void {
    if (this.#isProven) return;
    this.#isProven = true;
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
