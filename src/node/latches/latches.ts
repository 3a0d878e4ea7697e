/**
 * Advisory latches on keys, by which nodes take turns whose transactions want the same ones (docs/adr/0032). Without them each
 * would lock some partitions, find the others locked, and give up, again and again.
 *
 * The leader of the metadata group keeps them, in memory. No answer rests on a latch: when that node is gone or slow, whoever
 * asked goes on without one.
 *
 * ```
 *   1 request  id varint, count varint, keys, [ms that it may last varint]
 *   2 grant    id varint, has waited u8
 *   3 release  id varint
 * ```
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import type { Bytes, Key } from "../../core/bytes.js";
import type { KeyspaceId, NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { encodeLatchFrame } from "../protocol/peer-frames.js";
import { LATCH_MS, LatchTable } from "./latch-table.js";

export interface LatchesHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "after" | "atTurnEnd">;
  readonly transport: Pick<Transport, "send">;
  /** Who keeps them, as far as this node knows. */
  keeper(): NodeId | undefined;
}

export interface Latch {
  /** Somebody else had one of the keys. */
  readonly hasWaited: boolean;
  release(): void;
}

const REQUEST = 1;
const GRANT = 2;
const RELEASE = 3;

/** For a grant, in lengths of the latch that is asked for: longer than one who hangs can have a like one. */
const WAITED_LENGTHS = 2;

/** Of more keys the first count: those that all of a chain want are among them, and a read may do without the rest. */
export const LATCHED_KEYS_MAX = 256;

export const latchNames = (keyspace: KeyspaceId, keys: readonly Key[]): Key[] =>
  keys.slice(0, LATCHED_KEYS_MAX).map((key) => `${keyspace} ${key}`);

/** Reads take turns among themselves: a round that has its latch may be waiting for one. */
export const readLatchNames = (keyspace: KeyspaceId, keys: readonly Key[]): Key[] =>
  latchNames(keyspace, keys).map((name) => `read ${name}`);

export class Latches {
  readonly #host: LatchesHost;
  readonly #table: LatchTable;
  readonly #waiting = new Map<
    number,
    { readonly keeper: NodeId; readonly go: (hasWaited: boolean) => void }
  >();
  #lastId = 0;

  constructor(host: LatchesHost) {
    this.#host = host;
    this.#table = new LatchTable(host.clock, (node, id, hasWaited) => {
      this.#send(node, GRANT, id, (writer) => writer.u8(hasWaited ? 1 : 0));
    });
  }

  /** Calls `onGranted` once, at the end of a turn. `lengthMs`: a whole number. All nodes must know version 7 of the log. */
  acquire(keys: readonly Key[], onGranted: (latch: Latch) => void, lengthMs = LATCH_MS): void {
    const { clock, self } = this.#host;
    const keeper = this.#host.keeper() ?? self;
    this.#lastId += 1;
    const id = this.#lastId;
    const cancel = clock.after(WAITED_LENGTHS * lengthMs, () => go(true));
    const go = (hasWaited: boolean): void => {
      cancel();
      this.#waiting.delete(id);
      clock.atTurnEnd(() => onGranted({ hasWaited, release: () => void this.#send(keeper, RELEASE, id) }));
    };
    this.#waiting.set(id, { keeper, go });
    const isSent = this.#send(keeper, REQUEST, id, (writer) => {
      writer.varint(keys.length);
      for (const key of keys) writer.latin1(key);
      if (lengthMs !== LATCH_MS) writer.varint(lengthMs);
    });
    if (!isSent) go(false);
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(from: NodeId, body: Bytes): void {
    const reader = new ByteReader(body, "latch", "PROTOCOL");
    const type = reader.u8();
    const id = reader.varint();
    if (type === REQUEST) {
      const keys = reader.list(() => reader.latin1());
      this.#table.request(from, id, keys, reader.remaining > 0 ? reader.varint() : LATCH_MS);
    } else if (type === GRANT) this.#waiting.get(id)?.go(reader.u8() === 1);
    else if (type === RELEASE) this.#table.release(from, id);
    else throw reader.error(`type ${type}`);
  }

  onDown(node: NodeId): void {
    this.#table.releaseAllOf(node);
    for (const { keeper, go } of this.#waiting.values()) if (keeper === node) go(true);
  }

  #send(to: NodeId, type: number, id: number, write?: (writer: ByteWriter) => void): boolean {
    const { self, transport } = this.#host;
    const writer = new ByteWriter(16);
    writer.u8(type);
    writer.varint(id);
    write?.(writer);
    if (to !== self) return transport.send(to, encodeLatchFrame(writer.toBytes()));
    this.onFrame(self, writer.toBytes());
    return true;
  }
}
