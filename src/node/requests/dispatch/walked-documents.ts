/**
 * A read before a later write of its connection is carried out at its place, whatever time the turn has left
 * (writes/write-places.ts). Of fields of large documents that may be seconds' work. So the context is told what its reads go
 * through, and beyond a bound its next write waits for them, while they take turns with others.
 */
import type { GroupId } from "../../../core/ids.js";
import type { Requests } from "../requests.js";
import type { PlacedCommand } from "./placed-command.js";

/** Hundreds of smaller ones fit a turn. */
const LARGE_BYTES = 32 * 1024;
/** To look at a document may be to copy it, so one stands for the next few: 0 to 15 in turn, as reads may repeat in a pattern. */
const SKIPPED_LOOKS_MAX = 15;

export class WalkedDocuments {
  readonly #requests: Pick<Requests, "replica">;
  #sizeBytes = 0;
  #looks = 0;
  #looksToSkip = 0;

  constructor(requests: Pick<Requests, "replica">) {
    this.#requests = requests;
  }

  /** Of a read of one key that starts. */
  note({ spec, args, route, context }: PlacedCommand, group: GroupId): void {
    const hasPath = spec.group === "json" && args.count > 2;
    if (!hasPath || route.guarantee === "stale") return;
    if (this.#looksToSkip > 0) this.#looksToSkip -= 1;
    else {
      const entry = this.#requests.replica(group)?.readable?.view.get(args.key(1));
      this.#sizeBytes = entry === undefined ? 0 : entry.end - entry.start;
      this.#looks += 1;
      this.#looksToSkip = this.#looks % (SKIPPED_LOOKS_MAX + 1);
    }
    if (this.#sizeBytes >= LARGE_BYTES) context.order?.noteWalked(this.#sizeBytes);
  }
}
