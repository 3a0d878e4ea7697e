/**
 * `XCLAIM` and `XAUTOCLAIM`, with which one consumer takes over what another has yet to acknowledge. Source: Redis 7.2,
 * `t_stream.c` (`xclaimCommand`, `xautoclaimCommand`).
 */
import { type EditableStream, type PendingEntry, plus, type Stream } from "../../../collections/stream.js";
import { ID_MIN, idText, largerId, parseId, type StreamId } from "../../../collections/stream-id.js";
import type { Consumer, Group, Pending } from "../../../collections/stream-layout.js";
import { MinikeyError } from "../../../core/errors.js";
import { type Int64, parseInt64 } from "../../../core/int64.js";
import { countUpTo, TREE_ITEMS_A_STEP, visitWhile, type Work } from "../../../core/work.js";
import { syntaxError } from "../../errors.js";
import type { Reply } from "../../reply.js";
import { isWord } from "../../spec.js";
import { stepwise } from "../../stepwise.js";
import type { Args, CommandSpec, LastingView, Run, Steps, Weigh } from "../../types.js";
import { collectionCommand } from "../command.js";
import { countArg, isOption } from "../count-args.js";
import { StreamEdit, spanArg } from "../open.js";
import { EntryReplies } from "./entry-replies.js";
import { boundArg, checkName, idArg, shownArg } from "./stream-args.js";
import { countInGroup, noGroup } from "./stream-pending.js";
import { PORTION_ENTRIES, Portion, weightOfPortion } from "./stream-portion.js";

const GROUP = 2;
const CONSUMER = 3;

// --- Taking over ---

interface ClaimTerms {
  /** Whose last delivery is more recent stays with its consumer. */
  readonly idleMsMin: number;
  readonly deliveredMs: number;
  /** As many deliveries as there are to have been from now on; undefined: one more, unless `onlyIds`. */
  readonly deliveries?: Int64 | undefined;
  /** JUSTID */
  readonly onlyIds: boolean;
  /** FORCE: also what no consumer has got. */
  readonly isForced?: boolean;
}

/** Of an entry that is in the stream. `old`: undefined when no consumer has it. */
function mayClaim(
  { idleMsMin, isForced = false }: ClaimTerms,
  old: Pending | undefined,
  nowMs: number,
): boolean {
  return old === undefined ? isForced : idleMsMin === 0 || nowMs - old.deliveredMs >= idleMsMin;
}

/** One consumer that takes over entries of its group. */
class Claim {
  readonly #edit: StreamEdit;
  readonly #before: Stream;
  readonly #stream: EditableStream;
  readonly #group: Group;
  readonly #consumer: Consumer;
  readonly #isNewConsumer: boolean;
  readonly #nowMs: number;
  readonly #terms: ClaimTerms;
  /** Of what is claimed, the one or the other. */
  readonly #ids: string[] = [];
  readonly #entries = new EntryReplies();
  /** Of what is claimed. */
  readonly portion = new Portion();

  constructor(edit: StreamEdit, before: Stream, group: Group, args: Args, nowMs: number, terms: ClaimTerms) {
    const name = spanArg(args, CONSUMER);
    this.#edit = edit;
    this.#before = before;
    this.#stream = edit.stream;
    this.#group = group;
    const known = before.consumer(group, name);
    this.#isNewConsumer = known === undefined;
    this.#consumer = known ?? edit.stream.createConsumer(group, name, nowMs);
    this.#nowMs = nowMs;
    this.#terms = terms;
  }

  /** Takes an entry over, if the terms allow it. Returns false when it is not in the stream any more: then nobody has it. */
  take(id: StreamId): boolean {
    const { deliveredMs, deliveries, onlyIds } = this.#terms;
    const old = this.#stream.pending(this.#group, id);
    const fields = this.#before.entry(id);
    if (fields === undefined) {
      if (old !== undefined) this.#stream.removePending(this.#group, id);
      return false;
    }
    if (!mayClaim(this.#terms, old, this.#nowMs)) return true;
    const before = old?.deliveries ?? 1;
    const pending = {
      consumer: this.#consumer.number,
      deliveredMs,
      deliveries: deliveries ?? (onlyIds ? before : plus(before, 1)),
    };
    this.#stream.putPending(this.#group, id, pending);
    if (onlyIds) this.#ids.push(idText(id));
    else this.#entries.add(id, fields);
    this.portion.add(onlyIds ? undefined : fields);
    return true;
  }

  get count(): number {
    return this.#ids.length + this.#entries.length;
  }

  /** Notes when the consumer was there. `replyOf`: makes the command's reply of what is claimed. */
  finish(args: Args, replyOf: (claimed: Reply) => Reply): Run {
    const nowMs = this.#nowMs;
    const activeMs = this.count > 0 ? nowMs : this.#consumer.activeMs;
    const consumer = { ...this.#consumer, seenMs: nowMs, activeMs };
    this.#stream.putConsumer(this.#group, spanArg(args, CONSUMER), consumer);
    return (view) => {
      if (this.#isNewConsumer) view.noteStreamEvent?.(args.key(1), "xgroup-createconsumer");
      this.#edit.save(view);
      return replyOf(this.#terms.onlyIds ? this.#ids : this.#entries.reply);
    };
  }
}

function openGroup(view: LastingView, args: Args) {
  const edit = new StreamEdit(view, args.key(1));
  const { before } = edit;
  const group = before?.group(spanArg(args, GROUP));
  if (before === undefined || group === undefined) throw noGroup(args);
  return { edit, before, group };
}

/** Argument i as an integer; `text` says what it is not. */
function integerOr(args: Args, i: number, text: string): Int64 {
  const value = parseInt64(args.bytes, args.start(i), args.end(i));
  if (value === undefined) throw new MinikeyError("NOT_AN_INTEGER", text);
  return value;
}

const idleArg = (args: Args, command: string): number =>
  Math.max(0, Number(integerOr(args, 4, `Invalid min-idle-time argument for ${command}`)));

// --- XCLAIM ---

interface ClaimAsked {
  readonly ids: readonly StreamId[];
  readonly terms: ClaimTerms;
  /** The group's last ID is this one at least. */
  readonly lastId: StreamId;
}

function parseClaim(args: Args, nowMs: number): ClaimAsked {
  const idleMsMin = idleArg(args, "XCLAIM");
  const ids: StreamId[] = [];
  let i = 5;
  for (; i < args.count; i += 1) {
    const id = parseId(spanArg(args, i));
    if (id === undefined) break;
    ids.push(id);
  }
  let wantedMs: Int64 = nowMs;
  let deliveries: Int64 | undefined;
  let lastId = ID_MIN;
  let onlyIds = false;
  let isForced = false;
  for (; i < args.count; i += 1) {
    const option = (word: string) => isOption(args, i, word);
    const value = () => {
      const name = args.text(i).toUpperCase();
      i += 1;
      return integerOr(args, i, `Invalid ${name} option argument for XCLAIM`);
    };
    if (isWord(args, i, "FORCE")) isForced = true;
    else if (isWord(args, i, "JUSTID")) onlyIds = true;
    else if (option("IDLE")) wantedMs = nowMs - Number(value());
    else if (option("TIME")) wantedMs = value();
    else if (option("RETRYCOUNT")) {
      const given = value();
      deliveries = given < 0 ? undefined : given;
    } else if (option("LASTID")) {
      i += 1;
      lastId = idArg(args, i);
    } else throw new MinikeyError("SYNTAX", `Unrecognized XCLAIM option '${shownArg(args, i)}'`);
  }
  // Clients may reckon with a clock of their own: what cannot be is now.
  const deliveredMs = wantedMs < 0 || wantedMs > nowMs ? nowMs : Number(wantedMs);
  return { ids, terms: { idleMsMin, deliveredMs, deliveries, onlyIds, isForced }, lastId };
}

/** XCLAIM has no cursor with which to give a part: it refuses, before the stream is changed. */
function* checkingSize(stream: Stream, group: Group, { ids, terms }: ClaimAsked, nowMs: number): Work {
  if (terms.onlyIds) return;
  const claimed = new Portion();
  const add = (i: number): void => {
    const fields = mayClaim(terms, stream.pending(group, ids[i]), nowMs) ? stream.entry(ids[i]) : undefined;
    if (fields === undefined) return;
    claimed.add(fields);
    claimed.checkWhole();
  };
  yield* countUpTo(ids.length, add, TREE_ITEMS_A_STEP);
}

function* claim(view: LastingView, args: Args): Steps {
  const { edit, before, group } = openGroup(view, args);
  const { nowMs } = view;
  const asked = parseClaim(args, nowMs);
  yield* checkingSize(before, group, asked, nowMs);
  const { ids, terms, lastId } = asked;
  edit.stream.putGroup(spanArg(args, GROUP), { ...group, lastId: largerId(group.lastId, lastId) });
  const taker = new Claim(edit, before, group, args, nowMs, terms);
  yield* countUpTo(ids.length, (i) => taker.take(ids[i]), TREE_ITEMS_A_STEP);
  return taker.finish(args, (claimed) => claimed);
}

// --- XAUTOCLAIM ---

const CLAIMED_DEFAULT = 100;
/** Entries looked at for each that may be claimed. */
const ATTEMPTS = 10;
const CLAIMED_MAX = 2 ** 59;
const COUNT_REFUSAL = "COUNT must be > 0";

function parseAutoClaim(args: Args) {
  const idleMsMin = idleArg(args, "XAUTOCLAIM");
  const first = boundArg(args, 5, "start");
  let countMax = CLAIMED_DEFAULT;
  let onlyIds = false;
  for (let i = 6; i < args.count; i += 1) {
    if (isOption(args, i, "COUNT")) {
      i += 1;
      countMax = countArg(args, i, 1, COUNT_REFUSAL);
      if (countMax >= CLAIMED_MAX) throw new MinikeyError("OUT_OF_RANGE", COUNT_REFUSAL);
    } else if (isWord(args, i, "JUSTID")) onlyIds = true;
    else throw syntaxError();
  }
  return { idleMsMin, first, countMax: Math.min(countMax, PORTION_ENTRIES), onlyIds };
}

function* claimIdle(view: LastingView, args: Args): Steps {
  const { idleMsMin, first, countMax, onlyIds } = parseAutoClaim(args);
  const { edit, before, group } = openGroup(view, args);
  const { nowMs } = view;
  const taker = new Claim(edit, before, group, args, nowMs, { idleMsMin, deliveredMs: nowMs, onlyIds });
  const deleted: Reply[] = [];
  let attempts = countMax * ATTEMPTS;
  let next = ID_MIN;
  const take = ({ id }: PendingEntry): boolean => {
    if (attempts === 0 || taker.portion.isFull || taker.count + deleted.length === countMax) {
      next = id;
      return false;
    }
    attempts -= 1;
    if (!taker.take(id)) deleted.push(idText(id));
    return true;
  };
  yield* visitWhile(before.pendingFrom(group, first), take, TREE_ITEMS_A_STEP);
  return taker.finish(args, (claimed) => [idText(next), claimed, deleted]);
}

const weighAutoClaim: Weigh = (view, args) =>
  weightOfPortion(parseAutoClaim(args).countMax, view && (() => countInGroup(view, args, "pending")));

// --- Table ---

const MAY_DIFFER = ["nondeterministic_output"];

export const STREAM_CLAIM_COMMANDS: readonly CommandSpec[] = [
  collectionCommand("stream", {
    name: "XCLAIM",
    opcode: 465,
    arity: -6,
    flags: "write fast",
    keyAccess: "RW update",
    tips: MAY_DIFFER,
    summary: "Take over entries that another consumer has yet to acknowledge",
    check: (args) => checkName(args, CONSUMER),
    ...stepwise((_view, args) => weightOfPortion(args.count, undefined), claim),
  }),
  collectionCommand("stream", {
    name: "XAUTOCLAIM",
    opcode: 466,
    arity: -6,
    flags: "write fast",
    keyAccess: "RW delete",
    tips: MAY_DIFFER,
    summary: "Take over entries that nobody has acknowledged for some time",
    check: (args) => {
      parseAutoClaim(args);
      checkName(args, CONSUMER);
    },
    ...stepwise(weighAutoClaim, claimIdle),
  }),
];
