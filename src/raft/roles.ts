/**
 * The four roles and the transitions between them.
 *
 *               time-out               majority would vote      majority votes
 *   follower ─────────────▶ pre-candidate ─────────▶ candidate ─────────────▶ leader
 *      ▲                         │                      │                        │
 *      └─────────────────────────┴──────────────────────┴────────────────────────┘
 *        a leader of this term, a higher term, a lost election, no contact to a majority
 *
 * Source: dissertation figure 3.3, §9.6 (pre-vote), §6.2 (a leader without a majority steps down).
 */
import { EMPTY_BYTES } from "../core/bytes.js";
import { logIndex, type ReplicaId, type Term, term } from "../core/ids.js";
import { NOBODY } from "./configuration.js";
import { abandonReads, beginLeaderReads } from "./reads.js";
import type { Replica } from "./replica.js";
import { appendOwn } from "./replication.js";
import { abandonIncoming } from "./snapshots.js";

/** How far the time-out grows, in election time-outs. */
const TIMEOUTS_MAX = 4;

/**
 * Follows `leader` in `newTerm`; `NOBODY` while the leader is not known. A follower's time-out goes on when all
 * that it learns is a later term: else one that runs often, and cannot win, would keep others from running.
 */
export function becomeFollower(replica: Replica, newTerm: Term, leader: ReplicaId): void {
  const isTimerKept = replica.role === "follower" && leader === NOBODY;
  leaveRole(replica);
  if (newTerm !== replica.term) beginTerm(replica, newTerm, NOBODY);
  replica.role = "follower";
  replica.leader = leader;
  if (leader !== NOBODY) onLeaderKnown(replica);
  if (!isTimerKept) restartElectionTimer(replica);
}

/** Asks whether an election could be won, without disturbing anyone: the term stays. */
export function becomePreCandidate(replica: Replica): void {
  leaveRole(replica);
  replica.role = "pre-candidate";
  replica.leader = NOBODY;
  standForElection(replica);
}

/** Begins a new term and votes for itself; the vote counts once it is durable. */
export function becomeCandidate(replica: Replica): void {
  leaveRole(replica);
  replica.role = "candidate";
  replica.leader = NOBODY;
  beginTerm(replica, term(replica.term + 1), replica.id);
  standForElection(replica);
}

/** Begins to lead, with an entry of its own term: only that can commit what earlier leaders left (§3.6.2). */
export function becomeLeader(replica: Replica): void {
  const { log, members, ticks } = replica;
  leaveRole(replica);
  replica.role = "leader";
  replica.leader = replica.id;
  onLeaderKnown(replica);
  replica.electionElapsed = 0;
  replica.uncommittedBytes = log.bytesBetween(logIndex(replica.commit + 1), log.lastIndex);
  for (const member of members.others) member.reset(logIndex(log.lastIndex + 1), ticks);
  members.self.match = replica.persistence.durableIndex;
  beginLeaderReads(replica.reads);
  appendOwn(replica, "noop", EMPTY_BYTES);
}

/** The leader's connection broke, or it was silent for too long. */
export function forgetLeader(replica: Replica): void {
  leaveRole(replica);
  replica.leader = NOBODY;
}

/** Uniform between the shortest time-out and twice that. */
export function restartElectionTimer(replica: Replica): void {
  const shortest = shortestTimeoutTicks(replica);
  replica.electionElapsed = 0;
  replica.electionTimeout = shortest + Math.floor(replica.options.random() * (shortest + 1));
}

/**
 * One election time-out; about a quarter of it after the leader's connection broke. But a vote waits for two disks, one
 * after the other, and where that takes longer, each election would be ended by the next, for ever. So that quarter doubles
 * with each term that has had no leader.
 */
function shortestTimeoutTicks({ isOrphaned, leaderlessTerms, options: { electionTicks } }: Replica): number {
  const quarter = Math.floor(electionTicks / 4) + 1;
  const doubled = Math.min(quarter * 2 ** leaderlessTerms, electionTicks * TIMEOUTS_MAX);
  return isOrphaned ? doubled : Math.max(doubled, electionTicks);
}

function beginTerm(replica: Replica, newTerm: Term, vote: ReplicaId): void {
  replica.term = newTerm;
  replica.vote = vote;
  replica.leaderlessTerms += 1;
  abandonIncoming(replica);
}

function onLeaderKnown(replica: Replica): void {
  replica.isOrphaned = false;
  replica.leaderlessTerms = 0;
}

function standForElection(replica: Replica): void {
  replica.members.clearVotes();
  restartElectionTimer(replica);
}

/** Ends what belonged to the role or the leader left: reads fail, a transfer is given up. */
function leaveRole(replica: Replica): void {
  abandonReads(replica);
  replica.transferTo = NOBODY;
  replica.isTermCommitted = false;
  replica.isReplicationDue = false;
  replica.uncommittedBytes = 0;
}
