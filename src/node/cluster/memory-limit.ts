/**
 * Which keyspaces in memory take no more data, because a node that holds replicas of them is full. As Redis's `maxmemory` with
 * `noeviction`.
 *
 * Only the node that a client asks refuses. A replica applies all that is in its log, so any data opens again, and the limit is
 * passed by what was under way.
 */
import { COMMANDS } from "../../commands/table.js";
import { visitBundle } from "../../commands/transactions/transact.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import type { Logger } from "../../ports/logger.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import { ONCE, unwrapped } from "../partition/node-commands.js";
import { asReply } from "../protocol/refusal.js";
import type { ClusterView } from "./cluster-view.js";
import type { Keyspace } from "./map/cluster-map.js";

/** A full node has room again below this part of its limit, so that it does not change its mind with each key. */
const RESUME_PART = 0.99;

/** These have Redis's flag `denyoom`, but only take away. */
const REMOVING = new Set(["JSON.DEL", "JSON.FORGET", "JSON.CLEAR", "JSON.ARRPOP", "JSON.ARRTRIM"]);

export interface MemoryLimitParts {
  readonly self: NodeId;
  readonly logger: Logger;
  readonly memoryEngine: Pick<StorageEngine, "fullness" | "defragment">;
  /** As `NodeOptions` has it. */
  readonly memoryBytesMax?: number | undefined;
  readonly view: Pick<ClusterView, "fullNodes">;
}

export class MemoryLimit {
  readonly #parts: MemoryLimitParts;
  /** Of the keyspaces that were asked for since the last tick. */
  readonly #refusals = new Map<Keyspace, MinikeyError | undefined>();
  #fullNodes: NodeId[] = [];
  #isFull = false;

  constructor(parts: MemoryLimitParts) {
    this.#parts = parts;
  }

  /** This node, as of the last tick. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Returns whether `isFull` has changed. */
  tick(): boolean {
    const {
      self,
      view,
      memoryEngine,
      logger,
      memoryBytesMax: limitBytes = Number.POSITIVE_INFINITY,
    } = this.#parts;
    memoryEngine.defragment?.();
    const wasFull = this.#isFull;
    this.#isFull = (memoryEngine.fullness?.(limitBytes) ?? 0) >= (wasFull ? RESUME_PART : 1);
    this.#fullNodes = view.fullNodes().filter((node) => node !== self);
    if (this.#isFull) this.#fullNodes.unshift(self);
    this.#refusals.clear();
    if (this.#isFull === wasFull) return false;
    if (wasFull) logger.info("keyspaces in memory have room again", { limitBytes });
    else logger.warn("keyspaces in memory are full: commands that add data are refused", { limitBytes });
    return true;
  }

  /** Why nothing may be added to the keyspace. */
  refusalIn(keyspace: Keyspace): MinikeyError | undefined {
    if (this.#fullNodes.length === 0 || keyspace.storage !== "memory") return undefined;
    if (!this.#refusals.has(keyspace)) {
      const holder = this.#fullNodes.find((node) => keyspace.placement.some((nodes) => nodes.includes(node)));
      this.#refusals.set(keyspace, holder === undefined ? undefined : outOfMemory(holder, keyspace));
    }
    return this.#refusals.get(keyspace);
  }

  /** Of a command that was admitted, or that a script calls. A script itself passes (script-try.ts). */
  refusalOf(spec: CommandSpec, args: Args, keyspace: Keyspace): MinikeyError | undefined {
    const refusal = this.refusalIn(keyspace);
    try {
      if (refusal === undefined || !mayAddData(spec, args)) return undefined;
      // It may be a repeat. The library of 0.1.0 would take an unknown word for the outcome of all its attempts.
      return spec.opcode === ONCE.opcode ? new MinikeyError("OVERLOADED", `OOM ${refusal.message}`) : refusal;
    } catch (error) {
      return asReply(error);
    }
  }
}

/** Throws `MinikeyError` for a malformed transaction. */
function mayAddData(spec: CommandSpec, args: Args): boolean {
  if (spec.access !== "write" && spec.routing !== "local") return false;
  if (spec.opcode === ONCE.opcode) {
    const inner = unwrapped(args);
    return inner.spec !== undefined && mayAddData(inner.spec, inner.args);
  }
  if (spec.group === "transactions") return mayBundleAddData(args);
  if (spec.name === "XGROUP") return args.text(1).toUpperCase().startsWith("CREATE");
  return spec.flags.includes("denyoom") && !REMOVING.has(spec.name);
}

function mayBundleAddData(transaction: Args): boolean {
  let mayAdd = false;
  visitBundle(
    transaction,
    (opcode) => COMMANDS.byOpcode(opcode),
    ({ spec, args }) => {
      mayAdd ||= mayAddData(spec, args);
    },
  );
  return mayAdd;
}

const outOfMemory = (node: NodeId, { name, restoring }: Keyspace): MinikeyError =>
  new MinikeyError(
    "OUT_OF_MEMORY",
    `command not allowed: node ${node} has no memory left for the keyspace ${restoring?.name ?? name}; delete keys, or use a keyspace on disk`,
  );
