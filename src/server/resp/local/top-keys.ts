/**
 * HOTKEYS and BIGKEYS: the keys and folders that are asked for most, and that take most room, from samples. Whoever asks is
 * told of those that he may read.
 */
import { syntaxError } from "../../../commands/errors.js";
import { DoubleReply, MapReply, type Reply } from "../../../commands/reply.js";
import { integerArg, isWord, keyReply } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, makeArgs } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { foldersOf } from "../../../core/key-folders.js";
import { pause } from "../../../core/pause.js";
import type { KeyspaceInfo } from "../../../node/protocol/database.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";

const COUNT_DEFAULT = 10;
const COUNT_MAX = 1_000;

/** `[COUNT count]` */
function countOf(args: Args): number {
  if (args.count === 1) return COUNT_DEFAULT;
  if (args.count !== 3 || !isWord(args, 1, "COUNT")) throw syntaxError();
  const count = Number(integerArg(args, 2));
  if (count >= 1 && count <= COUNT_MAX) return count;
  throw new MinikeyError("OUT_OF_RANGE", `COUNT is from 1 to ${COUNT_MAX}`);
}

const GET = COMMANDS.byName("GET");

/** The first of `all` that the client may read. A folder is one whose name he may. */
function readable<T extends { readonly name: Key }>(
  { access }: LocalServices,
  { session: { principal, context } }: Client,
  all: readonly T[],
  count: number,
): T[] {
  assert(GET !== undefined, "GET is a command");
  const found: T[] = [];
  for (const one of all) {
    if (found.length === count) break;
    if (access.refusal(principal, GET, makeArgs(["GET", one.name]), context) === undefined) found.push(one);
  }
  return found;
}

/** Undefined while no keyspace has the number that is selected. */
function selected({ database }: LocalServices, { session: { context } }: Client): KeyspaceInfo | undefined {
  return context.unusedNumber === undefined ? database.keyspaceById(context.keyspace) : undefined;
}

// --- HOTKEYS ---

/** Less often than that is not hot. */
const PER_SECOND_MIN = 0.01;

export const hotKeysCommand: LocalHandler = (services, client, args) => {
  const count = countOf(args);
  const keyspace = selected(services, client);
  const ids = keyspace === undefined ? [] : [keyspace.id, ...(keyspace.formerIds ?? [])];
  const { keys, folders } = services.requests.hotKeys.read(ids);
  const rows = (all: typeof keys): Reply[] =>
    readable(services, client, all, count)
      .filter(({ perSecond }) => perSecond >= PER_SECOND_MIN)
      .map(({ name, perSecond }) => [keyReply(name), new DoubleReply(Math.round(perSecond * 100) / 100)]);
  return new MapReply([
    ["keys", rows(keys)],
    ["folders", rows(folders)],
  ]);
};

// --- BIGKEYS ---

interface Large {
  readonly name: Key;
  sizeBytes: number;
  keys: number;
  /** Keys looked at. */
  seen: number;
}

/** A folder of which fewer have been seen is left out, unless these are all: its size would be a guess. */
const SEEN_MIN = 8;

const bySize = (all: Iterable<Large>): Large[] => [...all].sort((a, b) => b.sizeBytes - a.sizeBytes);

async function measureKeys(services: LocalServices, client: Client) {
  const { database, clock } = services;
  const keys = new Map<Key, Large>();
  const folders = new Map<Key, Large>();
  const keyspace = selected(services, client);
  let total = 0;
  let stoodFor = 0;
  for (const sample of keyspace === undefined ? [] : database.sampleKeys(keyspace.id)) {
    total += sample.total;
    for (const { key, sizeBytes, standsFor } of sample.keys) {
      stoodFor += standsFor;
      keys.set(key, { name: key, sizeBytes, keys: 1, seen: 1 });
      for (const name of foldersOf(key)) {
        const folder = folders.get(name) ?? { name, sizeBytes: 0, keys: 0, seen: 0 };
        folder.sizeBytes += sizeBytes * standsFor;
        folder.keys += standsFor;
        folder.seen += 1;
        folders.set(name, folder);
      }
    }
    // Others have their turn.
    await pause(clock, 0);
  }
  const scale = total / stoodFor;
  for (const folder of folders.values()) {
    folder.sizeBytes *= scale;
    folder.keys *= scale;
  }
  const sure = [...folders.values()].filter(({ seen, keys }) => seen >= SEEN_MIN || Math.round(keys) <= seen);
  return { keys: bySize(keys.values()), folders: bySize(sure) };
}

export const bigKeysCommand: LocalHandler = async (services, client, args) => {
  const count = countOf(args);
  const { keys, folders } = await measureKeys(services, client);
  const keyRows = readable(services, client, keys, count).map(({ name, sizeBytes }) => [
    keyReply(name),
    sizeBytes,
  ]);
  const folderRows = readable(services, client, folders, count).map(({ name, sizeBytes, keys }) => [
    keyReply(name),
    Math.round(sizeBytes),
    Math.round(keys),
  ]);
  return new MapReply([
    ["keys", keyRows],
    ["folders", folderRows],
  ]);
};
