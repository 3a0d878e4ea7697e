/**
 * Commands that are carried out as one: what `EXEC` sends to the data, and what `WATCH` asks of it. The nodes' own.
 *
 * | command | arguments | reply |
 * | --- | --- | --- |
 * | `TRANSACT` | bundle key [key …] | the commands' replies, errors among them; nil when a watched key has changed |
 * | `TRANSACT.HERE` | the same | the same; carried out by the node that was asked, as scripts are |
 * | `TRANSACT.LONG` | the same | the same; carried out by that node in slices, over several turns |
 * | `KEYVERSION` | key | its version; [absent since, now] for a key that is not there: revisions of its partition |
 *
 * The keys are all that the bundle (bundle.ts) is about, each once: they say where it is carried out, and what must not be
 * locked.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { EMPTY_BYTES, type Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Work } from "../../core/work.js";
import { checkPassedOn } from "../check.js";
import { decodeCommandFrom } from "../encoding.js";
import { refusedEventually } from "../eventual.js";
import { listsKeys } from "../listing/scan.js";
import { lookupsOf, resolveAll } from "../look.js";
import { lookAmong } from "../look-all.js";
import type { Reply } from "../reply.js";
import { runCommand, runInSteps } from "../run.js";
import { TooLongForTurn } from "../script-runner.js";
import { SCRIPT_RUN, scriptSteps } from "../scripting.js";
import { command, ONE_KEY } from "../spec.js";
import {
  Args,
  type CommandSpec,
  type KeyValueView,
  type LastingView,
  type Slices,
  type Steps,
  type WeighedView,
} from "../types.js";
import { type BundledCommand, mayBeRefusedInSlices, planLookups, TURN_WORK, workOf } from "./bundle.js";
import {
  ExecReplies,
  mayBeRefusedAtOnce,
  sizeOfReply,
  TURN_BYTES_MAX,
  tooLongReplies,
} from "./exec-replies.js";
import { isLongRead, readLong } from "./long-reads.js";
import { weightOfSlice } from "./slice-weight.js";
import { StagedView } from "./staged-view.js";

const WITHOUT_VERSIONS: ReadonlySet<string> = new Set(["KV.COMPUTE", "KV.LOAD", "KV.SIZE"]);

/** Why such a command has no place among others that are carried out as one; undefined when it has. */
export function outsideTransactions(spec: CommandSpec): string | undefined {
  const { name, routing, group } = spec;
  if (listsKeys(spec)) return undefined;
  if (group === "transactions") return "transactions are not nested";
  if (routing === "all" || routing === "all-sum")
    return "it is about all keys of the keyspace, not certain ones";
  if (name === "ONCE") return "EXEC cannot be repeated";
  if (name.startsWith("KV.") && !WITHOUT_VERSIONS.has(name)) {
    return "it is about versions, which keys get when EXEC is over";
  }
  return undefined;
}

// --- Carried out ---

/** What is run again when something was not at hand, and the least that a turn does: as `workOf` counts. */
const SLICE_WORK = 128;

/** Finds a command by the number that it has in the log. */
type OpcodeLookup = (opcode: number) => CommandSpec | undefined;

export const bundleOf = (args: Args): ByteReader =>
  new ByteReader(args.bytes, "transaction", "PROTOCOL", args.start(1), args.end(1));

/** A command among others, on a view that all of them have. */
export function runInTransaction(spec: CommandSpec, view: KeyValueView, args: Args): Reply {
  if (listsKeys(spec) && view instanceof StagedView) return view.list(spec, args);
  if (spec.query === undefined) return runCommand(spec, view, args);
  try {
    const { plan, list, paths } = planLookups(spec, args);
    const looked = lookAmong(lookupsOf(paths), (key) => view.get(key));
    return plan.answer(resolveAll(paths, looked), list);
  } catch (error) {
    if (error instanceof MinikeyError) return error;
    throw error;
  }
}

/** The versions of the keys that are watched: they come first. */
export const readWatched = (reader: ByteReader): (readonly [Key, number])[] =>
  reader.list(() => [reader.latin1(), reader.varint()] as const);

const areUnchanged = (view: KeyValueView, watched: readonly (readonly [Key, number])[]): boolean =>
  watched.every(([key, version]) => (view.get(key)?.version ?? 0) === version);

function runAll(view: StagedView, args: Args, lookup: OpcodeLookup): Reply {
  const commands = commandsToRun(view, args, lookup);
  if (commands === undefined) return null;
  const replies = runEach(view, commands, 0, view.mayBeginAgain && !mayBeRefusedInSlices(args, commands));
  return replies instanceof MinikeyError ? view.giveUp(replies) : replies;
}

/** Undefined when a watched key has changed. */
function commandsToRun(view: StagedView, args: Args, lookup: OpcodeLookup): BundledCommand[] | undefined {
  const reader = bundleOf(args);
  if (!areUnchanged(view, readWatched(reader))) return undefined;
  const commands: BundledCommand[] = [];
  while (reader.remaining > 0) {
    // Each has arguments of its own: what it writes refers to their bytes, and its reply may.
    const own = new Args(EMPTY_BYTES);
    const spec = lookup(decodeCommandFrom(reader, own));
    if (spec === undefined) return view.giveUp(reader.error("unknown command"));
    commands.push({ spec, args: own });
  }
  return commands;
}

/** As `runAll`. */
function* inSlices(args: Args, lookup: OpcodeLookup): Slices {
  const reader = bundleOf(args);
  const watched = readWatched(reader);
  const compare = (view: KeyValueView): Reply => (areUnchanged(view, watched) ? [] : null);
  if ((yield { run: compare, work: watched.length, findsKeys: false }) === null) return null;
  const replies: Reply[] = [];
  let replyBytes = 0;
  while (reader.remaining > 0) {
    const commands: BundledCommand[] = [];
    let work = 0;
    while (reader.remaining > 0 && work < SLICE_WORK) {
      const next = readCommand(reader, new Args(EMPTY_BYTES), lookup);
      commands.push(next);
      work += workOf(next);
    }
    const earlierBytes = replyBytes;
    const findsKeys = commands.some(({ spec }) => spec.isStaged);
    const run = (view: KeyValueView) =>
      runEach(view, commands, earlierBytes, view instanceof StagedView && view.mayBeginAgain);
    const steps = (view: KeyValueView) => eachInSteps(view, commands, earlierBytes);
    const isHeavyOn = (view: WeighedView) => weightOfSlice(view, commands) > TURN_WORK;
    const own = yield { run, steps, isHeavyOn, work, findsKeys };
    if (!Array.isArray(own)) throw own;
    replyBytes += sizeOfReply(own);
    replies.push(...own);
  }
  return replies;
}

/** An error in place of all replies when these are too long. `earlierBytes`: as `ExecReplies` takes them. May throw `TooLongForTurn`. */
function runEach(
  view: KeyValueView,
  commands: readonly BundledCommand[],
  earlierBytes: number,
  mayBeginAgain: boolean,
): Reply[] | MinikeyError {
  const replies = new ExecReplies(earlierBytes);
  const copiedBefore = copiedBytesOf(view);
  for (const { spec, args } of commands) {
    const areManyLeft = commands.length - replies.list.length > FEW_COMMANDS;
    const hasCopiedMuch = areManyLeft && copiedBytesOf(view) - copiedBefore > TURN_BYTES_MAX;
    if (mayBeginAgain && (replies.haveFilledTurn || hasCopiedMuch)) throw new TooLongForTurn();
    if (!replies.tryAdd(spec, runInTransaction(spec, view, args))) return tooLongReplies();
  }
  return replies.list;
}

/** To begin again for so few would save less than it costs: an edit of one large value and its `EXPIRE` are common. */
const FEW_COMMANDS = 3;

/** A draft copies each value when it is first read, also for a `DEL`. */
const copiedBytesOf = (view: KeyValueView): number => (view instanceof StagedView ? view.copiedBytes : 0);

/** The events are held back with the writes: `expired` of a key that these overwrite comes first. */
function runInPartition(view: KeyValueView, args: Args, lookup: OpcodeLookup): Reply {
  const staged = new StagedView(view, view);
  const held = view.events?.fork();
  const run = () => runAll(staged, args, lookup);
  const reply = staged.run(held === undefined ? run : () => held.recordAttempt(staged, run));
  staged.apply();
  if (held !== undefined) view.events?.append(held);
  return reply;
}

/** As `runInPartition`. */
function* inSteps(view: LastingView, args: Args, lookup: OpcodeLookup): Steps {
  const staged = new StagedView(view, view);
  staged.events = view.events?.fork();
  const reply = yield* staged.running(allInSteps(staged, args, lookup));
  if (reply instanceof MinikeyError) return () => reply;
  staged.passPagesOn();
  return ({ events }) => {
    staged.apply();
    if (staged.events !== undefined) events?.append(staged.events);
    return reply;
  };
}

/** As `runAll`. */
function* allInSteps(staged: StagedView, args: Args, lookup: OpcodeLookup): Work<Reply> {
  const commands = commandsToRun(staged, args, lookup);
  if (commands === undefined) return null;
  const replies = yield* eachInSteps(staged, commands, 0);
  return replies instanceof MinikeyError ? staged.giveUp(replies) : replies;
}

/** As `runEach`. */
function* eachInSteps(
  view: KeyValueView,
  commands: readonly BundledCommand[],
  earlierBytes: number,
): Work<Reply[] | MinikeyError> {
  const replies = new ExecReplies(earlierBytes);
  for (const { spec, args } of commands) {
    if (!replies.tryAdd(spec, yield* stepsOf(spec, view, args))) return tooLongReplies();
    yield;
  }
  return replies.list;
}

/** As `runInTransaction`. */
function* stepsOf(spec: CommandSpec, view: KeyValueView, args: Args): Work<Reply> {
  if (spec === SCRIPT_RUN) return yield* scriptSteps(view, args);
  if (spec.steps !== undefined) return yield* runInSteps(spec, view, args);
  if (!isLongRead(view, spec, args)) return runInTransaction(spec, view, args);
  const reply = yield* readLong(spec, view, args);
  return mayBeRefusedAtOnce(reply) ? runInTransaction(spec, view, args) : reply;
}

/** Each is valid during its visit. Throws `MinikeyError` for what `runAll` could not carry out. */
export function visitBundle(
  args: Args,
  lookup: OpcodeLookup,
  visit: (command: BundledCommand) => void,
): void {
  const reader = bundleOf(args);
  readWatched(reader);
  const own = new Args(EMPTY_BYTES);
  while (reader.remaining > 0) visit(readCommand(reader, own, lookup));
}

/** As `visitBundle`; each has arguments of its own. */
export function* commandsInBundle(args: Args, lookup: OpcodeLookup): Generator<BundledCommand> {
  const reader = bundleOf(args);
  readWatched(reader);
  while (reader.remaining > 0) yield readCommand(reader, new Args(EMPTY_BYTES), lookup);
}

/** The next one, into `args`. Throws `MinikeyError` when it could not be carried out. */
function readCommand(reader: ByteReader, args: Args, lookup: OpcodeLookup): BundledCommand {
  const spec = lookup(decodeCommandFrom(reader, args));
  if (spec === undefined || !hasPlace(spec)) throw reader.error("a command that has no place in it");
  checkPassedOn(spec, args);
  return { spec, args };
}

function hasPlace(spec: CommandSpec): boolean {
  if (listsKeys(spec)) return true;
  return (spec.run ?? spec.query) !== undefined && outsideTransactions(spec) === undefined;
}

function runVersion(view: KeyValueView, args: Args): Reply {
  const key = args.key(1);
  const entry = view.get(key);
  return entry === undefined ? (view.absenceOf?.(key) ?? [0, 0]) : entry.version;
}

// --- Table ---

const transaction = (name: string, opcode: number, lookup: OpcodeLookup): CommandSpec =>
  command({
    name,
    opcode,
    arity: -2,
    keys: { first: 2, last: -1, step: 1 },
    routing: "transaction",
    access: "write",
    eventual: refusedEventually(
      "MULTI",
      "replicas merge what it writes key by key, and others may see a part of it",
    ),
    needs: "transactions",
    group: "transactions",
    summary: "Carry commands out as one",
    internal: true,
    check: (args) => visitBundle(args, lookup, () => {}),
    run: (view, args) =>
      view instanceof StagedView ? runAll(view, args, lookup) : runInPartition(view, args, lookup),
  });

const stagedTransaction = (name: string, lookup: OpcodeLookup): CommandSpec => ({
  ...transaction(name, 0, lookup),
  isStaged: true,
  slices: (args) => inSlices(args, lookup),
});

/** `lookup`: in the table that these are a part of. */
export const transactCommands = (lookup: OpcodeLookup): readonly CommandSpec[] => [
  { ...transaction("TRANSACT", 223, lookup), steps: (view, args) => inSteps(view, args, lookup) },
  stagedTransaction("TRANSACT.HERE", lookup),
  // Each slice is checked as it is cut.
  { ...stagedTransaction("TRANSACT.LONG", lookup), isLong: true, check: undefined },
  command({
    name: "KEYVERSION",
    opcode: 224,
    arity: 2,
    keys: ONE_KEY,
    routing: "single",
    access: "read",
    eventual: refusedEventually("WATCH", "another replica may change the key at the same moment"),
    needs: "transactions",
    group: "transactions",
    summary: "Tell whether a key has changed",
    internal: true,
    run: runVersion,
  }),
];
