/** Settles a shipment that has no answer, at the partition that would keep its receipt (withdraw-command.ts). */
import { type Reply, Slice } from "../../../commands/reply.js";
import { makeArgs } from "../../../commands/types.js";
import { pause } from "../../../core/pause.js";
import type { Clock } from "../../../ports/clock.js";
import { retainReply } from "../../partition/retain-reply.js";
import { TXN_WITHDRAW, UNDECIDED } from "../../partition/withdraw-command.js";
import { groupOfKey } from "../reads/local-reads.js";
import { lockedTimeoutMs } from "../request-clock.js";
import type { Requests } from "../requests.js";
import type { Shipment } from "./packing.js";
import type { Session } from "./shipment-calls.js";

export interface WithdrawalParts {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly requests: Requests;
}

/** Of a shipment: its receipt when it is committed; `declined` when it never will be. */
export type Fate = Slice | "declined" | "unknown";

const RETRY_MS = 20;
const RETRY_AFTER_ERROR_MS = 250;

/** `sentMs`: when the shipment has left. From then on its time passes before its fate counts as unknown, unless the node stops. */
export async function withdraw(
  { clock, requests }: WithdrawalParts,
  { name, sequence }: Session,
  { route, timeMs, keys: [key] }: Shipment,
  sentMs: number,
): Promise<Fate> {
  const args = makeArgs([TXN_WITHDRAW.name, name, `${sequence}`]);
  const deadlineMs = clock.monotonicMs() + lockedTimeoutMs(requests.requestTimeoutMs);
  for (;;) {
    const now = requests.currentRoute(route);
    const reply = await new Promise<Reply>((resolve) => {
      const sink = { onReply: (answer: Reply) => resolve(retainReply(answer)) };
      requests.writeOwn(groupOfKey(key, now), TXN_WITHDRAW, args, "majority", sink);
    });
    if (reply === null) return "declined";
    if (reply instanceof Slice) return reply;
    const isSplit = requests.currentRoute(route).keyspace.id !== now.keyspace.id;
    const isUndecided = reply === UNDECIDED || isSplit;
    const isEarly = clock.monotonicMs() < sentMs + timeMs;
    const goesOn = isEarly || (isUndecided && !requests.deadlines.isOver(now.keyspace.id, deadlineMs));
    if (!goesOn || requests.isClosed) return "unknown";
    await pause(clock, isUndecided ? RETRY_MS : RETRY_AFTER_ERROR_MS);
  }
}
