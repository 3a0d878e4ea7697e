/**
 * Passes what `SCRIPT LOAD` brings on to all nodes: some programs load their scripts once, and send nothing but `EVALSHA` to
 * whichever node they reach later. A peer that is connected anew is sent all of them, so they outlast restarts one by one.
 *
 * Nothing is confirmed or stored. A script that has not arrived is answered `NOSCRIPT`, as by a Redis that was restarted.
 *
 * ```
 *   name (varint, latin1) · source (varint, bytes)
 * ```
 */
import { ByteReader } from "../codec/byte-reader.js";
import { ByteWriter } from "../codec/byte-writer.js";
import type { Scripts } from "../commands/script-runner.js";
import { type Bytes, copyBytes } from "../core/bytes.js";
import type { NodeId } from "../core/ids.js";
import type { Transport } from "../ports/transport.js";
import { encodeScriptFrame } from "./protocol/peer-frames.js";
import { TRANSACTIONS } from "./replication/log-versions.js";

/** Beyond it those that were loaded first are not passed on any more. */
const PASSED_BYTES_MAX = 8 * 1024 * 1024;
/** What any script takes beside its text. */
const ENTRY_BYTES = 512;

export interface LoadedScriptsParts {
  readonly transport: Pick<Transport, "send">;
  readonly scripts?: Pick<Scripts, "keep"> | undefined;
}

export class LoadedScripts {
  readonly #parts: LoadedScriptsParts;
  /** As they are sent, by name, oldest first. */
  readonly #bodies = new Map<string, Bytes>();
  #sizeBytes = 0;
  /** Peers that were sent all of them, on the connection that there is now. */
  readonly #told = new Set<NodeId>();

  constructor(parts: LoadedScriptsParts) {
    this.#parts = parts;
  }

  /** A client of this node has loaded it. */
  passOn(name: string, source: Bytes): void {
    if (this.#bodies.has(name) || source.length > PASSED_BYTES_MAX) return;
    const writer = new ByteWriter();
    writer.latin1(name);
    writer.blob(source);
    const body = writer.toBytes();
    this.#add(name, body);
    for (const peer of this.#told) if (!this.#send(peer, body)) this.#told.delete(peer);
  }

  /** This node's alone: another may have loaded them anew meanwhile. */
  forget(): void {
    this.#bodies.clear();
    this.#sizeBytes = 0;
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(body: Bytes): void {
    const reader = new ByteReader(body, "script of a peer");
    const name = reader.latin1();
    this.#parts.scripts?.keep(name, reader.blob());
    if (!this.#bodies.has(name)) this.#add(name, copyBytes(body));
  }

  onDown(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** The peer is a member that runs. `logVersion`: as its report has it. */
  onReport(peer: NodeId, logVersion = 1): void {
    if (logVersion < TRANSACTIONS || this.#told.has(peer)) return;
    if ([...this.#bodies.values()].every((body) => this.#send(peer, body))) this.#told.add(peer);
  }

  #add(name: string, body: Bytes): void {
    this.#bodies.set(name, body);
    this.#sizeBytes += body.length + ENTRY_BYTES;
    for (const [oldest, { length }] of this.#bodies) {
      if (this.#sizeBytes <= PASSED_BYTES_MAX || oldest === name) break;
      this.#bodies.delete(oldest);
      this.#sizeBytes -= length + ENTRY_BYTES;
    }
  }

  #send(peer: NodeId, body: Bytes): boolean {
    return this.#parts.transport.send(peer, encodeScriptFrame(body));
  }
}
