/** Lets a client's command in, or says why it is refused, before it is sent anywhere. */
import type { AdmissionRules } from "../../../commands/check.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { Transport } from "../../../ports/transport.js";
import type { MapReconciler } from "../../cluster/map-reconciler.js";
import type { MemoryLimit } from "../../cluster/memory-limit.js";
import type { Route } from "../../cluster/router.js";
import { upgradeFirst } from "../../cluster/upgrade.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import type { RequestContext } from "../../protocol/database.js";
import { asReply, nodeStopping, notJoined, replicasAway } from "../../protocol/refusal.js";
import { COLLECTIONS, type LogVersions, TRANSACTIONS } from "../../replication/log-versions.js";
import { admit, carriedOutAs, refusedEventually } from "./admission.js";

export interface CommandGateParts {
  readonly self: NodeId;
  readonly rules: Required<AdmissionRules>;
  readonly reconciler: Pick<MapReconciler, "map">;
  readonly transport: Pick<Transport, "isUp">;
  readonly versions: Pick<LogVersions, "mayClientsUse" | "olderThan">;
  readonly eventual: { refusalOf(spec: CommandSpec, route: Route): MinikeyError | undefined };
  readonly memoryLimit: Pick<MemoryLimit, "refusalOf">;
  /** From then on every command is refused. */
  readonly isStopping: () => boolean;
}

export class CommandGate {
  readonly #parts: CommandGateParts;

  constructor(parts: CommandGateParts) {
    this.#parts = parts;
  }

  /** The command as it is carried out, or why it is refused. `route`: undefined for a number without a keyspace. */
  admit(
    spec: CommandSpec,
    args: Args,
    route: Route | undefined,
    context: RequestContext,
    rules: AdmissionRules = this.#parts.rules,
  ): Args | MinikeyError {
    if (this.#parts.isStopping()) return nodeStopping();
    let admitted: Args;
    try {
      admitted = admit(spec, args, rules, route?.partitionOf ?? onePartition);
    } catch (error) {
      return asReply(error);
    }
    return this.#refusal(carriedOutAs(spec, args, admitted), admitted, route, context) ?? admitted;
  }

  /** Why a command whose keyspace is not to be found is refused. */
  noRoute({ keyspace, number = keyspace }: RequestContext): MinikeyError {
    return this.#parts.reconciler.map.epoch === 0
      ? notJoined()
      : new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace has the number ${number}`);
  }

  /** Of a command that is as it should be: why it cannot be carried out in this keyspace at this level. */
  #refusal(
    spec: CommandSpec,
    args: Args,
    route: Route | undefined,
    context: RequestContext,
  ): MinikeyError | undefined {
    const { needs, name } = spec.opcode === ONCE.opcode ? (unwrapped(args).spec ?? spec) : spec;
    if (needs !== undefined && !this.#parts.versions.mayClientsUse(KNOWN_SINCE[needs])) {
      return this.#notYet(needs === "transactions" ? "MULTI and WATCH" : name, KNOWN_SINCE[needs]);
    }
    if (route?.keyspace.storage === "memory" && context.isPuttingBack !== true) {
      const refusal = this.#parts.memoryLimit.refusalOf(spec, args, route.keyspace);
      if (refusal !== undefined) return refusal;
    }
    if (route?.eventual !== undefined) {
      return refusedEventually(spec, args, route) ?? this.#parts.eventual.refusalOf(spec, route);
    }
    return context.readLevel === "all" && spec.access === "read" ? this.#missingReplica() : undefined;
  }

  #notYet(name: string, version: number): MinikeyError {
    const { versions, reconciler } = this.#parts;
    const older = versions.olderThan(version) ?? [];
    return older.length === 0
      ? new MinikeyError(
          "NOT_READY",
          `${name} can be carried out when all nodes have said that they know that`,
        )
      : new MinikeyError("UNSUPPORTED", `not all nodes know ${name}: ${upgradeFirst(reconciler.map, older)}`);
  }

  /** Level `all` on reads: no replica may be away. */
  #missingReplica(): MinikeyError | undefined {
    const { self, reconciler, transport } = this.#parts;
    const missing = reconciler.map.members
      .map((member) => member.id)
      .filter((id) => id !== self && !transport.isUp(id));
    return missing.length === 0 ? undefined : replicasAway(missing);
  }
}

const KNOWN_SINCE = { collections: COLLECTIONS, transactions: TRANSACTIONS } as const;

/** Where there are no partitions yet, all keys are together. */
const onePartition = (): number => 0;
