/** XGROUP and XACK: consumer groups of streams. Source: Redis 7.2, `t_stream.c` (`xgroupCommand`, `xackCommand`). */
import type { Stream } from "../../../collections/stream.js";
import type { StreamId } from "../../../collections/stream-id.js";
import type { Group } from "../../../collections/stream-layout.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Int64 } from "../../../core/int64.js";
import { tooManyArguments } from "../../errors.js";
import { OK, type Reply } from "../../reply.js";
import { integerArg, isWord } from "../../spec.js";
import { ITEM_WEIGHT, saving, stepwise } from "../../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { collectionCommand } from "../command.js";
import { type CollectionContainer, collectionContainer } from "../containers.js";
import { isOption } from "../count-args.js";
import { counting, type ItemEdit, itemByItem, NO_ITEMS } from "../item-by-item.js";
import { readStream, StreamEdit, spanArg } from "../open.js";
import { boundArg, checkName, idArg, idArgs, shownArg } from "./stream-args.js";

/** `XGROUP word key group …`: where the key and the group are. */
const KEY = 2;
const GROUP = 3;

const noKey = (): MinikeyError =>
  new MinikeyError(
    "NOT_FOUND",
    "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
      "to create an empty stream automatically.",
  );

/** For commands that name the key before the group. */
export function noGroupOfKey(args: Args): MinikeyError {
  const [key, group] = [shownArg(args, KEY), shownArg(args, GROUP)];
  return new MinikeyError("NO_GROUP", `No such consumer group '${group}' for key name '${key}'`);
}

// --- XGROUP ---

interface GroupOptions {
  readonly makesStream: boolean;
  readonly entriesRead: Int64 | undefined;
}

/** From argument 5 on. */
function parseGroupOptions(args: Args, word: "CREATE" | "SETID"): GroupOptions {
  let makesStream = false;
  let entriesRead: Int64 | undefined;
  for (let i = 5; i < args.count; i += 1) {
    if (word === "CREATE" && isWord(args, i, "MKSTREAM")) makesStream = true;
    else if (isOption(args, i, "ENTRIESREAD")) {
      i += 1;
      const given = integerArg(args, i);
      if (given < -1) throw new MinikeyError("OUT_OF_RANGE", "value for ENTRIESREAD must be positive or -1");
      entriesRead = given === -1 ? undefined : given;
    } else throw tooManyArguments("XGROUP", shownArg(args, 1));
  }
  return { makesStream, entriesRead };
}

/** Argument 4: `$` is the last id that the stream has given. */
function startArg(args: Args, stream: Stream, parse: (args: Args, i: number) => StreamId): StreamId {
  return isWord(args, 4, "$") ? stream.lastId : parse(args, 4);
}

function createGroup(view: KeyValueView, args: Args): Reply {
  const { makesStream, entriesRead } = parseGroupOptions(args, "CREATE");
  const edit = new StreamEdit(view, args.key(KEY));
  if (edit.before === undefined && !makesStream) throw noKey();
  const { stream } = edit;
  const lastId = startArg(args, stream, idArg);
  const name = spanArg(args, GROUP);
  if (stream.group(name) !== undefined) {
    throw new MinikeyError("GROUP_EXISTS", "Consumer Group name already exists");
  }
  stream.createGroup(name, { lastId, entriesRead });
  edit.save();
  return OK;
}

interface GroupEdit extends StreamEdit {
  readonly before: Stream;
}

/** A stream that is there, to be changed. */
function openStream(view: WeighedView, args: Args): GroupEdit {
  const edit = new StreamEdit(view, args.key(KEY));
  if (edit.before === undefined) throw noKey();
  return edit as GroupEdit;
}

function openGroup(view: WeighedView, args: Args): { readonly edit: GroupEdit; readonly group: Group } {
  const edit = openStream(view, args);
  const group = edit.before.group(spanArg(args, GROUP));
  if (group === undefined) throw noGroupOfKey(args);
  return { edit, group };
}

function moveGroup(view: KeyValueView, args: Args): Reply {
  const { entriesRead } = parseGroupOptions(args, "SETID");
  const { edit, group } = openGroup(view, args);
  const lastId = startArg(args, edit.before, boundIdArg);
  edit.stream.putGroup(spanArg(args, GROUP), { ...group, lastId, entriesRead });
  edit.save();
  return OK;
}

/** `-` and `+` are ids here, too. */
const boundIdArg = (args: Args, i: number): StreamId =>
  isWord(args, i, "-") || isWord(args, i, "+") ? boundArg(args, i, "start") : idArg(args, i);

function destroyGroup(view: KeyValueView, args: Args): Reply {
  const edit = openStream(view, args);
  const name = spanArg(args, GROUP);
  const group = edit.before.group(name);
  if (group === undefined) return 0;
  edit.stream.removeGroup(name, group);
  edit.save();
  return 1;
}

function createConsumer(view: KeyValueView, args: Args): Reply {
  const { edit, group } = openGroup(view, args);
  const name = spanArg(args, 4);
  if (edit.before.consumer(group, name) !== undefined) return 0;
  edit.stream.createConsumer(group, name, view.nowMs);
  edit.save();
  return 1;
}

function* removeConsumer(view: LastingView, args: Args): Steps {
  const { edit, group } = openGroup(view, args);
  const name = spanArg(args, 4);
  const consumer = edit.before.consumer(group, name);
  if (consumer === undefined) return () => 0;
  const forgotten = edit.before.pendingCount(group, consumer);
  yield* edit.stream.removingConsumer(group, name, consumer);
  return saving(edit, forgotten);
}

const weighConsumer: Weigh = (view, args) => {
  if (view === undefined) return Number.POSITIVE_INFINITY;
  const stream = readStream(view, args.key(KEY));
  const group = stream?.group(spanArg(args, GROUP));
  const consumer = group && stream?.consumer(group, spanArg(args, 4));
  return ITEM_WEIGHT.edited * ((group && consumer && stream?.pendingCount(group, consumer)) ?? 0);
};

export const XGROUP: CollectionContainer = collectionContainer(
  {
    name: "XGROUP",
    opcode: 460,
    helpOpcode: 461,
    access: "write",
    group: "stream",
    summary: "Commands about consumer groups",
  },
  {
    CREATE: {
      arity: -5,
      flags: "write denyoom",
      keyAccess: "RW insert",
      takes: "<key> <groupname> <id|$> [MKSTREAM] [ENTRIESREAD <entries>]",
      summary: "Create a consumer group, and with MKSTREAM the stream",
      check(args) {
        parseGroupOptions(args, "CREATE");
        checkName(args, GROUP);
      },
      run: createGroup,
    },
    SETID: {
      arity: -5,
      flags: "write",
      keyAccess: "RW update",
      takes: "<key> <groupname> <id|$> [ENTRIESREAD <entries>]",
      summary: "Set the ID up to which a consumer group has got entries",
      check(args) {
        parseGroupOptions(args, "SETID");
      },
      run: moveGroup,
    },
    DESTROY: {
      arity: 4,
      flags: "write",
      keyAccess: "RW delete",
      takes: "<key> <groupname>",
      summary: "Remove a consumer group",
      run: destroyGroup,
    },
    CREATECONSUMER: {
      arity: 5,
      flags: "write denyoom",
      keyAccess: "RW insert",
      takes: "<key> <groupname> <consumer>",
      summary: "Create a consumer in a consumer group",
      check: (args) => checkName(args, 4),
      run: createConsumer,
    },
    DELCONSUMER: {
      arity: 5,
      flags: "write",
      keyAccess: "RW delete",
      takes: "<key> <groupname> <consumer>",
      summary: "Remove a consumer, and forget what it has yet to acknowledge",
      ...stepwise(weighConsumer, removeConsumer),
    },
  },
);

// --- XACK ---

function acknowledge(view: LastingView, args: Args): ItemEdit {
  const group = readStream(view, args.key(1))?.group(spanArg(args, 2));
  if (group === undefined) return NO_ITEMS;
  const first = 3;
  const ids = idArgs(args, first);
  const edit = new StreamEdit(view, args.key(1));
  const remove = (i: number): boolean => edit.stream.removePending(group, ids[i - first]);
  return { ...counting(edit, remove), first };
}

export const STREAM_GROUP_COMMANDS: readonly CommandSpec[] = [
  ...XGROUP.commands,
  collectionCommand("stream", {
    name: "XACK",
    opcode: 462,
    arity: -4,
    flags: "write fast",
    keyAccess: "RW update",
    summary: "Acknowledge entries that a consumer has got from its group",
    ...itemByItem(1, acknowledge),
  }),
];
