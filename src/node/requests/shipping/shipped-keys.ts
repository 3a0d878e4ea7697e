/**
 * The keys of shipments that are answered count as *ending* (ending-keys.ts) until the replicas here have applied them: a stale
 * read would miss what its connection has written.
 *
 * A shipment is answered when all its partitions have voted. So a replica has it that has caught up since then, and has ended the
 * transactions that it held at that moment. That is asked for many shipments at once. Where this node cannot tell, as without a
 * replica, the keys stay for a request's time: as long as those of its own transactions do at most.
 */
import type { Key } from "../../../core/bytes.js";
import type { GroupId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Route } from "../../cluster/router.js";
import type { Prepared } from "../../partition/transactions.js";
import { groupOfKey } from "../reads/local-reads.js";
import type { Requests } from "../requests.js";

const GATHERING_MS = 100;
const LOOK_MS = 10;

export class ShippedKeys {
  readonly #clock: Clock;
  readonly #requests: Requests;
  #groups = new Set<GroupId>();
  #onShown: (() => void)[] = [];

  constructor(clock: Clock, requests: Requests) {
    this.#clock = clock;
    this.#requests = requests;
  }

  add(keys: readonly Key[], asked: Route): void {
    const route = this.#requests.currentRoute(asked);
    if (this.#onShown.length === 0) this.#clock.after(GATHERING_MS, () => this.#catchUp());
    for (const key of keys) this.#groups.add(groupOfKey(key, route));
    this.#onShown.push(this.#requests.endingKeys.begin(keys, true));
  }

  #catchUp(): void {
    const { isClosed, requestTimeoutMs } = this.#requests;
    const checks = isClosed ? [] : Array.from(this.#groups, (group) => this.#follow(group));
    const onShown = this.#onShown;
    this.#groups = new Set();
    this.#onShown = [];
    const untilMs = this.#clock.monotonicMs() + requestTimeoutMs;
    const look = (): void => {
      const mayWait = !this.#requests.isClosed && this.#clock.monotonicMs() < untilMs;
      if (mayWait && !checks.every((isShown) => isShown())) this.#clock.after(LOOK_MS, look);
      else for (const run of onShown) run();
    };
    look();
  }

  /** Returns what tells whether the group's replica here has applied all that is committed now. */
  #follow(group: GroupId): () => boolean {
    const replica = this.#requests.applyingReplica(group);
    let held: readonly Prepared[] | undefined;
    replica?.awaitReadable((isConfirmed) => {
      // Behind a split, the shipment may have been committed in the new partitions.
      if (isConfirmed && !replica.machine.transactions.isClosed)
        held = replica.machine.transactions.allPrepared();
    });
    return () => held?.every(({ id }) => replica?.machine.transactions.prepared(id) === undefined) === true;
  }
}
