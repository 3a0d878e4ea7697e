/** When the server stops: a long reply ends only as its client reads, and one that does not would keep the server waiting. */
import type { CancelTimer, Clock } from "../../ports/clock.js";

interface Reader {
  readonly isInLongReply: boolean;
  readonly socket: { readonly writableLength: number };
  /** Not taken yet. */
  readonly outputBytes: number;
  close(): void;
}

const LOOK_MS = 3_000;

/** Closes those that have taken nothing of a long reply between two looks, until it is cancelled. */
export function closeStalledReaders(
  connections: ReadonlyMap<number, Reader>,
  clock: Pick<Clock, "every">,
): CancelTimer {
  const unsentBytes = new WeakMap<Reader, number>();
  const look = (): void => {
    for (const connection of connections.values()) {
      const waitsForClient = connection.isInLongReply && connection.socket.writableLength > 0;
      if (waitsForClient && unsentBytes.get(connection) === connection.outputBytes) connection.close();
      else unsentBytes.set(connection, connection.outputBytes);
    }
  };
  look();
  return clock.every(LOOK_MS, look);
}
