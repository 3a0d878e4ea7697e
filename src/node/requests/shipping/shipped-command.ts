/**
 * A shipment as the one command that its receiver carries out: each of its commands on a view of its own, one after the other.
 * The reply is the receipt.
 *
 * Only what is quick and small is done for others. At anything else the whole shipment is declined, and has written nothing.
 */
import { refusedEventually } from "../../../commands/eventual.js";
import type { Reply } from "../../../commands/reply.js";
import { replyBytesOf } from "../../../commands/reply-encoding.js";
import { type ScriptRun, type Scripts, TooLongForTurn } from "../../../commands/script-runner.js";
import { command, numberArg } from "../../../commands/spec.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import { StagedView, type StagingTerms } from "../../../commands/transactions/staged-view.js";
import { runInTransaction } from "../../../commands/transactions/transact.js";
import type { Args, CommandSpec, KeyValueView } from "../../../commands/types.js";
import { TURN_WEIGHT_MAX, weightOn } from "../../../commands/weight.js";
import { assert } from "../../../core/assert.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import { type Cargo, encodeReceipt, type Receipt, unpackCargo } from "./frames.js";

export interface ShippedCommandParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  /** The cluster's time. */
  readonly nowMs: () => number;
  readonly scripts?: Scripts | undefined;
  readonly pubsub: Pick<ScriptRun, "receiverCount">;
}

/** A receipt goes into the log. */
const RECEIPT_BYTES_MAX = 256 * 1024;
/** What each item of a reply is taken to need there. */
const ITEM_BYTES = 4;
/** After so long no further command or script is begun. */
const WORK_MS_MAX = 20;

export const declined = (): MinikeyError => new MinikeyError("OVERLOADED", "the shipment is declined");

/** Thrown through all commands and scripts. */
class Decline extends Error {}

function decline(): never {
  throw new Decline();
}

const areAscendingBelow = (numbers: readonly number[], end: number): boolean =>
  numbers.every((number, i) => number < (numbers.at(i + 1) ?? end));

/** `SHIPPED cargo key [key …]`; in no table, so no client can send it. */
export const shippedCommand = (parts: ShippedCommandParts): CommandSpec =>
  command({
    name: "SHIPPED",
    arity: -3,
    keys: { first: 2, last: -1, step: 1 },
    routing: "transaction",
    isStaged: true,
    access: "write",
    eventual: refusedEventually("SHIPPED", "it is a transaction"),
    needs: "transactions",
    group: "transactions",
    summary: "Carry transactions out for another node",
    internal: true,
    run(view, args) {
      assert(view instanceof StagedView, "a shipment runs on a staged view");
      // The receipt is committed with the writes of this key.
      view.get(args.key(2));
      try {
        return new ShipmentTry(parts, view, unpackCargo(args)).run();
      } catch (error) {
        const isDeclined = error instanceof Decline || error instanceof TooLongForTurn;
        if (isDeclined || error instanceof MinikeyError) return view.giveUp(declined());
        throw error;
      }
    },
  });

class ShipmentTry {
  readonly #parts: ShippedCommandParts;
  readonly #view: StagedView;
  readonly #cargo: Cargo;
  readonly #terms: StagingTerms;
  readonly #untilMs: number;
  readonly #publications: Receipt["publications"][number][] = [];
  #weight = 0;
  #replyBytes = 0;

  constructor(parts: ShippedCommandParts, view: StagedView, cargo: Cargo) {
    this.#parts = parts;
    this.#view = view;
    this.#cargo = cargo;
    this.#untilMs = parts.clock.monotonicMs() + WORK_MS_MAX;
    this.#terms = {
      nowMs: view.nowMs,
      valueBytesMax: cargo.valueBytesMax,
      scripts: { carryOut: (run, on, args) => this.#runScript(run, on, args), steps: decline },
      listings: { answer: decline },
    };
  }

  run(): Reply {
    const replies = this.#cargo.commands.map((one) => this.#runCommand(one));
    // Behind its reads: a later write to what it has read fails its commit.
    if (this.#parts.nowMs() > this.#cargo.latestMs) decline();
    const receipt = encodeReceipt({
      replies,
      publications: this.#publications,
      keys: this.#view.touchedKeys,
    });
    return receipt.end > RECEIPT_BYTES_MAX ? decline() : receipt;
  }

  #runCommand({ spec, args }: BundledCommand): Reply {
    const view = new StagedView(this.#terms, this.#view);
    this.#weight += weightOn(view, spec, args);
    if (this.#weight > TURN_WEIGHT_MAX || this.#isLate) decline();
    const reply = view.run(() => runInTransaction(spec, view, args));
    this.#replyBytes += replyBytesOf(reply, ITEM_BYTES);
    if (this.#replyBytes > RECEIPT_BYTES_MAX) decline();
    view.apply();
    return reply;
  }

  get #isLate(): boolean {
    return this.#parts.clock.monotonicMs() > this.#untilMs;
  }

  /** `number`: as the sender counts its runs. */
  #runScript(number: number, view: KeyValueView, args: Args): Reply {
    const { scripts } = this.#parts;
    const run = this.#cargo.runs.get(number);
    if (run === undefined || scripts?.isReady !== true || !scripts.has(run.name) || this.#isLate) decline();
    if (!areAscendingBelow(run.emptyKeys, numberArg(args, 2) + run.emptyKeys.length)) decline();
    const own = scripts.begin({
      ...run,
      refusal: () => undefined,
      onTry: () => {},
      onRefused: () => {},
      hasSelected: decline,
      receiverCount: (kind, channel) => this.#parts.pubsub.receiverCount(kind, channel),
    });
    try {
      return scripts.carryOut(own, view, args);
    } finally {
      for (const publication of scripts.end(own)) this.#publications.push({ ...publication, run: number });
    }
  }
}
