/**
 * The weights of this node's writes to one partition, by the data of its replica here: a heavy write must begin an entry of the
 * log, where replicas can precompute it (docs/adr/0041).
 */
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec, WeighedView } from "../../../commands/types.js";
import { BATCH_WEIGHT_MAX, goesByData, weightOn } from "../../../commands/weight.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import type { WritePlaces } from "./write-places.js";

export class WriteWeights {
  readonly #places: Pick<WritePlaces, "given" | "isSettled">;
  readonly #localView: () => WeighedView | undefined;
  /** The latest write that may make a large collection of others, or give a group a backlog. Until it is applied, the replica lacks that. */
  #lastHeavy = 0;

  /** `localView`: undefined when there is no replica here that can be read. */
  constructor(places: Pick<WritePlaces, "given" | "isSettled">, localView: () => WeighedView | undefined) {
    this.#places = places;
    this.#localView = localView;
  }

  /** Of the write that is given its place next. */
  weigh(opcode: number, asked: Args): number {
    const outer = COMMANDS.byOpcode(opcode);
    if (opcode !== ONCE.opcode)
      return outer && goesByData(outer) ? this.#weighOnData(outer, asked) : asked.count;
    const { spec, args } = unwrapped(asked);
    return spec && goesByData(spec) ? this.#weighOnData(spec, args) : args.count;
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
