/**
 * Passes what `SCRIPT LOAD` brings on to all nodes: some programs load their scripts once, and send nothing but `EVALSHA` to
 * whichever node they reach later. A peer that is connected anew is sent all of them, so they outlast restarts one by one.
 *
 * Behind a script goes a question, and `SCRIPT LOAD` waits a moment for the receipts: else its client may be at another node
 * before the script. Nothing is stored. A script that has not arrived is answered `NOSCRIPT`, as by a Redis that was restarted.
 *
 * ```
 *   script     name (varint, latin1) · source (varint, bytes)
 *   question   0 u8 · 0 u8 · number varint      only to nodes that know `SCRIPT_RECEIPTS`
 *   receipt    0 u8 · 1 u8 · number varint      for all that came before that question
 * ```
 */
import { ByteReader } from "../codec/byte-reader.js";
import { ByteWriter } from "../codec/byte-writer.js";
import type { Scripts } from "../commands/script-runner.js";
import { type Bytes, copyBytes } from "../core/bytes.js";
import type { NodeId } from "../core/ids.js";
import { SizedCache } from "../core/sized-cache.js";
import type { Clock } from "../ports/clock.js";
import type { Transport } from "../ports/transport.js";
import { encodeScriptFrame } from "./protocol/peer-frames.js";
import { Receipts } from "./receipts.js";
import { SCRIPT_RECEIPTS, TRANSACTIONS } from "./replication/log-versions.js";

/** Beyond it those that have not been loaded for longest are not passed on any more. */
const PASSED_BYTES_MAX = 8 * 1024 * 1024;
/** What any script takes beside its text. */
const ENTRY_BYTES = 512;
const RECEIPT_WAIT_MS = 500;

const QUESTION = 0;
const RECEIPT = 1;

export interface LoadedScriptsParts {
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "send">;
  readonly scripts?: Pick<Scripts, "keep"> | undefined;
}

export class LoadedScripts {
  readonly #parts: LoadedScriptsParts;
  /** As they are sent, by name. */
  readonly #bodies = new SizedCache<string, Bytes>({
    sizeBytesMax: PASSED_BYTES_MAX,
    sizeOf: ({ length }) => length + ENTRY_BYTES,
  });
  /** Peers that were sent all of them, on the connection that there is now, and the latest version of the log that each knows. */
  readonly #told = new Map<NodeId, number>();
  readonly #receipts: Receipts;

  constructor(parts: LoadedScriptsParts) {
    this.#parts = parts;
    this.#receipts = new Receipts(parts.clock, RECEIPT_WAIT_MS);
  }

  /** A client of this node has loaded it. Resolves when the others have it, or are waited for no longer. */
  async passOn(name: string, source: Bytes): Promise<void> {
    if (source.length > PASSED_BYTES_MAX) return;
    const writer = new ByteWriter();
    writer.latin1(name);
    writer.blob(source);
    const body = writer.toBytes();
    this.#bodies.add(name, body);
    this.#sendToAll(body, undefined);
    const peers = [...this.#told].filter(([, version]) => version >= SCRIPT_RECEIPTS).map(([peer]) => peer);
    await this.#receipts.ask(peers, (peer, number) => this.#send(peer, encodeNotice(QUESTION, number)));
  }

  /** This node's alone: another may have loaded them anew meanwhile. */
  forget(): void {
    this.#bodies.clear();
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(from: NodeId, body: Bytes): void {
    const reader = new ByteReader(body, "script of a peer");
    const name = reader.latin1();
    if (name !== "") this.#onScript(from, name, reader.blob(), body);
    else if (reader.u8() === QUESTION) this.#send(from, encodeNotice(RECEIPT, reader.varint()));
    else this.#receipts.onReceipt(from, reader.varint());
  }

  #onScript(from: NodeId, name: string, source: Bytes, body: Bytes): void {
    this.#parts.scripts?.keep(name, source);
    if (this.#bodies.use(name) !== undefined) return;
    this.#bodies.add(name, copyBytes(body));
    // The node that has loaded it may not reach all.
    this.#sendToAll(body, from);
  }

  onDown(peer: NodeId): void {
    this.#told.delete(peer);
    this.#receipts.onDown(peer);
  }

  /** The peer is a member that runs. The versions: as its report has them; those that know scripts know these frames. */
  onReport(peer: NodeId, logVersion = 1, logVersionKnown = logVersion): void {
    if (logVersion < TRANSACTIONS || this.#told.has(peer)) return;
    if (this.#bodies.values().every((body) => this.#send(peer, body))) this.#told.set(peer, logVersionKnown);
  }

  #sendToAll(body: Bytes, except: NodeId | undefined): void {
    for (const peer of this.#told.keys())
      if (peer !== except && !this.#send(peer, body)) this.#told.delete(peer);
  }

  #send(peer: NodeId, body: Bytes): boolean {
    return this.#parts.transport.send(peer, encodeScriptFrame(body));
  }
}

function encodeNotice(kind: typeof QUESTION | typeof RECEIPT, number: number): Bytes {
  const writer = new ByteWriter(16);
  writer.latin1("");
  writer.u8(kind);
  writer.varint(number);
  return writer.toBytes();
}
