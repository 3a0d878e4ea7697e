/**
 * A follower in reserve. Of three voters the leader and one follower are a majority, so the other need not hear of each entry
 * and each read round at once: what it lacks is sent in one message when the host says so ("thrifty" messages; Moraru et al.,
 * "There Is More Consensus in Egalitarian Parliaments", 2013).
 *
 * - Messages are only put off, as a slow network would. Nothing that is safe depends on this file.
 * - Progress depends on the host: it calls `keepInReserve` again soon, whether or not the other follower answers.
 * - Heartbeats by the tick are not put off.
 */
import type { Message } from "../codec/raft-types.js";
import type { ReplicaId } from "../core/ids.js";
import { NOBODY } from "./configuration.js";
import type { Progress } from "./progress.js";
import type { Replica } from "./replica.js";
import { sendHeartbeat, sendMissing } from "./replication.js";

/** So much is worth a message of its own. */
const HELD_BYTES_MAX = 128 * 1024;

/** Sends the follower in reserve what it lacks. From then on `id` is in reserve, if the group can do without it. */
export function keepInReserve(replica: Replica, id: ReplicaId): void {
  if (replica.role !== "leader") return;
  const { members, reads } = replica;
  const mayKeep = hasTwoFollowers(replica);
  for (const member of members.others) {
    if (member.isInReserve) {
      sendMissing(replica, member);
      if (reads.isRoundOpen) sendHeartbeat(replica, member, reads.round);
    }
    member.isInReserve = mayKeep && member.id === id;
  }
}

/** Whether what the member lacks of the log waits for the next `keepInReserve`. */
export function isHeldBack({ log }: Replica, member: Progress): boolean {
  if (!member.isInReserve || member.state !== "replicate" || member.next <= log.startIndex) return false;
  return log.bytesBetween(member.next, log.lastIndex) < HELD_BYTES_MAX;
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

/** Both keep up, and either is a majority with the leader. */
function hasTwoFollowers({ configuration, members, transferTo }: Replica): boolean {
  const { voters, votersOutgoing } = configuration;
  const isPlain = voters.length === 3 && votersOutgoing.length === 0 && members.others.length === 2;
  return isPlain && transferTo === NOBODY && members.others.every(({ state }) => state === "replicate");
}
