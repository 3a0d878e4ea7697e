/** What a client's connection needs of its socket and of its server. */
import type { AccessControl } from "../../access/access-control.js";
import type { CommandCatalog } from "../../access/command-catalog.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Database } from "../../node/protocol/database.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { KeptArguments } from "../metrics/kept-arguments.js";
import { type CommandMeasure, type RequestMeter } from "../metrics/request-meter.js";
import type { SlowLog } from "../metrics/slow-log.js";
import type { BlockedHost } from "./blocked-command.js";
import type { Connection } from "./connection.js";
import type { Forwarded } from "./forwarded.js";
import type { LocalReply } from "./local/services.js";
import type { ByteBudget } from "./parsing/byte-budget.js";
import { type ParserLimits } from "./parsing/parser.js";
import type { InTurn } from "./replies/in-turn.js";
import type { OutputBudget } from "./replies/output-budget.js";
import type { ReplyCopies } from "./replies/reply-copies.js";
import type { WriterPool } from "./replies/writer-pool.js";

/** What a connection uses of its socket, which is one of `node:net` or does as they do. */
export interface ClientSocket {
  readonly writable: boolean;
  /** Bytes written that the system has not taken: their memory is in use. */
  readonly writableLength: number;
  /** Calls `onWritten` when `bytes` are no longer needed. */
  write(bytes: Bytes, onWritten?: () => void): unknown;
  /** Sends what is written, then the end; then calls `onSent`. */
  end(onSent: () => void): unknown;
  pause(): unknown;
  resume(): unknown;
  /** Ends both directions at once. */
  destroy(): unknown;
  on(event: "end" | "drain" | "close", listener: () => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
}

/** What a connection needs of its server. */
export interface ConnectionHost extends BlockedHost {
  readonly access: AccessControl & { readonly catalog: CommandCatalog };
  readonly database: Database;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly limits: ConnectionLimits;
  readonly outputBudget: OutputBudget;
  readonly copies: ReplyCopies;
  readonly writers: WriterPool;
  readonly requests: RequestMeter;
  readonly slowLog: SlowLog;
  /** Carries out a command of routing `local`. */
  runLocal(connection: Connection, spec: CommandSpec, args: Args): LocalReply | InTurn | Forwarded;
  /** If so, it is flushed in a moment. */
  isOverloadedFor(connection: Connection): boolean;
  /** Has `flush` called at the end of the turn. */
  flushLater(connection: Connection): void;
  onCommand(): void;
  /** A command was refused, as its user may not do this. */
  onDenied(connection: Connection, error: MinikeyError): void;
  /** A command is answered with an error. */
  onError(error: MinikeyError): void;
  onSent(sizeBytes: number): void;
  /** A read has looked for so many keys, of which some were there. */
  onLookup(keys: number, found: number): void;
  /** A command took so long that somebody may want to know. */
  onSlow(
    connection: Connection,
    measure: CommandMeasure,
    tookUs: number,
    args: KeptArguments | undefined,
  ): void;
  /** The client sends no more, and waits for no element: has `finish` called, now or soon. */
  onEnded(connection: Connection): void;
  onClosed(connection: Connection): void;
}

export interface ConnectionLimits extends ParserLimits {
  /** As `BlockedInput` has it. */
  readonly blockedInputBudget: ByteBudget;
  /** Unsent replies, those held for their turn among them, at which the client is disconnected. */
  readonly outputBytesMax: number;
  /**
   * Nobody is disconnected: a read whose answer would be too much is refused, and may be asked again. For a client that has no
   * other node to go to, and could not tell what became of its writes.
   */
  readonly refusesReads?: boolean;
}
