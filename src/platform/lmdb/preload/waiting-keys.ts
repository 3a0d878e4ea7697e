/**
 * The order in which keys are preloaded. Owners take turns key by key, so one `GET` does not wait for another's `MGET`. Replicas
 * together have three turns in four: all clients of a partition wait for its entries.
 */
import { Queue } from "../../../core/queue.js";
import type { PreloadOwner } from "../../../ports/preloader.js";

const TURNS_A_ROUND = 4;

export class WaitingKeys<Item extends { readonly owner: PreloadOwner }> {
  readonly #ofOwner = new Map<PreloadOwner, Queue<Item>>();
  /** The same queues, none of them empty; that at the front is next. */
  readonly #ofReplicas = new Queue<Queue<Item>>();
  readonly #ofClients = new Queue<Queue<Item>>();
  #turn = 0;

  get isEmpty(): boolean {
    return this.#ofOwner.size === 0;
  }

  add(item: Item): void {
    this.#queueOf(item.owner).push(item);
  }

  /** Items that were taken are the next of their owners again. */
  putBack(items: readonly Item[]): void {
    for (const owner of new Set(items.map((item) => item.owner))) {
      this.#queueOf(owner).prepend(items.filter((item) => item.owner === owner));
    }
  }

  take(countMax: number): Item[] {
    const items: Item[] = [];
    while (items.length < countMax) {
      this.#turn = (this.#turn + 1) % TURNS_A_ROUND;
      const isClients = this.#ofReplicas.length === 0 || (this.#turn === 0 && this.#ofClients.length > 0);
      const line = isClients ? this.#ofClients : this.#ofReplicas;
      const own = line.shift();
      const item = own?.shift();
      if (own === undefined || item === undefined) break;
      items.push(item);
      if (own.length > 0) line.push(own);
      else this.#ofOwner.delete(item.owner);
    }
    return items;
  }

  #queueOf(owner: PreloadOwner): Queue<Item> {
    const known = this.#ofOwner.get(owner);
    if (known !== undefined) return known;
    const own = new Queue<Item>();
    this.#ofOwner.set(owner, own);
    (typeof owner === "object" ? this.#ofClients : this.#ofReplicas).push(own);
    return own;
  }
}
