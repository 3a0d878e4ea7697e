/**
 * Which commands may be carried out as scripts are, and share a commit with the transactions around them (docs/adr/0032).
 * Such a command must answer there what it answers alone, and must not drag the others down.
 */
import { hasPages } from "../../../collections/record.js";
import { namedKeys } from "../../../commands/plan.js";
import { COMMANDS } from "../../../commands/table.js";
import { type BundledCommand, possibleKeys } from "../../../commands/transactions/bundle.js";
import { commandsInBundle, outsideTransactions } from "../../../commands/transactions/transact.js";
import type { Args, CommandSpec, Entry } from "../../../commands/types.js";
import { onlyTellsVersion } from "../../../commands/versioned.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { isCollection } from "../../../core/value-types.js";
import type { Clock } from "../../../ports/clock.js";
import type { Route, Router } from "../../cluster/router.js";
import { MIX_RULES, type MixRules } from "../../protocol/command-mix.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import { type LogVersions, STAGED_REPLIES, TRANSACTIONS } from "../../replication/log-versions.js";
import { groupOfKey } from "../reads/local-reads.js";
import type { Requests } from "../requests.js";
import type { TransactionRunner } from "../transactions/transaction-runner.js";
import { isNumbered, type PlacedCommand, withoutNumber } from "./placed-command.js";
import { isShortRun } from "./trial-run.js";

export interface ScriptCompanyParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly router: Pick<Router, "current">;
  readonly requests: Pick<Requests, "isServed" | "placesIn" | "replica">;
  readonly coordinator: {
    readonly transactions: Pick<TransactionRunner, "overrunIn" | "commits">;
  };
  readonly versions: Pick<LogVersions, "mayClientsUse" | "haveAllConfirmed">;
  readonly mixRules?: MixRules | undefined;
}

interface Step extends BundledCommand {
  readonly keys: readonly Key[];
}

/** Of the arguments, and of each value that is known here: a draft copies what it reads, and writes values whole. */
const SIZE_BYTES_MAX = 32 * 1024;
const KEYS_MAX = 16;
const SIMPLE_GROUPS: ReadonlySet<string> = new Set(["string", "list", "sorted-set", "stream", "json"]);
/** Of commands on several keys: `MSET`, `RENAME`, `LMOVE`. Those of sets make unions. */
const MOVING_GROUPS: ReadonlySet<string> = new Set(["string", "generic", "list"]);
/** Simple writes of one key that answer with items of a collection. */
const TAKING_ITEMS: ReadonlySet<string> = new Set(
  "LPOP RPOP LMPOP SPOP ZPOPMIN ZPOPMAX ZMPOP XCLAIM XAUTOCLAIM XREADGROUP".split(" "),
);

export class ScriptCompany {
  readonly #parts: ScriptCompanyParts;
  readonly #mixRules: MixRules;

  constructor(parts: ScriptCompanyParts) {
    this.#parts = parts;
    this.#mixRules = parts.mixRules ?? MIX_RULES;
  }

  /** Of each command as it comes. True when it waits for no transaction to follow it: it is then under way as a script. */
  tryTake(command: PlacedCommand, order: ContextOrder): boolean {
    const { mix } = order;
    mix.note(command.kind, order.underWay, this.#mixRules, this.#parts.clock);
    if (!mix.isMixed || command.kind === "script" || !order.mayStart("script")) return false;
    // A blocked client has to learn what it has taken, however late.
    const isAdmitted = command.sink.onOverdue === undefined && this.admits(command, undefined, true);
    if (isAdmitted && !this.wouldOvertake(command)) return order.tryStart("script");
    mix.reset();
    return false;
  }

  /** `beside`: another that it would go with. `needsSizes`: not if this node cannot tell how large its values are. */
  admits(command: PlacedCommand, beside: PlacedCommand | undefined, needsSizes = false): boolean {
    const { spec, args } = withoutNumber(command);
    const { requests, router, versions, coordinator } = this.#parts;
    const route = router.current(command.route);
    const hasNumber = isNumbered(command);
    if (hasNumber && !versions.haveAllConfirmed(STAGED_REPLIES)) return false;
    const isUsual = route.eventual === undefined && route.guarantee !== "stale" && route.level !== "all";
    if (!isUsual || args.bytesUsed > SIZE_BYTES_MAX || !versions.mayClientsUse(TRANSACTIONS)) return false;
    const keys = keysOf(spec, args);
    if (keys.length > KEYS_MAX) return false;
    // One over partitions is carried out on a draft in any case: what it does there is no reason to keep it out.
    const steps = command.kind === "slots-write" ? [] : stepsOf(spec, args, keys);
    if (!steps.every((step) => isSimple(step, route))) return false;
    const overrun = coordinator.transactions.overrunIn(route);
    const contended = overrun.among(keys);
    if (contended.length > 0 && !awaitsTurnOn(contended, command, beside)) return false;
    return keys.every((key) => {
      const group = groupOfKey(key, route);
      // Only a replica knows a repeat.
      if ((needsSizes || hasNumber) && requests.replica(group) === undefined) return false;
      // Among nodes that take turns some key is always locked, for the moment of a commit.
      const isLocked = this.#isHeldByOthers(key, group) && !overrun.isInTurns && !contended.includes(key);
      return !isLocked && this.#isEasy(key, group, steps, hasNumber);
    });
  }

  /** Whether it would overtake a write to its partitions that has timed out, and is still sent. A plain write by itself comes behind that. */
  wouldOvertake({ spec, args, route: asked, context }: PlacedCommand): boolean {
    const { requests, router } = this.#parts;
    const hasGivenUp = (group: GroupId) => requests.placesIn(group)?.writes.hasGivenUp === true;
    const written = context.order?.lastWrites;
    if (written === undefined || spec.access === "read") return false;
    const route = router.current(asked);
    const groups = namedKeys(spec, args).map((key) => groupOfKey(key, route));
    return groups.some((group) => written.has(group) && hasGivenUp(group));
  }

  #isHeldByOthers(key: Key, group: GroupId): boolean {
    const { requests, coordinator } = this.#parts;
    const isHeld = requests.replica(group)?.machine.transactions.refusesWrites(key) === true;
    return isHeld && !coordinator.transactions.commits.isUnderWay(key);
  }

  /** As far as this node knows. `steps`: what would else be carried out in the key's partition. */
  #isEasy(key: Key, group: GroupId, steps: readonly Step[], hasNumber: boolean): boolean {
    const { requests } = this.#parts;
    if (!requests.isServed(group)) return false;
    const replica = requests.replica(group);
    if (replica === undefined) return !stepsAt(key, steps).some(mayGoThroughValue);
    const entry = replica.machine.view.borrow(key);
    if (entry === undefined) return true;
    // The reply to a numbered write goes into the log, and a pop may take megabytes.
    const logsItems = hasNumber && steps.some(({ spec }) => TAKING_ITEMS.has(spec.name));
    if ((logsItems || !isCollection(entry.type)) && entry.end - entry.start > SIZE_BYTES_MAX) return false;
    if (!logsItems && isKnownToBeCheap(key, entry, steps)) return true;
    const { readable } = replica;
    return readable !== undefined && isShortRun(readable, stepsAt(key, steps), SIZE_BYTES_MAX);
  }
}

/** Whether a transaction takes turns with other nodes on these keys in any case. Kept apart, each would need a turn of its own. */
function awaitsTurnOn(
  keys: readonly Key[],
  command: PlacedCommand,
  beside: PlacedCommand | undefined,
): boolean {
  if (command.kind === "slots-write") return true;
  if (beside?.kind !== "script" && beside?.kind !== "slots-write") return false;
  const named = namedKeys(beside.spec, beside.args);
  return keys.every((key) => named.includes(key));
}

/** The commands of an `EXEC`; any other command itself, with its `keys`. */
function stepsOf(spec: CommandSpec, args: Args, keys: readonly Key[]): Step[] {
  if (spec.name !== "TRANSACT") return [{ spec, args, keys }];
  const bundled = commandsInBundle(args, (opcode) => COMMANDS.byOpcode(opcode));
  return Array.from(bundled, (step) => ({ ...step, keys: keysOf(step.spec, step.args) }));
}

/** None for a query that cannot be planned: whoever carries it out says why. */
function keysOf(spec: CommandSpec, args: Args): Key[] {
  if (spec.query === undefined) return namedKeys(spec, args);
  try {
    return possibleKeys(spec, args);
  } catch (error) {
    if (error instanceof MinikeyError) return [];
    throw error;
  }
}

const stepsAt = (key: Key, steps: readonly Step[]): Step[] => steps.filter(({ keys }) => keys.includes(key));

/** About the keys that it names, and it writes little more than it brings or moves. */
function isSimple({ spec, args, keys }: Step, { tellsVersions }: Route): boolean {
  const { routing, access, group, keysInside, waits } = spec;
  if (routing === "sum" || routing === "gather") return true;
  if (!tellsVersions && onlyTellsVersion(spec, args)) return true;
  if (keysInside !== undefined || outsideTransactions(spec) !== undefined) return false;
  if (waits !== undefined && waits.isAsked?.(args) !== false) return false;
  if (routing === "transaction") return keys.length === 1 || (access === "write" && MOVING_GROUPS.has(group));
  if (routing === "query") return keys.length > 0;
  if (routing !== "single") return false;
  return access === "read" || (SIMPLE_GROUPS.has(group) && spec.name !== "SETRANGE") || isFast(spec);
}

/** A draft reads a large collection page by page, wherever it stands. A path may put a value into every place of a document. */
function isKnownToBeCheap(key: Key, entry: Entry, steps: readonly Step[]): boolean {
  if (isCollection(entry.type))
    return !hasPages(entry) || stepsAt(key, steps).every(({ spec }) => isFast(spec));
  return !stepsAt(key, steps).some(({ spec }) => spec.group === "json" && spec.access === "write");
}

/** Not `DEL`, which is summed: most keys that are deleted are small. */
const mayGoThroughValue = ({ spec }: Step): boolean =>
  spec.routing !== "sum" && spec.access === "write" && spec.group !== "string" && !isFast(spec);

/** Not `RENAMENX`, as Redis has it: on a draft it moves every page. Nor `KV.GET`, which answers all of a collection. */
const isFast = ({ flags, routing, name }: CommandSpec): boolean =>
  flags.includes("fast") && routing !== "transaction" && name !== "KV.GET";
