/**
 * When a waiting consumer is announced to its group, which takes a write for each of its streams (docs/adr/0031). A worker repeats
 * the command that has just got it entries: its group knows it already, and a busy one is served again within a second.
 */
import type { Args } from "../../commands/types.js";
import { crc32c } from "../../core/crc32c.js";
import type { KeyspaceId } from "../../core/ids.js";
import type { RequestContext } from "../../node/protocol/database.js";

/** A consumer that is called within this time needs no write to be known to its group. */
const ANNOUNCE_AFTER_MS = 20;
/** After that it is announced all the same: somebody may have deleted it. */
const KNOWN_FOR_MS = 1_000;

interface Served {
  readonly keyspace: KeyspaceId;
  /** The command may be large, and a mistake only delays an announcement. */
  readonly checksum: number;
  readonly atMs: number;
}

const checksumOf = (args: Args): number => crc32c(args.bytes, args.start(0), args.end(args.count - 1));

export class ServedConsumers {
  /** By connection. */
  readonly #last = new WeakMap<RequestContext, Served>();

  /** That command has got entries. */
  note(context: RequestContext, args: Args, atMs: number): void {
    this.#last.set(context, { keyspace: context.keyspace, checksum: checksumOf(args), atMs });
  }

  announceAfterMs(context: RequestContext, args: Args, nowMs: number): number {
    const last = this.#last.get(context);
    const isRepeated = last?.keyspace === context.keyspace && last.checksum === checksumOf(args);
    return Math.max(ANNOUNCE_AFTER_MS, isRepeated ? last.atMs + KNOWN_FOR_MS - nowMs : 0);
  }
}
