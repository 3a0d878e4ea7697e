/**
 * The weights of this node's writes to one partition, by the data of its replica here: a heavy write must begin an entry of the
 * log, where replicas can precompute it (docs/adr/0041).
 */

import { weightOfArguments } from "../../../commands/stepwise.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec, WeighedView } from "../../../commands/types.js";
import { BATCH_WEIGHT_MAX, goesByData, guessWeight, isBundle, weightOn } from "../../../commands/weight.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import { RESTORE_PUT } from "../../partition/restore-command.js";
import { RewrittenValues } from "./rewritten-values.js";
import type { WritePlaces } from "./write-places.js";

/** An entry rewrites about 2 MiB. */
const REWRITTEN_BYTES_A_WEIGHT = 2 * 1024;
/** A member is in both, so half as many share an entry. */
const SORTED_SET_TREES = 2;
/** Of the commands that weigh by their value, these answer it. */
const ANSWERING: ReadonlySet<string> = new Set(["GETEX", "GETDEL", "GETSET"]);

export class WriteWeights {
  readonly #places: Pick<WritePlaces, "given" | "isSettled">;
  readonly #localView: () => WeighedView | undefined;
  readonly #rewritten: RewrittenValues;
  /** The latest write that may make a large collection of others, or give a group a backlog. Until it is applied, the replica lacks that. */
  #lastHeavy = 0;
  #lastLong = 0;
  #replyBytes = 0;

  /** `localView`: undefined when there is no replica here that can be read. */
  constructor(places: Pick<WritePlaces, "given" | "isSettled">, localView: () => WeighedView | undefined) {
    this.#places = places;
    this.#localView = localView;
    this.#rewritten = new RewrittenValues(places, localView);
  }

  /** The latest write that is heavy by its arguments alone, whatever the data is. */
  get lastLong(): number {
    return this.#lastLong;
  }

  /** The size of the value that the write weighed last will answer; 0 where no replica here tells. */
  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** Of the write that is given its place next. */
  weigh(opcode: number, asked: Args): number {
    this.#replyBytes = 0;
    if (opcode === RESTORE_PUT.opcode) return BATCH_WEIGHT_MAX;
    if (opcode !== ONCE.opcode) return this.#weighCommand(COMMANDS.byOpcode(opcode), asked);
    const { spec, args } = unwrapped(asked);
    return this.#weighCommand(spec, args);
  }

  #weighCommand(spec: CommandSpec | undefined, args: Args): number {
    if (spec === undefined) return args.count;
    if (isLong(spec, args)) this.#lastLong = this.#places.given + 1;
    if (goesByData(spec)) return this.#weighOnData(spec, args);
    const weight = weightOfArguments(spec, args);
    if (spec.group === "sorted-set") return SORTED_SET_TREES * weight;
    const valueBytes = this.#rewritten.sizeOf(spec, args);
    if (valueBytes > 0 && ANSWERING.has(spec.name) && this.#localView() !== undefined)
      this.#replyBytes = valueBytes;
    return weight + Math.floor(valueBytes / REWRITTEN_BYTES_A_WEIGHT);
  }

  #weighOnData(spec: CommandSpec, args: Args): number {
    const view = this.#places.isSettled(this.#lastHeavy) ? this.#localView() : undefined;
    const weight = weightOn(view, spec, args);
    const mayMakeCollection = spec.routing === "transaction" && weight > BATCH_WEIGHT_MAX;
    if ((view !== undefined && mayMakeCollection) || spec.name === "XGROUP")
      this.#lastHeavy = this.#places.given + 1;
    return weight;
  }
}

/** A transaction has its commands in one argument, and no more of theirs than bytes. */
function isLong(spec: CommandSpec, args: Args): boolean {
  if (weightOfArguments(spec, args) > BATCH_WEIGHT_MAX) return true;
  return isBundle(spec) && args.bytesUsed > BATCH_WEIGHT_MAX && guessWeight(spec, args) > BATCH_WEIGHT_MAX;
}
