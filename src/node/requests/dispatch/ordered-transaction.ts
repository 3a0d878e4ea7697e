/** A transaction in the order of its connection: it has its place there, and those behind it go on once it is committed. */
import type { Reply } from "../../../commands/reply.js";
import { type Args, type CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Route } from "../../cluster/router.js";
import { numberedWriteOf } from "../../partition/node-commands.js";
import type { NumberedWrite } from "../../partition/numbered-write.js";
import type { Claim, ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { asErrorOfRead } from "../../protocol/refusal.js";
import type { TransactionPlace } from "../../protocol/transaction-place.js";
import type { EarlierCommands } from "../earlier-commands.js";
import type { AskedTransaction } from "../transactions/command-transaction.js";
import { isNumbered, type PlacedCommand, withoutNumber } from "./placed-command.js";

export class OrderedTransaction implements AskedTransaction {
  readonly spec: CommandSpec;
  readonly args: Args;
  readonly route: Route;
  readonly place: TransactionPlace;
  readonly numbered: NumberedWrite | undefined;
  readonly context: RequestContext;
  readonly #order: ContextOrder;
  readonly #earlier: EarlierCommands;
  readonly #claim: Claim | undefined;
  readonly #sink: ReplySink;
  #isWaitedFor = true;

  /** The command's arguments stay as they are. `claim`: undefined for one that counts as a script. */
  constructor(command: PlacedCommand, order: ContextOrder, earlier: EarlierCommands, claim?: Claim) {
    const { route, context, sink } = command;
    const { spec, args } = withoutNumber(command);
    this.spec = spec;
    this.args = args;
    this.numbered = isNumbered(command) ? numberedWriteOf(command.args) : undefined;
    this.route = route;
    this.place = order.newTransactionPlace();
    this.context = context;
    this.#order = order;
    this.#earlier = earlier;
    this.#claim = claim;
    this.#sink = sink;
    order.keep(this.args.bytesUsed);
  }

  onCommitted(): void {
    this.#letOthersGoOn();
  }

  onReply(reply: Reply): void {
    this.#order.letGo(this.args.bytesUsed);
    const isFailedRead = this.spec.access === "read" && reply instanceof MinikeyError;
    this.#sink.onReply(isFailedRead ? asErrorOfRead(reply) : reply);
    this.#letOthersGoOn();
  }

  #letOthersGoOn(): void {
    if (!this.#isWaitedFor) return;
    this.#isWaitedFor = false;
    this.#earlier.noteTransaction(this.#order);
    this.place.end();
    if (this.#claim === undefined) this.#order.finish("script");
    else this.#order.release(this.#claim);
  }
}
