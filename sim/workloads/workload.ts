/**
 * What all workloads have in common: clients of a cluster under faults, and the time in which to disturb it. Most
 * ask for no more than `Load`, and so run on real processes too (`npm run torture`).
 */

import type { Random } from "../../src/ports/random.js";
import type { Judge } from "../checks/linearizability.js";
import type { Answer, ClientLevels } from "../cluster/client.js";
import type { SimCluster, SimNode } from "../cluster/cluster.js";
import type { EventualKeyspace } from "../cluster/eventual-keyspace.js";
import type { Program } from "../library/library.js";
import type { RedisConnection } from "../library/redis-connection.js";

const RECONNECT_SHARE = 0.05;

/** Time and chance, simulated or real. */
export interface LoadWorld {
  /** From some moment before the first command. */
  readonly nowMs: number;
  readonly random: Random & {
    chance(probability: number): boolean;
    pick<T>(choices: readonly T[]): T;
  };
  schedule(delayMs: number, run: () => void): void;
  /** Lets time pass until `isDone` says so, or for `limitMs`; true when done. */
  run(limitMs: number, isDone: () => boolean): Promise<boolean>;
}

/** Sends commands to some node, and to another when that one is gone. */
export interface LoadClient {
  /** Calls `done` once, with the reply as plain values, or with undefined when nothing was heard in time. */
  send(words: readonly string[], done: (answer: Answer) => void): void;
}

export interface Load {
  readonly world: LoadWorld;
  /** @param wanderlust how often it moves to another node for no reason, from 0 to 1; 0.1 when absent */
  newClient(levels?: ClientLevels, wanderlust?: number): LoadClient;
  /** For what must hold when a reply comes: notes the message, which ends the life, when it does not. */
  readonly expect: (isTrue: boolean, message: string) => void;
  /** Told of a write that was certainly not carried out, of a value that is written to this key only once. */
  readonly onRefused?: (key: string, value: string) => void;
  /** No new commands after this. */
  isOver(): boolean;
  /** Of the histories that must be linearizable. */
  readonly judge: Judge;
  /** Each client pauses about so long between its commands. */
  readonly pauseMs: number;
  /** All wall clocks at once, at some moment between the two; never, when absent. */
  readonly wereClocksAhead?: (fromMs: number, untilMs: number) => boolean;
}

/** What a workload of an eventual keyspace has to know besides, of any cluster. */
export interface EventualLoad extends Load {
  readonly eventual: Pick<EventualKeyspace, "id">;
  /** `wipedMs`: when a disk was lost last. What was answered at `one` before may be gone with it. */
  readonly cluster: { readonly wipedMs: number };
}

/** What only a simulated cluster lets one see. */
export interface SimLoad extends EventualLoad {
  readonly cluster: SimCluster;
  /** Made before the clients begin, in lives with a workload that needs it. */
  readonly eventual: EventualKeyspace;
  /** That use the library. */
  programs(): readonly Program[];
  /** A new connection to the RESP server of that node, or of any. */
  connect(sim?: SimNode): RedisConnection;
}

/** Clients that do one kind of thing, and what must hold of all that they were told. */
export interface WorkloadOn<L extends Load> {
  readonly name: string;
  /** The promise that is broken when `expect` or `check` finds something. */
  readonly property: string;
  start(load: L): void;
  /** When the cluster is whole again and nothing is under way; throws for what must not be. */
  check(load: L): Promise<void>;
}

export type Workload = WorkloadOn<Load>;

export interface SimWorkload extends WorkloadOn<SimLoad> {
  /** Of one that changes the cluster itself: a change that it has asked for is still to come, so the cluster is not whole yet. */
  isChanging?(cluster: SimCluster): boolean;
}

/** Does `act` again and again, each time a moment after it has called `next`. */
export function repeat(load: Load, act: (next: () => void) => void): void {
  const { world } = load;
  const next = () => world.schedule(1 + world.random.below(2 * load.pauseMs), step);
  const step = () => {
    if (!load.isOver()) act(next);
  };
  next();
}

/** As `repeat`, a moment after each `act` has settled. */
export function repeatAsync(load: Load, act: () => Promise<void>): void {
  repeat(load, (next) => {
    act().then(next, (error: unknown) => load.expect(false, String(error)));
  });
}

/** As `repeatAsync`, with a connection to some node: another one once that is closed, and now and then for no reason. */
export function repeatConnected(load: SimLoad, act: (connection: RedisConnection) => Promise<void>): void {
  let connection: RedisConnection | undefined;
  repeatAsync(load, async () => {
    if (load.world.random.chance(RECONNECT_SHARE)) connection?.close();
    if (connection === undefined || connection.isClosed) connection = load.connect();
    await act(connection);
  });
}
