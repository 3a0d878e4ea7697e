/**
 * Which commands may be carried out as scripts are, and share a commit with the transactions around them (docs/adr/0032).
 * Such a command must answer there what it answers alone, and must not drag the others down.
 */
import { hasPages } from "../../collections/record.js";
import { keyIndexes } from "../../commands/plan.js";
import { outsideTransactions } from "../../commands/transact.js";
import type { CommandSpec, Entry } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { isCollection } from "../../core/value-types.js";
import type { Clock } from "../../ports/clock.js";
import type { Route, Router } from "../cluster/router.js";
import { ContendedKeys } from "../latches/contended-keys.js";
import { type LogVersions, TRANSACTIONS } from "../replication/log-versions.js";
import { groupOfKey } from "./local-reads.js";
import type { PlacedCommand } from "./placed-command.js";
import type { Requests } from "./requests.js";
import type { TransactionRunner } from "./transaction-runner.js";

export interface ScriptCompanyParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly router: Pick<Router, "current">;
  readonly requests: Pick<Requests, "isServed" | "placesIn" | "replica">;
  readonly coordinator: { readonly transactions: Pick<TransactionRunner, "contendedIn" | "commits"> };
  readonly versions: Pick<LogVersions, "mayClientsUse">;
}

/** Of the arguments, and of each value that is known here: a draft copies what it reads, and writes values whole. */
const SIZE_BYTES_MAX = 32 * 1024;
const KEYS_MAX = 16;
/** A key that rounds have lost on stays out for so long at least, in all keyspaces. */
const KEPT_OUT_MS = 10_000;
const SIMPLE_GROUPS: ReadonlySet<string> = new Set(["string", "list", "sorted-set", "stream"]);

export class ScriptCompany {
  readonly #parts: ScriptCompanyParts;
  readonly #keptOut: ContendedKeys;

  constructor(parts: ScriptCompanyParts) {
    this.#parts = parts;
    this.#keptOut = new ContendedKeys(parts.clock, KEPT_OUT_MS);
  }

  admits({ spec, args, kind, route: asked }: PlacedCommand): boolean {
    const { router, versions } = this.#parts;
    const route = router.current(asked);
    const isUsual = route.eventual === undefined && route.guarantee !== "stale" && route.level !== "all";
    if (!isUsual || args.bytesUsed > SIZE_BYTES_MAX || !versions.mayClientsUse(TRANSACTIONS)) return false;
    if (kind !== "slots-write" && !isSimple(spec)) return false;
    const keys = keyIndexes(spec, args).map((i) => args.key(i));
    if (keys.length > KEYS_MAX) return false;
    this.#keepOutContended(keys, route);
    return !this.#keptOut.hasAny(keys) && keys.every((key) => this.#isEasy(spec, key, route));
  }

  /** Whether it would overtake a write to its partitions that has timed out, and is still sent. A plain write by itself comes behind that. */
  wouldOvertake({ spec, args, route: asked, context }: PlacedCommand): boolean {
    const { requests, router } = this.#parts;
    const hasGivenUp = (group: GroupId) => requests.placesIn(group)?.writes.hasGivenUp === true;
    const written = context.order?.lastWrites;
    if (written === undefined || spec.access === "read") return false;
    const route = router.current(asked);
    const groups = keyIndexes(spec, args).map((i) => groupOfKey(args.key(i), route));
    return groups.some((group) => written.has(group) && hasGivenUp(group));
  }

  /** A round is run again when others have written one of its keys. With a key that they write all the time, each would be. */
  #keepOutContended(keys: readonly Key[], route: Route): void {
    const contended = this.#parts.coordinator.transactions.contendedIn(route);
    if (contended.hasAny(keys)) this.#keptOut.add(keys.filter((key) => contended.hasAny([key])));
  }

  /** As far as this node knows. */
  #isEasy(spec: CommandSpec, key: Key, route: Route): boolean {
    const { requests, coordinator } = this.#parts;
    const group = groupOfKey(key, route);
    if (!requests.isServed(group)) return false;
    const machine = requests.replica(group)?.machine;
    const isHeld = machine?.transactions.holderOf(key) !== undefined;
    if (isHeld && !coordinator.transactions.commits.isUnderWay(key)) return false;
    if (machine === undefined) return !mayGoThroughCollection(spec);
    const entry = machine.view.peek(key);
    return entry === undefined || isCheap(spec, entry);
  }
}

/** About the keys that it names, each by itself; and it writes little more than it brings. */
function isSimple(spec: CommandSpec): boolean {
  const { routing, access, group, keysInside } = spec;
  if (routing === "sum" || routing === "gather") return true;
  if (routing !== "single" || keysInside !== undefined || outsideTransactions(spec) !== undefined)
    return false;
  return access === "read" || (SIMPLE_GROUPS.has(group) && spec.name !== "SETRANGE") || isFast(spec);
}

/** A transaction reads a large collection page by page, wherever it stands. */
function isCheap(spec: CommandSpec, entry: Entry): boolean {
  if (!isCollection(entry.type)) return entry.end - entry.start <= SIZE_BYTES_MAX;
  return !hasPages(entry) || isFast(spec) || spec.routing === "transaction";
}

const mayGoThroughCollection = (spec: CommandSpec): boolean =>
  spec.routing === "single" && spec.access === "write" && spec.group !== "string" && !isFast(spec);

const isFast = ({ flags }: CommandSpec): boolean => flags.includes("fast");
