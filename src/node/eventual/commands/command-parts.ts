/** What all commands of eventual keyspaces on a node share. */
import { assert } from "../../../core/assert.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Route } from "../../cluster/router.js";
import type { EventualLevels } from "../../protocol/levels.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import type { EventualHost } from "../parts.js";
import type { ForwardedWrites } from "./forwarded-writes.js";
import type { RepairCounts } from "./level-read.js";
import type { PeerRequests } from "./peer-requests.js";
import type { RetryQueue } from "./retry-queue.js";

/** Commands waiting for disks or other nodes at most. */
const OPEN_MAX = 65_536;
/** Left of a request's time when it is given up, so that its client hears of it. */
const MARGIN_MS = 300;

export interface CommandParts {
  readonly host: EventualHost;
  readonly open: OpenCommands;
  readonly requests: PeerRequests;
  readonly retryQueue: RetryQueue;
  readonly forwarded: ForwardedWrites;
  readonly repairs: RepairCounts;
}

/** Commands not answered yet, those of other nodes included. */
export class OpenCommands {
  count = 0;

  get isFull(): boolean {
    return this.count >= OPEN_MAX;
  }

  /** Counts a command until what is returned is called, in the place of `done`. */
  track<T>(done: (result: T) => void): (result: T) => void {
    this.count += 1;
    return (result) => {
      this.count -= 1;
      done(result);
    };
  }
}

export const tooManyWait = (): MinikeyError =>
  new MinikeyError("OVERLOADED", "too many commands are waiting for other replicas or the disk");

/** Of a command that begins now, on the monotonic clock. */
export const newDeadlineMs = ({ clock, requestTimeoutMs }: EventualHost): number =>
  clock.monotonicMs() + Math.max(requestTimeoutMs - MARGIN_MS, 0);

export function levelsOf(route: Route): EventualLevels {
  const { eventual } = route;
  assert(eventual !== undefined, "the keyspace % is eventual", route.keyspace.name);
  return eventual;
}

/** Whether one replica is enough for it. */
export const isAtOne = ({ spec, route }: Pick<PlacedCommand, "spec" | "route">): boolean =>
  levelsOf(route)[spec.access === "read" ? "read" : "write"] === "one";
