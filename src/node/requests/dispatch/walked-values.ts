/**
 * A read before a later write of its connection is carried out at its place, whatever time the turn has left
 * (writes/write-places.ts). Of fields of large documents, or searches in large collections, that may be seconds' work. So the
 * context is told what its reads go through, and beyond a bound its next write waits for them, while they take turns with others.
 *
 * A search is expected to be like the last ones of its context. One that turns out longer takes steps (reads/read-runner.ts).
 */
import type { GroupId } from "../../../core/ids.js";
import { isWeighedRead, LARGE_BYTES, mayEndEarly, walkedBytesMax } from "../reads/searches.js";
import type { Requests } from "../requests.js";
import type { PlacedCommand } from "./placed-command.js";

/** To look at a document may be to copy it, so one stands for the next few: 0 to 15 in turn, as reads may repeat in a pattern. */
const SKIPPED_LOOKS_MAX = 15;

export class WalkedValues {
  readonly #requests: Pick<Requests, "replica">;
  #sizeBytes = 0;
  #looks = 0;
  #looksToSkip = 0;

  constructor(requests: Pick<Requests, "replica">) {
    this.#requests = requests;
  }

  /** Of a read of one key that starts. */
  note(command: PlacedCommand, group: GroupId): void {
    const { spec, args, route, context } = command;
    if (route.guarantee === "stale") return;
    const hasPath = spec.group === "json" && args.count > 2;
    const sizeBytes = hasPath ? this.#documentBytes(command, group) : this.#searchedBytes(command, group);
    if (sizeBytes >= LARGE_BYTES) context.order?.noteWalked(sizeBytes);
  }

  /** Of a document that would take as long. */
  #searchedBytes({ spec, args, context }: PlacedCommand, group: GroupId): number {
    if (!isWeighedRead(spec)) return 0;
    const view = this.#requests.replica(group)?.readable?.view;
    if (view === undefined) return 0;
    const bytesMax = walkedBytesMax(view, spec, args);
    if (!mayEndEarly(spec) || context.order === undefined) return bytesMax;
    // Each counts, so that only so many stand before a write: all of them may turn out long.
    return Math.min(bytesMax, Math.max(LARGE_BYTES, context.order.searchBytes));
  }

  #documentBytes({ args }: PlacedCommand, group: GroupId): number {
    if (this.#looksToSkip > 0) this.#looksToSkip -= 1;
    else {
      const entry = this.#requests.replica(group)?.readable?.view.get(args.key(1));
      this.#sizeBytes = entry === undefined ? 0 : entry.end - entry.start;
      this.#looks += 1;
      this.#looksToSkip = this.#looks % (SKIPPED_LOOKS_MAX + 1);
    }
    return this.#sizeBytes;
  }
}
