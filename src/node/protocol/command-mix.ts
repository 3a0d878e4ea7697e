/**
 * Whether a connection keeps switching between plain commands and those that have no place among them: transactions, and reads of
 * several keys among writes. Each switch costs it a round, so then all its commands had better share commits (docs/adr/0032).
 *
 * A leaky bucket: a switch among many commands under way adds to it, and each command takes one out.
 */
import type { Clock } from "../../ports/clock.js";
import type { CommandKind } from "./context-order.js";

export interface MixRules {
  /** With fewer commands under way a switch counts for nothing: there is little to share a commit with. */
  readonly underWayMin: number;
  /** That the bucket must hold. It has room for four times as many. */
  readonly switchesMin: number;
}

export const MIX_RULES: MixRules = { underWayMin: 32, switchesMin: 4 };

/** About so many plain commands are dearer in a shared commit by what one switch costs. */
const COMMANDS_A_SWITCH = 64;
/** So many in a row that come with nothing under way: the client awaits each answer. */
const ALONE_MAX = 2;
/** A burst that begins so long after the last switch is of another load. */
const IDLE_MS = 1_000;

export class CommandMix {
  isMixed = false;
  #level = 0;
  /** Since the last switch. */
  #plain: "none" | "reads" | "writes" = "none";
  #aloneInARow = 0;
  #switchedMs = 0;

  /** Of each command as it comes. `underWay`: those before it that are not answered. */
  note(kind: CommandKind, underWay: number, rules: MixRules, clock: Pick<Clock, "monotonicMs">): void {
    if (this.#noteKind(kind) && underWay >= rules.underWayMin) {
      this.#level += COMMANDS_A_SWITCH;
      this.#switchedMs = clock.monotonicMs();
    }
    if (this.#level === 0) return;
    this.#aloneInARow = underWay === 0 ? this.#aloneInARow + 1 : 0;
    const wasIdle = underWay === 0 && clock.monotonicMs() - this.#switchedMs > IDLE_MS;
    const levelMin = rules.switchesMin * COMMANDS_A_SWITCH;
    this.#level = wasIdle || this.#aloneInARow >= ALONE_MAX ? 0 : Math.min(this.#level - 1, 4 * levelMin);
    this.isMixed = this.#level >= levelMin;
  }

  /** A command could not share a commit. */
  reset(): void {
    this.#level = 0;
    this.isMixed = false;
  }

  /** True for a switch. */
  #noteKind(kind: CommandKind): boolean {
    if (kind === "read" || kind === "write") {
      if (this.#plain !== "writes") this.#plain = kind === "read" ? "reads" : "writes";
      return false;
    }
    const isTransaction = kind === "script" || kind === "slots-write";
    const isSwitch = isTransaction
      ? this.#plain !== "none"
      : kind === "slots-read" && this.#plain === "writes";
    if (isSwitch) this.#plain = "none";
    return isSwitch;
  }
}
