/**
 * Which commands may be carried out as scripts are, and share a commit with the transactions around them (docs/adr/0032).
 * Such a command must answer there what it answers alone, and must not drag the others down.
 */
import { hasPages } from "../../collections/record.js";
import { decodeCommandFrom } from "../../commands/encoding.js";
import { keyIndexes } from "../../commands/plan.js";
import { COMMANDS } from "../../commands/table.js";
import { bundleOf, outsideTransactions, readWatched } from "../../commands/transact.js";
import { Args, type CommandSpec, type Entry } from "../../commands/types.js";
import { EMPTY_BYTES, type Key } from "../../core/bytes.js";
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
/** Of commands on several keys: `MSET`, `RENAME`, `LMOVE`. Those of sets make unions. */
const MOVING_GROUPS: ReadonlySet<string> = new Set(["string", "generic", "list"]);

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
    const steps = kind === "slots-write" ? [] : stepsOf(spec, args);
    if (!steps.every(isSimple)) return false;
    const keys = keyIndexes(spec, args).map((i) => args.key(i));
    if (keys.length > KEYS_MAX) return false;
    this.#keepOutContended(keys, route);
    return !this.#keptOut.hasAny(keys) && keys.every((key) => this.#isEasy(steps, key, route));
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

  /** As far as this node knows. `steps`: what would else be carried out in the key's partition. */
  #isEasy(steps: readonly CommandSpec[], key: Key, route: Route): boolean {
    const { requests, coordinator } = this.#parts;
    const group = groupOfKey(key, route);
    if (!requests.isServed(group)) return false;
    const machine = requests.replica(group)?.machine;
    const isHeld = machine?.transactions.holderOf(key) !== undefined;
    if (isHeld && !coordinator.transactions.commits.isUnderWay(key)) return false;
    if (machine === undefined) return !steps.some(mayGoThroughCollection);
    const entry = machine.view.peek(key);
    return entry === undefined || isCheap(steps, entry);
  }
}

/** The commands of an `EXEC`, each kind once; any other command itself. */
function stepsOf(spec: CommandSpec, args: Args): readonly CommandSpec[] {
  if (spec.name !== "TRANSACT") return [spec];
  const reader = bundleOf(args);
  readWatched(reader);
  const own = new Args(EMPTY_BYTES);
  const steps = new Set<CommandSpec>();
  while (reader.remaining > 0) steps.add(COMMANDS.byOpcode(decodeCommandFrom(reader, own)) ?? spec);
  return [...steps];
}

/** About the keys that it names, and it writes little more than it brings or moves. */
function isSimple(spec: CommandSpec): boolean {
  const { routing, access, group, keysInside } = spec;
  if (routing === "sum" || routing === "gather") return true;
  if (keysInside !== undefined || outsideTransactions(spec) !== undefined) return false;
  if (routing === "transaction") return access === "write" && MOVING_GROUPS.has(group) && !spec.waits;
  if (routing !== "single") return false;
  return access === "read" || (SIMPLE_GROUPS.has(group) && spec.name !== "SETRANGE") || isFast(spec);
}

/** A transaction reads a large collection page by page, wherever it stands. */
function isCheap(steps: readonly CommandSpec[], entry: Entry): boolean {
  if (!isCollection(entry.type)) return entry.end - entry.start <= SIZE_BYTES_MAX;
  return !hasPages(entry) || steps.every(isFast);
}

const mayGoThroughCollection = (spec: CommandSpec): boolean =>
  spec.routing !== "sum" && spec.access === "write" && spec.group !== "string" && !isFast(spec);

/** Not `RENAMENX`, as Redis has it: on a draft it moves every page. */
const isFast = ({ flags, routing }: CommandSpec): boolean =>
  flags.includes("fast") && routing !== "transaction";
