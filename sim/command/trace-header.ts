/**
 * The first line of a timeline: `{"minikeyTrace":3,"options":{"seed":7,…}}`, the version and whose life it is. Files
 * are edited and damaged: every field is checked here, before a life is made of it.
 */
import type { SimulationOptions } from "../run/plan.js";
import { TRACE_VERSION } from "../world/trace.js";
import { SEED_MAX, UsageError } from "./arguments.js";
import { CLIENTS, COUNT_MAX, FAULT_NAMES, READ_MODES, STORAGES, WORKLOAD_NAMES } from "./usage.js";

interface Header {
  readonly minikeyTrace: number;
  readonly options: SimulationOptions;
}

interface Kind {
  readonly is: string;
  readonly test: (value: unknown) => boolean;
}

const whole = (min: number, max: number): Kind => ({
  is: `a whole number from ${min} to ${max}`,
  test: (value) => Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max,
});
const oneOf = (names: readonly string[]): Kind => ({
  is: `one of ${names.join(", ")}`,
  test: (value) => names.some((name) => name === value),
});
const listOf = ({ is, test }: Kind): Kind => ({
  is: `a list, each ${is}`,
  test: (value) => Array.isArray(value) && value.every(test),
});
const ABOVE_0: Kind = {
  is: "a number above 0",
  test: (value) => Number.isFinite(value) && Number(value) > 0,
};
const FLAG: Kind = { is: "true or false", test: (value) => typeof value === "boolean" };
const COUNT = whole(1, COUNT_MAX);

/** All that a timeline can say of a life: what `SimulationOptions` has and a file can hold. */
const FIELDS: Readonly<Record<Exclude<keyof SimulationOptions, "trace">, Kind>> = {
  seed: whole(0, SEED_MAX),
  durationMs: ABOVE_0,
  pauseMs: ABOVE_0,
  nodes: COUNT,
  newcomers: whole(0, COUNT_MAX),
  replicas: COUNT,
  partitions: COUNT,
  storage: oneOf(STORAGES),
  skewMs: ABOVE_0,
  reads: oneOf(READ_MODES),
  hintsMax: whole(1, Number.MAX_SAFE_INTEGER),
  batchBudgetBytes: whole(1, 2 ** 30),
  compressesAll: FLAG,
  mixesEagerly: FLAG,
  workloads: listOf(oneOf(WORKLOAD_NAMES)),
  clients: oneOf(CLIENTS),
  faults: listOf(oneOf(FAULT_NAMES)),
  isFar: FLAG,
  group: oneOf(READ_MODES),
  only: listOf(whole(0, Number.MAX_SAFE_INTEGER)),
  hasStacks: FLAG,
};

export function headerLine(options: SimulationOptions): string {
  const header: Header = { minikeyTrace: TRACE_VERSION, options };
  return JSON.stringify(header);
}

/** Whose life the timeline in the file at `path` is. Throws `UsageError`, which names the file and the field. */
export function readHeader(path: string, line: string): SimulationOptions {
  const { minikeyTrace: version, options } = parse(line);
  if (typeof version !== "number") throw new UsageError(`${path} is no timeline of this simulator`);
  if (version !== TRACE_VERSION) {
    const versions = `version ${version}, and this simulator knows version ${TRACE_VERSION}`;
    throw new UsageError(`${path} is a timeline of ${versions}: the same seed means another life here`);
  }
  const given = new Map(Object.entries(options ?? {}));
  const unknown = [...given.keys()].find((name) => !Object.hasOwn(FIELDS, name));
  if (unknown !== undefined) throw new UsageError(`${path}, line 1: there is no option "${unknown}"`);
  for (const [name, { is, test }] of Object.entries(FIELDS)) {
    const value = given.get(name);
    if (test(value) || (value === undefined && name !== "seed")) continue;
    throw new UsageError(`${path}, line 1: "${name}" must be ${is}, and is ${JSON.stringify(value)}`);
  }
  return options as SimulationOptions;
}

function parse(line: string): Partial<Header> {
  try {
    return (JSON.parse(line) as Partial<Header> | null) ?? {};
  } catch {
    return {};
  }
}
