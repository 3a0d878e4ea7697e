/** What a connection carries from command to command, as far as commands read and change it. */
import type { Principal } from "../../access/access-control.js";
import type { CommandCatalog } from "../../access/command-catalog.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { type KeyspaceId, keyspaceId } from "../../core/ids.js";
import type { RequestContext } from "../../node/protocol/database.js";
import type { Blocked } from "./blocked-clients.js";
import { SUBCOMMANDS } from "./local-commands.js";
import type { Protocol } from "./replies/resp-writer.js";
import type { Subscriptions } from "./subscriptions.js";
import { ClientTransaction } from "./transaction.js";

/** `skip-next`: what follows is not answered, once. */
export type ReplyMode = "on" | "off" | "skip-next";

export interface Written extends Readonly<Pick<RequestContext, "keyspace" | "unusedNumber" | "writeLevel">> {
  /** A `WAIT` has seen them answered. */
  readonly areAnswered?: boolean | undefined;
}

export class Session {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** Of the server's monotonic clock. */
  readonly connectedAtMs: number;
  lastActiveMs: number;
  /** When it was last seen to wait for an answer or for messages, while idle clients are looked for. */
  lastBusyMs = Number.NEGATIVE_INFINITY;
  /** Who has logged in; undefined for nobody, who may be the user `default` all the same. */
  principal: Principal | undefined = undefined;
  lastCommand: CommandSpec | undefined = undefined;
  name = "";
  libraryName = "";
  libraryVersion = "";
  protocol: Protocol = 2;
  replies: ReplyMode = "on";
  noEvict = false;
  noTouch = false;
  readonly transaction = new ClientTransaction(SUBCOMMANDS);
  /** What the client listens to; undefined before it has asked for any. */
  subscriptions: Subscriptions | undefined = undefined;
  /** What the client waits with. */
  blocked: Blocked | undefined = undefined;
  /** The connection ends when all that was asked before is answered. */
  closing = false;
  /** It has no connection, and lasts for one command. */
  isUnconnected = false;
  readonly context: RequestContext = freshContext();
  /** Where it has written, and at which level; each once. */
  readonly written: Written[] = [];

  constructor(id: number, remoteAddress: string, localAddress: string, nowMs: number) {
    this.id = id;
    this.remoteAddress = remoteAddress;
    this.localAddress = localAddress;
    this.connectedAtMs = nowMs;
    this.lastActiveMs = nowMs;
  }

  onCommand(spec: CommandSpec, args: Args, catalog: CommandCatalog): void {
    // Commands on strings pay no look-up.
    const mayContain = spec.routing === "local" || spec.group === "stream";
    this.lastCommand = mayContain ? (catalog.resolve(spec, args) ?? spec) : spec;
    if (mayWrite(spec)) this.noteWritten(this.context);
  }

  /** Of the reply to the command at hand; 0 when the client wants none. */
  takeReplyProtocol(): Protocol | 0 {
    if (this.replies === "on") return this.protocol;
    if (this.replies === "skip-next") this.replies = "on";
    return 0;
  }

  /** What is known of its writes now. */
  replaceWritten(written: readonly Written[]): void {
    this.written.length = 0;
    for (const one of written) this.noteWritten(one);
  }

  /** A write there has ended with an unknown outcome: its level no longer says how many replicas have it. */
  doubtWritten(keyspace: KeyspaceId, number: number | undefined): void {
    const isInDoubt = (one: Written) =>
      one.keyspace === keyspace || (number !== undefined && one.unusedNumber === number);
    this.replaceWritten(
      this.written.map((one) => (isInDoubt(one) ? { ...one, writeLevel: "default" } : one)),
    );
  }

  noteWritten({ keyspace, unusedNumber, writeLevel, areAnswered }: Written): void {
    for (const one of this.written) {
      const isAlike = one.writeLevel === writeLevel && one.areAnswered === areAnswered;
      if (isAlike && one.keyspace === keyspace && one.unusedNumber === unusedNumber) return;
    }
    this.written.push({ keyspace, unusedNumber, writeLevel, areAnswered });
  }

  /** As a new connection, but for its id, its library's name, and the writes that `WAIT` is about. */
  reset(): void {
    Object.assign(this.context, freshContext());
    this.principal = undefined;
    this.name = "";
    this.protocol = 2;
    // A `CLIENT REPLY SKIP` is for this very command.
    if (this.replies === "off") this.replies = "on";
    this.noEvict = false;
    this.noTouch = false;
    this.transaction.reset();
    this.subscriptions?.close();
    this.subscriptions = undefined;
  }
}

function mayWrite({ access, flags, script }: CommandSpec): boolean {
  if (access !== "none") return access === "write";
  return flags.includes("write") || script?.access === "write";
}

function freshContext(): RequestContext {
  return {
    keyspace: keyspaceId(0),
    number: undefined,
    unusedNumber: undefined,
    readLevel: "default",
    writeLevel: "default",
    ignoresVersions: false,
  };
}
