/**
 * A follower in reserve. Of three voters the leader and one follower are a majority, so the other need not hear of each entry
 * and each read round at once: what it lacks is sent in one message when the host says so ("thrifty" messages; Moraru et al.,
 * "There Is More Consensus in Egalitarian Parliaments", 2013).
 *
 * - Messages are only put off, as a slow network would. Nothing that is safe depends on this file.
 * - Progress depends on the host: it calls `releaseReserve` soon, whether or not the other follower answers.
 * - Heartbeats by the tick are not put off.
 */
import type { Message } from "../codec/raft-types.js";
import type { ReplicaId } from "../core/ids.js";
import { NOBODY } from "./configuration.js";
import type { Progress } from "./progress.js";
import type { Replica } from "./replica.js";
import { sendHeartbeat, sendMissing } from "./replication.js";

/** Nothing unless `id` is one of two followers that both take entries. With `heldBytesMax` or more it is sent what it lacks. */
export function keepInReserve(replica: Replica, id: ReplicaId, heldBytesMax: number): void {
  releaseReserve(replica);
  if (replica.role !== "leader" || !hasTwoFollowers(replica)) return;
  replica.heldBytesMax = heldBytesMax;
  for (const member of replica.members.others) member.isInReserve = member.id === id;
}

/** The follower in reserve is sent what it lacks, and all that follows at once. */
export function releaseReserve(replica: Replica): void {
  const { members, reads, role } = replica;
  const member = role === "leader" ? members.others.find(({ isInReserve }) => isInReserve) : undefined;
  if (member === undefined) return;
  member.isInReserve = false;
  sendMissing(replica, member);
  if (reads.isRoundOpen) sendHeartbeat(replica, member, reads.round);
}

/** Whether what the member lacks of the log waits for its release. */
export function isHeldBack({ heldBytesMax, log }: Replica, member: Progress): boolean {
  if (!member.isInReserve || member.state !== "replicate" || member.next <= log.startIndex) return false;
  // One that has stalled is sent nothing anyway.
  return !member.inflight.isFull && log.bytesBetween(member.next, log.lastIndex) < heldBytesMax;
}

/** The follower that has yet to confirm what the other confirms by `answer`, which is not stepped yet; else `NOBODY`. */
export function laggardBehind(replica: Replica, answer: Message): ReplicaId {
  if (replica.role !== "leader" || answer.term !== replica.term || !hasTwoFollowers(replica)) return NOBODY;
  const [a, b] = replica.members.others;
  const isFirst =
    answer.type === "append-response"
      ? !answer.reject && answer.index > Math.max(a.match, b.match)
      : answer.type === "heartbeat-response" && answer.readRound > Math.max(a.readRound, b.readRound);
  if (!isFirst) return NOBODY;
  return answer.from === a.id ? b.id : a.id;
}

/** Both take entries, and either is a majority with the leader. */
function hasTwoFollowers({ configuration, members, transferTo }: Replica): boolean {
  const { voters, votersOutgoing } = configuration;
  const isPlain = voters.length === 3 && votersOutgoing.length === 0 && members.others.length === 2;
  return isPlain && transferTo === NOBODY && members.others.every(({ state }) => state === "replicate");
}
