/**
 * `RESTORE.PUT revision records`: keys out of a backup, for a partition that nobody uses yet (cluster/map/restore-map.ts), with
 * the versions that they had. `revision`: later than all versions that the keyspace has ever given, so that none is given
 * twice; without records it goes to the empty partitions that are replaced, too. Harmless when it comes twice. Never in a log
 * while a node of the cluster does not know it (`LogVersions`).
 *
 * The parts of a large collection must come in their order: one that comes early is ignored (backup/restore.ts).
 */
import { readBackupRecords } from "../../codec/backup-records.js";
import { OK } from "../../commands/reply.js";
import type { Args } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeCommandSpec } from "./node-commands.js";

function revisionIn(args: Args): number {
  const revision = Number(args.text(1));
  if (Number.isSafeInteger(revision) && revision >= 0) return revision;
  throw new MinikeyError("PROTOCOL", `'${args.text(1)}' is no revision of a backup`);
}

const recordsIn = (args: Args) => readBackupRecords(args.bytes, args.start(2), args.end(2), "PROTOCOL");

export const RESTORE_PUT: NodeCommandSpec = {
  name: "RESTORE.PUT",
  opcode: 230,
  arity: 3,
  keys: { first: 0, last: 0, step: 0 },
  ignoresLocks: true,
  check(args) {
    revisionIn(args);
    const records = recordsIn(args);
    while (records.next().done !== true);
  },
  apply({ view, split }, args) {
    let revision = revisionIn(args);
    for (const record of recordsIn(args)) {
      view.putCopy(record.key, { ...record, version: Math.max(1, record.version) });
      revision = Math.max(revision, record.version);
    }
    const { target } = split;
    // A partition that takes over from an empty one goes on from there when it opens.
    if (target !== undefined) target.revision = Math.max(target.revision, revision);
    else if (revision > view.revision) view.resumeAt(revision);
    return OK;
  },
};
