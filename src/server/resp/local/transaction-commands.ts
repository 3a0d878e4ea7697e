/**
 * MULTI, EXEC, DISCARD, WATCH, UNWATCH: the connection keeps what waits (`transaction.ts`), the data carries it out as one
 * command (`commands/transact.ts`). Source: Redis 7.0, `multi.c`.
 *
 * An EXEC has its place among the other commands of its connection, as any write, and later ones go on meanwhile. They
 * wait only when a watched key was not there. A version tells whether a key has changed, and such a key has none. So it is
 * asked first whether it has been absent all the time: what the client has read of it since WATCH then holds, and in the
 * transaction it must still be absent.
 */

import { checkCommand } from "../../../commands/check.js";
import { malformedAnswer } from "../../../commands/errors.js";
import { NO_LIST, OK, type Reply } from "../../../commands/reply.js";
import { SCRIPT_RUN } from "../../../commands/scripting.js";
import { COMMANDS } from "../../../commands/table.js";
import { Bundle, isSameKey, type KeyVersion, keyVersionOf } from "../../../commands/transact.js";
import type { Args } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { makeArgs } from "../../../node/partition/node-commands.js";
import type { RequestContext } from "../../../node/protocol/database.js";
import { selectedKeyspace, selectedNumber } from "../../../node/protocol/select-number.js";
import { InTurn } from "../in-turn.js";
import { ofOneKeyspace, type QueuedCommand, type Transaction } from "../transaction.js";
import { ask, askThis } from "./ask.js";
import { Evaluation } from "./evaluation.js";
import { isEvaluation, scriptsOf } from "./script-commands.js";
import { type Client, Forwarded, type LocalHandler, type LocalServices } from "./services.js";

const multi: LocalHandler = (_services, client) => {
  client.session.transaction.begin();
  return OK;
};

const discard: LocalHandler = (_services, client) => {
  client.session.transaction.discard();
  return OK;
};

const unwatch: LocalHandler = (_services, client) => {
  client.session.transaction.unwatch();
  return OK;
};

// --- WATCH ---

const watch: LocalHandler = (services, client, args) => {
  const { transaction, context } = client.session;
  const keys = Array.from({ length: args.count - 1 }, (_, i) => args.key(i + 1));
  const number = selectedNumber(services.database, context);
  const keyspace = selectedKeyspace(services.database, context);
  transaction.checkWatch(keys, number);
  return versionsOf(services, context, keys).then((versions) => {
    for (const [i, key] of keys.entries()) transaction.watch(key, versions[i], number);
    transaction.noteKeyspace(keyspace ?? selectedKeyspace(services.database, context));
    return OK;
  });
};

/** As of now, whatever level the connection reads at. Rejects with `MinikeyError`. */
async function versionsOf(
  services: LocalServices,
  context: RequestContext,
  keys: readonly Key[],
): Promise<readonly KeyVersion[]> {
  const { readLevel } = context;
  context.readLevel = "linearizable";
  const asked = keys.map((key) => ask(services, context, "KEYVERSION", key));
  context.readLevel = readLevel;
  return (await Promise.all(asked)).map((reply) => {
    const version = keyVersionOf(reply);
    if (version !== undefined) return version;
    throw reply instanceof MinikeyError ? reply : malformedAnswer();
  });
}

// --- EXEC ---

/** Carries out a command of the node itself. */
type RunLocal = (services: LocalServices, client: Client, queued: QueuedCommand) => Reply;

/** To a command: its place among the data's replies, or a reply that is made when these are there. */
type Answer = { readonly at: number; readonly evaluation?: Evaluation } | { readonly make: () => Reply };

interface Execution {
  readonly bundle: Bundle;
  readonly answers: readonly Answer[];
}

const exec =
  (runLocal: RunLocal): LocalHandler =>
  (services, client) => {
    const { transaction, context } = client.session;
    const { watched, watchedNumber, watchedIn, commands } = transaction.end();
    if (watched.size > 0 && watchedNumber !== selectedNumber(services.database, context))
      throw ofOneKeyspace();
    for (const id of watchedIn) if (services.database.keyspaceById(id)?.id !== id) return NO_LIST;
    const { bundle, answers } = prepare(services, client, { watched, commands }, runLocal);
    const finish = (reply: Reply): Reply => repliesOf(answers, reply);
    const carryOut = () => (bundle.isEmpty ? [] : ask(services, context, ...bundle.words));
    const absent = [...watched].filter(([, version]) => !("version" in version));
    if (absent.length > 0) {
      return areStillAbsent(services, context, absent).then(async (areSame) =>
        finish(areSame ? await carryOut() : null),
      );
    }
    if (commands.every(({ spec }) => spec.routing !== "local" || isEvaluation(spec))) {
      return bundle.isEmpty ? finish([]) : new ForwardedExec(makeArgs(bundle.words), answers);
    }
    // Commands of the node are for when all before them have taken effect: a PUBLISH tells others of it.
    let reply: Reply = null;
    const ready = Promise.resolve(carryOut()).then((replies) => {
      reply = replies;
    });
    // What has been written is told, also when its client has gone.
    const telling = answers.filter(
      (answer, i) => "at" in answer || commands[i].spec.name.endsWith("PUBLISH"),
    );
    return new InTurn(
      () => finish(reply),
      ready,
      bundle.isEmpty ? undefined : () => repliesOf(telling, reply),
    );
  };

/** Of commands that are all the data's. */
class ForwardedExec extends Forwarded {
  readonly args: Args;
  readonly #answers: readonly Answer[];

  constructor(args: Args, answers: readonly Answer[]) {
    super();
    this.args = args;
    this.#answers = answers;
  }

  finish(reply: Reply): Reply {
    return repliesOf(this.#answers, reply);
  }

  abandon(): void {
    abandon(this.#answers);
  }
}

/** `reply`: of the data, to the commands that are theirs. */
function repliesOf(answers: readonly Answer[], reply: Reply): Reply {
  if (!Array.isArray(reply)) {
    abandon(answers);
    if (reply === null) return NO_LIST;
    return reply instanceof MinikeyError ? reply : malformedAnswer();
  }
  return answers.map((answer) => {
    if (!("at" in answer)) return answer.make();
    const own = (reply as readonly Reply[])[answer.at];
    return answer.evaluation === undefined ? own : answer.evaluation.finish(own);
  });
}

function abandon(answers: readonly Answer[]): void {
  for (const answer of answers) if ("at" in answer) answer.evaluation?.abandon();
}

/** For a node's first script: until it can be run. */
const whenScriptsAreReady =
  (execute: LocalHandler): LocalHandler =>
  (services, client, args) => {
    const { scripts } = services.database;
    if (!client.session.transaction.hasScripts || scripts?.isReady !== false) {
      return execute(services, client, args);
    }
    return scripts.prepare().then(async () => {
      const answer = execute(services, client, args);
      if (answer instanceof Forwarded) {
        return answer.finish(await askThis(services, client.session.context, answer.args));
      }
      if (!(answer instanceof InTurn)) return (await answer) ?? null;
      await new Promise<void>((resolve) => answer.whenReady(resolve));
      return answer.run() ?? null;
    });
  };

async function areStillAbsent(
  services: LocalServices,
  context: RequestContext,
  watched: readonly (readonly [Key, KeyVersion])[],
): Promise<boolean> {
  const keys = watched.map(([key]) => key);
  const now = await versionsOf(services, context, keys);
  return watched.every(([, version], i) => isSameKey(version, now[i]));
}

/** What cannot be carried out gets its error here, and the others go on: so does Redis. */
function prepare(
  services: LocalServices,
  client: Client,
  { commands, watched }: Pick<Transaction, "commands" | "watched">,
  runLocal: RunLocal,
): Execution {
  const { access, database, valueBytesMax } = services;
  const { principal, context } = client.session;
  const bundle = new Bundle();
  const rules = {
    valueBytesMax,
    nowMs: () => database.nowMs(),
    seed: () => 1 + Math.floor(Math.random() * (2 ** 32 - 1)),
  };
  for (const [key, version] of watched) bundle.expect(key, version);
  let count = 0;
  const answers = commands.map((queued): Answer => {
    const { spec, args } = queued;
    const denied = access.refusal(principal, spec, args, context);
    if (denied !== undefined) return { make: () => deniedSince(denied) };
    if (isEvaluation(spec)) {
      try {
        const evaluation = new Evaluation(scriptsOf(services), services, client, queued);
        bundle.add(SCRIPT_RUN, evaluation.args);
        count += 1;
        return { at: count - 1, evaluation };
      } catch (error) {
        if (error instanceof MinikeyError) return { make: () => error };
        throw error;
      }
    }
    if (spec.routing === "local") return { make: () => runLocal(services, client, queued) };
    try {
      const checked = checkCommand(spec, args, rules);
      bundle.add(checked === args ? spec : (specOf(checked) ?? spec), checked);
    } catch (error) {
      if (error instanceof MinikeyError) return { make: () => error };
      throw error;
    }
    count += 1;
    return { at: count - 1 };
  });
  return { bundle, answers };
}

const specOf = (args: Args) => COMMANDS.lookup(args.bytes, args.start(0), args.end(0));

const deniedSince = ({ message }: MinikeyError): MinikeyError =>
  new MinikeyError(
    "NO_PERMISSION",
    "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
      `This command is no longer allowed for the following reason: ${message}`,
  );

/** `runLocal`: errors are replies, too. */
export const transactionHandlers = (runLocal: RunLocal) =>
  ({
    MULTI: multi,
    EXEC: whenScriptsAreReady(exec(runLocal)),
    DISCARD: discard,
    WATCH: watch,
    UNWATCH: unwatch,
  }) as const satisfies Record<string, LocalHandler>;
