/** Commands of routing `local`: who answers which. The table says what they take; `local/` holds what they do. */

import { XGROUP } from "../../commands/collections/streams/stream-groups.js";
import { XINFO } from "../../commands/collections/streams/stream-info.js";
import { DERIVED_COMMANDS } from "../../commands/derived/table.js";
import { unsupported } from "../../commands/errors.js";
import type { Reply } from "../../commands/reply.js";
import { COMMANDS } from "../../commands/table.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import { atOnce } from "../../core/work.js";
import { Forwarded } from "./forwarded.js";
import { InSteps } from "./in-steps.js";
import { aclCommand } from "./local/acl-command.js";
import { askThis, derived } from "./local/ask.js";
import { backupCommand } from "./local/backup-command.js";
import { clientCommand } from "./local/client-command.js";
import { describeClient } from "./local/client-list.js";
import { clusterCommand } from "./local/cluster-command.js";
import { commandCommand } from "./local/command-command.js";
import { configCommand } from "./local/config-command.js";
import { CONNECTION_HANDLERS } from "./local/connection-commands.js";
import { latencyCommand, moduleCommand, slowlogCommand } from "./local/diagnostic-commands.js";
import { infoCommand } from "./local/info-command.js";
import { consistencyCommand, keyspaceCommand } from "./local/minikey-commands.js";
import { nodeCommand } from "./local/node-command.js";
import { PUBSUB_HANDLERS, pubsubCommand } from "./local/pubsub-commands.js";
import { SCRIPT_HANDLERS, scriptCommand } from "./local/script-commands.js";
import { SERVER_HANDLERS } from "./local/server-commands.js";
import type { Client, LocalHandler, LocalOutcome, LocalReply, LocalServices } from "./local/services.js";
import type { Container } from "./local/subcommands.js";
import { bigKeysCommand, hotKeysCommand } from "./local/top-keys.js";
import { transactionHandlers } from "./local/transaction-commands.js";
import { memoryCommand, objectCommand } from "./local/value-commands.js";
import { WAIT_HANDLERS } from "./local/wait-command.js";
import { InTurn } from "./replies/in-turn.js";
import type { QueuedCommand } from "./transaction.js";

const CONTAINERS: ReadonlyMap<string, Container> = new Map([
  ["ACL", aclCommand],
  ["BACKUP", backupCommand],
  ["CLIENT", clientCommand],
  ["CLUSTER", clusterCommand],
  ["CONFIG", configCommand],
  ["CONSISTENCY", consistencyCommand],
  ["KEYSPACE", keyspaceCommand],
  ["NODE", nodeCommand],
  ["LATENCY", latencyCommand],
  ["MEMORY", memoryCommand],
  ["MODULE", moduleCommand],
  ["OBJECT", objectCommand],
  ["PUBSUB", pubsubCommand],
  ["SCRIPT", scriptCommand],
  ["SLOWLOG", slowlogCommand],
]);

type Described = Pick<Container, "subcommands">;

/** With those that are answered from the data. */
const DESCRIBED: ReadonlyMap<string, Described> = new Map<string, Described>([
  ...CONTAINERS,
  ["XGROUP", XGROUP],
  ["XINFO", XINFO],
]);

const COMMAND = commandCommand(DESCRIBED);

/** By the name of the command that has them. */
export const SUBCOMMANDS: ReadonlyMap<string, readonly CommandSpec[]> = new Map(
  [...DESCRIBED, ["COMMAND", COMMAND] as const].map(([name, { subcommands }]) => [name, subcommands]),
);

const HANDLERS: ReadonlyMap<string, LocalHandler> = new Map<string, LocalHandler>([
  ...Object.entries(CONNECTION_HANDLERS),
  ...Object.entries(SERVER_HANDLERS),
  ...Object.entries(PUBSUB_HANDLERS),
  ...SCRIPT_HANDLERS,
  ...[...DERIVED_COMMANDS].map(([name, derive]) => [name, derived(derive)] as const),
  ...[...CONTAINERS].map(([name, { run }]) => [name, run] as const),
  ["BIGKEYS", bigKeysCommand],
  ["COMMAND", COMMAND.run],
  ["HOTKEYS", hotKeysCommand],
  ["INFO", infoCommand],
  ...[...WAIT_HANDLERS].map(([name, { alone }]) => [name, alone] as const),
  ...Object.entries(transactionHandlers(runQueued)),
]);

/** A command that EXEC carries out: one that is answered at once. */
function runQueued(services: LocalServices, client: Client, { spec, args }: QueuedCommand): Reply {
  const handler = WAIT_HANDLERS.get(spec.name)?.atOnce ?? HANDLERS.get(spec.name);
  assert(handler !== undefined, "nothing answers %", spec.name);
  const answer = answerBy(handler, services, client, args);
  if (answer instanceof InSteps) return atOnce(answer.work);
  const reply = answer instanceof InTurn ? answer.run() : answer;
  if (reply instanceof Forwarded) reply.abandon();
  if (reply instanceof Promise || reply instanceof Forwarded) {
    return unsupported(`${spec.name} inside MULTI`, "it is carried out by steps of its own");
  }
  return reply ?? null;
}

export class LocalCommands {
  readonly #services: LocalServices;
  readonly #handlers = new Map<CommandSpec, LocalHandler>();

  constructor(services: LocalServices) {
    this.#services = services;
    for (const spec of COMMANDS.specs) {
      if (spec.routing !== "local") continue;
      const handler = HANDLERS.get(spec.name);
      assert(handler !== undefined, "nothing answers %", spec.name);
      this.#handlers.set(spec, handler);
    }
  }

  /** As `CLIENT LIST` does. */
  describe(client: Client): string {
    return describeClient(this.#services, client);
  }

  /** As `run`, of somebody whose commands wait for each other anyway. */
  runAtOnce(client: Client, spec: CommandSpec, args: Args): LocalReply {
    const reply = this.run(client, spec, args);
    if (reply instanceof InTurn) return reply.run();
    if (!(reply instanceof Forwarded)) return reply;
    return askThis(this.#services, client.session.context, reply.args).then((answer) => reply.finish(answer));
  }

  /** The reply, `MinikeyError`s included. `args` have the command's arity. */
  run(client: Client, spec: CommandSpec, args: Args): LocalOutcome {
    const handler = this.#handlers.get(spec);
    assert(handler !== undefined, "nothing answers %", spec.name);
    const answer = answerBy(handler, this.#services, client, args);
    return answer instanceof InSteps ? answer.begin(this.#services.steps) : answer;
  }
}

function answerBy(
  handler: LocalHandler,
  services: LocalServices,
  client: Client,
  args: Args,
): ReturnType<LocalHandler> {
  try {
    const reply = handler(services, client, args);
    return reply instanceof Promise ? reply.catch(errorReply) : reply;
  } catch (error) {
    return errorReply(error);
  }
}

function errorReply(error: unknown): Reply {
  if (error instanceof MinikeyError) return error;
  throw error;
}
