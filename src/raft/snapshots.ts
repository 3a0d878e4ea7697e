/**
 * Snapshots in chunks (§5.3, in the order and with the flow control of one chunk at a time).
 *
 *   leader                          its host          follower's host      follower
 *     │ needs what was compacted        │                    │                 │
 *     ├─ snapshotReads {to, offset} ───▶│                    │                 │
 *     │◀────────── snapshotChunk ───────┤                    │                 │
 *     ├─ snapshot {meta, offset, data, done} ─────────────────────────────────▶│
 *     │                                 │                    │◀ snapshotWrites ┤
 *     │                                 │                    ├ snapshotStored ▶│
 *     │◀───────────────── snapshot-response {offset}; after the last: append-response, once durable
 *
 * - The leader keeps the chunk under way and sends it again when no answer comes within an election time-out.
 *   It then waits twice as long, until a chunk is answered at its first try (Karn's algorithm): the way may be slow, not lossy.
 * - The follower takes the chunk that starts where the last one ended, or one that starts anew at 0. One that
 *   it cannot continue is refused, and the leader starts anew.
 * - A follower whose log has caught up meanwhile says so with an append-response, and the transfer ends.
 */
import type { Message, SnapshotMeta } from "../codec/raft-types.js";
import { assert } from "../core/assert.js";
import type { Bytes } from "../core/bytes.js";
import type { ReplicaId } from "../core/ids.js";
import { acknowledge, followLeader } from "./follower.js";
import { isSameSnapshot, NEVER, type Progress } from "./progress.js";
import type { Replica } from "./replica.js";

type Chunk = Extract<Message, { type: "snapshot" }>;
type ChunkResponse = Extract<Message, { type: "snapshot-response" }>;

const TIMEOUTS_MAX = 8;

/** Asks the host for the chunk that `member` needs next, once the member is known to live. */
export function requestChunk(replica: Replica, member: Progress): void {
  const { snapshot } = member;
  if (snapshot?.phase !== "wanted" || replica.ticks < snapshot.tick) return;
  if (!member.isRecentlyActive(replica.ticks, replica.options.electionTicks)) return;
  snapshot.phase = "reading";
  replica.snapshotReads.push({ to: member.id, offsetBytes: snapshot.offsetBytes });
}

/** The host has read a chunk. When it is one asked for earlier, the one needed now is asked for again. */
export function onChunkRead(
  replica: Replica,
  to: ReplicaId,
  meta: SnapshotMeta,
  offsetBytes: number,
  data: Bytes,
  done: boolean,
): void {
  const snapshot = replica.role === "leader" ? replica.members.get(to)?.snapshot : undefined;
  if (snapshot?.phase !== "reading") return;
  if (snapshot.offsetBytes !== offsetBytes) {
    replica.snapshotReads.push({ to, offsetBytes: snapshot.offsetBytes });
    return;
  }
  const { id, term, ticks } = replica;
  snapshot.chunk = { type: "snapshot", from: id, to, term, meta, offsetBytes, data, done };
  snapshot.phase = "sent";
  snapshot.tick = ticks;
  snapshot.isResent = false;
  replica.send(snapshot.chunk);
}

/** The host could not read: starts anew a heartbeat later. */
export function onChunkFailed(replica: Replica, to: ReplicaId): void {
  const member = replica.role === "leader" ? replica.members.get(to) : undefined;
  if (member?.snapshot?.phase === "reading") restartSnapshot(replica, member);
}

/** With every heartbeat and its answer: what was lost is sent again, a snapshot put off is begun. */
export function resendChunk(replica: Replica, member: Progress): void {
  const { snapshot } = member;
  const { electionTicks } = replica.options;
  requestChunk(replica, member);
  if (snapshot?.phase !== "sent" || replica.ticks - snapshot.tick < snapshot.timeouts * electionTicks) return;
  if (!member.isRecentlyActive(replica.ticks, electionTicks) || snapshot.chunk === undefined) return;
  if (snapshot.tick !== NEVER) snapshot.timeouts = Math.min(2 * snapshot.timeouts, TIMEOUTS_MAX);
  snapshot.tick = replica.ticks;
  snapshot.isResent = true;
  replica.send(snapshot.chunk);
}

export function onChunkResponse(replica: Replica, member: Progress, response: ChunkResponse): void {
  const { snapshot } = member;
  const chunk = snapshot?.chunk;
  if (snapshot?.phase !== "sent" || chunk?.meta.index !== response.index) return;
  if (response.reject) {
    restartSnapshot(replica, member);
  } else if (response.offsetBytes === chunk.offsetBytes + chunk.data.length && !chunk.done) {
    const tookTimeouts = (replica.ticks - snapshot.tick) / replica.options.electionTicks;
    if (!snapshot.isResent) snapshot.timeouts = Math.min(1 + Math.floor(2 * tookTimeouts), TIMEOUTS_MAX);
    snapshot.phase = "wanted";
    snapshot.offsetBytes = response.offsetBytes;
    snapshot.chunk = undefined;
    requestChunk(replica, member);
  }
}

/**
 * The member says how much it has: the rest of it comes from the log. When that was compacted further
 * meanwhile, a newer snapshot follows the one that it has now.
 */
export function onSnapshotAnswered(replica: Replica, member: Progress): void {
  const sentIndex = member.snapshot?.chunk?.meta.index;
  if (replica.log.termAt(member.match) !== undefined) member.becomeReplicate();
  else if (sentIndex !== undefined && sentIndex <= member.match) restartSnapshot(replica, member);
}

/** A leader's chunk arrives. */
export function onChunk(replica: Replica, chunk: Chunk): void {
  followLeader(replica, chunk.from);
  const { meta } = chunk;
  if (replica.incoming?.isWriting === true) return;
  if (meta.index <= replica.commit || replica.log.termAt(meta.index) === meta.term) {
    replica.incoming = undefined;
    if (meta.index > replica.commit) replica.commit = meta.index;
    acknowledge(replica, chunk.from, replica.commit);
    return;
  }
  const incoming = expectChunk(replica, chunk);
  if (incoming === undefined) return;
  incoming.isWriting = true;
  incoming.isInstalling = chunk.done;
  const { from, offsetBytes, data, done } = chunk;
  replica.snapshotWrites.push({ from, meta, offsetBytes, data, done });
}

/** The host has stored a chunk; with `done` the state machine, and now the log, are the snapshot's. */
export function onChunkStored(
  replica: Replica,
  meta: SnapshotMeta,
  offsetBytes: number,
  done: boolean,
): void {
  const { incoming } = replica;
  if (incoming === undefined || !incoming.isWriting || !isSameSnapshot(incoming.meta, meta)) return;
  assert(incoming.isInstalling || !done, "snapshot at % installed before its last chunk", meta.index);
  // The last chunk did not complete it: the host is out of step with the sender.
  if (incoming.isInstalling && !done) return onChunkRejected(replica, meta);
  incoming.isWriting = false;
  incoming.offsetBytes = offsetBytes;
  if (done) {
    replica.incoming = undefined;
    replica.restore(meta);
    if (!incoming.isAbandoned) acknowledge(replica, incoming.from, meta.index);
  } else if (incoming.isAbandoned) replica.incoming = undefined;
  else respond(replica, incoming.from, meta, offsetBytes, false);
}

/** The host could not use what was sent: the leader starts anew. */
export function onChunkRejected(replica: Replica, meta: SnapshotMeta): void {
  const { incoming } = replica;
  if (incoming === undefined || !isSameSnapshot(incoming.meta, meta)) return;
  replica.incoming = undefined;
  if (!incoming.isAbandoned) respond(replica, incoming.from, meta, 0, true);
}

/** The term, and with it its leader's snapshot, is over; what the host is doing is waited for. */
export function abandonIncoming(replica: Replica): void {
  const { incoming } = replica;
  if (incoming === undefined) return;
  incoming.isAbandoned = true;
  if (!incoming.isWriting) replica.incoming = undefined;
}

function restartSnapshot(replica: Replica, member: Progress): void {
  member.becomeSnapshot(replica.ticks + replica.options.heartbeatTicks);
}

/** The snapshot that `chunk` continues or begins; undefined, and the leader is told, when it does neither. */
function expectChunk(replica: Replica, chunk: Chunk): Replica["incoming"] {
  const { from, meta, offsetBytes } = chunk;
  const { incoming } = replica;
  if (offsetBytes === 0) {
    replica.incoming = {
      meta,
      from,
      offsetBytes: 0,
      isWriting: false,
      isInstalling: false,
      isAbandoned: false,
    };
    return replica.incoming;
  }
  const isSame = incoming !== undefined && isSameSnapshot(incoming.meta, meta);
  if (isSame && incoming.offsetBytes === offsetBytes) return incoming;
  const storedBytes = isSame ? incoming.offsetBytes : 0;
  respond(replica, from, meta, storedBytes, offsetBytes > storedBytes);
  return undefined;
}

function respond(
  replica: Replica,
  to: ReplicaId,
  meta: SnapshotMeta,
  offsetBytes: number,
  reject: boolean,
): void {
  const { id, term } = replica;
  replica.send({ type: "snapshot-response", from: id, to, term, index: meta.index, offsetBytes, reject });
}
