/** Which chains of transactions another node can carry out, and what it needs for that. */
import type { PortableRun, Scripts } from "../../../commands/script-runner.js";
import { SCRIPT_RUN } from "../../../commands/scripting.js";
import { numberArg } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import type { BundledCommand } from "../../../commands/transactions/bundle.js";
import { commandsInBundle } from "../../../commands/transactions/transact.js";
import { isBundle } from "../../../commands/weight.js";
import type { Key } from "../../../core/bytes.js";
import { joined } from "../../../core/lists.js";
import type { Route } from "../../cluster/router.js";
import type { Requests } from "../requests.js";
import { keysOfAll, type QueuedTransaction } from "../transactions/queued-transaction.js";
import type { Cargo } from "./frames.js";

export interface Shipment extends Cargo {
  readonly route: Route;
  readonly runs: ReadonlyMap<number, PortableRun>;
  /** Those that it is known to want. The partition of the first keeps its receipt. */
  readonly keys: readonly Key[];
  /** That its commands have come on. */
  readonly connections: number;
  /** As `CommitPace` had it when it was packed. */
  readonly stretch: number;
  /** A request's, or more by that stretch. */
  readonly timeMs: number;
}

/** The receiver carries them out in one turn. A longer chain fills a round of its own. */
const COMMANDS_MAX = 32;
/** Of all arguments; and as much of all scripts. */
const SIZE_BYTES_MAX = 256 * 1024;
const KEYS_MAX = 1_024;
/**
 * Of a shipment's time, within which it is run or never. Its clients are told `TIMEOUT` no sooner than after all of that time,
 * so it is not run behind what they send next. The rest is for clocks that differ.
 */
const RUN_SHARE = 0.6;
/** Only so much of a request's time is stretched: a node inside a program waits long enough already. */
const STRETCHED_MS_MAX = 2_500;

/** Undefined when the chain has to stay on this node. */
export function packChain(
  chain: readonly QueuedTransaction[],
  route: Route,
  requests: Pick<Requests, "valueBytesMax" | "requestTimeoutMs" | "nowMs">,
  scripts: Pick<Scripts, "describe"> | undefined,
  stretch: number,
): Shipment | undefined {
  const commands = chain.length > COMMANDS_MAX ? undefined : commandsOf(chain);
  const runs = commands && runsOf(commands, scripts);
  if (commands === undefined || runs === undefined) return undefined;
  const keys = keysOfAll(chain);
  if (keys.length === 0 || keys.length > KEYS_MAX) return undefined;
  const { valueBytesMax, requestTimeoutMs } = requests;
  const timeMs = Math.max(requestTimeoutMs, stretch * Math.min(requestTimeoutMs, STRETCHED_MS_MAX));
  const latestMs = requests.nowMs() + RUN_SHARE * timeMs;
  const connections = new Set(chain.map(({ sender }) => sender)).size;
  return { route, valueBytesMax, latestMs, commands, runs, keys, connections, stretch, timeMs };
}

function commandsOf(chain: readonly QueuedTransaction[]): BundledCommand[] | undefined {
  const commands: BundledCommand[] = [];
  let sizeBytes = 0;
  for (const { transaction, isHeavy, listed } of chain) {
    const { portable, route } = transaction;
    const hasUsualLevels = route.level === "majority" && route.guarantee === "linearizable";
    if (portable === undefined || !hasUsualLevels || isHeavy || listed.length > 0) return undefined;
    sizeBytes += portable.args.bytesUsed;
    commands.push(portable);
  }
  return sizeBytes > SIZE_BYTES_MAX ? undefined : commands;
}

function runsOf(
  commands: readonly BundledCommand[],
  scripts: Pick<Scripts, "describe"> | undefined,
): Map<number, PortableRun> | undefined {
  const runs = new Map<number, PortableRun>();
  const names = new Set<string>();
  let sizeBytes = 0;
  for (const number of joined(commands, runNumbersIn)) {
    const run = scripts?.describe(number);
    if (run === undefined) return undefined;
    if (!names.has(run.name)) sizeBytes += run.source.length;
    names.add(run.name);
    runs.set(number, run);
  }
  return sizeBytes > SIZE_BYTES_MAX ? undefined : runs;
}

function runNumbersIn({ spec, args }: BundledCommand): number[] {
  if (spec === SCRIPT_RUN) return [numberArg(args, 1)];
  if (!spec.isStaged || !isBundle(spec)) return [];
  return joined([...commandsInBundle(args, (opcode) => COMMANDS.byOpcode(opcode))], runNumbersIn);
}
