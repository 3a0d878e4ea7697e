/** One `EVAL`, or one of its kin, from when it is read until it is answered. Source: Redis 7.2, `eval.c`. */

import { DeniedError } from "../../../access/denied.js";
import type { Reply } from "../../../commands/reply.js";
import type { Publication, ScriptRun, Scripts } from "../../../commands/script-runner.js";
import { SCRIPT_RUN } from "../../../commands/scripting.js";
import { numberArg } from "../../../commands/spec.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import { Args, type CommandSpec } from "../../../commands/types.js";
import { allocUnsafeBytes, copyInto, type Key, writeKey } from "../../../core/bytes.js";
import { MinikeyError, SCRIPT_ERROR_MARK } from "../../../core/errors.js";
import { asErrorOfRead } from "../../../node/protocol/refusal.js";
import { isSelected } from "../../../node/protocol/select-number.js";
import { cutForLog } from "../../access/denial-log.js";
import { ScriptDenials } from "../../access/script-denials.js";
import { Forwarded, type Outbox } from "../forwarded.js";
import type { Session } from "../session.js";
import { describeClient } from "./client-list.js";
import { publishIn } from "./pubsub-commands.js";
import type { Client, LocalServices } from "./services.js";

const FIRST_KEY = 3;
const NO_PLACES: readonly number[] = [];

type Refusal = Parameters<LocalServices["access"]["refusal"]>;

/** The data carries `args` out, and `finish` makes the client's reply of what that answers. */
export class Evaluation extends Forwarded implements ScriptRun {
  readonly name: string;
  readonly isReadOnly: boolean;
  readonly emptyKeys: readonly number[];
  readonly args: Args;
  readonly #scripts: Scripts;
  readonly #services: LocalServices;
  readonly #client: Client;
  /** With the rights of now: a change while the script runs would let a part of it through, and that part stays. */
  readonly #principal: Refusal[0];
  /** A copy: the commands behind the script may select another keyspace before it runs. */
  readonly #selected: Refusal[3];
  readonly #run: number;
  #denials: ScriptDenials | undefined;

  /** `scripts` are ready. Throws `MinikeyError` for what is no script, or none that is known. */
  constructor(
    scripts: Scripts,
    services: LocalServices,
    client: Client,
    { spec, args }: { readonly spec: CommandSpec; readonly args: Args },
    { principal, context }: Pick<Session, "principal" | "context"> = client.session,
  ) {
    super();
    const keyCount = keyCountOf(args);
    this.name =
      spec.script?.givenAs === "sha1"
        ? args.key(1).toLowerCase()
        : scripts.load(args.bytes.subarray(args.start(1), args.end(1)));
    this.isReadOnly = spec.script?.access === "read";
    this.emptyKeys = emptyKeysOf(args, keyCount);
    this.#scripts = scripts;
    this.#services = services;
    this.#client = client;
    this.#principal = services.access.asItIs(principal);
    this.#selected = { keyspace: context.keyspace, number: context.number };
    this.#run = scripts.begin(this);
    this.args = runArgs(this.#run, args, keyCount, this.emptyKeys.length);
  }

  refusal(spec: CommandSpec, args: Args): MinikeyError | undefined {
    return this.#services.access.refusal(this.#principal, spec, args, this.#selected);
  }

  get isUnrestricted(): boolean {
    return this.#services.access.isUnrestricted(this.#principal);
  }

  memoryRefusal(command?: BundledCommand): MinikeyError | undefined {
    return this.#services.database.memoryRefusal?.(this.#selected.keyspace, command);
  }

  onTry(): void {
    this.#denials?.beginTry();
  }

  onRefused(refusal: MinikeyError): void {
    if (!(refusal instanceof DeniedError)) return;
    const denied = { reason: refusal.reason, object: cutForLog(refusal.object) };
    if (!(this.#denials ??= new ScriptDenials()).count(denied)) return;
    const client = describeClient(this.#services, this.#client);
    this.#services.access.denials.addDenied(denied, "lua", this.#principal, client);
  }

  hasSelected(number: string): boolean {
    return isSelected(number, this.#selected);
  }

  receiverCount(kind: Publication["kind"], channel: Key): number {
    return this.#services.database.pubsub.receiverCount(kind, channel);
  }

  finish(reply: Reply, outbox?: Outbox): Reply {
    const publications = this.#scripts.end(this.#run);
    // A script's own error comes with what it did before. Any other says that it was not committed, or not for certain.
    if (reply instanceof MinikeyError && reply.code !== "SCRIPT_ERROR")
      return this.isReadOnly ? asErrorOfRead(reply) : reply;
    publishIn(outbox, this.#services.database.pubsub, publications);
    return reply;
  }

  abandon(): void {
    this.#scripts.end(this.#run);
  }
}

/** Inside `MULTI`. */
export class QueuedEvaluation extends Evaluation {
  readonly isQueued = true;
}

/** For MinikeyDB's own library, which has to tell the script's errors from the node's. */
export class LibraryEvaluation extends Evaluation {
  override finish(answer: Reply, outbox?: Outbox): Reply {
    const reply = super.finish(answer, outbox);
    if (!(reply instanceof MinikeyError) || reply.code !== "SCRIPT_ERROR") return reply;
    return new MinikeyError(reply.code, SCRIPT_ERROR_MARK + reply.message);
  }
}

function keyCountOf(args: Args): number {
  const count = numberArg(args, 2);
  if (count > args.count - FIRST_KEY) {
    throw new MinikeyError("BAD_REQUEST", "Number of keys can't be greater than number of args");
  }
  if (count < 0) throw new MinikeyError("BAD_REQUEST", "Number of keys can't be negative");
  return count;
}

/** Which of the keys have no bytes: the data knows no such keys. */
function emptyKeysOf(args: Args, keyCount: number): readonly number[] {
  const places: number[] = [];
  for (let i = 0; i < keyCount; i += 1) if (args.lengthBytes(FIRST_KEY + i) === 0) places.push(i);
  return places.length === 0 ? NO_PLACES : places;
}

/** `SCRIPT.RUN` with the client's arguments, without the empty keys. They are copied in one piece, with what lies between. */
function runArgs(run: number, given: Args, keyCount: number, emptyKeys: number): Args {
  const words = [SCRIPT_RUN.name, String(run), String(keyCount - emptyKeys)];
  const from = given.count > FIRST_KEY ? given.start(FIRST_KEY) : 0;
  const to = given.count > FIRST_KEY ? given.end(given.count - 1) : 0;
  const sizeBytes = words[0].length + words[1].length + words[2].length + to - from;
  const args = new Args(allocUnsafeBytes(sizeBytes), given.offsets.slice(0, 2 * given.count));
  let at = 0;
  for (const word of words) {
    writeKey(args.bytes, at, word);
    args.push(at, at + word.length);
    at += word.length;
  }
  copyInto(args.bytes, at, given.bytes, from, to);
  for (let i = FIRST_KEY; i < given.count; i += 1) {
    const isEmptyKey = i < FIRST_KEY + keyCount && given.lengthBytes(i) === 0;
    if (!isEmptyKey) args.push(at + given.start(i) - from, at + given.end(i) - from);
  }
  return args;
}
