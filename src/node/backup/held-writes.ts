/**
 * Holds writes back from an empty keyspace that a restore is about to replace (docs/adr/0026). One that came after the last look
 * at it would start from nothing, as a push to a list does, and then take the place of the backup's value.
 *
 * It is the guard of a transaction on all keys (docs/adr/0042), and ends as those do when it is abandoned.
 */
import type { Reply } from "../../commands/reply.js";
import { makeArgs } from "../../commands/types.js";
import type { KeyspaceId } from "../../core/ids.js";
import { pause } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import type { Router } from "../cluster/router.js";
import { SPLIT_ASK } from "../partition/split-commands.js";
import { keyspaceDropped } from "../protocol/refusal.js";
import type { Requests } from "../requests/requests.js";
import { ABANDONED_AFTER_MS } from "../requests/transactions/abandoned-transactions.js";
import type { TransactionCommits } from "../requests/transactions/transaction-commits.js";

export interface HeldWritesParts {
  readonly clock: Clock;
  readonly router: Pick<Router, "route">;
  readonly requests: Pick<Requests, "writeOwn">;
  readonly commits: Pick<TransactionCommits, "hold" | "release">;
  readonly requestTimeoutMs: number;
}

export interface HeldWrites {
  /** Half of its time is left. */
  lastsOn(): boolean;
  /** Until the keyspace's partitions take no write any more, or the guard is over by itself. Never rejects. */
  untilSealed(): Promise<void>;
  release(): void;
}

const ALL_KEYS = [""];
const LOOK_AGAIN_MS = 5;

/** Rejects with `MinikeyError`, and then holds nothing. */
export async function holdWrites(parts: HeldWritesParts, keyspace: KeyspaceId): Promise<HeldWrites> {
  const { clock, router, requests, commits, requestTimeoutMs } = parts;
  const route = router.route({ keyspace, readLevel: "default", writeLevel: "default" });
  if (route === undefined) throw keyspaceDropped();
  const hold = await commits.hold([], route, clock.monotonicMs() + requestTimeoutMs, ALL_KEYS);
  const endMs = clock.monotonicMs() + ABANDONED_AFTER_MS;
  const args = makeArgs([SPLIT_ASK.name]);
  const untilSealed = async (): Promise<void> => {
    for (let i = 0; i < hold.parts.length && clock.monotonicMs() < endMs; ) {
      const stage = await new Promise<Reply>((onReply) => {
        requests.writeOwn(hold.parts[i].group, SPLIT_ASK, args, "majority", { onReply });
      });
      if (stage === "BUSY" || stage === "SEALED") i += 1;
      else await pause(clock, LOOK_AGAIN_MS);
    }
  };
  const lastsOn = () => endMs - clock.monotonicMs() > ABANDONED_AFTER_MS / 2;
  return { lastsOn, untilSealed, release: () => commits.release(hold) };
}
