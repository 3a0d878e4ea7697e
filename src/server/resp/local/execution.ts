/** What one `EXEC` carries out: a bundle for the data, and how each of its commands is answered when that has been. */
import { DeniedError } from "../../../access/denied.js";
import type { AdmissionRules } from "../../../commands/check.js";
import type { Derivation } from "../../../commands/derived/derivation.js";
import { deriverOf } from "../../../commands/derived/table.js";
import { malformedAnswer } from "../../../commands/errors.js";
import { packed } from "../../../commands/packed-list.js";
import { checkPublish } from "../../../commands/pubsub.js";
import { NO_LIST, OK, type Reply, Slice } from "../../../commands/reply.js";
import type { Publication } from "../../../commands/script-runner.js";
import { SCRIPT_RUN } from "../../../commands/scripting.js";
import { admitted, askedBy } from "../../../commands/transactions/admitted.js";
import { Bundle, type BundledCommand } from "../../../commands/transactions/bundle.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Work } from "../../../core/work.js";
import { asErrorOfRead } from "../../../node/protocol/refusal.js";
import type { Outbox } from "../forwarded.js";
import type { Session } from "../session.js";
import type { QueuedCommand } from "../transaction.js";
import { describeClient } from "./client-list.js";
import { type Evaluation, QueuedEvaluation } from "./evaluation.js";
import { infoReply } from "./info-command.js";
import { ReportBudget } from "./report-budget.js";
import { isEvaluation, scriptsOf } from "./script-commands.js";
import type { Client, LocalServices } from "./services.js";
import { TransactionMessages } from "./transaction-messages.js";

/** Carries out a command of the node itself; errors are replies, too. */
export type RunLocal = (services: LocalServices, client: Client, queued: QueuedCommand) => Reply;

interface DerivedAnswer {
  readonly from: number;
  readonly derivation: Derivation;
}

/** To a command: its place among the data's replies, those that it is derived from, its message, or a reply that is made when they are there. */
type Answer =
  | { readonly at: number; readonly evaluation: Evaluation | undefined }
  | DerivedAnswer
  | { readonly publication: Publication }
  | { readonly make: () => Reply };

/** Inside `MULTI` these change nothing. Carried out when the data has answered, they would undo what was sent behind `EXEC`. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set(["SELECT", "UNWATCH"]);

/** Later commands may run the script that is loaded; and a `SUBSCRIBE` behind `EXEC` would change the reply to a `PING`. */
const EARLY: ReadonlySet<string> = new Set(["SCRIPT", "PING"]);

/** Not a command of the node itself. */
export const isForData = ({ spec, args }: QueuedCommand): boolean =>
  spec.routing !== "local" || isEvaluation(spec) || deriverOf(spec, args) !== undefined;

/** Its reply is worked out from whole values, here. */
export const isSlowToDerive = ({ spec }: QueuedCommand): boolean =>
  spec.name === "DUMP" || spec.name === "LCS";

/** Carried out when the data has answered, it could undo what was sent behind `EXEC`, or not be seen by that. */
export const changesSettings = ({ spec }: QueuedCommand): boolean =>
  spec.name === "CLIENT" || spec.name === "CONFIG";

/** It takes steps of its own, before the others are carried out. */
export const isInfo = ({ spec }: QueuedCommand): boolean => spec.name === "INFO";

export class Execution {
  readonly bundle: Bundle;
  readonly isLong: boolean;
  /** Some are the node's to carry out, when all before the `EXEC` have taken effect. */
  hasLocalCommands = false;
  readonly #services: LocalServices;
  readonly #client: Client;
  readonly #asker: Pick<Session, "principal" | "context">;
  readonly #runLocal: RunLocal;
  readonly #rules: AdmissionRules;
  readonly #answers: Answer[] = [];
  #infos: Map<QueuedCommand, Reply> | undefined;
  #reports: ReportBudget | undefined;
  #bundled = 0;
  #mayWrite = false;

  constructor(services: LocalServices, client: Client, runLocal: RunLocal, isLong: boolean) {
    this.bundle = new Bundle(isLong);
    this.isLong = isLong;
    this.#services = services;
    this.#client = client;
    const { principal, context } = client.session;
    // Rights that change between two of its turns would let a part of it through.
    this.#asker = { principal: isLong ? services.access.asItIs(principal) : principal, context };
    this.#runLocal = runLocal;
    let nowMs: number | undefined;
    this.#rules = {
      valueBytesMax: services.valueBytesMax,
      nowMs: () => (nowMs ??= services.database.nowMs()),
      seed: () => 1 + Math.floor(Math.random() * (2 ** 32 - 1)),
    };
  }

  /** Of each `INFO`, before it is added. */
  async prepareInfo(queued: QueuedCommand): Promise<void> {
    const reply = await infoReply(this.#services, this.#asker.context, queued.args);
    (this.#infos ??= new Map()).set(queued, reply);
  }

  /** What cannot be carried out gets its error here, and the others go on: so does Redis. */
  add(queued: QueuedCommand): void {
    try {
      this.#answers.push(this.#answerTo(queued));
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      this.#answers.push({ make: () => error });
    }
  }

  #answerTo(queued: QueuedCommand): Answer {
    const services = this.#services;
    const client = this.#client;
    const { spec, args } = queued;
    const denied = services.access.refusal(this.#asker.principal, spec, args, this.#asker.context);
    if (denied instanceof DeniedError) {
      services.access.denials.addDenied(
        denied,
        "multi",
        this.#asker.principal,
        describeClient(services, client),
      );
    }
    if (denied !== undefined) throw deniedSince(denied);
    if (isEvaluation(spec)) {
      const evaluation = new QueuedEvaluation(scriptsOf(services), services, client, queued, this.#asker);
      return this.#bundle({ spec: SCRIPT_RUN, args: evaluation.args }, evaluation);
    }
    if (WITHOUT_EFFECT.has(spec.name)) return { make: () => OK };
    const early = EARLY.has(spec.name) ? this.#runLocal(services, client, queued) : this.#infos?.get(queued);
    if (early !== undefined) return { make: () => early };
    if (spec.routing !== "local") return this.#bundle(admitted(spec, args, this.#rules), undefined);
    const derivation = deriverOf(spec, args)?.(args, this.#rules);
    if (derivation !== undefined) return this.#bundleAll(derivation);
    if (spec.name.endsWith("PUBLISH")) return { publication: publicationOf(queued) };
    this.hasLocalCommands = true;
    const reports = (this.#reports ??= new ReportBudget());
    return { make: () => reports.answer(queued, () => this.#runLocal(services, client, queued)) };
  }

  #bundleAll(derivation: Derivation): Answer {
    const from = this.#bundled;
    for (const command of askedBy(derivation, this.#rules)) this.#bundle(command, undefined);
    return { from, derivation };
  }

  #bundle({ spec, args }: BundledCommand, evaluation: Evaluation | undefined): Answer {
    this.bundle.add(spec, args);
    this.#bundled += 1;
    this.#mayWrite ||= spec.access === "write" && evaluation?.isReadOnly !== true;
    return { at: this.#bundled - 1, evaluation };
  }

  /** Before `finish`, where there are many: makes the replies of the derived commands, each in a step. */
  *derive(reply: Reply): Work {
    if (!Array.isArray(reply)) return;
    for (const [i, answer] of this.#answers.entries()) {
      if (!("derivation" in answer)) continue;
      const derived = answer.derivation.answer(repliesFor(answer, reply));
      const kept = derived instanceof Slice ? packed(derived) : derived;
      this.#answers[i] = { make: () => kept };
      yield;
    }
  }

  /** The reply to `EXEC`. `reply`: of the data, to the bundle. */
  finish(reply: Reply, outbox?: Outbox): Reply {
    const replies = this.#repliesTo(this.#answers, reply, outbox);
    // The connection counts a reply that is an error, and looks into none.
    if (Array.isArray(replies)) {
      for (const one of replies) if (one instanceof MinikeyError) this.#services.stats.countError(one);
    }
    return replies;
  }

  /** In the place of `finish`, when the client has gone: what has been written is told to others all the same. */
  publish(reply: Reply): void {
    const telling = this.#answers.filter((answer) => "at" in answer || "publication" in answer);
    this.#repliesTo(telling, reply, undefined);
  }

  /** In the place of `finish`, when it is not carried out after all. */
  abandon(): void {
    abandon(this.#answers);
  }

  #repliesTo(answers: readonly Answer[], reply: Reply, outbox: Outbox | undefined): Reply {
    if (!Array.isArray(reply)) {
      abandon(answers);
      if (reply === null) return NO_LIST;
      if (!(reply instanceof MinikeyError)) return malformedAnswer();
      return this.#mayWrite ? reply : asErrorOfRead(reply);
    }
    const replies = reply as readonly Reply[];
    const messages = new TransactionMessages(this.#services.database.pubsub, outbox);
    const all = answers.map((answer) => {
      if ("make" in answer) return answer.make();
      if ("publication" in answer) return messages.add(answer.publication);
      if ("derivation" in answer) return answer.derivation.answer(repliesFor(answer, replies));
      const own = replies[answer.at];
      if (answer.evaluation === undefined) return own;
      messages.flush();
      return answer.evaluation.finish(own, outbox);
    });
    messages.flush();
    return all;
  }
}

const repliesFor = ({ from, derivation }: DerivedAnswer, replies: readonly Reply[]): readonly Reply[] =>
  replies.slice(from, from + derivation.asks.length);

/** Throws `MinikeyError` for one that is refused. */
function publicationOf({ spec, args }: QueuedCommand): Publication {
  checkPublish(args);
  const word = (i: number) => args.bytes.subarray(args.start(i), args.end(i));
  return { kind: spec.name === "SPUBLISH" ? "shard" : "channel", channel: word(1), message: word(2) };
}

function abandon(answers: readonly Answer[]): void {
  for (const answer of answers) if ("at" in answer) answer.evaluation?.abandon();
}

const deniedSince = ({ message }: MinikeyError): MinikeyError =>
  new MinikeyError(
    "NO_PERMISSION",
    "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
      `This command is no longer allowed for the following reason: ${message}`,
  );
