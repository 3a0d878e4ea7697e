/**
 * Evens out bytes: a partition that is much larger than the others of its keyspace counts as several on the ring, so that
 * its nodes hold fewer of the rest. Keys spread evenly by their hashes; a hash tag or a large collection does not.
 *
 * Weights stand in the cluster map, so that placement still follows from the map alone. Nothing flaps: a weight changes
 * only when it has been wrong by a factor of two for some minutes.
 */
import { type GroupId, groupOf, partitionId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { ClusterMap, Keyspace } from "../map/cluster-map.js";
import { isPublic } from "../map/split-map.js";

export interface WeighingRules {
  /** A weight of 1 is the size of the median partition, or this: smaller differences are not worth a move. */
  readonly unitBytesMin: number;
  /** For how long a weight has to be wrong. */
  readonly afterMs: number;
}

const USUAL_RULES: WeighingRules = { unitBytesMin: 32 * 1024 * 1024, afterMs: 300_000 };
const WRONG_TIMES = 2;

/** Undefined while nobody has told. */
type SizeOf = (group: GroupId) => number | undefined;

export class Weights {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #sizeOf: SizeOf;
  readonly #rules: WeighingRules;
  #wrongSinceMs = new Map<GroupId, number>();

  constructor(clock: Pick<Clock, "monotonicMs">, sizeOf: SizeOf, rules = USUAL_RULES) {
    this.#clock = clock;
    this.#sizeOf = sizeOf;
    this.#rules = rules;
  }

  /** From time to time. The same map when no weight is due to change. */
  weigh(map: ClusterMap): ClusterMap {
    const wrongSinceMs = new Map<GroupId, number>();
    const keyspaces = map.keyspaces.map((keyspace) =>
      isPublic(keyspace) ? this.#weighed(keyspace, wrongSinceMs) : keyspace,
    );
    this.#wrongSinceMs = wrongSinceMs;
    return keyspaces.every((keyspace, i) => keyspace === map.keyspaces[i]) ? map : { ...map, keyspaces };
  }

  /** Another node plans: what was seen here goes out of date. */
  forget(): void {
    this.#wrongSinceMs.clear();
  }

  #weighed(keyspace: Keyspace, wrongSinceMs: Map<GroupId, number>): Keyspace {
    const groups = keyspace.placement.map((_, partition) => groupOf(keyspace.id, partitionId(partition)));
    const sizes = groups.flatMap((group) => this.#sizeOf(group) ?? []);
    if (sizes.length < groups.length) return keyspace;
    const medianBytes = [...sizes].sort((a, b) => a - b)[(sizes.length - 1) >> 1];
    const unitBytes = Math.max(medianBytes, this.#rules.unitBytesMin);
    const nowMs = this.#clock.monotonicMs();
    const weights = { ...keyspace.weights };
    let isChanged = false;
    groups.forEach((group, partition) => {
      const weight = weights[partition] ?? 1;
      const wanted = Math.max(1, sizes[partition] / unitBytes);
      if (Math.max(weight, wanted) < WRONG_TIMES * Math.min(weight, wanted)) return;
      const sinceMs = this.#wrongSinceMs.get(group) ?? nowMs;
      wrongSinceMs.set(group, sinceMs);
      if (nowMs - sinceMs < this.#rules.afterMs) return;
      isChanged = true;
      if (wanted < WRONG_TIMES) delete weights[partition];
      else weights[partition] = Math.round(wanted);
    });
    return isChanged ? { ...keyspace, weights } : keyspace;
  }
}
