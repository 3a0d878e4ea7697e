/**
 * Whether transactions that are ready wait a moment for others (gathering.ts, docs/adr/0037): for the clients that were answered
 * just now, or for the rest of a burst of mixed connections (command-mix.ts). Nobody else waits for such a burst.
 */
import type { Clock } from "../../../ports/clock.js";
import { Gathering } from "../gathering.js";
import type { QueuedTransaction, Sender } from "./queued-transaction.js";

/** Usually under way, from which on they are waited for. */
const CONNECTIONS_MIN = 4;
const BURST_MIN = 16;

type Members = readonly QueuedTransaction[];

export class RoundGathering {
  readonly #clients: Gathering;
  readonly #burst: Gathering;
  /** While a burst is waited for: how many of those that are queued were not ready. */
  #unreadyCount: number | undefined;

  /** `onTimeout`: `mustWait` is to be asked again. */
  constructor(clock: Pick<Clock, "after" | "monotonicMs">, onTimeout: () => void) {
    this.#clients = new Gathering(CONNECTIONS_MIN, clock, onTimeout);
    this.#burst = new Gathering(BURST_MIN, clock, onTimeout);
  }

  mustWait(ready: Members, queued: Members): boolean {
    const waits = ready.every(isMixed) && this.#burst.mustWait(ready.length, queued.length);
    this.#unreadyCount = waits ? queued.length - ready.length : undefined;
    return waits || this.#clients.mustWait(sendersOf(ready), sendersOf(queued));
  }

  /** The last of these has just come. True when `mustWait` need not look at all of them: a client may send one in each turn. */
  stillWaits(queued: Members): boolean {
    const unready = this.#unreadyCount;
    const { length } = queued;
    return (
      unready !== undefined && isMixed(queued[length - 1]) && this.#burst.mustWait(length - unready, length)
    );
  }

  /** Others may have become ready. */
  onChange(): void {
    this.#unreadyCount = undefined;
  }

  onLeft(ready: Members): void {
    this.onChange();
    this.#clients.onLeft(sendersOf(ready));
    this.#burst.onLeft(ready.filter(isMixed).length);
  }
}

const isMixed = ({ transaction }: QueuedTransaction): boolean => transaction.place.isMixed;

function sendersOf(members: Members): number {
  const senders = new Set<Sender>();
  let shipped = 0;
  for (const { sender, transaction } of members) {
    if (transaction.origin === undefined) senders.add(sender);
    else shipped += transaction.origin.connections;
  }
  return senders.size + shipped;
}
