/** Whom faults have asked to be emptied or removed: such a node may end, and the cluster is not at rest before. */
import type { NodeId } from "../../src/core/ids.js";

/** It names no more than a name: a late one may remove who has it next. */
interface Removal {
  readonly of: NodeId;
  /** The process that was asked. */
  readonly by: { readonly isAlive: boolean };
}

export class Departures {
  /** Who is to be emptied, and who was. */
  readonly draining = new Map<NodeId, boolean>();
  /** Whose removal was asked for, and may be carried out late. */
  readonly #leaving = new Set<NodeId>();
  readonly #unanswered = new Set<Removal>();

  /** Somebody is still wanted gone. */
  get isAnyWanted(): boolean {
    for (const isDraining of this.draining.values()) if (isDraining) return true;
    for (const { by } of this.#unanswered) if (by.isAlive) return true;
    return false;
  }

  /** What this returns is called with the answer. */
  onRemovalAsked(removal: Removal): () => void {
    this.#leaving.add(removal.of);
    this.#unanswered.add(removal);
    return () => void this.#unanswered.delete(removal);
  }

  mayLeave(id: NodeId): boolean {
    return this.#leaving.has(id);
  }

  onLeft(id: NodeId): void {
    if (![...this.#unanswered].some(({ of }) => of === id)) this.#leaving.delete(id);
    this.draining.set(id, false);
  }
}
