/** What the commands answered without the data may use, and how they are written. */
import type { Reply } from "../../../commands/reply.js";
import { type Args, copyArgs } from "../../../commands/types.js";
import type { Bytes } from "../../../core/bytes.js";
import type { StepQueue } from "../../../core/step-queue.js";
import type { Database } from "../../../node/protocol/database.js";
import type { Clock } from "../../../ports/clock.js";
import type { ClusterAccess } from "../../access/cluster-access.js";
import type { Transfers } from "../../backup/transfers.js";
import type { ClientLimit } from "../../client-limit.js";
import type { LatencyEvents } from "../../metrics/latency-events.js";
import type { RequestMeter } from "../../metrics/request-meter.js";
import type { ServerStats } from "../../metrics/server-stats.js";
import type { SlowLog } from "../../metrics/slow-log.js";
import type { RemoteClients } from "../../remote-clients.js";
import type { BlockedClients } from "../blocked-clients.js";
import type { ClientBuffers } from "../client-buffers.js";
import type { Forwarded } from "../forwarded.js";
import type { InSteps } from "../in-steps.js";
import type { InTurn } from "../replies/in-turn.js";
import type { Session } from "../session.js";
import type { SubscriptionsHost } from "../subscriptions.js";
import type { LocalBreaks } from "./local-breaks.js";
import type { SharedPolls } from "./shared-polls.js";

/** A connection as commands see it. */
export interface Client {
  readonly session: Session;
  readonly breaks: Pick<LocalBreaks, "spend" | "mustWait">;
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Commands whose replies are not written yet. For a command's handler: those before it. */
  readonly pendingCount: number;
  /** Sends what is no reply, between two of them. `bytes` may be sent to others, too, and never change. */
  push(bytes: Bytes): void;
  /** For a command's handler, before it returns its promise: resolves when the commands before it are answered. */
  awaitEarlier(): Promise<void>;
  /** The same, when their replies are written, too: what is pushed from then on follows them. Never, if the client goes. */
  awaitTurn(): Promise<void>;
  /** Takes no more commands; ends the connection when those taken are answered. */
  finish(): void;
  /** Ends the connection at once. */
  close(): void;
}

const doNothing = (): void => undefined;

/** Of a single command, over HTTP or from the program that the node is in. */
export const withoutConnection = (session: Session): Client => ({
  session,
  breaks: { spend: (work) => work(), mustWait: () => false },
  inputBytes: 0,
  outputBytes: 0,
  pendingCount: 0,
  push: doNothing,
  finish: doNothing,
  close: doNothing,
  awaitEarlier: () => Promise.resolve(),
  awaitTurn: () => Promise.resolve(),
});

/** What `CONFIG SET` changes, until the node ends. */
export interface Settings {
  /** A client that sends nothing for longer is disconnected; 0 for never. */
  idleSecondsMax: number;
}

export interface LocalServices {
  readonly database: Database;
  /** Every command has been held against it before it comes here. */
  readonly access: ClusterAccess;
  /** All may come in by default. */
  readonly remoteClients?: RemoteClients | undefined;
  /** Backups and restores under way. */
  readonly transfers: Transfers;
  readonly clock: Clock;
  /** Shared by all clients: their long jobs together take a part of each turn. */
  readonly steps: StepQueue;
  readonly subscriptions: SubscriptionsHost;
  readonly stats: ServerStats;
  readonly requests: RequestMeter;
  readonly slowLog: SlowLog;
  readonly latency: LatencyEvents;
  readonly valueBytesMax: number;
  readonly clientLimit: ClientLimit;
  /** Whom clients of clusters are told to be masters (`topology.ts`). */
  readonly clusterMasters: "one" | "leaders";
  /** Whose clients `PUBSUB NUMSUB` counts. */
  readonly subscriberCounts: "cluster" | "node";
  /** Where this server listens. */
  readonly host: string;
  port(): number;
  readonly settings: Settings;
  /** By their ids. */
  readonly clients: ReadonlyMap<number, Client>;
  readonly clientBuffers: ClientBuffers;
  readonly blockedClients: BlockedClients;
  readonly polls: SharedPolls;
}

/** Undefined when the client gets no reply. A promise holds up the connection's later commands. */
export type LocalReply = Reply | undefined | Promise<Reply | undefined>;

/** What the caller of a local command has to deal with. */
export type LocalOutcome = LocalReply | InTurn | Forwarded;

/** May throw `MinikeyError`, which is the reply then. Its number of arguments has been checked. */
export type LocalHandler = (services: LocalServices, client: Client, args: Args) => LocalOutcome | InSteps;

/** For a command that is about the data, and so must not overtake those before it. Later ones wait for it. */
export const behindEarlier =
  (run: (services: LocalServices, client: Client, args: Args) => Promise<Reply>): LocalHandler =>
  async (services, client, args) => {
    const own = copyArgs(args);
    await client.awaitEarlier();
    return await run(services, client, own);
  };
