/**
 * Which commands may be carried out as scripts are, and share a commit with the transactions around them (docs/adr/0032).
 * Such a command must answer there what it answers alone, and must not drag the others down.
 */
import { hasPages } from "../../collections/record.js";
import { keyIndexes } from "../../commands/plan.js";
import { outsideTransactions } from "../../commands/transact.js";
import type { CommandSpec, Entry } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";
import type { Route, Router } from "../cluster/router.js";
import { type LogVersions, TRANSACTIONS } from "../replication/log-versions.js";
import { groupOfKey } from "./local-reads.js";
import type { PlacedCommand } from "./placed-command.js";
import type { Requests } from "./requests.js";
import type { TransactionRunner } from "./transaction-runner.js";

export interface ScriptCompanyParts {
  readonly router: Pick<Router, "current">;
  readonly requests: Pick<Requests, "isServed" | "replica">;
  readonly coordinator: { readonly transactions: Pick<TransactionRunner, "contendedIn"> };
  readonly versions: Pick<LogVersions, "mayClientsUse">;
}

/** Of the arguments, and of each value that is known here: a draft copies what it reads, and writes values whole. */
const SIZE_BYTES_MAX = 32 * 1024;
const KEYS_MAX = 16;

export class ScriptCompany {
  readonly #parts: ScriptCompanyParts;

  constructor(parts: ScriptCompanyParts) {
    this.#parts = parts;
  }

  admits({ spec, args, kind, route: asked }: PlacedCommand): boolean {
    const { router, coordinator, versions } = this.#parts;
    const route = router.current(asked);
    const isUsual = route.eventual === undefined && route.guarantee !== "stale" && route.level !== "all";
    if (!isUsual || args.bytesUsed > SIZE_BYTES_MAX || !versions.mayClientsUse(TRANSACTIONS)) return false;
    if (kind !== "slots-write" && !isSimple(spec)) return false;
    const keys = keyIndexes(spec, args).map((i) => args.key(i));
    if (keys.length > KEYS_MAX || !keys.every((key) => this.#isEasy(spec, key, route))) return false;
    // One that others write all the time would have all run again and again. It is looked at anew when it is left alone.
    const contended = coordinator.transactions.contendedIn(route);
    const lost = keys.filter((key) => contended.hasAny([key]));
    if (lost.length > 0) contended.add(lost);
    return lost.length === 0;
  }

  #isEasy(spec: CommandSpec, key: Key, route: Route): boolean {
    const { requests } = this.#parts;
    const group = groupOfKey(key, route);
    const entry = requests.replica(group)?.machine.view.peek(key);
    return requests.isServed(group) && (entry === undefined || isCheap(spec, entry));
  }
}

/** About the keys that it names, each by itself; and it rewrites no large collection, which a staged view would refuse. */
function isSimple(spec: CommandSpec): boolean {
  const { routing, access, group, keysInside } = spec;
  if (routing === "sum" || routing === "gather") return true;
  if (routing !== "single" || keysInside !== undefined || outsideTransactions(spec) !== undefined)
    return false;
  return access === "read" || group === "string" || isFast(spec);
}

/** A transaction reads a large collection page by page, wherever it stands. */
function isCheap(spec: CommandSpec, entry: Entry): boolean {
  if (!isCollection(entry.type)) return entry.end - entry.start <= SIZE_BYTES_MAX;
  return !hasPages(entry) || isFast(spec) || spec.routing === "transaction";
}

const isFast = ({ flags }: CommandSpec): boolean => flags.includes("fast");
