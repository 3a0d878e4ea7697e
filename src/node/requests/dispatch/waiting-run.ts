/**
 * Commands of an eventual keyspace that wait on one connection, and start together (docs/adr/0047). Reads and writes that need
 * other nodes would else take turns, a round each.
 */
import { keyArguments } from "../../../commands/key-positions.js";
import type { CommandKind, ContextOrder, DeferredCommand } from "../../protocol/context-order.js";
import { keepCommand, type PlacedCommand } from "./placed-command.js";

const KEYS_MAX = 1_024;
const SIZE_BYTES_MAX = 1024 * 1024;

/** Whoever carries runs out. */
export interface Runner {
  /** Of a command that may name several keys: whether it can go as one for each partition. */
  mayGoInParts(command: PlacedCommand): boolean;
  /** Of the values that an `MGET` finds on this node: they are kept until its other partitions have answered. */
  gatheredBytes(command: PlacedCommand): number;
  /** Answers the sinks of the commands, and then calls `onEnd`. */
  startRun(commands: readonly PlacedCommand[], order: ContextOrder, onEnd: () => void): void;
}

/** Not a numbered write, which the node that is asked remembers. */
export function mayJoinRun(command: PlacedCommand, runner: Runner): boolean {
  const { spec, args, route } = command;
  if (route.eventual === undefined) return false;
  if (spec.keys.first !== 1 || spec.keysInside !== undefined) return false;
  if (spec.run === undefined || args.bytesUsed > SIZE_BYTES_MAX) return false;
  return spec.keys.last === 1 ? spec.routing === "single" : runner.mayGoInParts(command);
}

/**
 * One for another node, or a read that waits for such. Reads that wait only for their like go on as these are answered
 * (eventual/commands/read-windows.ts).
 */
export const beginsRun = ({ kind }: PlacedCommand, order: ContextOrder): boolean =>
  kind === "wide-write" || kind === "alone" || kind === (order.hasWideReads ? "read" : "wide-read");

export class WaitingRun implements DeferredCommand {
  readonly kind: CommandKind = "alone";
  /** It grows, and so has its arguments kept by itself. */
  readonly sizeBytes = 0;
  readonly #order: ContextOrder;
  readonly #runner: Runner;
  readonly #commands: PlacedCommand[] = [];
  #keys = 0;
  #keptBytes = 0;
  #gatheredBytes = 0;

  constructor(order: ContextOrder, runner: Runner) {
    this.#order = order;
    this.#runner = runner;
  }

  get hasRoom(): boolean {
    return this.#keys < KEYS_MAX && this.#keptBytes + this.#gatheredBytes < SIZE_BYTES_MAX;
  }

  add(command: PlacedCommand): void {
    const kept = keepCommand(command);
    this.#commands.push(kept);
    this.#keys += keyArguments(kept.spec.keys, kept.args).length;
    this.#keptBytes += kept.args.bytes.length;
    this.#gatheredBytes += this.#runner.gatheredBytes(kept);
    this.#order.keep(kept.args.bytes.length);
  }

  start(): void {
    this.#runner.startRun(this.#commands, this.#order, () => {
      this.#order.letGo(this.#keptBytes);
      this.#order.finish(this.kind);
    });
  }
}
