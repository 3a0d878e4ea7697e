/** What a server keeps of its clients that wait: for an element, or for replicas. */
import type { Args, CommandSpec } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import { ServedConsumers } from "./served-consumers.js";

/** A command that holds up its connection, from when it is read until it is answered. */
export interface Blocked {
  /** Whatever happens from now on is not missed. Before that, the client is not shown as blocked. */
  readonly isWaiting: boolean;
  /** The client has gone. */
  abandon(): void;
  /** The client has closed its sending side, and may have gone: nothing is taken for it any more. Its connection is to end. */
  onInputEnd(): void;
  /** The client is to go on at another node. */
  leave(): void;
  /** `CLIENT UNBLOCK`. */
  unblock(isError: boolean): void;
  /** The users have changed: the wait ends with the refusal, if the command gets one now. Returns that, once. */
  checkAgain?(
    refusalOf: (spec: CommandSpec, args: Args) => MinikeyError | undefined,
  ): MinikeyError | undefined;
}

export const unblocked = (): MinikeyError =>
  new MinikeyError("UNBLOCKED", "client unblocked via CLIENT UNBLOCK");

export class BlockedClients {
  /** Those that wait, so that `INFO` counts them without a look at each connection. */
  readonly all = new Set<Blocked>();
  readonly withTimeout = new Set<Blocked>();
  readonly served = new ServedConsumers();
}
