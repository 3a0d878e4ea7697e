/**
 * Keeps what is sent in bulk from piling up before a connection, where heartbeats and clients' writes would wait behind it
 * (docs/adr/0050). After each round of bytes to a node, the next waits until the connection has drained.
 */
import type { NodeId } from "../../core/ids.js";
import type { Transport } from "../../ports/transport.js";

const ROUND_BYTES = 1024 * 1024;

interface Round {
  sentBytes: number;
  /** In the order in which they came. */
  readonly waiting: Map<unknown, () => void>;
}

export class BulkGate {
  readonly #transport: Pick<Transport, "drain">;
  readonly #roundBytes: number;
  readonly #rounds = new Map<NodeId, Round>();

  constructor(transport: Pick<Transport, "drain">, roundBytes = ROUND_BYTES) {
    this.#transport = transport;
    this.#roundBytes = roundBytes;
  }

  isOpen(node: NodeId): boolean {
    return this.#roundOf(node).sentBytes < this.#roundBytes;
  }

  /** At once, or in its turn. What waits under the same `name` is replaced, at its place. */
  whenOpen(node: NodeId, name: unknown, run: () => void): void {
    if (this.isOpen(node)) run();
    else this.#roundOf(node).waiting.set(name, run);
  }

  /** While it was open. */
  onSent(node: NodeId, sizeBytes: number): void {
    const round = this.#roundOf(node);
    round.sentBytes += sizeBytes;
    if (!this.isOpen(node) && this.#transport.drain(node, () => this.#open(node))) round.sentBytes = 0;
  }

  #open(node: NodeId): void {
    const round = this.#roundOf(node);
    round.sentBytes = 0;
    for (const [name, run] of round.waiting) {
      if (!this.isOpen(node)) return;
      round.waiting.delete(name);
      run();
    }
  }

  #roundOf(node: NodeId): Round {
    const known = this.#rounds.get(node);
    if (known !== undefined) return known;
    const round: Round = { sentBytes: 0, waiting: new Map() };
    this.#rounds.set(node, round);
    return round;
  }
}
