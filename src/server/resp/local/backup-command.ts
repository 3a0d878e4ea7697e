/**
 * BACKUP: the file of a backup, out of the cluster and into it, for `minikey backup` and `minikey restore` (docs/backup.md).
 * It travels in pieces with numbers, so that one can be asked for, or sent, again.
 */
import { syntaxError } from "../../../commands/errors.js";
import { MapReply, OK, type Reply } from "../../../commands/reply.js";
import { bytesReply, integerArg, isWord } from "../../../commands/spec.js";
import { type Args, makeArgs } from "../../../commands/types.js";
import { copyBytes } from "../../../core/bytes.js";
import type { ClusterAccess } from "../../access/cluster-access.js";
import type { RestoreSummary } from "../../backup/restore-file.js";
import { setSchedule } from "../../backup/schedule.js";
import type { Session } from "../session.js";
import { behindEarlier } from "./services.js";
import { ADMIN, container } from "./subcommands.js";

const describe = ({ keyspaces, users, takenAtMs }: RestoreSummary): Reply =>
  new MapReply([
    ["taken-at-ms", takenAtMs],
    [
      "keyspaces",
      keyspaces.map(
        ({ name, keys, number, formerNumber }) =>
          new MapReply([
            ["name", name],
            ["keys", keys],
            ["number", number],
            ["former-number", formerNumber],
          ]),
      ),
    ],
    ["users", users],
  ]);

/** A file can hold users with any rights: whoever brings them in must be one who may give these. */
function maySetUsers(access: ClusterAccess, { principal, context }: Session): boolean {
  const acl = access.catalog.named("ACL");
  const words = makeArgs(["ACL", "SETUSER", "user"]);
  return acl !== undefined && access.refusal(principal, acl, words, context) === undefined;
}

const numberIn = (args: Args): number => Number(integerArg(args, 3));

export const backupCommand = container("BACKUP", {
  START: {
    arity: -2,
    countMax: 4,
    help: "[KEYSPACE <name>] -- Take a backup as of now, and return the id that it is read by.",
    ...ADMIN,
    run: behindEarlier(async ({ transfers }, _client, args) => {
      if (args.count === 2) return await transfers.beginBackup(undefined);
      if (args.count !== 4 || !isWord(args, 2, "KEYSPACE")) throw syntaxError();
      return await transfers.beginBackup(args.text(3));
    }),
  },
  READ: {
    arity: 4,
    help: "<id> <number> -- Return a piece of the backup's file, from 0 on; nil behind the last.",
    ...ADMIN,
    run: async ({ transfers }, _client, args) => {
      const piece = await transfers.read(args.text(2), numberIn(args));
      return piece === undefined ? null : bytesReply(piece);
    },
  },
  RESTORE: {
    arity: -2,
    countMax: 5,
    help: "[KEYSPACE <name> <new-name>] -- Begin a restore, and return the id that its file is written by.",
    ...ADMIN,
    run: async ({ transfers, access }, { session }, args) => {
      if (args.count === 2) return transfers.beginRestore(undefined, maySetUsers(access, session));
      if (args.count !== 5 || !isWord(args, 2, "KEYSPACE")) throw syntaxError();
      return transfers.beginRestore({ name: args.text(3), newName: args.text(4) }, false);
    },
  },
  WRITE: {
    arity: 5,
    help: "<id> <number> <piece> -- Take a piece of the file that is restored, from 0 on.",
    ...ADMIN,
    run: async ({ transfers }, _client, args) => {
      // The connection's memory is written over while this waits.
      const piece = copyBytes(args.bytes, args.start(4), args.end(4));
      await transfers.write(args.text(2), numberIn(args), piece);
      return OK;
    },
  },
  FINISH: {
    arity: 3,
    help: "<id> -- The file was whole: show what it held.",
    ...ADMIN,
    run: async ({ transfers }, _client, args) => describe(await transfers.finish(args.text(2))),
  },
  SCHEDULE: {
    arity: -3,
    countMax: 5,
    help: "OFF | <directory> <seconds> <keep> -- Have the cluster take backups by itself, and keep the newest.",
    ...ADMIN,
    run: async ({ database }, _client, args) => {
      const isOff = args.count === 3 && isWord(args, 2, "OFF");
      if (!isOff && args.count !== 5) throw syntaxError();
      const [everySeconds, keep] = isOff ? [0, 0] : [integerArg(args, 3), integerArg(args, 4)].map(Number);
      const wanted = { directory: args.text(2), everySeconds, keep };
      // An earlier node that leads the cluster map would take none, and report no failure either.
      if (!isOff) database.backups.requireKnown();
      await setSchedule(database.backups.schedule, isOff ? undefined : wanted);
      return OK;
    },
  },
  END: {
    arity: 3,
    help: "<id> -- Let go of a backup, or give up a restore that is not finished.",
    ...ADMIN,
    run: async ({ transfers }, _client, args) => {
      await transfers.end(args.text(2));
      return OK;
    },
  },
});
