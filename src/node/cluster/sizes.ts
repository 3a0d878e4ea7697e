/** About how large replicas are, and what is free on each disk, as the members have said last (own-sizes.ts). */
import { type GroupId, groupId, type NodeId } from "../../core/ids.js";

/** Pages that are half full, and the log of what is written meanwhile. */
const COPY_TAKES = 2;
/** For the replicas that a node has already. */
const SPARE_BYTES = 16 * 1024 * 1024;

export class Sizes {
  readonly #ofGroups = new Map<GroupId, Map<NodeId, number>>();
  readonly #freeBytes = new Map<NodeId, number>();

  /** `sizes`: `[group, bytes, …]`. `freeBytes`: undefined where nobody can tell. */
  onTold(node: NodeId, sizes: readonly number[], freeBytes: number | undefined): void {
    this.#freeBytes.set(node, freeBytes ?? Number.POSITIVE_INFINITY);
    for (let i = 0; i + 1 < sizes.length; i += 2) {
      const group = groupId(sizes[i]);
      const byNode = this.#ofGroups.get(group) ?? new Map<NodeId, number>();
      this.#ofGroups.set(group, byNode.set(node, sizes[i + 1]));
    }
  }

  /** Of the largest of its replicas on these nodes; undefined before any has told. */
  of(group: GroupId, nodes: readonly NodeId[]): number | undefined {
    const told = nodes.flatMap((node) => this.#ofGroups.get(group)?.get(node) ?? []);
    return told.length === 0 ? undefined : Math.max(...told);
  }

  /** For another replica. A node whose disk is full stops, with all that it holds. */
  hasRoom(node: NodeId, replicaBytes: number): boolean {
    return (this.#freeBytes.get(node) ?? Number.POSITIVE_INFINITY) >= COPY_TAKES * replicaBytes + SPARE_BYTES;
  }

  forget(group: GroupId): void {
    this.#ofGroups.delete(group);
  }
}
