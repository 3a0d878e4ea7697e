/**
 * A connection that a peer has dialled: it brings the peer's opening, then its frames. This side answers with its
 * own opening, pongs and changed greetings, never with frames.
 *
 * Who has a secret tells by the first bytes how the peer opens: with TLS, with a proof, or without a secret.
 */

import type { Socket } from "node:net";
import { crc32 } from "node:zlib";
import { encodeControlFrame, encodeFrame, FrameReader, type FrameSink } from "../codec/frame.js";
import type { Checksum } from "../codec/frame-check.js";
import { type Bytes, EMPTY_BYTES, utf8ToBytes } from "../core/bytes.js";
import type { NodeId } from "../core/ids.js";
import type { CancelTimer, Clock } from "../ports/clock.js";
import type { Greeting } from "../ports/transport.js";
import { bindingOf, encryptIncoming, TLS_FIRST_BYTE } from "./peer-security/encrypted-socket.js";
import {
  AcceptorHandshake,
  type HandshakeStep,
  NO_BINDING,
  OTHER_SECRET,
} from "./peer-security/handshake.js";
import type { PeerProof, PeerSecurity } from "./peer-security/peer-security.js";
import { EarlyFrames } from "./tcp-early-frames.js";
import { QUESTION_TIMEOUT_MS, TEXT_BYTES_MAX } from "./tcp-question.js";
import {
  ANYBODY,
  describeRefusal,
  FRAME_PROBLEMS,
  OPENING_TIMEOUT_MS,
  type OpenedPeer,
} from "./tcp-transport-link.js";
import {
  decodeControlFrame,
  encodeEnvelope,
  encodeGreetingFrame,
  encodeOpening,
  type Hello,
  OpeningReader,
  type OpeningResult,
  PONG_FRAME,
  SECURED_VERSION,
} from "./tcp-transport-opening.js";

/** Keep-alive ticks (one a second) without a byte from the peer, which pings every second. */
const SILENT_TICKS_MAX = 10;
/** Answers that a peer has not read. More is a peer that never reads. */
const UNREAD_BYTES_MAX = 64 * 1024;

export interface IncomingOwner {
  readonly clock: Clock;
  readonly hello: Hello;
  /** Undefined for a node without a secret. */
  readonly security: PeerSecurity | undefined;
  /** Why this peer may not connect, if so. */
  refusalOf(hello: Hello, key: string | undefined): string | undefined;
  /** The peer's first greeting. The owner may close the connection. */
  onIncomingOpened(connection: IncomingConnection, hello: Hello): void;
  onHello(hello: Hello, key: string | undefined): void;
  onIncomingFrame(from: NodeId, frame: Bytes): void;
  /** To be answered by `answer` or ended by `fail`. */
  onQuestion(connection: IncomingConnection, from: Greeting, text: string): void;
  /** Once, and not after `close`. `peer` is undefined when it never greeted. */
  onIncomingClosed(connection: IncomingConnection, reason: string): void;
}

export class IncomingConnection implements FrameSink {
  readonly remote: string;
  /** What the peer said last; undefined before. */
  hello: Hello | undefined;
  readonly #owner: IncomingOwner;
  /** What is read and written: the encrypted connection when there is one. */
  #socket: Socket;
  #opening: OpeningReader | AcceptorHandshake;
  /** Undefined for a peer without a secret. */
  #proof: PeerProof | undefined;
  #isEncrypted = false;
  /** Undefined for a peer that looks for none. */
  #checksum: Checksum | undefined;
  readonly #reader: FrameReader;
  #cancelTimeout: CancelTimer | undefined;
  #silentTicks = 0;
  #closed = false;
  /** Why the peer was turned away; it may still read why. */
  #refusal: string | undefined;
  #peer: NodeId | undefined;
  #early: EarlyFrames | undefined;

  constructor(socket: Socket, owner: IncomingOwner) {
    this.remote = `${socket.remoteAddress ?? "?"}:${socket.remotePort ?? "?"}`;
    this.#owner = owner;
    this.#socket = socket;
    this.#opening = owner.security === undefined ? new OpeningReader() : this.#expectProof(NO_BINDING);
    this.#reader = new FrameReader(this);
    this.#cancelTimeout = owner.clock.after(OPENING_TIMEOUT_MS, () => this.fail("it did not greet in time"));
    if (owner.security === undefined) this.#read(socket);
    else socket.once("data", (chunk: Buffer) => this.#onFirstData(socket, chunk));
    socket.on("end", () => this.#onLost("the peer closed the connection"));
    socket.on("error", (error) => this.#onLost(error.message));
    socket.on("close", () => this.#onLost("the connection was closed"));
  }

  get peer(): NodeId | undefined {
    return this.#peer;
  }

  /** Which process has dialled. */
  get instance(): number | undefined {
    return this.hello?.instance;
  }

  /** That the peer has signed with; undefined without a secret. */
  get key(): string | undefined {
    return this.#proof?.key;
  }

  /** As `Transport` has it. */
  get arrivedBytes(): number {
    return this.#reader.arrivedBytes;
  }

  /** Tells the peer of `owner.hello`, which has changed. */
  greet(): void {
    if (this.#peer !== undefined) this.#answer(encodeGreetingFrame(this.#owner.hello));
  }

  /** Ends the connection when the peer may not say any more what it has said. */
  check(hello = this.hello): void {
    const { security, hello: own } = this.#owner;
    const refusal = hello && security?.refusalOf(hello.greeting, this.#proof, own.greeting.clusterId);
    if (refusal !== undefined) this.fail(refusal);
  }

  /** The peer's frames wait for `handOut`, or for a bound of `EarlyFrames`. */
  holdFrames(): void {
    this.#early = new EarlyFrames(this.#owner.clock, () => this.handOut());
  }

  /** What has waited; later frames follow as they come. */
  handOut(): void {
    for (const frame of this.#takeEarly()) if (!this.#closed) this.onFrame(frame);
  }

  /** Once a second. */
  tick(): void {
    this.#silentTicks += 1;
    if (this.#silentTicks > SILENT_TICKS_MAX) this.fail(`no sign of life for ${SILENT_TICKS_MAX} s`);
  }

  fail(reason: string): void {
    if (this.#closed) return;
    this.close();
    this.#owner.onIncomingClosed(this, this.#refusal ?? reason);
  }

  /** Ends the connection and tells nobody. */
  close(): void {
    this.#closed = true;
    this.#cancelTimeout?.();
    this.#cancelTimeout = undefined;
    this.#takeEarly();
    this.#reader.close();
    this.#socket.destroy();
  }

  onFrame(frame: Bytes): void {
    const { hello } = this;
    if (this.#early !== undefined) this.#early.add(frame);
    else if (hello?.to !== ANYBODY) this.#owner.onIncomingFrame(this.#peer!, frame);
    else if (frame.length > TEXT_BYTES_MAX) this.fail("it asked a question beyond the size limit");
    else this.#owner.onQuestion(this, hello.greeting, frame.utf8Slice());
  }

  /** What the peer has asked for. The peer then hangs up. */
  answer(text: string): void {
    if (!this.#closed) this.#socket.write(encodeFrame(utf8ToBytes(text), this.#checksum));
  }

  onControlFrame(body: Bytes): void {
    const control = decodeControlFrame(body);
    if (control === undefined) this.fail("it sent a malformed control frame");
    else if (control.kind === "ping") this.#answer(PONG_FRAME);
    else if (control.kind === "greeting") this.#onHello(control.hello);
  }

  /** What has arrived whole is heard: it may be the last words of a peer that stops. */
  #onLost(reason: string): void {
    this.handOut();
    this.fail(reason);
  }

  #takeEarly(): readonly Bytes[] {
    const frames = this.#early?.take() ?? [];
    this.#early = undefined;
    return frames;
  }

  #onData(chunk: Bytes): void {
    if (this.#closed || this.#refusal !== undefined) return;
    this.#silentTicks = 0;
    const rest = this.#peer === undefined ? this.#onOpening(this.#opening.push(chunk)) : chunk;
    if (rest === undefined || rest.length === 0 || this.#closed) return;
    const problem = this.#reader.push(rest);
    if (problem !== undefined) this.fail(FRAME_PROBLEMS[problem]);
  }

  #read(socket: Socket): void {
    socket.on("data", (chunk: Buffer) => this.#onData(chunk as unknown as Bytes));
  }

  #expectProof(binding: Uint8Array): AcceptorHandshake {
    const { hello, security } = this.#owner;
    const judge = (said: Hello, proof: PeerProof) => this.#refusalOf(said, proof);
    const options = { key: security!.nodeKey, hello, binding, takesChecks: binding.length === 0, judge };
    return new AcceptorHandshake(options, security!.secretOf);
  }

  #onFirstData(socket: Socket, chunk: Buffer): void {
    if (this.#closed) return;
    const { security } = this.#owner;
    if (chunk[0] !== TLS_FIRST_BYTE || security === undefined) {
      this.#read(socket);
      this.#onData(chunk as unknown as Bytes);
      return;
    }
    socket.pause();
    socket.unshift(chunk);
    const encrypted = encryptIncoming(socket, security.secretOf);
    this.#socket = encrypted;
    this.#isEncrypted = true;
    encrypted.on("error", () =>
      this.#onLost(this.#peer === undefined ? OTHER_SECRET : "the encryption failed"),
    );
    encrypted.on("end", () => this.#onLost("the peer closed the connection"));
    encrypted.on("close", () => this.#onLost("the connection was closed"));
    encrypted.once("secure", () => {
      if (this.#closed) return;
      this.#opening = this.#expectProof(bindingOf(encrypted));
      this.#read(encrypted);
    });
  }

  /** Returns what is left to read, or undefined. */
  #onOpening(result: HandshakeStep | OpeningResult): Bytes | undefined {
    if ((result.state === "answer" || result.state === "opened") && !this.#isProtected()) {
      this.#refuse("it does not encrypt what it sends from another machine");
      return undefined;
    }
    switch (result.state) {
      case "incomplete":
        return undefined;
      case "answer":
        this.#socket.write(result.answer);
        return undefined;
      case "plain":
        return this.#onPlainPeer(result);
      case "opened":
        if (this.#owner.security === undefined) return this.#onPlainPeer(result);
        if ("answer" in result) this.#socket.write(result.answer);
        return this.#accept(result);
      case "refused": {
        const told = "text" in result ? result.answer : undefined;
        const isOther = result.reason === "other-version";
        this.#refuse(describeRefusal(result), isOther ? encodeOpening(this.#owner.hello) : told);
        return undefined;
      }
    }
  }

  /** Whoever has a secret dials so; a tunnel that ends on the peer's machine may have led it here all the same. */
  #isProtected(): boolean {
    const { security } = this.#owner;
    return security === undefined || this.#isEncrypted || security.isLocal(this.#socket.remoteAddress ?? "");
  }

  #onPlainPeer(result: OpenedPeer): Bytes | undefined {
    const { hello, security } = this.#owner;
    const { remoteAddress = "" } = this.#socket;
    if (security !== undefined && (this.#isEncrypted || !security.allowsPlain(remoteAddress))) {
      // The version of this answer is all that such a node understands.
      this.#refuse(
        "it has no secret, and this cluster has one: start it with --cluster-secret-file",
        encodeEnvelope(SECURED_VERSION, EMPTY_BYTES),
      );
      return undefined;
    }
    const refusal = this.#refusalOf(result.hello, undefined);
    if (refusal !== undefined) {
      this.#refuse(refusal, this.#isMisdirected(result.hello) ? encodeOpening(hello) : undefined);
      return undefined;
    }
    this.#socket.write(encodeOpening(hello));
    return this.#accept(result);
  }

  #accept({ hello, proof, isChecked = false, rest }: OpenedPeer): Bytes {
    this.#cancelTimeout?.();
    this.#cancelTimeout = undefined;
    this.hello = hello;
    this.#proof = proof;
    if (isChecked) {
      this.#checksum = crc32;
      this.#reader.expectChecks(crc32);
    }
    this.#peer = hello.greeting.nodeId;
    if (hello.to === ANYBODY) {
      const { clock } = this.#owner;
      this.#cancelTimeout = clock.after(QUESTION_TIMEOUT_MS, () => this.fail("it did not hang up in time"));
    } else this.#owner.onIncomingOpened(this, hello);
    return rest;
  }

  #isMisdirected({ to }: Hello): boolean {
    return to !== ANYBODY && to !== this.#owner.hello.greeting.nodeId;
  }

  #refusalOf(hello: Hello, proof: PeerProof | undefined): string | undefined {
    if (this.#isMisdirected(hello)) return `it looks for ${hello.to} here`;
    const { security, hello: own } = this.#owner;
    const { clusterId } = own.greeting;
    // Who only asks a question takes nobody's place: he must have the secret, and may be anybody.
    if (hello.to === ANYBODY) {
      return security?.refusalOf({ ...hello.greeting, stage: "fresh" }, proof, clusterId);
    }
    return this.#owner.refusalOf(hello, proof?.key) ?? security?.refusalOf(hello.greeting, proof, clusterId);
  }

  /** With an answer, the peer has time to read it and hang up. */
  #refuse(reason: string, answer?: Bytes): void {
    this.#refusal = reason;
    if (answer === undefined) this.fail(reason);
    else this.#socket.end(answer);
  }

  #onHello(hello: Hello): void {
    // Frames are judged by the greeting before them.
    this.handOut();
    if (hello.greeting.nodeId !== this.#peer) this.fail(`it changed its name to ${hello.greeting.nodeId}`);
    else this.check(hello);
    if (this.#closed) return;
    // Whom the peer looks for is said once: else what it sends would be taken for questions to anybody.
    this.hello = { ...hello, to: this.hello?.to ?? hello.to };
    this.#owner.onHello(hello, this.key);
  }

  #answer(body: Bytes): void {
    if (this.#closed) return;
    this.#socket.write(encodeControlFrame(body, this.#checksum));
    if (this.#socket.writableLength > UNREAD_BYTES_MAX) this.fail("it does not read what it is sent");
  }
}
