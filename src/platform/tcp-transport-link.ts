/**
 * The outgoing connection to one peer: dialled, greeted, watched, and dialled again when it breaks. Only this
 * side sends frames on it; the peer answers with its greeting and with pongs.
 *
 * With a secret, both sides prove it while dialling; to other machines, the connection is encrypted before.
 *
 *              dial                opening read
 *     waiting ──────▶ dialling ──────────────────▶ up
 *        ▲               │                          │
 *        └───────────────┴──── any failure ◀────────┘      close(): closed, from everywhere, for good
 *
 * Invariants: a socket that is not `#socket` has no effect any more; `onLinkUp` and `onLinkDown` alternate; frames
 * of one connection never leave on the next.
 */

import { connect, type Socket } from "node:net";
import { crc32 } from "node:zlib";
import {
  FRAME_BYTES_MAX,
  FRAME_HEADER_BYTES,
  FrameBatch,
  FrameReader,
  type FrameSink,
} from "../codec/frame.js";
import type { Bytes } from "../core/bytes.js";
import { type NodeId, nodeId } from "../core/ids.js";
import type { CancelTimer, Clock } from "../ports/clock.js";
import type { Greeting } from "../ports/transport.js";
import { bindingOf, encryptOutgoing } from "./peer-security/encrypted-socket.js";
import {
  DiallerHandshake,
  type HandshakeStep,
  NO_BINDING,
  OTHER_SECRET,
  type RefusedStep,
} from "./peer-security/handshake.js";
import type { PeerProof, PeerSecurity } from "./peer-security/peer-security.js";
import type { SecretKeys } from "./peer-security/secret-keys.js";
import { DIALLED_SOCKET_OPTIONS } from "./tcp-options.js";
import { Receipts } from "./tcp-receipts.js";
import {
  decodeControlFrame,
  encodeGreetingFrame,
  encodeOpening,
  type Hello,
  OpeningReader,
  type OpeningResult,
  PING_FRAME,
  PROTOCOL_VERSION,
  SECURED_VERSION,
} from "./tcp-transport-opening.js";

/** From dialling until the peer's greeting is read. */
export const OPENING_TIMEOUT_MS = 5_000;
/** Keep-alive ticks (one a second) without a sign of life before a connection is given up. */
const SILENT_TICKS_MAX = 5;
const RETRY_FIRST_MS = 20;
const RETRY_MAX_MS = 500;
/** After a mistake that only people can repair. */
const RETRY_SLOW_MS = 5_000;
/** A connection that lasted this long was a good one: the next dial starts with the shortest delay again. */
const STABLE_MS = 1_000;
/** A connection that is not made by then has lost a packet, and the system waits a second or more to repeat that. */
const CONNECT_STUCK_MS = 500;
/** Handed to the system at once at most, so that a slow connection shows its progress. */
const WRITE_BYTES_MAX = 1024 * 1024;
/** With TLS every write ends later, also one to a dead peer: a smaller one is no sign of life. */
const PROGRESS_BYTES_MIN = 16 * 1024;

const NOT_ENCRYPTED = "it does not take encrypted connections: it may have been started without a secret";

/** What a link needs from, and tells, the transport it belongs to. */
export interface LinkOwner {
  readonly clock: Clock;
  readonly queueBytesMax: number;
  /** What this node says of itself now. */
  readonly hello: Hello;
  /** Undefined for a node without a secret. */
  readonly security: PeerSecurity | undefined;
  /** Calls `link.flush()` at the end of this turn; after `WAITS_MS_MAX` when that may wait. */
  scheduleFlush(link: OutgoingLink, mayWait?: boolean): void;
  /** Any greeting of the peer, before `onLinkUp` when it is the first. The owner may close the link. */
  onHello(hello: Hello, key: string | undefined): void;
  onLinkUp(link: OutgoingLink): void;
  onLinkDown(link: OutgoingLink, reason: string): void;
  /** Nothing but answers to questions may come this way. */
  onLinkFrame(link: OutgoingLink, frame: Bytes): void;
  /** A dial that did not come up; `lasting` when only people can repair the cause. */
  onDialFailed(link: OutgoingLink, reason: string, lasting: boolean): void;
}

/** The peer of a link to whoever is at its address. */
export const ANYBODY: NodeId = nodeId("");

export class OutgoingLink implements FrameSink {
  readonly peer: NodeId;
  readonly address: string;
  readonly #owner: LinkOwner;
  #state: "waiting" | "dialling" | "up" | "closed" = "waiting";
  #socket: Socket | undefined;
  /** The next dial, or the time-out of this one. */
  #cancelTimer: CancelTimer | undefined;
  #failedDials = 0;
  #dialledMs = 0;
  #upSinceMs = 0;
  #silentTicks = 0;
  #opening: OpeningReader | DiallerHandshake | undefined;
  /** Undefined for a peer without a secret. */
  #proof: PeerProof | undefined;
  /** It may be about to hear its name from the cluster: a wrong one is no mistake in the set-up. */
  #isPeerNew = false;
  /** How many of this node's secrets the peer has refused, since it took one. */
  #refusedSecrets = 0;
  #reader: FrameReader;
  #receipts: Receipts;
  readonly #batch = new FrameBatch();
  #flushScheduled = false;
  /** Bytes handed to the socket and not yet taken by the system. */
  #writingBytes = 0;
  /** Which of this node's greetings the peer has from this connection. */
  #sequenceSent = 0;
  #instance = 0;
  #onWritten: () => void = ignore;

  constructor(peer: NodeId, address: string, owner: LinkOwner) {
    this.peer = peer;
    this.address = address;
    this.#owner = owner;
    this.#receipts = new Receipts(owner.clock);
    this.#reader = new FrameReader(this);
  }

  get isUp(): boolean {
    return this.#state === "up";
  }

  get isDialling(): boolean {
    return this.#state === "dialling";
  }

  /** Which process was reached, as long as the link is up. */
  get instance(): number | undefined {
    return this.#state === "up" ? this.#instance : undefined;
  }

  /** That the peer has signed with; undefined without a secret. */
  get key(): string | undefined {
    return this.#proof?.key;
  }

  /**
   * Queues one frame; false when the link is down or the queue would exceed its bound. Any one frame fits an
   * empty queue: what is in a log must reach the followers.
   */
  send(parts: readonly Uint8Array[], mayWait = false): boolean {
    let bodyBytes = 0;
    for (const part of parts) bodyBytes += part.length;
    if (!this.hasRoom(bodyBytes)) return false;
    const isFirst = this.#batch.sizeBytes === 0;
    this.#batch.add(parts, bodyBytes);
    this.#receipts.onSent(bodyBytes);
    if (this.#flushScheduled) return true;
    if (!mayWait) this.#scheduleFlush();
    else if (isFirst) this.#owner.scheduleFlush(this, true);
    return true;
  }

  /** Whether `send` would take a frame of that size now. */
  hasRoom(bodyBytes: number): boolean {
    if (this.#state !== "up" || bodyBytes > FRAME_BYTES_MAX) return false;
    const queuedBytes = this.#batch.sizeBytes + this.#writingBytes;
    return queuedBytes === 0 || queuedBytes + FRAME_HEADER_BYTES + bodyBytes <= this.#owner.queueBytesMax;
  }

  /** Ends the connection when the peer may not say any more what it has said. */
  check(hello: Hello): void {
    if (this.#state !== "up") return;
    const refusal = this.#refusalOf(hello);
    if (refusal !== undefined) this.fail(refusal, true);
  }

  /** Dials now, when it only waits to do so, or for a connection that was asked for while the way was cut. */
  dial(): void {
    const isStuck =
      this.#socket?.connecting === true &&
      this.#owner.clock.monotonicMs() - this.#dialledMs >= CONNECT_STUCK_MS;
    if (this.#state !== "waiting" && !isStuck) return;
    this.#drop();
    this.#dial();
  }

  /** Tells the peer of `owner.hello`, when it has an older one. */
  greet(): void {
    if (this.#state !== "up" || this.#sequenceSent === this.#owner.hello.sequence) return;
    this.#sequenceSent = this.#owner.hello.sequence;
    this.#batch.addControl(encodeGreetingFrame(this.#owner.hello));
    if (!this.#flushScheduled) this.#scheduleFlush();
  }

  /** Once a second: sees to it that a peer which vanished without a word is missed. */
  tick(): void {
    if (this.#state !== "up") return;
    this.#silentTicks += 1;
    if (this.#silentTicks > SILENT_TICKS_MAX) {
      this.fail(`no sign of life for ${SILENT_TICKS_MAX} s`);
      return;
    }
    if (this.#silentTicks === 1) this.#ping();
  }

  /** As `Transport` has it. */
  drain(onDrained: () => void): boolean {
    if (this.#state !== "up") return true;
    this.#ping();
    this.flush();
    return this.#receipts.drain(onDrained);
  }

  #ping(): void {
    this.#receipts.onPing();
    this.#batch.addControl(PING_FRAME);
    if (!this.#flushScheduled) this.#scheduleFlush();
  }

  /** Writes what has gathered, unless the socket is still busy: then it goes when that is done. */
  flush(): void {
    this.#flushScheduled = false;
    const socket = this.#socket;
    if (this.#state !== "up" || socket === undefined) return;
    while (this.#writingBytes === 0 && this.#batch.sizeBytes > 0) {
      this.#write(socket, this.#batch.take(WRITE_BYTES_MAX));
      this.#writingBytes = socket.writableLength;
      if (this.#writingBytes === 0) this.#batch.reuse();
    }
  }

  /** Ends the connection, as broken; it is dialled again. Nothing when there is none. */
  fail(reason: string, lasting = false): void {
    if (this.#state !== "up" && this.#state !== "dialling") return;
    const wasUp = this.#state === "up";
    this.#drop();
    if (wasUp && this.#owner.clock.monotonicMs() - this.#upSinceMs >= STABLE_MS) this.#failedDials = 0;
    this.#retryLater(lasting);
    if (wasUp) this.#owner.onLinkDown(this, reason);
    else this.#owner.onDialFailed(this, reason, lasting);
  }

  /** Ends everything, for good, after a last attempt to send what has gathered. Tells nobody. */
  close(): void {
    this.flush();
    this.#drop();
    this.#state = "closed";
  }

  onFrame(frame: Bytes): void {
    this.#owner.onLinkFrame(this, frame);
  }

  onControlFrame(body: Bytes): void {
    const control = decodeControlFrame(body);
    if (control === undefined) this.fail("it sent a malformed control frame");
    else if (control.kind === "pong") this.#receipts.onPong();
    else if (control.kind === "greeting") this.#onHello(control.hello);
  }

  #scheduleFlush(): void {
    this.#flushScheduled = true;
    this.#owner.scheduleFlush(this);
  }

  #write(socket: Socket, chunks: readonly Uint8Array[]): void {
    const last = chunks.length - 1;
    if (last === 0) {
      socket.write(chunks[0], this.#onWritten);
      return;
    }
    socket.cork();
    for (let i = 0; i < last; i += 1) socket.write(chunks[i]);
    socket.write(chunks[last], this.#onWritten);
    socket.uncork();
  }

  /** @param isPlain without showing a secret: the peer has said that it has none */
  #dial(isPlain = false): void {
    const endpoint = splitAddress(this.address);
    this.#state = "dialling";
    this.#dialledMs = this.#owner.clock.monotonicMs();
    this.#isPeerNew = false;
    this.#opening = undefined;
    this.#reader = new FrameReader(this);
    this.#cancelTimer = this.#owner.clock.after(OPENING_TIMEOUT_MS, () => this.fail("it does not answer"));
    if (endpoint === undefined) {
      this.fail("the address is not of the form host:port", true);
      return;
    }
    const socket = connect({ ...endpoint, ...DIALLED_SOCKET_OPTIONS });
    const { hello, security } = this.#owner;
    this.#sequenceSent = hello.sequence;
    this.#use(socket);
    if (security === undefined || isPlain) {
      this.#opening = new OpeningReader();
      socket.write(encodeOpening({ ...hello, to: this.peer }));
    } else {
      socket.once("connect", () => {
        if (this.#socket === socket) this.#secure(socket, security);
      });
    }
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    this.#onWritten = () => {
      if (this.#socket === socket) this.#onProgress(socket);
    };
    socket.on("data", (chunk: Buffer) => {
      if (this.#socket === socket) this.#onData(chunk as unknown as Bytes);
    });
    socket.on("end", () => {
      if (this.#socket !== socket) return;
      this.fail(this.#opening === undefined ? NOT_ENCRYPTED : "the peer closed the connection");
    });
    socket.on("error", (error) => {
      if (this.#socket === socket) this.fail(error.message);
    });
    socket.on("close", () => {
      if (this.#socket === socket) this.fail("the connection was closed");
    });
  }

  /** Within this machine the secret is proved in the clear; to others the connection is encrypted with it first. */
  #secure(socket: Socket, security: PeerSecurity): void {
    const secret = security.secretToDial(this.#refusedSecrets);
    if (security.isLocal(socket.remoteAddress ?? "")) {
      this.#prove(socket, security, secret, NO_BINDING);
      return;
    }
    socket.removeAllListeners("data");
    const encrypted = encryptOutgoing(socket, secret);
    encrypted.once("error", (error: NodeJS.ErrnoException) => {
      // The peer's TLS says no more than that there is no key that both have.
      if (this.#socket !== encrypted || this.#opening !== undefined) return;
      if (error.code === "EPROTO" || error.code?.startsWith("ERR_SSL") === true) this.#onSecretRefused();
      else this.fail(NOT_ENCRYPTED);
    });
    this.#use(encrypted);
    encrypted.once("secureConnect", () => {
      if (this.#socket === encrypted) this.#prove(encrypted, security, secret, bindingOf(encrypted));
    });
  }

  #prove(socket: Socket, { nodeKey }: PeerSecurity, secret: SecretKeys, binding: Uint8Array): void {
    const { hello } = this.#owner;
    this.#sequenceSent = hello.sequence;
    const judge = (said: Hello, proof: PeerProof) => this.#refusalOf(said, proof);
    const takesChecks = binding.length === 0;
    const options = { key: nodeKey, hello: { ...hello, to: this.peer }, binding, takesChecks, judge };
    const handshake = new DiallerHandshake(options, secret);
    this.#opening = handshake;
    socket.write(handshake.first);
  }

  #onProgress(socket: Socket): void {
    if (this.#writingBytes === 0) return;
    const wasLarge = this.#writingBytes >= PROGRESS_BYTES_MIN;
    this.#writingBytes = socket.writableLength;
    if (this.#writingBytes > 0) return;
    if (wasLarge || !("encrypted" in socket)) this.#silentTicks = 0;
    this.#batch.reuse();
    this.flush();
  }

  #onData(chunk: Bytes): void {
    this.#silentTicks = 0;
    const rest = this.#state === "up" ? chunk : this.#opening && this.#onOpening(this.#opening.push(chunk));
    if (rest === undefined || rest.length === 0) return;
    const problem = this.#reader.push(rest);
    if (problem !== undefined) this.fail(FRAME_PROBLEMS[problem]);
  }

  /** Returns what is left to read, or undefined. */
  #onOpening(result: HandshakeStep | OpeningResult): Bytes | undefined {
    switch (result.state) {
      case "incomplete":
        return undefined;
      case "answer":
        this.#socket?.write(result.answer);
        return undefined;
      case "plain":
        this.#onPlainPeer();
        return undefined;
      case "refused":
        if (result.reason === "secret") this.#onSecretRefused();
        else this.fail(describeRefusal(result), !this.#isPeerNew);
        return undefined;
      case "opened":
        return this.#onOpened(result);
    }
  }

  /** One that was started before the cluster had a secret, or without it. */
  #onPlainPeer(): void {
    const { security } = this.#owner;
    if (security?.allowsPlain(this.#socket?.remoteAddress ?? "") === true) {
      this.#drop();
      this.#dial(true);
    } else this.fail("it has no secret, and this cluster has one: start it with --cluster-secret-file", true);
  }

  /** The peer may know another one of this node's. */
  #onSecretRefused(): void {
    this.#refusedSecrets += 1;
    const count = this.#owner.security?.secretCount ?? 1;
    this.fail(OTHER_SECRET, this.#refusedSecrets % count === 0);
  }

  /** Why this cannot be the peer that is looked for. */
  #refusalOf({ greeting, instance }: Hello, proof = this.#proof): string | undefined {
    const { hello, security } = this.#owner;
    this.#isPeerNew = greeting.stage === "fresh";
    if (instance === hello.instance) return "the address leads back to this node";
    if (!this.#isPeer(greeting)) return `the node at this address is ${greeting.nodeId}`;
    return security?.refusalOf(greeting, proof, hello.greeting.clusterId);
  }

  #onOpened(result: OpenedPeer): Bytes | undefined {
    this.#proof = result.proof;
    const refusal = this.#refusalOf(result.hello);
    if (refusal !== undefined) {
      this.fail(refusal, !this.#isPeerNew);
      return undefined;
    }
    const socket = this.#socket;
    this.#owner.onHello(result.hello, this.key);
    // The owner may have closed this link meanwhile, here and below.
    if (this.#socket !== socket) return undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#state = "up";
    this.#batch.checksum = result.isChecked === true ? crc32 : undefined;
    if (result.isChecked === true) this.#reader.expectChecks(crc32);
    this.#refusedSecrets = 0;
    this.#instance = result.hello.instance;
    this.#silentTicks = 0;
    this.#upSinceMs = this.#owner.clock.monotonicMs();
    // The way is measured before anything queues up.
    this.#ping();
    this.#owner.onLinkUp(this);
    this.greet();
    return this.#socket === socket ? result.rest : undefined;
  }

  #onHello(hello: Hello): void {
    if (!this.#isPeer(hello.greeting)) this.fail(`it changed its name to ${hello.greeting.nodeId}`);
    else this.check(hello);
    if (this.#state === "up") this.#owner.onHello(hello, this.key);
  }

  #isPeer(greeting: Greeting): boolean {
    return this.peer === ANYBODY || greeting.nodeId === this.peer;
  }

  #retryLater(lasting: boolean): void {
    this.#state = "waiting";
    const fullMs = lasting ? RETRY_SLOW_MS : Math.min(RETRY_MAX_MS, RETRY_FIRST_MS * 2 ** this.#failedDials);
    this.#failedDials = Math.min(this.#failedDials + 1, 16);
    // Half of it at random, so that nodes which lost each other at one moment do not meet at one moment.
    const delayMs = fullMs * (0.5 + Math.random() / 2);
    this.#cancelTimer = this.#owner.clock.after(delayMs, () => this.#dial());
  }

  #drop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#reader.close();
    this.#socket?.destroy();
    this.#socket = undefined;
    this.#batch.clear();
    this.#writingBytes = 0;
    this.#receipts.close();
    this.#receipts = new Receipts(this.#owner.clock);
  }
}

export interface OpenedPeer {
  readonly hello: Hello;
  readonly proof?: PeerProof;
  readonly isChecked?: boolean;
  readonly rest: Bytes;
}

/** Why a connection ends with what came on it. */
export const FRAME_PROBLEMS = {
  "frame-too-long": "it sent a frame beyond the size limit",
  "wrong-checksum": "what it sent has changed on the way: the checksum is wrong",
} as const;

/** Why an opening was refused, for people. */
export function describeRefusal(result: RefusedStep): string {
  if ("text" in result) return result.text;
  if (result.reason === "other-version") {
    if (result.version === SECURED_VERSION) {
      return "it has a cluster secret, and this node has none: start it with --cluster-secret-file";
    }
    return `it speaks version ${result.version} of the peer protocol, this node version ${PROTOCOL_VERSION}`;
  }
  return result.reason === "malformed"
    ? "its greeting is malformed"
    : "what speaks there is not MinikeyDB's peer protocol";
}

/** `host:port`, also `[::1]:port`. */
function splitAddress(address: string): { host: string; port: number } | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  const host = match?.[1] ?? match?.[2];
  return host === undefined || !(port >= 1 && port <= 65_535) ? undefined : { host, port };
}

function ignore(): void {}
