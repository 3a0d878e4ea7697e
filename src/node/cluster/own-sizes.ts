/** What this node tells the others of its disk (sizes.ts): what is free, and the sizes of replicas that have changed. */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import type { Report } from "./cluster-view.js";

export interface OwnSizesParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly diskEngine: Pick<StorageEngine, "sizes">;
  readonly memoryEngine: Pick<StorageEngine, "sizes">;
  /** `receivedBytes`: of a snapshot that the replica is being sent. */
  readonly groups: { get(group: GroupId): { readonly receivedBytes: number } | undefined };
}

/** What has not changed is told again after so long, for whoever has missed it. */
const TELL_AGAIN_MS = 10_000;

export class OwnSizes {
  readonly #parts: OwnSizesParts;
  readonly #told = new Map<GroupId, number>();
  #toldAllMs = Number.NEGATIVE_INFINITY;

  constructor(parts: OwnSizesParts) {
    this.#parts = parts;
  }

  /** Somebody has yet to hear of them all. */
  tellAll(): void {
    this.#toldAllMs = Number.NEGATIVE_INFINITY;
  }

  news(): Pick<Report, "sizes" | "freeBytes"> {
    const { clock, diskEngine, memoryEngine, groups } = this.#parts;
    if (clock.monotonicMs() - this.#toldAllMs >= TELL_AGAIN_MS) {
      this.#toldAllMs = clock.monotonicMs();
      this.#told.clear();
    }
    const { ofGroups, freeBytes } = diskEngine.sizes();
    const sizes = [...ofGroups, ...memoryEngine.sizes().ofGroups].flatMap(([group, heldBytes]) => {
      const bytes = Math.max(heldBytes, groups.get(group)?.receivedBytes ?? 0);
      if (this.#told.get(group) === bytes) return [];
      this.#told.set(group, bytes);
      return [group, bytes];
    });
    // Some file systems say exabytes for "no limit".
    return { sizes, freeBytes: Number.isSafeInteger(freeBytes) ? freeBytes : undefined };
  }
}
