/**
 * Who has which latches, and who waits for them: a line for each key. A request is granted when it is the first in all of its
 * lines. All lines have the order in which requests came, so no two wait for each other.
 */
import type { Key } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";

interface Request {
  readonly node: NodeId;
  readonly id: number;
  readonly keys: ReadonlySet<Key>;
  readonly lengthMs: number;
  /** Of one that is granted: it ends by itself. */
  cancelExpiry: CancelTimer | undefined;
}

/** A node that hangs holds the others up for so long, unless it has asked for more. */
export const LATCH_MS = 1_000;

export class LatchTable {
  readonly #clock: Pick<Clock, "after">;
  readonly #grant: (node: NodeId, id: number, hasWaited: boolean) => void;
  /** By node and id. */
  readonly #requests = new Map<string, Request>();
  readonly #lines = new Map<Key, Request[]>();

  constructor(clock: Pick<Clock, "after">, grant: (node: NodeId, id: number, hasWaited: boolean) => void) {
    this.#clock = clock;
    this.#grant = grant;
  }

  request(node: NodeId, id: number, keys: readonly Key[], lengthMs = LATCH_MS): void {
    this.release(node, id);
    const request: Request = { node, id, keys: new Set(keys), lengthMs, cancelExpiry: undefined };
    this.#requests.set(`${node} ${id}`, request);
    for (const key of request.keys) {
      const line = this.#lines.get(key);
      if (line === undefined) this.#lines.set(key, [request]);
      else line.push(request);
    }
    this.#grantIfFirst(request, false);
  }

  /** Also of one that is not granted yet, or not known any more. */
  release(node: NodeId, id: number): void {
    const request = this.#requests.get(`${node} ${id}`);
    if (request === undefined) return;
    this.#requests.delete(`${node} ${id}`);
    request.cancelExpiry?.();
    const next = new Set<Request>();
    for (const key of request.keys) {
      const line = (this.#lines.get(key) ?? []).filter((other) => other !== request);
      if (line.length === 0) this.#lines.delete(key);
      else {
        this.#lines.set(key, line);
        next.add(line[0]);
      }
    }
    for (const other of next) this.#grantIfFirst(other, true);
  }

  /** The node is gone. */
  releaseAllOf(gone: NodeId): void {
    for (const { node, id } of this.#requests.values()) if (node === gone) this.release(node, id);
  }

  #grantIfFirst(request: Request, hasWaited: boolean): void {
    if (request.cancelExpiry !== undefined) return;
    for (const key of request.keys) if (this.#lines.get(key)?.[0] !== request) return;
    const { node, id, lengthMs } = request;
    request.cancelExpiry = this.#clock.after(lengthMs, () => this.release(node, id));
    this.#grant(node, id, hasWaited);
  }
}
