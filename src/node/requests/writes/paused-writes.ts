/**
 * Writes that wait at their leader while a backup takes its moment (docs/adr/0026). Whoever sent them sees that they take
 * some milliseconds longer.
 */
import type { Bytes } from "../../../core/bytes.js";
import type { GroupId } from "../../../core/ids.js";
import { readBatchHeader } from "../../partition/batch.js";
import type { PeerRequestServer } from "../peer-request-server.js";
import type { PartitionWriter } from "./partition-writer.js";
import type { Proposals } from "./proposals.js";

export class PausedWrites {
  readonly #proposals: Proposals;
  readonly #served: PeerRequestServer;
  /** Of this node's own writes. */
  readonly #writerOfSession: ReadonlyMap<number, PartitionWriter>;

  constructor(
    proposals: Proposals,
    served: PeerRequestServer,
    writerOfSession: ReadonlyMap<number, PartitionWriter>,
  ) {
    this.#proposals = proposals;
    this.#served = served;
    this.#writerOfSession = writerOfSession;
  }

  /** Nothing is proposed to the group from now on, if this node leads it. False when that is so already. */
  pause(group: GroupId): boolean {
    return this.#proposals.pause(group);
  }

  /** What waits is proposed, in its order, and what comes. */
  resume(group: GroupId): void {
    this.#proposals.resume(group, (batch, status) => this.#onLeft(group, batch, status));
  }

  /** It could not be proposed any more, and is in no log. */
  #onLeft(group: GroupId, batch: Bytes, status: "not-leader" | "overloaded"): void {
    const { session, sequence } = readBatchHeader(batch);
    const writer = this.#writerOfSession.get(session);
    if (writer === undefined) this.#served.onLeft(group, batch, status);
    else writer.onRefused(session, sequence, status === "overloaded" ? status : "unreachable");
  }
}
