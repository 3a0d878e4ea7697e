/**
 * Frames on the connection between two nodes.
 *
 *      0                    4
 *     ┌────────────────────┬──────────────────────────┐
 *     │ length word, u32LE │ body, `length` bytes     │ …the next frame
 *     └────────────────────┴──────────────────────────┘
 *       bits 0–30  length of the body, at most FRAME_BYTES_MAX
 *       bit 31     1: a control frame, for the transport itself; 0: a frame of the node
 *
 * `FrameBatch` gathers a turn's frames for one write; `FrameReader` cuts the stream of a connection into frames
 * again. Both copy small bodies once and large ones rather not, since this carries every write of the database. Both
 * can be given a checksum (frame-check.ts): then no frame is handed out before all that was written with it is proved.
 */

import { assert } from "../core/assert.js";
import { allocOwnBytes, type Bytes, copyBytes, copyInto, EMPTY_BYTES } from "../core/bytes.js";
import { ArrivedSum, CHECK_FRAME_BYTES, type Checksum, isCheck, writeCheck } from "./frame-check.js";

export const FRAME_HEADER_BYTES = 4;
/** A longer frame is a mistake of the sender or a broken stream: the connection is dropped. */
export const FRAME_BYTES_MAX = 192 * 1024 * 1024;

/** A frame with which so much has gathered has a check behind it: what is not proved yet waits in the reader's memory. */
const CHECKED_BYTES_MAX = 1024 * 1024;
const UNPROVED_BYTES_MAX = FRAME_BYTES_MAX + 2 * CHECKED_BYTES_MAX;

const CONTROL_BIT = 0x8000_0000;
const LENGTH_MASK = 0x7fff_ffff;

/** What is copied together costs less than what is handed to the system chunk by chunk. */
const COPIED_PART_BYTES_MAX = 16 * 1024;
/** A write that ends is a sign of life: none may take seconds. */
const CHUNK_BYTES_MAX = 1024 * 1024;
const TAIL_BYTES = 64 * 1024;
/** Small frames received together share memory in chunks of this size, large enough to be cheap, no larger. */
const SLAB_BYTES = 8 * 1024;
const SLAB_FRAME_BYTES_MAX = SLAB_BYTES / 4;

/**
 * Frames gathered for one write. Small parts are copied into a tail buffer, which is used again and again as
 * long as the system takes each batch at once; large parts are passed on as they are.
 */
export class FrameBatch {
  /** Sealed chunks, in order; they come before `#tail[#tailStart, #tailEnd)`. */
  #chunks: Uint8Array[] = [];
  #tail: Bytes = allocOwnBytes(TAIL_BYTES);
  #tailStart = 0;
  #tailEnd = 0;
  #sizeBytes = 0;
  /** Undefined for a peer that does not look for checks; changes only while nothing is gathered. */
  checksum: Checksum | undefined;
  /** Of what was gathered since the last check, but for `#tail[#sumStart, #tailEnd)`. */
  #sum = 0;
  #sumStart = 0;
  #uncheckedBytes = 0;

  /** Bytes gathered and not taken, headers included. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Adds one frame, `bodyBytes` in all. Large parts are kept: they must not change until sent. */
  add(parts: readonly Uint8Array[], bodyBytes: number): void {
    this.#add(parts, bodyBytes, 0);
  }

  /** Adds one control frame. */
  addControl(body: Uint8Array): void {
    this.#add([body], body.length, CONTROL_BIT);
  }

  /** Hands over what was gathered, about `sizeBytesMax` of it; call until `sizeBytes` is 0. */
  take(sizeBytesMax: number): Uint8Array[] {
    if (this.#uncheckedBytes > 0) this.#addCheck();
    this.#sealTail();
    let chunks = this.#chunks;
    let takenBytes = 0;
    let count = 0;
    while (count < chunks.length && (count === 0 || takenBytes < sizeBytesMax)) {
      takenBytes += chunks[count].length;
      count += 1;
    }
    if (count === chunks.length) this.#chunks = [];
    else chunks = chunks.splice(0, count);
    this.#sizeBytes -= takenBytes;
    return chunks;
  }

  /** Everything taken so far has left: its memory may be written again. */
  reuse(): void {
    if (this.#sizeBytes > 0) return;
    this.#tailStart = 0;
    this.#tailEnd = 0;
    this.#sumStart = 0;
  }

  /** Forgets what was gathered. What was taken before stays untouched. */
  clear(): void {
    this.#chunks = [];
    this.#tailStart = this.#tailEnd;
    this.#sizeBytes = 0;
    this.#sum = 0;
    this.#sumStart = this.#tailEnd;
    this.#uncheckedBytes = 0;
  }

  #add(parts: readonly Uint8Array[], bodyBytes: number, controlBit: number): void {
    assert(bodyBytes <= FRAME_BYTES_MAX, "a frame is longer than a peer would take");
    this.#reserve(FRAME_HEADER_BYTES);
    this.#tail.writeUInt32LE((bodyBytes | controlBit) >>> 0, this.#tailEnd);
    this.#tailEnd += FRAME_HEADER_BYTES;
    for (const part of parts) {
      if (part.length <= COPIED_PART_BYTES_MAX) {
        this.#reserve(part.length);
        this.#tail.set(part, this.#tailEnd);
        this.#tailEnd += part.length;
      } else {
        this.#sealTail();
        this.#addChunks(part);
        if (this.checksum !== undefined) this.#sum = this.checksum(part, this.#sum);
      }
    }
    this.#sizeBytes += FRAME_HEADER_BYTES + bodyBytes;
    if (this.checksum === undefined) return;
    this.#uncheckedBytes += FRAME_HEADER_BYTES + bodyBytes;
    if (this.#uncheckedBytes >= CHECKED_BYTES_MAX) this.#addCheck();
  }

  #addChunks(part: Uint8Array): void {
    let rest = part;
    for (; rest.length > CHUNK_BYTES_MAX; rest = rest.subarray(CHUNK_BYTES_MAX)) {
      this.#chunks.push(rest.subarray(0, CHUNK_BYTES_MAX));
    }
    this.#chunks.push(rest);
  }

  #addCheck(): void {
    this.#reserve(CHECK_FRAME_BYTES);
    writeCheck(this.#tail, this.#sumStart, this.#tailEnd, this.checksum!, this.#sum);
    this.#tailEnd += CHECK_FRAME_BYTES;
    this.#sizeBytes += CHECK_FRAME_BYTES;
    this.#sum = 0;
    this.#sumStart = this.#tailEnd;
    this.#uncheckedBytes = 0;
  }

  #reserve(sizeBytes: number): void {
    if (this.#tailEnd + sizeBytes <= TAIL_BYTES) return;
    this.#sealTail();
    this.#tail = allocOwnBytes(TAIL_BYTES);
    this.#tailStart = 0;
    this.#tailEnd = 0;
    this.#sumStart = 0;
  }

  #sealTail(): void {
    if (this.checksum !== undefined && this.#sumStart < this.#tailEnd) {
      this.#sum = this.checksum(this.#tail.subarray(this.#sumStart, this.#tailEnd), this.#sum);
      this.#sumStart = this.#tailEnd;
    }
    if (this.#tailStart === this.#tailEnd) return;
    this.#chunks.push(this.#tail.subarray(this.#tailStart, this.#tailEnd));
    this.#tailStart = this.#tailEnd;
  }
}

/** A frame by itself, ready to be written; with a checksum behind it where the peer looks for one. */
export function encodeFrame(body: Uint8Array, checksum?: Checksum): Bytes {
  return encodeSingle(body, 0, checksum);
}

/** The same of a control frame. */
export function encodeControlFrame(body: Uint8Array, checksum?: Checksum): Bytes {
  return encodeSingle(body, CONTROL_BIT, checksum);
}

function encodeSingle(body: Uint8Array, controlBit: number, checksum: Checksum | undefined): Bytes {
  const sizeBytes = FRAME_HEADER_BYTES + body.length;
  const frame = allocOwnBytes(sizeBytes + (checksum === undefined ? 0 : CHECK_FRAME_BYTES));
  frame.writeUInt32LE((body.length | controlBit) >>> 0, 0);
  frame.set(body, FRAME_HEADER_BYTES);
  if (checksum !== undefined) writeCheck(frame, 0, sizeBytes, checksum);
  return frame;
}

export interface FrameSink {
  /** `frame` may be kept: it holds on to no more than its own size again, or `SLAB_BYTES`, of others' memory. */
  onFrame(frame: Bytes): void;
  onControlFrame(body: Bytes): void;
}

/** Cuts a stream of bytes, however it is split, into frames. */
export class FrameReader {
  readonly #sink: FrameSink;
  /** The frame under way, once its header is complete. */
  #frame: Bytes | undefined;
  #filledBytes = 0;
  #isControl = false;
  #arrivedBytes = 0;
  /** A header torn between two chunks. */
  readonly #header: Bytes = allocOwnBytes(FRAME_HEADER_BYTES);
  #headerBytes = 0;
  #slab: Bytes = EMPTY_BYTES;
  #slabEnd = SLAB_BYTES;
  #closed = false;
  /** Undefined for a peer that sends no checksums. */
  #sum: ArrivedSum | undefined;
  /** Frames whose checksum has not come yet. */
  #unproved: { readonly frame: Bytes; readonly isControl: boolean }[] = [];
  #isCheckRead = false;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /** From the next byte on the peer sends checksums. */
  expectChecks(checksum: Checksum): void {
    this.#sum = new ArrivedSum(checksum);
  }

  /** Since a chunk last ended with a frame: 0 when the last one did. */
  get arrivedBytes(): number {
    return this.#arrivedBytes;
  }

  /** No frame is handed out from here on, not even of the chunk being read. */
  close(): void {
    this.#closed = true;
    this.#frame = undefined;
  }

  /**
   * Reads all of `chunk`, which must not change afterwards: frames may lie in it. Returns what is wrong with the
   * stream, after which it must not be read on.
   */
  push(chunk: Bytes): "frame-too-long" | "wrong-checksum" | undefined {
    let offset = 0;
    let addedEnd = 0;
    while (offset < chunk.length && !this.#closed) {
      offset =
        this.#frame === undefined
          ? this.#readHeader(chunk, offset)
          : this.#readBody(this.#frame, chunk, offset);
      if (offset < 0) return "frame-too-long";
      if (this.#isCheckRead) {
        this.#isCheckRead = false;
        this.#sum?.add(chunk.subarray(addedEnd, offset));
        addedEnd = offset;
        if (this.#sum?.isRight() === false) return "wrong-checksum";
        this.#handOut();
      }
    }
    const isTorn = this.#frame !== undefined || this.#headerBytes > 0;
    this.#arrivedBytes = isTorn ? this.#arrivedBytes + chunk.length : 0;
    if (this.#sum === undefined) return undefined;
    this.#sum.add(chunk.subarray(addedEnd));
    return this.#sum.sizeBytes > UNPROVED_BYTES_MAX ? "frame-too-long" : undefined;
  }

  /** Reads a header, and the body when all of it is there. Returns the offset after it, −1 for too long a frame. */
  #readHeader(chunk: Bytes, start: number): number {
    let offset = start;
    let word: number;
    if (this.#headerBytes === 0 && chunk.length - offset >= FRAME_HEADER_BYTES) {
      word = chunk.readUInt32LE(offset);
      offset += FRAME_HEADER_BYTES;
    } else {
      const end = Math.min(chunk.length, offset + FRAME_HEADER_BYTES - this.#headerBytes);
      chunk.copy(this.#header, this.#headerBytes, offset, end);
      this.#headerBytes += end - offset;
      offset = end;
      if (this.#headerBytes < FRAME_HEADER_BYTES) return offset;
      this.#headerBytes = 0;
      word = this.#header.readUInt32LE(0);
    }
    const bodyBytes = word & LENGTH_MASK;
    if (bodyBytes > FRAME_BYTES_MAX) return -1;
    this.#isControl = word >= CONTROL_BIT;
    if (bodyBytes <= chunk.length - offset) {
      this.#emit(this.#keep(chunk, offset, bodyBytes));
      return offset + bodyBytes;
    }
    this.#frame = allocOwnBytes(bodyBytes);
    this.#filledBytes = 0;
    return offset;
  }

  #readBody(frame: Bytes, chunk: Bytes, start: number): number {
    const end = Math.min(chunk.length, start + frame.length - this.#filledBytes);
    chunk.copy(frame, this.#filledBytes, start, end);
    this.#filledBytes += end - start;
    if (this.#filledBytes === frame.length) {
      this.#frame = undefined;
      this.#emit(frame);
    }
    return end;
  }

  /**
   * The frame in `chunk[start, start + sizeBytes)` in memory that may be kept. Measured for each frame: in place
   * 0.05 µs, in a slab 0.1 µs, in memory of its own 0.4 µs at 200 bytes and 2.4 µs at 20,000.
   */
  #keep(chunk: Bytes, start: number, sizeBytes: number): Bytes {
    const end = start + sizeBytes;
    if (sizeBytes >= chunk.length / 2) return chunk.subarray(start, end);
    if (sizeBytes > SLAB_FRAME_BYTES_MAX) return copyBytes(chunk, start, end);
    if (this.#slabEnd + sizeBytes > SLAB_BYTES) {
      this.#slab = allocOwnBytes(SLAB_BYTES);
      this.#slabEnd = 0;
    }
    const slabStart = this.#slabEnd;
    this.#slabEnd += sizeBytes;
    copyInto(this.#slab, slabStart, chunk, start, end);
    return this.#slab.subarray(slabStart, this.#slabEnd);
  }

  #emit(frame: Bytes): void {
    const isControl = this.#isControl;
    if (this.#sum === undefined) this.#tell(frame, isControl);
    else if (isControl && isCheck(frame)) this.#isCheckRead = true;
    else this.#unproved.push({ frame, isControl });
  }

  #handOut(): void {
    const proved = this.#unproved;
    this.#unproved = [];
    for (const { frame, isControl } of proved) {
      if (this.#closed) return;
      this.#tell(frame, isControl);
    }
  }

  #tell(frame: Bytes, isControl: boolean): void {
    if (isControl) this.#sink.onControlFrame(frame);
    else this.#sink.onFrame(frame);
  }
}
