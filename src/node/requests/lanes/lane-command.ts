/** A command in a lane (lane.ts), with arguments of its own. It is the sink of whoever carries it out for the lane. */
import type { Reply } from "../../../commands/reply.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { weightOn } from "../../../commands/weight.js";
import { pooledCopy } from "../../../core/bytes.js";
import type { Stretch } from "../../../core/earlier-requests.js";
import { mayBeLogged } from "../../partition/logged-read.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { releasing } from "../../protocol/pending.js";
import type { MovedCommand } from "../moved-commands.js";
import { searchesDocument } from "./short-reads.js";

/** A read has a guarantee, a write a level. */
export interface Asked extends Omit<MovedCommand, "place"> {
  readonly context: RequestContext;
}

/** A heavier command may have to begin an entry of the log (docs/adr/0041). */
const WEIGHT_MAX = 64;

export class LaneCommand implements ReplySink {
  readonly asked: Asked;
  readonly args: Args;
  /** Undefined for a write. */
  readonly read: CommandSpec | undefined;
  /** As commands/weight.ts has it, at most. */
  readonly weight: number;
  /** Whether it may be part of a run. */
  mayJoin: boolean;
  /** Of one that has to wait in the lane, by the partition's `RequestClock`. */
  deadlineMs = 0;
  readonly #order: ContextOrder;
  readonly #stretch: Stretch;
  readonly #onReply: (command: LaneCommand, reply: Reply) => void;

  constructor(asked: Asked, order: ContextOrder, onReply: (command: LaneCommand, reply: Reply) => void) {
    const { opcode, level, guarantee, sink } = asked;
    this.asked = asked;
    this.args = copyArgs(asked.args, pooledCopy);
    this.read = level === undefined ? COMMANDS.byOpcode(opcode) : undefined;
    this.weight = weightOf(opcode, this.args);
    const isUsual =
      this.read === undefined
        ? level === "majority" && sink.onOverdue === undefined
        : guarantee === "linearizable" && mayBeLogged(this.read) && !searchesDocument(this.read, this.args);
    this.mayJoin = isUsual && this.weight <= WEIGHT_MAX;
    this.#order = order;
    this.#stretch = order.inLanes.begin();
    this.#onReply = onReply;
    order.keep(this.args.bytes.length);
  }

  get owner(): object {
    return this.asked.context;
  }

  onReply(reply: Reply): void {
    this.#onReply(this, reply);
  }

  /** It is answered, or has its place among the writes of the partition. */
  leave(): void {
    this.#order.letGo(this.args.bytes.length);
    this.#order.inLanes.end(this.#stretch);
  }

  /** For other partitions. */
  moved(place: number): MovedCommand {
    return { ...this.asked, place, args: this.args, sink: releasing(this.asked.sink, () => this.leave()) };
  }
}

function weightOf(opcode: number, asked: Args): number {
  const { spec, args } =
    opcode === ONCE.opcode ? unwrapped(asked) : { spec: COMMANDS.byOpcode(opcode), args: asked };
  return weightOn(undefined, spec, args);
}
