/**
 * MULTI, EXEC, DISCARD, WATCH, UNWATCH: the connection keeps what waits (`transaction.ts`), the data carries it out as one
 * command (`commands/transactions/transact.ts`). Source: Redis 7.0, `multi.c`.
 *
 * An EXEC has its place among the other commands of its connection, as any write, and later ones go on meanwhile. They
 * wait when it is long, has an `INFO`, `CLIENT` or `CONFIG` or many `DUMP`s or `LCS`s, or a watched key was not there.
 *
 * A version tells whether a key has changed, and one that is not there has none. So it is asked first whether it has been
 * absent all the time: what the client has read of it since WATCH then holds, and in the transaction it must still be absent.
 */

import { malformedAnswer } from "../../../commands/errors.js";
import { NO_LIST, OK, type Reply } from "../../../commands/reply.js";
import {
  areLong,
  isSameKey,
  type KeyVersion,
  keyVersionOf,
  TURN_WORK,
  workOf,
} from "../../../commands/transactions/bundle.js";
import { type Args, makeArgs } from "../../../commands/types.js";
import { allocUnsafeBytes, type Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { pause } from "../../../core/pause.js";
import { STEPS_A_TURN } from "../../../core/step-queue.js";
import { atOnce, type Work } from "../../../core/work.js";
import type { RequestContext } from "../../../node/protocol/database.js";
import { selectedKeyspace, selectedNumber } from "../../../node/protocol/select-number.js";
import type { Clock } from "../../../ports/clock.js";
import { PARTITIONS_MAX } from "../../../sharding/partitions.js";
import { Forwarded, type Outbox } from "../forwarded.js";
import { InTurn } from "../replies/in-turn.js";
import { ofOneKeyspace, type QueuedCommand, type Transaction } from "../transaction.js";
import { ask, askThis } from "./ask.js";
import { changesSettings, Execution, isForData, isInfo, isSlowToDerive, type RunLocal } from "./execution.js";
import { isEvaluation } from "./script-commands.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";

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
  const onVersions = (versions: readonly KeyVersion[]): Reply => {
    for (const [i, key] of keys.entries()) transaction.watch(key, versions[i], number);
    transaction.noteKeyspace(keyspace ?? selectedKeyspace(services.database, context));
    return OK;
  };
  return versionsOf(services, context, keys).then(onVersions, (error: unknown) => {
    throw transaction.failWatch(error);
  });
};

/** Each is a read of its own. */
const VERSIONS_AT_ONCE_MAX = 1_024;

/** Each as of some moment before it ends. Later commands of the connection must wait. Rejects with `MinikeyError`. */
async function versionsOf(
  services: LocalServices,
  context: RequestContext,
  keys: readonly Key[],
): Promise<readonly KeyVersion[]> {
  const versions: KeyVersion[] = [];
  for (let from = 0; from < keys.length; from += VERSIONS_AT_ONCE_MAX) {
    if (from > 0) await pause(services.clock, 0);
    versions.push(
      ...(await versionsAtOnce(services, context, keys.slice(from, from + VERSIONS_AT_ONCE_MAX))),
    );
  }
  return versions;
}

/** As of now, whatever level the connection reads at. */
async function versionsAtOnce(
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

const exec =
  (runLocal: RunLocal): LocalHandler =>
  (services, client) => {
    const { context } = client.session;
    const transaction = client.session.transaction.end();
    const { watched, watchedNumber, commands } = transaction;
    if (watched.size > 0 && watchedNumber !== selectedNumber(services.database, context)) {
      throw ofOneKeyspace();
    }
    if (isReplaced(services, transaction)) return NO_LIST;
    const forData = commands.filter(isForData);
    const isLong = areLong(forData);
    const execution = new Execution(services, client, runLocal, isLong);
    const { bundle } = execution;
    for (const [key, version] of watched) bundle.expect(key, version);
    const waits =
      absentOf(transaction).length > 0 || awaitsScripts(services, transaction) || holdUp(commands);
    if (isLong || waits) return execInSteps(services, client, transaction, execution);
    for (const command of commands) execution.add(command);
    if (!bundle.isEmpty && !execution.hasLocalCommands) return new ForwardedExec(execution);
    return forData.length < commands.length ? execInTurn(services, client, execution) : execution.finish([]);
  };

/** Of more, the replies may take several turns to make. Tools that move keys pipeline transactions with one `DUMP` each. */
const DERIVED_AT_ONCE_MAX = 4;

const holdUp = (commands: readonly QueuedCommand[]): boolean =>
  commands.some((command) => isInfo(command) || changesSettings(command)) ||
  (commands.length > DERIVED_AT_ONCE_MAX && commands.filter(isSlowToDerive).length > DERIVED_AT_ONCE_MAX);

/** Of commands that are all the data's, or messages: these leave as those of scripts do, with the data's reply. */
class ForwardedExec extends Forwarded {
  readonly args: Args;
  readonly #execution: Execution;

  constructor(execution: Execution) {
    super();
    this.args = makeArgs(execution.bundle.words, allocUnsafeBytes);
    this.#execution = execution;
  }

  finish(reply: Reply, outbox?: Outbox): Reply {
    return this.#execution.finish(reply, outbox);
  }

  abandon(): void {
    this.#execution.abandon();
  }
}

/** Commands of the node are for when all before them have taken effect: a PUBLISH tells others of it. */
function execInTurn(services: LocalServices, { session, breaks }: Client, execution: Execution): InTurn {
  const { bundle } = execution;
  let reply: Reply = [];
  const asked = bundle.isEmpty ? undefined : askThis(services, session.context, makeArgs(bundle.words));
  const ready = asked?.then((replies) => {
    reply = replies;
  });
  return new InTurn(
    () => breaks.spend(() => execution.finish(reply)),
    ready,
    () => execution.publish(reply),
    (goOn) => breaks.mustWait(goOn) || services.database.pubsub.mustWait(goOn),
  );
}

/** Later commands of the connection wait. Rejects with `MinikeyError`. */
async function execInSteps(
  services: LocalServices,
  client: Client,
  transaction: Transaction,
  execution: Execution,
): Promise<Reply> {
  const { context } = client.session;
  const earlier = client.awaitEarlier();
  if (awaitsScripts(services, transaction)) await services.database.scripts?.prepare();
  const { commands } = transaction;
  for (const command of commands.filter(isInfo)) {
    await execution.prepareInfo(command);
    await pause(services.clock, 0);
  }
  const absent = absentOf(transaction);
  if (absent.length > 0 && !(await areStillAbsent(services, context, absent))) return NO_LIST;
  const adding = addInSteps(commands, execution);
  if (execution.isLong) await services.steps.run(adding);
  else atOnce(adding);
  const reply = execution.bundle.isEmpty ? [] : await askForBundle(services, context, transaction, execution);
  await inTurns(services.clock, execution.derive(reply));
  // What it tells others is to come behind all earlier writes and messages of the connection.
  await earlier;
  return execution.finish(reply);
}

async function askForBundle(
  services: LocalServices,
  context: RequestContext,
  transaction: Transaction,
  { bundle, isLong }: Execution,
): Promise<Reply> {
  if (isLong)
    bundle.considerLog(services.database.keyspaceById(context.keyspace)?.partitions ?? PARTITIONS_MAX);
  const args = makeArgs(bundle.words);
  if (isLong) await pause(services.clock, 0);
  const reply = isReplaced(services, transaction) ? null : await askThis(services, context, args);
  if (isLong) await pause(services.clock, 0);
  return reply;
}

/** Without a pause from the first script to the last: they are looked up at one moment. */
function* addInSteps(commands: readonly QueuedCommand[], execution: Execution): Work {
  const [first, last] = [commands.findIndex(isScript), commands.findLastIndex(isScript)];
  let work = 0;
  for (const [i, command] of commands.entries()) {
    if (work >= TURN_WORK / STEPS_A_TURN && (i <= first || i > last)) {
      yield;
      work = 0;
    }
    execution.add(command);
    work += workOf(command);
  }
}

const TURN_MS = 5;

/** Its first steps are taken at once. */
async function inTurns(clock: Clock, work: Work): Promise<void> {
  let endMs = clock.monotonicMs() + TURN_MS;
  while (work.next().done !== true) {
    if (clock.monotonicMs() < endMs) continue;
    await pause(clock, 0);
    endMs = clock.monotonicMs() + TURN_MS;
  }
}

const isScript = ({ spec }: QueuedCommand): boolean => isEvaluation(spec) || spec.name === "SCRIPT";

/** Whether another keyspace has come in the place of that of the watched keys. */
function isReplaced({ database }: LocalServices, { watchedIn }: Transaction): boolean {
  for (const id of watchedIn) if (database.keyspaceById(id)?.id !== id) return true;
  return false;
}

/** For a node's first script: until it can be run. */
const awaitsScripts = ({ database }: LocalServices, { commands }: Transaction): boolean =>
  database.scripts?.isReady === false && commands.some(isScript);

type Watched = readonly (readonly [Key, KeyVersion])[];

const absentOf = ({ watched }: Transaction): Watched =>
  [...watched].filter(([, version]) => !("version" in version));

async function areStillAbsent(
  services: LocalServices,
  context: RequestContext,
  watched: Watched,
): Promise<boolean> {
  const keys = watched.map(([key]) => key);
  const now = await versionsOf(services, context, keys);
  return watched.every(([, version], i) => isSameKey(version, now[i]));
}

export const transactionHandlers = (runLocal: RunLocal) =>
  ({
    MULTI: multi,
    EXEC: exec(runLocal),
    DISCARD: discard,
    WATCH: watch,
    UNWATCH: unwatch,
  }) as const satisfies Record<string, LocalHandler>;
