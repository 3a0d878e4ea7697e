/**
 * While the store is cold, commands wait here until their keys are in memory (docs/adr/0053). To all that follows it is as if
 * they had been sent later: they have no place in the order of their context yet, and their time has not begun. So those of one
 * context leave in the order in which they came, while their keys are loaded side by side.
 */

import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { type Key, pooledCopy } from "../../../core/bytes.js";
import { listOf } from "../../../core/lists.js";
import { Queue } from "../../../core/queue.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import {
  type GroupKey,
  NOTHING_TO_PRELOAD,
  type Preload,
  type Preloader,
  type WantedKey,
} from "../../../ports/preloader.js";
import type { Route } from "../../cluster/router.js";
import { ONCE } from "../../partition/node-commands.js";
import { type ColdSource } from "../../preloading/cold-trees.js";
import { mayReadPages, pagesOfCommand } from "../../preloading/command-pages.js";
import { keysOfCommand } from "../../preloading/entry-rounds.js";
import { RoundRunner } from "../../preloading/round-runner.js";
import { type Rounds } from "../../preloading/rounds.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import { groupOfKey } from "../reads/local-reads.js";
import { type Requests } from "../requests.js";
import { pathsOf } from "./command-slots.js";

/** Each counts as so much, for the reply that it will have: a connection is read no further while 128 wait. */
const COUNTED_BYTES_MIN = 32 * 1024;
/** For which the commands of one context leave in a row. */
const SLICE_MS = 2;

interface Held {
  readonly preload: Preload;
  readonly countedBytes: number;
  readonly goOn: () => void;
}

interface Line {
  readonly held: Queue<Held>;
  /** Set while it waits for the next turn. */
  cancelPause?: CancelTimer | undefined;
}

export interface PreloadGateParts {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly preloader?: Preloader | undefined;
  readonly requests: Pick<Requests, "replica">;
}

export class PreloadGate {
  readonly #machineOf: ColdSource["machineOf"];
  readonly #clock: PreloadGateParts["clock"];
  readonly #runner: RoundRunner | undefined;
  readonly #lines = new Map<ContextOrder, Line>();
  #pending = 0;

  constructor({ clock, preloader, requests }: PreloadGateParts) {
    this.#machineOf = (group) => requests.replica(group)?.readable;
    this.#clock = clock;
    this.#runner = preloader && new RoundRunner(preloader, clock);
  }

  /** Commands that wait. */
  get pending(): number {
    return this.#pending;
  }

  /** Else no command needs to be shown to it. */
  get isInUse(): boolean {
    return this.#runner?.preloader.isCold === true || this.#pending > 0;
  }

  /** Begins to load the command's keys, and the pages that it needs of their collections. */
  preload(order: ContextOrder, spec: CommandSpec, args: Args, route: Route): Preload {
    if (this.#runner?.preloader.isCold !== true || route.keyspace.storage !== "disk")
      return NOTHING_TO_PRELOAD;
    const keys = keysOf(spec, args).map(({ key, isHeadEnough = false }) => ({
      group: groupOfKey(key, route),
      key,
      isHeadEnough: isHeadEnough && route.eventual === undefined,
    }));
    const { preloader } = this.#runner;
    const onDone = () => this.#release(order);
    if (!mayReadPages({ spec, args })) return preloader.preload(keys, order, onDone);
    const source = { preloader, groupOf: (key: Key) => groupOfKey(key, route), machineOf: this.#machineOf };
    const pages = pagesOfCommand(source, { spec, args: copyArgs(args, pooledCopy) });
    return this.#runner.start(keysThen(keys, pages), order, onDone);
  }

  mustWait(order: ContextOrder, preload: Preload): boolean {
    return !preload.isDone || this.#lines.has(order);
  }

  /** Of a command that must wait. */
  hold(order: ContextOrder, preload: Preload, sizeBytes: number, goOn: () => void): void {
    const line = this.#lines.get(order) ?? { held: new Queue() };
    const countedBytes = Math.max(sizeBytes, COUNTED_BYTES_MIN);
    this.#pending += 1;
    order.keep(countedBytes);
    line.held.push({ preload, countedBytes, goOn });
    this.#lines.set(order, line);
  }

  /** The node stops: what waits goes on at once, while the replicas are open. */
  close(): void {
    for (const [order, line] of this.#lines) {
      line.cancelPause?.();
      while (line.held.length > 0) this.#releaseFirst(order, line);
    }
  }

  #release(order: ContextOrder): void {
    const line = this.#lines.get(order);
    if (line === undefined || line.cancelPause !== undefined) return;
    const endMs = this.#clock.monotonicMs() + SLICE_MS;
    while (line.held.peek()?.preload.isDone === true) {
      if (this.#clock.monotonicMs() > endMs) {
        this.#pause(order, line);
        return;
      }
      this.#releaseFirst(order, line);
    }
  }

  #pause(order: ContextOrder, line: Line): void {
    line.cancelPause = this.#clock.after(0, () => {
      line.cancelPause = undefined;
      this.#release(order);
    });
  }

  #releaseFirst(order: ContextOrder, { held }: Line): void {
    const first = held.shift();
    assert(first !== undefined, "a line has a command");
    this.#pending -= 1;
    if (held.length === 0) this.#lines.delete(order);
    order.letGo(first.countedBytes);
    first.goOn();
  }
}

function* keysThen(keys: readonly GroupKey[], pages: Rounds): Rounds {
  yield keys;
  yield* pages;
}

/** Of a query, all that its paths may mean. */
function keysOf(spec: CommandSpec, args: Args): WantedKey[] {
  if (spec.routing !== "query") return keysOfCommand(spec.opcode === ONCE.opcode ? ONCE : spec, args);
  const paths = pathsOf(spec, args);
  return listOf(paths.count, (path) => paths.candidatesAt(path)).flatMap((candidates) =>
    listOf(candidates.count, (meaning) => ({ key: candidates.keyAt(meaning) })),
  );
}
