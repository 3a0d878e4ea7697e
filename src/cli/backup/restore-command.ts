/** `minikey restore FILE|-`: what a backup holds, into a cluster (docs/backup.md). */
import { createReadStream } from "node:fs";
import { requestOf } from "../../client/request.js";
import { type PlainReply, toPlain } from "../../client/values.js";
import type { Channel } from "../../client/wire.js";
import { type EndpointFlags, readEndpoints } from "../endpoints.js";
import { ExitError, unreadable, usageError } from "../failure.js";
import { asFailure, plural, readBackup, TRANSFER_OPTIONS } from "./backup-command.js";
import { TransferProgress } from "./transfer-progress.js";

export interface RestoreFlags extends EndpointFlags {
  /** `NAME` or `NAME=NEWNAME`. */
  readonly keyspace?: string;
  readonly json?: boolean;
}

const PIECE_BYTES = 1024 * 1024;

export async function runRestore(path: string, flags: RestoreFlags): Promise<void> {
  const chosen = chosenIn(flags.keyspace);
  // What is wrong with the file is said before a cluster is asked for anything. A pipe is checked as it comes.
  if (path !== "-") await readBackup(path);
  else if (process.stdin.isTTY)
    throw usageError("nothing to restore: name a file, or send a backup to the input");
  const channel = await (await readEndpoints(flags)).openReady(TRANSFER_OPTIONS);
  try {
    const reply = await sendBackup(channel, path, chosen);
    report(toPlain(reply) as ReadonlyMap<string, PlainReply>, flags);
  } finally {
    await channel.close();
  }
}

function chosenIn(keyspace: string | undefined): readonly string[] {
  if (keyspace === undefined) return [];
  const [name, newName = name, ...more] = keyspace.split("=");
  if (name === "" || newName === "" || more.length > 0) {
    throw usageError(`--keyspace takes NAME or NAME=NEWNAME, not '${keyspace}'`);
  }
  return ["KEYSPACE", name, newName];
}

async function sendBackup(channel: Channel, path: string, chosen: readonly string[]) {
  const id = toPlain(await requestOf(channel, ["BACKUP", "RESTORE", ...chosen])) as string;
  const progress = TransferProgress.start("restored");
  let sizeBytes = 0;
  try {
    let number = 0;
    for await (const piece of piecesOf(path)) {
      await requestOf(channel, ["BACKUP", "WRITE", id, number, piece]);
      number += 1;
      sizeBytes += piece.length;
      progress?.update(sizeBytes);
    }
    return await requestOf(channel, ["BACKUP", "FINISH", id]);
  } catch (error) {
    throw asFailure(error);
  } finally {
    progress?.stop();
    await requestOf(channel, ["BACKUP", "END", id]).catch(() => undefined);
  }
}

async function* piecesOf(path: string): AsyncIterableIterator<Uint8Array> {
  const source = path === "-" ? process.stdin : createReadStream(path, { highWaterMark: PIECE_BYTES });
  try {
    for await (const chunk of source as AsyncIterable<Uint8Array>) yield chunk;
  } catch (error) {
    throw error instanceof ExitError ? error : unreadable(path, error);
  }
}

function report(summary: ReadonlyMap<string, PlainReply>, { json }: RestoreFlags): void {
  const keyspaces = (summary.get("keyspaces") as readonly ReadonlyMap<string, PlainReply>[]).map((one) => ({
    name: one.get("name") as string,
    keys: Number(one.get("keys")),
    // An earlier version tells neither.
    number: one.get("number") as number | undefined,
    formerNumber: one.get("former-number") as number | undefined,
  }));
  const users = summary.get("users") as readonly string[];
  const takenAt = new Date(Number(summary.get("taken-at-ms"))).toISOString();
  if (json === true) {
    process.stdout.write(`${JSON.stringify({ takenAt, keyspaces, users })}\n`);
    return;
  }
  for (const { name, keys, number, formerNumber } of keyspaces) {
    const renumbered =
      number === formerNumber ? "" : `; its number is ${number} here, and was ${formerNumber}`;
    process.stdout.write(`${name}: ${plural(keys, "key")} as of ${takenAt}${renumbered}\n`);
  }
  if (users.length > 0) process.stdout.write(`users: ${users.join(", ")}\n`);
}
