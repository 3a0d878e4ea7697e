/** Reading a snapshot of a group to its end. */
import type { Bytes } from "../../src/core/bytes.js";
import type { GroupSnapshot } from "../../src/ports/storage-engine.js";

export async function readAll(snapshot: GroupSnapshot, chunkBytes: number): Promise<Bytes[]> {
  const chunks: Bytes[] = [];
  for (;;) {
    const chunk = await snapshot.next(chunkBytes);
    if (chunk === undefined) return chunks;
    chunks.push(chunk);
  }
}
