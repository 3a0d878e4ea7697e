/**
 * Commands of an eventual keyspace that wait on one connection, and start together (docs/adr/0047). Reads and writes that other
 * nodes carry out would else take turns, a round each.
 */
import type { CommandKind, ContextOrder, DeferredCommand } from "../../protocol/context-order.js";
import { keepCommand, type PlacedCommand } from "./placed-command.js";

const COMMANDS_MAX = 1_024;
const SIZE_BYTES_MAX = 1024 * 1024;

/** Whoever carries runs out. */
export interface Runner {
  /** Answers the sinks of the commands, and then calls `onEnd`. */
  startRun(commands: readonly PlacedCommand[], onEnd: () => void): void;
}

/** Of one key, at level `one`. Not a numbered write, which the node that is asked remembers. */
export function mayJoinRun({ spec, args, route: { eventual } }: PlacedCommand): boolean {
  if (eventual === undefined || eventual[spec.access === "read" ? "read" : "write"] !== "one") return false;
  const isOfOneKey = spec.keys.first === 1 && spec.keys.last === 1 && spec.keysInside === undefined;
  return (
    isOfOneKey && spec.routing === "single" && spec.run !== undefined && args.bytesUsed <= SIZE_BYTES_MAX
  );
}

/** One for another node. Reads that wait only for their like go on as these are answered (eventual/commands/read-windows.ts). */
export const beginsRun = ({ kind }: PlacedCommand, order: ContextOrder): boolean =>
  kind === "wide-write" || (kind === "wide-read" && !order.hasWideReads);

export class WaitingRun implements DeferredCommand {
  readonly kind: CommandKind = "alone";
  /** It grows, and so has its arguments kept by itself. */
  readonly sizeBytes = 0;
  readonly #order: ContextOrder;
  readonly #runner: Runner;
  readonly #commands: PlacedCommand[] = [];
  #keptBytes = 0;

  constructor(order: ContextOrder, runner: Runner) {
    this.#order = order;
    this.#runner = runner;
  }

  get hasRoom(): boolean {
    return this.#commands.length < COMMANDS_MAX && this.#keptBytes < SIZE_BYTES_MAX;
  }

  add(command: PlacedCommand): void {
    const kept = keepCommand(command);
    this.#commands.push(kept);
    this.#keptBytes += kept.args.bytes.length;
    this.#order.keep(kept.args.bytes.length);
  }

  start(): void {
    this.#runner.startRun(this.#commands, () => {
      this.#order.letGo(this.#keptBytes);
      this.#order.finish(this.kind);
    });
  }
}
