/**
 * Fingerprints of what a partition holds, by which two replicas find where they differ: a Merkle tree (1987) over a
 * hash of the key, in which a sum takes the place of the hash of hashes, so that it is kept up to date with every record
 * (Bellare and Micciancio, "A New Paradigm for Collision-free Hashing: Incrementality at Reduced Cost", 1997). Of the
 * root there is no sum: all nodes fit into the first message.
 *
 * ```
 *   32 nodes        of 32 leaves each                               8 bytes each
 *   1,024 leaves    of the records whose key's hash leads there     8 bytes each
 * ```
 * Of a record counts which writes it is of, not what they said: a value that has expired on one replica and not yet on
 * another is no difference. What was written over counts, and so does a slot that has ended: whoever finds a record equal
 * takes over the other's vector, and never takes these parts afterwards. Without them, an earlier slot that a third
 * replica brings would count there, and nowhere else.
 *
 * "Sum" is the exclusive or of 64 bits that are mixed well for each record, so that records come and go in any order
 * and at the same cost. It protects against mistakes, not against people who choose keys in order to deceive it.
 */
import type { ByteReader } from "../codec/byte-reader.js";
import type { ByteWriter } from "../codec/byte-writer.js";
import { assert } from "../core/assert.js";
import type { Key } from "../core/bytes.js";
import { isPlain, numberOf, originOf, readEventual, type StoredRecord } from "./record.js";
import type { EventualRecord } from "./types.js";

export const LEAVES = 1024;
/** Of the tree: the level above the leaves. */
export const NODES = 32;
export const LEAVES_PER_NODE = LEAVES / NODES;
export const FINGERPRINT_BYTES = 8;

const U32 = 2 ** 32;

/** Takes the fingerprint of one record after another. */
export class Fingerprint {
  /** Of the record that was last looked at: its leaf and its 64 bits, as two unsigned integers. */
  leaf = 0;
  high = 0;
  low = 0;
  /** What `#begin` last came to: a record that takes another's place has its key. */
  #key: Key | undefined;
  #keyHigh = 0;
  #keyLow = 0;

  ofStored(key: Key, stored: StoredRecord): void {
    if (!isPlain(stored)) {
      this.ofRecord(key, readEventual(stored));
      return;
    }
    this.#begin(key);
    this.#addWrite(originOf(stored), numberOf(stored));
    this.#end();
  }

  ofRecord(key: Key, { base, expiry, slots, seen }: EventualRecord): void {
    this.#begin(key);
    this.#addWrite(base.origin, base.number);
    if (expiry !== undefined) {
      this.#add(1);
      this.#addWrite(expiry.origin, expiry.number);
    }
    for (const slot of slots) {
      this.#add(2);
      this.#addWrite(slot.origin, slot.number);
    }
    for (const over of seen) {
      this.#add(3);
      this.#addWrite(over.origin, over.number);
    }
    this.#end();
  }

  #begin(key: Key): void {
    if (key !== this.#key) this.#hash(key);
    this.high = this.#keyHigh;
    this.low = this.#keyLow;
  }

  #hash(key: Key): void {
    let high = 0x9747_b28c | 0;
    let low = 0x3c6e_f372 | 0;
    for (let i = 0; i < key.length; i += 1) {
      const byte = key.charCodeAt(i);
      high = Math.imul(high ^ byte, 0x9e37_79b1);
      high ^= high >>> 15;
      low = Math.imul(low ^ byte, 0x85eb_ca77);
      low ^= low >>> 13;
    }
    this.leaf = mixed(high ^ Math.imul(low, 0xc2b2_ae3d)) & (LEAVES - 1);
    this.high = high;
    this.low = low;
    this.#add(key.length);
    this.#key = key;
    this.#keyHigh = this.high;
    this.#keyLow = this.low;
  }

  #addWrite(origin: number, number: number): void {
    this.#add(origin);
    this.#add(Math.floor(number / U32));
    this.#add(number | 0);
  }

  /** A word of 32 bits: each of the two takes it in by its own multiplier, and nothing of it is lost. */
  #add(word: number): void {
    const high = Math.imul(this.high ^ word, 0x9e37_79b1);
    this.high = high ^ (high >>> 15);
    const low = Math.imul(this.low ^ word, 0x85eb_ca77);
    this.low = low ^ (low >>> 13);
  }

  #end(): void {
    this.high = mixed(this.high);
    this.low = mixed(this.low);
  }
}

/** MurmurHash3's last step: every bit of the result depends on every bit of `word`. */
function mixed(word: number): number {
  let x = word ^ (word >>> 16);
  x = Math.imul(x, 0x85eb_ca6b);
  x ^= x >>> 13;
  x = Math.imul(x, 0xc2b2_ae35);
  return (x ^ (x >>> 16)) >>> 0;
}

/** Of a partition's records. Only the leaves are kept: nodes are asked for seldom, and records change all the time. */
export class Fingerprints {
  /** Two words a leaf, the higher one first. */
  readonly #sums = new Uint32Array(2 * LEAVES);

  /** A record has come into `leaf`, or has gone from it. */
  toggle(leaf: number, high: number, low: number): void {
    this.#sums[2 * leaf] ^= high;
    this.#sums[2 * leaf + 1] ^= low;
  }

  toggleFingerprint({ leaf, high, low }: Fingerprint): void {
    this.toggle(leaf, high, low);
  }

  /** 8 bytes for each of the 32 nodes. */
  writeNodes(writer: ByteWriter): void {
    for (let node = 0; node < NODES; node += 1) {
      let high = 0;
      let low = 0;
      for (let leaf = node * LEAVES_PER_NODE; leaf < (node + 1) * LEAVES_PER_NODE; leaf += 1) {
        high ^= this.#sums[2 * leaf];
        low ^= this.#sums[2 * leaf + 1];
      }
      writer.u32(high >>> 0);
      writer.u32(low >>> 0);
    }
  }

  /** 8 bytes for each of the 32 leaves below a node. */
  writeLeaves(writer: ByteWriter, node: number): void {
    assert(node >= 0 && node < NODES, "node %", node);
    this.#write(writer, node * LEAVES_PER_NODE, LEAVES_PER_NODE);
  }

  /** 8 KiB; one byte for a partition with nothing in it. */
  encode(writer: ByteWriter): void {
    const isEmpty = this.#sums.every((word) => word === 0);
    writer.u8(isEmpty ? 0 : 1);
    if (!isEmpty) this.#write(writer, 0, LEAVES);
  }

  /** Throws what `reader` throws when there is less than that. */
  static decode(reader: ByteReader): Fingerprints {
    const fingerprints = new Fingerprints();
    const flag = reader.u8();
    if (flag > 1) throw reader.error(`fingerprints of kind ${flag}`);
    for (let leaf = 0; flag === 1 && leaf < LEAVES; leaf += 1) {
      const high = reader.u32();
      fingerprints.toggle(leaf, high, reader.u32());
    }
    return fingerprints;
  }

  #write(writer: ByteWriter, leaf: number, count: number): void {
    for (let i = 2 * leaf; i < 2 * (leaf + count); i += 1) writer.u32(this.#sums[i]);
  }
}
