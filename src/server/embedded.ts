/** A node without peers and without ports, for a user's own program. */

import { hasArity } from "../commands/check.js";
import { wrongArity } from "../commands/errors.js";
import type { Args, CommandSpec } from "../commands/types.js";
import { MinikeyError } from "../core/errors.js";
import { pause } from "../core/pause.js";
import { StepQueue } from "../core/step-queue.js";
import type { RequestContext } from "../node/protocol/database.js";
import { inOrderOf } from "../node/protocol/same-order.js";
import { silentLogger } from "../platform/logger.js";
import type { Logger } from "../ports/logger.js";
import type { ClusterAccess } from "./access/cluster-access.js";
import { accessTo } from "./access-to.js";
import { Transfers } from "./backup/transfers.js";
import { ClientLimit } from "./client-limit.js";
import { Measures } from "./metrics/measures.js";
import { type OpenNode, openNode } from "./open-node.js";
import { BlockedClients } from "./resp/blocked-clients.js";
import { ClientBuffers } from "./resp/client-buffers.js";
import { type LocalOutcome, withoutConnection } from "./resp/local/services.js";
import { SharedPolls } from "./resp/local/shared-polls.js";
import { LocalCommands } from "./resp/local-commands.js";
import { PushEncoder } from "./resp/replies/push-encoder.js";
import { Session } from "./resp/session.js";
import { VERSION } from "./version.js";

export interface EmbeddedSettings {
  readonly dataDir: string;
  readonly partitions: number;
  readonly valueBytesMax: number;
  readonly logger: Logger;
  /** Not before the node has started: until then a failure rejects. */
  readonly onFatal: (error: unknown) => void;
}

const REQUEST_TIMEOUT_MS = 10_000;
const READY_POLL_MS = 5;

/** Resolves once the node answers. Rejects as `openNode` does. */
export async function openEmbeddedNode(settings: EmbeddedSettings): Promise<OpenNode> {
  let failure: unknown;
  let isStarted = false;
  const opened = await openNode({
    ...settings,
    onFatal: (error) => {
      failure = error;
      if (isStarted) settings.onFatal(error);
    },
    // A directory that exists knows the name of its node.
    id: undefined,
    founders: undefined,
    join: [],
    listen: undefined,
    advertise: "",
    replicas: 1,
    readMode: "quorum",
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    version: VERSION,
    rebuild: false,
    secrets: [],
  });
  try {
    await untilReady(opened, () => failure);
  } catch (error) {
    // It frees the directory in any case, and the first failure is the one to tell.
    await opened.stop().catch(() => undefined);
    throw error;
  }
  isStarted = true;
  return opened;
}

/** A node whose disk has failed is never ready. */
async function untilReady({ node, clock, start }: OpenNode, failure: () => unknown): Promise<void> {
  await start();
  for (;;) {
    if (failure() !== undefined) throw failure();
    if (node.status().ready) return;
    await pause(clock, READY_POLL_MS);
  }
}

/** About a connection, of which there is none here. */
const OF_CONNECTIONS: ReadonlySet<string> = new Set([
  "HELLO",
  "AUTH",
  "SELECT",
  "QUIT",
  "RESET",
  "CLIENT",
  "CONSISTENCY",
  ...["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"],
  ...["MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH"],
]);

/** The commands of routing `local`, as the RESP server answers them, as far as they mean something here. */
export class EmbeddedCommands {
  readonly #commands: LocalCommands;
  readonly #access: ClusterAccess;
  readonly #transfers: Transfers;

  constructor({ node, clock }: OpenNode, valueBytesMax: number) {
    const measures = new Measures(clock);
    // The program is trusted: nothing that it asks for is held against this.
    this.#access = accessTo({ database: node, clock, logger: silentLogger });
    this.#transfers = new Transfers(node, clock);
    const steps = new StepQueue(clock);
    this.#commands = new LocalCommands({
      database: node,
      access: this.#access,
      transfers: this.#transfers,
      clock,
      steps,
      subscriptions: {
        pubsub: node.pubsub,
        clock,
        logger: silentLogger,
        pushes: new PushEncoder(),
        steps,
      },
      stats: measures.resp,
      requests: measures.requests,
      slowLog: measures.slowLog,
      latency: measures.latency,
      valueBytesMax,
      clientLimit: new ClientLimit(0),
      clusterMasters: "leaders",
      subscriberCounts: "cluster",
      host: "",
      port: () => 0,
      settings: { idleSecondsMax: 0 },
      clients: new Map(),
      clientBuffers: new ClientBuffers(new Map(), clock),
      blockedClients: new BlockedClients(),
      polls: new SharedPolls(clock),
    });
  }

  run(
    spec: CommandSpec,
    args: Args,
    context: RequestContext,
    awaitEarlier: () => Promise<void>,
  ): LocalOutcome {
    if (!hasArity(spec, args.count)) return wrongArity(spec.name.toLowerCase());
    if (OF_CONNECTIONS.has(spec.name)) {
      return new MinikeyError("UNSUPPORTED", `${spec.name} is about a connection, and there is none here`);
    }
    const session = new Session(0, "", "", 0);
    session.principal = this.#access.program;
    Object.assign(session.context, inOrderOf(context, context));
    return this.#commands.run({ ...withoutConnection(session), awaitEarlier }, spec, args);
  }

  /** Ends the backups and restores that were left open, which needs the node. */
  async close(): Promise<void> {
    await this.#transfers.close();
  }
}
