/** What a command answers where there are no keys, found out without storing anything. */
import { assert } from "../core/assert.js";
import type { Key } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { PathList } from "../document/path-list.js";
import type { Limits } from "./check.js";
import { fanOut } from "./listing/fan-out.js";
import { ScanCursors } from "./listing/scan-cursor.js";
import { planQuery } from "./plan.js";
import type { Reply } from "./reply.js";
import { runCommand } from "./run.js";
import { type Scripts, TooLongForTurn } from "./script-runner.js";
import { COMMANDS } from "./table.js";
import { Draft } from "./transactions/draft.js";
import { KeyListings, type ListingSource } from "./transactions/key-listings.js";
import { StagedView } from "./transactions/staged-view.js";
import type { Args, Collections, CommandSpec, KeyValueView } from "./types.js";

/** Slower scripts are taken for writes. Not those that only meet a stall of their node. */
const SCRIPTS_MS = 250;

/** Thrown by the first write, before anything is made of it. */
class WouldWrite extends Error {}

function refuseToWrite(): never {
  throw new WouldWrite();
}

class EmptyView implements KeyValueView {
  readonly nowMs: number;
  readonly valueBytesMax: number;

  constructor(nowMs: number, { valueBytesMax }: Limits) {
    this.nowMs = nowMs;
    this.valueBytesMax = valueBytesMax;
  }

  readonly get = (): undefined => undefined;
  readonly has = (): boolean => false;
  readonly collections: Collections = {
    pagesOf: () => ({
      read: refuseToWrite,
      peek: refuseToWrite,
      newPage: refuseToWrite,
      write: refuseToWrite,
      drop: refuseToWrite,
      dropTree: refuseToWrite,
    }),
    put: refuseToWrite,
    rename: refuseToWrite,
  };
  readonly set = refuseToWrite;
  readonly setExpiry = refuseToWrite;
  readonly delete = (): boolean => false;
  readonly purge = (): boolean => false;
  readonly clear = (): void => undefined;
  readonly count = (): number => 0;
  readonly keys = (): IterableIterator<Key> => [].values();
}

/** The reply; undefined when the command would write something. `args` have been checked. */
export function runOnNothing(
  spec: CommandSpec,
  args: Args,
  nowMs: number,
  limits: Limits,
  scripts?: Scripts,
): Reply | undefined {
  // Taken for a write: to find out would take one turn for all of it.
  if (spec.isLong) return undefined;
  const view = new EmptyView(nowMs, limits);
  try {
    if (spec.isStaged) return runStaged(spec, args, view, scripts);
    if (spec.routing === "query") return answerQuery(spec, args);
    return spec.routing === "all" ? driveAll(spec, args, view) : runCommand(spec, view, args);
  } catch (error) {
    if (error instanceof WouldWrite || error instanceof TooLongForTurn) return undefined;
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}

const NO_KEYS: ListingSource = {
  keys: () => [],
  page: () => ({ cursor: 0, keys: [] }),
  count: () => 0,
  draw: () => undefined,
  hasRead: () => true,
};

function runStaged(spec: CommandSpec, args: Args, empty: EmptyView, scripts?: Scripts): Reply | undefined {
  const { nowMs, valueBytesMax } = empty;
  const draft = new Draft({ entry: empty.get, page: refuseToWrite });
  const listings = new KeyListings(NO_KEYS, draft);
  const view = new StagedView({ nowMs, valueBytesMax, scripts, scriptsMs: SCRIPTS_MS, listings }, draft);
  const reply = view.run((own) => runCommand(spec, own, args));
  view.apply();
  return draft.hasWrites ? undefined : reply;
}

function answerQuery(spec: CommandSpec, args: Args): Reply {
  const paths = new PathList();
  const plan = planQuery(spec, args, paths);
  return plan.answer(Array.from({ length: paths.count }), paths);
}

function driveAll(spec: CommandSpec, args: Args, view: KeyValueView): Reply {
  const cursors = new ScanCursors();
  const steps = fanOut(spec, args, { partitions: 1, cursors, random: () => 0, isEventual: false });
  let step = steps.next([]);
  while (step.kind === "ask") {
    step = steps.next(
      step.questions.map((question) => {
        const { bytes } = question.args;
        const part = COMMANDS.lookup(bytes, question.args.start(0), question.args.end(0));
        assert(part !== undefined, "a part of % is in the table", spec.name);
        return runCommand(part, view, question.args);
      }),
    );
  }
  return step.reply;
}
