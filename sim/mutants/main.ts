/**
 * `npm run mutants`: shows that the simulator's checkers see mistakes. Each mutant is made in a copy of the sources
 * and attacked seed by seed until a promise is broken; the product as it is then lives the same seed, and must keep
 * all promises. Exit status: 0 when all were caught, 1 when one lives, 2 for wrong usage.
 */
import { constants } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseOptions, UsageError, wholeNumber } from "../command/arguments.js";
import { MUTANTS } from "./all.js";
import { KnownSeeds } from "./known-seeds.js";
import type { Mutant } from "./mutant.js";
import { UnfitError, Workshop } from "./workshop.js";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../../..");
const KNOWN_SEEDS = "sim/mutants/known-seeds.json";
const MESSAGE_CHARACTERS_MAX = 160;
/** Of the column: wider than the longest promise. */
const PROPERTY_CHARACTERS = 49;
const NAME_CHARACTERS = 1 + Math.max(...MUTANTS.map(({ name }) => name.length));

const HELP = `npm run mutants -- [options]

Makes mutants, small mistakes, in a copy of the product, and shows that the simulator catches each.

  --only A,B       these mutants
  --seeds-max N    no more seeds a mutant than that
  --jobs J         so many at a time (default 1)
  --record         keep the seeds that catch them in ${KNOWN_SEEDS}: these are tried first
  --list           what mutants there are
  --help

Exit status: 0 all caught, 1 one lives, 2 wrong usage.`;

const OPTIONS = {
  only: { type: "string" },
  "seeds-max": { type: "string" },
  jobs: { type: "string" },
  record: { type: "boolean" },
  list: { type: "boolean" },
  help: { type: "boolean", short: "h" },
} as const;

interface Asked {
  readonly mutants: readonly Mutant[];
  readonly seedsMax: number;
  readonly jobs: number;
  readonly isRecording: boolean;
  readonly isList: boolean;
  readonly isHelp: boolean;
}

function parseUsage(args: readonly string[]): Asked {
  const { only, record, list, help, jobs, "seeds-max": seedsMax } = parseOptions(args, OPTIONS);
  const names = only?.split(",") ?? MUTANTS.map(({ name }) => name);
  return {
    mutants: names.map(mutantNamed),
    seedsMax: seedsMax === undefined ? Number.POSITIVE_INFINITY : wholeNumber("--seeds-max", seedsMax),
    jobs: jobs === undefined ? 1 : wholeNumber("--jobs", jobs),
    isRecording: record === true,
    isList: list === true,
    isHelp: help === true,
  };
}

function mutantNamed(name: string): Mutant {
  const found = MUTANTS.find((mutant) => mutant.name === name);
  if (found === undefined) throw new UsageError(`there is no mutant "${name}"; --list names them`);
  return found;
}

const say = (text: string): boolean => process.stdout.write(`${text}\n`);

/** What became of one mutant. */
interface Outcome {
  readonly isCaught: boolean;
  readonly row: string;
}

async function hunt(
  mutant: Mutant,
  { seedsMax, isRecording }: Asked,
  known: KnownSeeds,
  workshop: Workshop,
  product: Workshop,
): Promise<Outcome> {
  const startMs = performance.now();
  const { name, attack, mistake } = mutant;
  const told = (isCaught: boolean, text: string): Outcome => ({
    isCaught,
    row: `${name.padEnd(NAME_CHARACTERS)}${text}`,
  });
  try {
    workshop.make(mutant);
    await workshop.compile();
  } catch (error) {
    if (!(error instanceof UnfitError)) throw error;
    return told(false, `does not fit: ${error.message}`);
  }
  const { seeds, broken } = await known.search(mutant, Math.min(attack.seedsMax, seedsMax), workshop);
  const seconds = `${((performance.now() - startMs) / 1000).toFixed(0)} s`;
  if (broken === undefined) return told(false, `LIVES after ${seeds} seeds, ${seconds}: ${mistake}`);
  const { property, seed, message } = broken;
  const blame = (await product.attack(attack, seed, seed)).broken;
  if (blame !== undefined) {
    return told(false, `proves nothing: the product itself breaks "${blame.property}" at seed ${seed}`);
  }
  if (isRecording) known.record(mutant, seed);
  const says = message.replace(/\s+/g, " ").slice(0, MESSAGE_CHARACTERS_MAX);
  return told(
    true,
    `${property.padEnd(PROPERTY_CHARACTERS)}seed ${`${seed}`.padEnd(6)}${seconds.padStart(6)}  ${says}`,
  );
}

async function run(asked: Asked): Promise<number> {
  const { mutants, jobs } = asked;
  const known = new KnownSeeds(join(ROOT, KNOWN_SEEDS));
  const opened: Workshop[] = [];
  const remove = () => {
    for (const workshop of opened) workshop.remove();
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    // `on`, for npm sends a second one, which would end this process while it removes its files.
    process.on(signal, () => {
      process.stderr.write(`mutants: ${signal}: the hunt is given up\n`);
      remove();
      process.exit(128 + constants.signals[signal]);
    });
  }
  try {
    const product = new Workshop(ROOT);
    opened.push(product);
    await product.compile();
    const workshops = mutants.slice(0, jobs).map(() => new Workshop(product));
    opened.push(...workshops);
    say(
      `${"mutant".padEnd(NAME_CHARACTERS)}${"caught by".padEnd(PROPERTY_CHARACTERS)}${"at".padEnd(11)}${"after".padStart(6)}  what was seen`,
    );
    const waiting = [...mutants];
    const outcomes: Outcome[] = [];
    const work = async (workshop: Workshop) => {
      for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
        const outcome = await hunt(mutant, asked, known, workshop, product);
        say(outcome.row);
        outcomes.push(outcome);
      }
    };
    await Promise.all(workshops.map(work));
    const alive = outcomes.filter(({ isCaught }) => !isCaught);
    say(`${outcomes.length - alive.length} of ${outcomes.length} mutants caught`);
    return alive.length === 0 ? 0 : 1;
  } finally {
    remove();
  }
}

function list(mutants: readonly Mutant[]): void {
  for (const { name, file, mistake, attack } of mutants) {
    say(
      `${name.padEnd(NAME_CHARACTERS)}${file}, scenario ${attack.scenario}, up to ${attack.seedsMax} seeds\n    ${mistake}`,
    );
  }
}

try {
  const asked = parseUsage(process.argv.slice(2));
  if (asked.isHelp) say(HELP);
  else if (asked.isList) list(asked.mutants);
  else process.exitCode = await run(asked);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`mutants: ${error.message}\n`);
  process.exitCode = 2;
}
