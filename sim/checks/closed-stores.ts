/**
 * Nobody reads a replica that was closed. A real engine finds no keys in it, and whoever has waited with it would take
 * that for the truth: so every such read counts, not only the rare one whose result a client meets.
 */
import type { GroupStore } from "../../src/ports/storage-engine.js";

const READS = ["get", "peek", "has", "count", "range"] as const;

export function forbidReadsOnceClosed(store: GroupStore, onRead: (problem: string) => void): void {
  const close = store.close.bind(store);
  store.close = async () => {
    await close();
    for (const name of READS) {
      const read = store[name].bind(store) as (...args: unknown[]) => never;
      store[name] = (...args: unknown[]) => {
        onRead(`group ${store.group} is read (${name}) after it was closed`);
        return read(...args);
      };
    }
  };
}
