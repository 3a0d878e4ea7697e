/**
 * What a replica takes over beside the records, when its partition replaces another one (docs/adr/0024): all that the
 * replica of that partition on the same disk says of itself. It is the data of one entry of the log:
 *
 * ```
 *   flags u8 · floor f64 · vector (version-vector.ts) · hints after u48 · their keys: count varint, each latin1
 * ```
 * The two replicas have the same id. So a dot means the same write in both, and the numbers go on.
 */
import { ByteReader } from "../../../codec/byte-reader.js";
import { ByteWriter } from "../../../codec/byte-writer.js";
import type { Bytes, Key } from "../../../core/bytes.js";
import type { Stamp } from "../../../core/hybrid-clock.js";
import { VersionVector } from "../../../eventual/version-vector.js";

export interface Inheritance {
  /** It had all that was ever answered at `quorum`. */
  readonly isComplete: boolean;
  readonly floor: Stamp;
  readonly vector: VersionVector;
  /** Own writes up to this number are in no hint. */
  readonly hintsFrom: number;
  /** The keys of the own writes after that, also of those that lie in other partitions now. */
  readonly hints: readonly Key[];
}

const COMPLETE = 1;

export function encodeInheritance({ isComplete, floor, vector, hintsFrom, hints }: Inheritance): Bytes {
  const writer = new ByteWriter(256);
  writer.u8(isComplete ? COMPLETE : 0);
  writer.f64(floor);
  vector.encode(writer);
  writer.u48(hintsFrom);
  writer.varint(hints.length);
  for (const key of hints) writer.latin1(key);
  return writer.toBytes();
}

/** Throws `DATA_CORRUPT` for what is none. */
export function decodeInheritance(data: Bytes): Inheritance {
  const reader = new ByteReader(data, "entry of an eventual partition", "DATA_CORRUPT");
  const flags = reader.u8();
  const floor = reader.f64() as Stamp;
  const vector = VersionVector.decode(reader);
  const hintsFrom = reader.u48();
  const hints = reader.list((each) => each.latin1());
  reader.expectEnd();
  return { isComplete: (flags & COMPLETE) !== 0, floor, vector, hintsFrom, hints };
}
