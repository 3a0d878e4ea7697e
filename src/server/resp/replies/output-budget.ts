/**
 * A limit for what all clients of a server have not taken. Beyond it those with most are to go, as with Redis's
 * `maxmemory-clients`.
 *
 * A socket does not tell how much its client has taken, but when it is asked. So what is added is counted, and all clients are
 * asked only when that could have filled the room there was.
 */
import type { Bytes } from "../../../core/bytes.js";

/** Near the limit they are asked whenever this part of it was added. */
const ROOM_PART_MIN = 1 / 16;

export class OutputBudget {
  readonly bytesMax: number;
  #roomBytes: number;
  /** How many sockets have each message whose bytes are shared. */
  readonly #holders = new Map<Bytes, number>();
  /** What these count beyond their size, as each client counts all of it. */
  #repeatedBytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
    this.#roomBytes = bytesMax;
  }

  /** So much more is unsent. */
  add(sizeBytes: number): void {
    this.#roomBytes -= sizeBytes;
  }

  /** A socket is given bytes that others may have, too. What is returned is to be called when it is done with them. */
  share(bytes: Bytes): () => void {
    const holders = this.#holders.get(bytes) ?? 0;
    this.#holders.set(bytes, holders + 1);
    if (holders === 0) this.add(bytes.length);
    else this.#repeatedBytes += bytes.length;
    return () => this.#letGo(bytes);
  }

  #letGo(bytes: Bytes): void {
    const holders = (this.#holders.get(bytes) ?? 1) - 1;
    if (holders === 0) this.#holders.delete(bytes);
    else {
      this.#holders.set(bytes, holders);
      this.#repeatedBytes -= bytes.length;
    }
  }

  get mayBeExceeded(): boolean {
    return this.#roomBytes < 0;
  }

  /** Of all clients, those that have to go. Where they share their bytes, more may have to at the next look. */
  beyond<Client extends { readonly outputBytes: number }>(clients: readonly Client[]): Client[] {
    const countedBytes = clients.reduce((sum, { outputBytes }) => sum + outputBytes, 0);
    const leftBytes = this.bytesMax - (countedBytes - this.#repeatedBytes);
    this.#roomBytes = Math.max(leftBytes, this.bytesMax * ROOM_PART_MIN);
    if (leftBytes >= 0) return [];
    let excessBytes = (-leftBytes * countedBytes) / (countedBytes - this.#repeatedBytes);
    const largest = clients.toSorted((a, b) => a.outputBytes - b.outputBytes);
    const going: Client[] = [];
    for (let client = largest.pop(); client !== undefined && excessBytes > 0; client = largest.pop()) {
      going.push(client);
      excessBytes -= client.outputBytes;
    }
    return going;
  }
}
