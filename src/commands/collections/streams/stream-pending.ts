/** `XPENDING`: what consumers have got and have yet to acknowledge. Source: Redis 7.2, `t_stream.c` (`xpendingCommand`). */
import type { Named, Stream } from "../../../collections/stream.js";
import { ID_MIN, idText, type StreamId } from "../../../collections/stream-id.js";
import type { Consumer, Group } from "../../../collections/stream-layout.js";
import { MinikeyError } from "../../../core/errors.js";
import { mapping, TREE_ITEMS_A_STEP } from "../../../core/work.js";
import { syntaxError } from "../../errors.js";
import { NO_LIST } from "../../reply.js";
import { isWord, numberArg } from "../../spec.js";
import { ITEM_WEIGHT, stepwise } from "../../stepwise.js";
import type { Args, CommandSpec, LastingView, Steps, Weigh, WeighedView } from "../../types.js";
import { collectionCommand } from "../command.js";
import { readStream, spanArg, spanReply } from "../open.js";
import { listingPending } from "./pending-replies.js";
import { boundArg, shownArg } from "./stream-args.js";

const GROUP = 2;

/** Of a command `… key group …`. */
export function noGroup(args: Args): MinikeyError {
  const [key, group] = [shownArg(args, 1), shownArg(args, GROUP)];
  return new MinikeyError("NO_GROUP", `No such key '${key}' or consumer group '${group}'`);
}

interface PendingAsked {
  readonly first: StreamId;
  readonly last: StreamId;
  readonly countMax: number;
  readonly idleMsMin: number;
  /** The argument with a consumer's name; 0 for all. */
  readonly consumerAt: number;
}

/** Undefined for `key group` alone. */
function parsePending(args: Args): PendingAsked | undefined {
  if (args.count === 3) return undefined;
  if (args.count < 6 || args.count > 9) throw syntaxError();
  const hasIdle = isWord(args, 3, "IDLE");
  const idleMsMin = hasIdle ? numberArg(args, 4) : 0;
  if (hasIdle && args.count < 8) throw syntaxError();
  const from = hasIdle ? 5 : 3;
  const countMax = Math.max(0, numberArg(args, from + 2));
  return {
    first: boundArg(args, from, "start"),
    last: boundArg(args, from + 1, "end"),
    countMax,
    idleMsMin,
    consumerAt: from + 3 < args.count ? from + 3 : 0,
  };
}

function* summary(stream: Stream, group: Group): Steps {
  const last = stream.lastPending(group);
  if (last === undefined) return () => [0, null, null, NO_LIST];
  let first = last;
  for (const { id } of stream.pendingFrom(group, ID_MIN)) {
    first = id;
    break;
  }
  const count = ({ name, value }: Named<Consumer>) => [
    spanReply(name),
    String(stream.pendingCount(group, value)),
  ];
  const counts = yield* mapping(stream.consumers(group), count, TREE_ITEMS_A_STEP);
  const consumers = counts.filter(([, pending]) => pending !== "0");
  return () => [stream.pendingCount(group), idText(first), idText(last), consumers];
}

function* listPending(view: LastingView, args: Args): Steps {
  const asked = parsePending(args);
  const stream = readStream(view, args.key(1));
  const group = stream?.group(spanArg(args, GROUP));
  if (stream === undefined || group === undefined) throw noGroup(args);
  if (asked === undefined) return yield* summary(stream, group);
  const { first, last, countMax, idleMsMin, consumerAt } = asked;
  const consumer = consumerAt === 0 ? undefined : stream.consumer(group, spanArg(args, consumerAt));
  if (countMax === 0 || (consumerAt > 0 && consumer === undefined)) return () => [];
  const { nowMs } = view;
  const rows = yield* listingPending(stream, group, {
    consumer,
    first,
    last,
    countMax,
    deliveredMsMax: idleMsMin === 0 ? Number.POSITIVE_INFINITY : nowMs - idleMsMin,
    showsOwners: true,
    timeOf: ({ deliveredMs }) => Math.max(0, nowMs - deliveredMs),
  });
  return () => rows;
}

/** Of the group of a command `… key group …`; 0 when there is none. */
export function countInGroup(view: WeighedView, args: Args, what: "pending" | "consumer"): number {
  const stream = readStream(view, args.key(1));
  const group = stream?.group(spanArg(args, GROUP));
  if (stream === undefined || group === undefined) return 0;
  return what === "pending" ? stream.pendingCount(group) : stream.consumerCount(group);
}

/** With `IDLE` it may have to pass all. One consumer's entries are each searched for. */
const weighPending: Weigh = (view, args) => {
  const count = (what: "pending" | "consumer"): number =>
    view === undefined ? Number.POSITIVE_INFINITY : countInGroup(view, args, what);
  const asked = parsePending(args);
  if (asked === undefined) return ITEM_WEIGHT.delivered * count("consumer");
  const passedMax = asked.idleMsMin > 0 ? Number.POSITIVE_INFINITY : asked.countMax;
  const passed = passedMax > TREE_ITEMS_A_STEP ? Math.min(passedMax, count("pending")) : passedMax;
  return passed * (asked.consumerAt === 0 ? ITEM_WEIGHT.combined : ITEM_WEIGHT.edited);
};

export const XPENDING: CommandSpec = collectionCommand("stream", {
  name: "XPENDING",
  opcode: 464,
  arity: -3,
  flags: "readonly",
  keyAccess: "RO access",
  tips: ["nondeterministic_output"],
  summary: "Tell what consumers of a group have yet to acknowledge",
  check: (args) => {
    parsePending(args);
  },
  ...stepwise(weighPending, listPending),
});
