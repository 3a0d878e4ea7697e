/**
 * Tells a peer whose connection is full from one that has failed (docs/adr/0051). Heartbeats and answers wait behind a large frame,
 * or behind many. A connection is *congested* while it is found delivering at one look after another. Its receiver sees that, and tells all members.
 *
 * Its line is *narrow* when that is so at most looks, with a receiver that is mostly idle. A busy one may itself be too slow.
 *
 * A node that has stood still, as a paused virtual machine does, gives its requests the time that congestion gives: their answers
 * lie unread in its connections.
 *
 * It only ever makes time-outs longer, and has writes compressed: no promise to a client rests on it.
 */
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { encodeNoteFrame } from "../protocol/peer-frames.js";
import type { Note } from "./cluster-view.js";

type CongestionNote = Extract<Note, { kind: "congested" }>;

/** Every other tick. */
const LOOK_MS = 75;
/** 4 Mbit/s. A slower line counts as broken: others are to lead. */
const BYTES_A_MS_MIN = 500;
/** After it was last seen. TCP stands still for 200 ms when it has lost much. */
const LASTS_MS = 400;
/** Of the time between two looks. */
const IDLE_SHARE_MIN = 0.5;
/** By so many the looks that find a line narrow must be ahead of the others. One that is half full is found so now and then. */
const NARROW_LOOKS = 3;
const GRACE_MS = 12_000;
/** A longer gap between two looks means that the node has stood still. */
const STANDSTILL_MS = 1_000;
/** After that, to read what has come meanwhile. */
const WAKING_MS = 1_000;

export interface CongestionParts {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly transport: Pick<Transport, "arrivedBytes" | "send">;
  /** As `NodeParts` has it. */
  readonly idleMs?: (() => number) | undefined;
  members(): readonly { readonly id: NodeId }[];
  /** The peer lives, and the connection to it or from it is congested. Said again while that is so. */
  onCongested(peer: NodeId): void;
}

export class Congestion {
  /** When any line between the nodes was last found narrow. */
  narrowMs = Number.NEGATIVE_INFINITY;
  readonly #parts: CongestionParts;
  #lookedMs: number | undefined;
  /** Until the last look. */
  #idleMs = 0;
  #narrowLooks = 0;
  #wokeMs = Number.NEGATIVE_INFINITY;
  /** At the last look, of the peers that were in the middle of a frame. */
  readonly #arrivedBytes = new Map<NodeId, number>();
  /** When each node was last at an end of a congested connection. */
  readonly #seenMs = new Map<NodeId, number>();

  constructor(parts: CongestionParts) {
    this.#parts = parts;
  }

  get isAnywhere(): boolean {
    return this.#seenMs.size > 0;
  }

  /** Whether any of the node's connections is congested. */
  isAt(node: NodeId): boolean {
    return this.#seenMs.has(node);
  }

  /** Also before the next look has found it. */
  get hasJustStoodStill(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    return nowMs - (this.#lookedMs ?? nowMs) > STANDSTILL_MS || nowMs - this.#wokeMs < WAKING_MS;
  }

  /** How much longer than usual is waited for what passes through the node. */
  graceMs(node = this.#parts.self): number {
    return this.isAt(node) || this.hasJustStoodStill ? GRACE_MS : 0;
  }

  tick(): void {
    const { self, clock, transport } = this.#parts;
    const nowMs = clock.monotonicMs();
    const passedMs = nowMs - (this.#lookedMs ?? 0);
    if (passedMs < LOOK_MS) return;
    if (passedMs > STANDSTILL_MS && this.#lookedMs !== undefined) this.#wokeMs = nowMs;
    this.#lookedMs = nowMs;
    for (const [node, seenMs] of this.#seenMs) if (nowMs - seenMs > LASTS_MS) this.#seenMs.delete(node);
    const members = this.#parts.members();
    const senders = members
      .map(({ id }) => id)
      .filter((id) => this.#takeProgress(id) >= BYTES_A_MS_MIN * passedMs);
    const wasIdle = this.#takeIdleMs(nowMs) >= IDLE_SHARE_MIN * passedMs;
    const isNarrow = this.#countLook(wasIdle && senders.length > 0);
    if (senders.length === 0) return;
    const note: CongestionNote = { kind: "congested", senders, isNarrow };
    this.onTold(self, note);
    const frame = encodeNoteFrame(JSON.stringify(note));
    for (const { id } of members) if (id !== self) transport.send(id, frame);
  }

  onTold(receiver: NodeId, { senders, isNarrow }: CongestionNote): void {
    const { self, clock } = this.#parts;
    if (isNarrow === true) this.narrowMs = clock.monotonicMs();
    for (const node of [receiver, ...senders]) this.#seenMs.set(node, clock.monotonicMs());
    if (receiver === self) for (const sender of senders) this.#parts.onCongested(sender);
    else if (senders.includes(self)) this.#parts.onCongested(receiver);
  }

  /** Returns whether a line to this node counts as narrow. */
  #countLook(isFoundNarrow: boolean): boolean {
    this.#narrowLooks = Math.max(0, Math.min(NARROW_LOOKS, this.#narrowLooks + (isFoundNarrow ? 1 : -1)));
    return this.#narrowLooks === NARROW_LOOKS;
  }

  /** Since the last look. */
  #takeIdleMs(nowMs: number): number {
    const before = this.#idleMs;
    this.#idleMs = this.#parts.idleMs?.() ?? nowMs;
    return this.#idleMs - before;
  }

  /** The bytes since the last look. Fewer, or below 0, when the connection has rested meanwhile. */
  #takeProgress(peer: NodeId): number {
    const before = this.#arrivedBytes.get(peer);
    const now = this.#parts.transport.arrivedBytes(peer);
    if (now === 0) this.#arrivedBytes.delete(peer);
    else this.#arrivedBytes.set(peer, now);
    return now - (before ?? now);
  }
}
