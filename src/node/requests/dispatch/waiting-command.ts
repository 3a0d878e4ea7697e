/** A client's command that waits for others of its context (protocol/context-order.ts), with arguments of its own. */

import { assert } from "../../../core/assert.js";
import type { CommandKind, ContextOrder, DeferredCommand } from "../../protocol/context-order.js";
import { type Slots } from "../../protocol/taken-slots.js";
import { slotsOf } from "./command-slots.js";
import type { CommandStarter } from "./command-starter.js";
import { mayOverlap, OverlappingReads } from "./overlapping-reads.js";
import { keepCommand, type PlacedCommand } from "./placed-command.js";
import type { ScriptCompany } from "./script-company.js";

export class WaitingCommand implements DeferredCommand {
  readonly kind: CommandKind;
  readonly slots: Slots;
  readonly sizeBytes: number;
  readonly #command: PlacedCommand;
  readonly #starter: CommandStarter;
  readonly #company: ScriptCompany;
  #mayBeScript: boolean | undefined;

  constructor(command: PlacedCommand, starter: CommandStarter, company: ScriptCompany) {
    this.#command = keepCommand(command);
    const { spec, args, kind } = this.#command;
    this.kind = kind;
    this.slots = slotsOf(spec, args);
    this.sizeBytes = args.bytes.length;
    this.#starter = starter;
    this.#company = company;
  }

  start(): void {
    this.#starter.startLater(this.#command);
  }

  waitForRoom(order: ContextOrder): boolean {
    const { window } = this.#starter;
    if (!window.mustWait(this.#command, order)) return false;
    window.enqueue(order);
    return true;
  }

  mayBeScript(last?: DeferredCommand): boolean {
    const beside = last instanceof WaitingCommand ? last.#command : undefined;
    this.#mayBeScript ??= this.#company.admits(this.#command, beside);
    return this.#mayBeScript && !this.#company.wouldOvertake(this.#command);
  }

  startAsScript(): void {
    this.#starter.startAsScript(this.#command);
  }

  mayOverlap(first: DeferredCommand): boolean {
    const isOnSameRoute = first instanceof WaitingCommand && first.#command.route === this.#command.route;
    return isOnSameRoute && mayOverlap(this.#command);
  }

  overlap(reads: readonly DeferredCommand[], order: ContextOrder): DeferredCommand {
    const commands = reads.map((read) => {
      assert(read instanceof WaitingCommand, "only a client's commands may overlap");
      return read.#command;
    });
    return new OverlappingReads(commands, order, this.#starter);
  }
}
