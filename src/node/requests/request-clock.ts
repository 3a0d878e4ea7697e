/**
 * The clock by which requests to one partition run out of time. It goes slowly while the replica here works off committed
 * entries: the partition has its majority and is only busy, so its clients see a pause and no errors (docs/adr/0041).
 */
import type { GroupId } from "../../core/ids.js";
import type { GroupReplica } from "../replication/group-replica.js";

export interface RequestClockHost {
  monotonicMs(): number;
  /** The replica here, if it applies what is written to the group. */
  applyingReplica(group: GroupId): Pick<GroupReplica, "backlogMs"> | undefined;
}

/** A server's 2.5 s become 30. */
const SLOWDOWN = 12;

export class RequestClock {
  readonly #group: GroupId;
  readonly #host: RequestClockHost;
  /** As seen last. A new replica counts from 0. */
  #backlogMs = 0;
  #lagMs = 0;

  constructor(group: GroupId, host: RequestClockHost) {
    this.#group = group;
    this.#host = host;
  }

  nowMs(): number {
    const backlogMs = this.#host.applyingReplica(this.#group)?.backlogMs ?? this.#backlogMs;
    this.#lagMs += Math.max(0, backlogMs - this.#backlogMs) * (1 - 1 / SLOWDOWN);
    this.#backlogMs = backlogMs;
    return this.#host.monotonicMs() - this.#lagMs;
  }
}
