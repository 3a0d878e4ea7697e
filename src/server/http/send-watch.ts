/** Finds a client that has stopped reading: what waits for it takes room that others need (`bodies/body.ts`). */
import type { Socket } from "node:net";

/** As nginx's `send_timeout`. */
const UNREAD_MS_MAX = 60_000;

interface Handle {
  readonly writeQueueSize?: number;
  /** Of TLS: that of TCP. */
  readonly _parent?: Handle | null;
}

/** Of one long write, only the handle of TCP knows how much has left. */
function queuedBytesOf(socket: Socket): number {
  const handle = (socket as Socket & { _handle?: Handle | null })._handle;
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
}

export class SendWatch {
  #sentBytes = -1;
  #queuedBytes = 0;
  #movedMs = 0;

  /** From time to time. */
  isStalled(socket: Socket, nowMs: number): boolean {
    const sentBytes = socket.writableLength === 0 ? -1 : socket.bytesWritten - socket.writableLength;
    const queuedBytes = queuedBytesOf(socket);
    if (sentBytes === -1 || sentBytes !== this.#sentBytes || queuedBytes !== this.#queuedBytes)
      this.#movedMs = nowMs;
    this.#sentBytes = sentBytes;
    this.#queuedBytes = queuedBytes;
    return nowMs - this.#movedMs >= UNREAD_MS_MAX;
  }
}
