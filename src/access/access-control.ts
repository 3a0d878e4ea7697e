/**
 * Who may do what: the one interface that every way in asks (docs/security.md), before a command is carried out. What a
 * node passes on for another has been checked by the node that the client asked.
 */
import type { Args, CommandSpec } from "../commands/types.js";
import type { Bytes } from "../core/bytes.js";
import type { MinikeyError } from "../core/errors.js";
import type { KeyspaceId } from "../core/ids.js";

/** Who a request is from. The rights are not in it: they are those that the user has when they are asked for. */
export interface Principal {
  readonly user: string;
}

/** The keyspace that a command is for, as a connection has selected it. */
export interface SelectedKeyspace {
  readonly keyspace: KeyspaceId;
  /** What was selected, if the keyspace was chosen by its number. */
  readonly number?: number | undefined;
}

export interface AccessControl {
  /** Who a connection without a login is: the user `default` where it needs no password; else undefined. */
  anonymous(): Principal | undefined;
  /**
   * Undefined for a wrong name or password; takes the same time for both. `from` is the machine that asks: who has been
   * wrong waits for the next answer, and others do not. Rejects with `NOT_READY` when the users are not known in time.
   */
  authenticate(user: string, password: string | Bytes, from?: string): Promise<Principal | undefined>;
  /** Of a client certificate's name; undefined when there is no such user, or it is off. */
  byCertificate(name: string): Principal | undefined;
  /**
   * Why this may not be done; undefined when it may. Without a principal, what a connection without a login may do counts.
   * Internal commands are for the caller to refuse; inside a `ONCE` they are refused here, to everybody.
   */
  refusal(
    principal: Principal | undefined,
    spec: CommandSpec,
    args: Args,
    selected: SelectedKeyspace,
  ): MinikeyError | undefined;
  /**
   * Whether clients need a password: asked before a node listens to other machines. Sure once `whenKnown` has resolved;
   * before, it is true only when the node was told a password or has learnt of one.
   */
  readonly needsPassword: boolean;
  /**
   * Resolves when the node knows the cluster's users: soon after its start, and in a new cluster when that is founded.
   * Before, nobody reaches data without a login.
   */
  whenKnown(): Promise<void>;
}
