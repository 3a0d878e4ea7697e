/** The mutants (`npm run mutants`): each still fits the sources. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MUTANTS } from "../../sim/mutants/all.js";
import { KnownSeeds } from "../../sim/mutants/known-seeds.js";
import { mutate } from "../../sim/mutants/workshop.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { repositoryRoot } from "../support/repository.js";
import { makeTempDir } from "../support/temp-dir.js";

test("there are at least twenty mutants, each with a name of its own and a scenario that exists", () => {
  assert(MUTANTS.length >= 20);
  assert.equal(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
  for (const { attack } of MUTANTS) assert(attack.scenario in SCENARIOS, attack.scenario);
});

test("each mutant changes one place of the product as it is now", () => {
  for (const mutant of MUTANTS) {
    assert.match(mutant.file, /^src\//);
    const source = readFileSync(join(repositoryRoot, mutant.file), "utf8");
    assert.notEqual(mutate(source, mutant), source, mutant.name);
  }
});

test("a recorded seed is tried first, and all others when it catches nothing or lies beyond the last", async (t) => {
  const path = join(makeTempDir(t), "seeds.json");
  writeFileSync(path, "{}");
  new KnownSeeds(path).record(MUTANTS[0], 7);
  const searched = async (seed: number, last: number) => {
    const ranges: string[] = [];
    const { broken } = await new KnownSeeds(path).search(MUTANTS[0], last, {
      attack(_attack, from, to) {
        ranges.push(`${from}..${to}`);
        const isCaught = from <= seed && seed <= to;
        return Promise.resolve({
          seeds: 1,
          broken: isCaught ? { seed, property: "", message: "" } : undefined,
        });
      },
    });
    return [...ranges, broken?.seed];
  };
  assert.deepEqual(await searched(7, 10), ["7..7", 7]);
  assert.deepEqual(await searched(9, 10), ["7..7", "1..10", 9]);
  assert.deepEqual(await searched(7, 5), ["1..5", undefined]);
});

test("each known seed is of a mutant, and within its attack", () => {
  const text = readFileSync(join(repositoryRoot, "sim/mutants/known-seeds.json"), "utf8");
  for (const [name, seed] of Object.entries(JSON.parse(text) as Record<string, number>))
    assert(
      MUTANTS.some((mutant) => mutant.name === name && seed <= mutant.attack.seedsMax),
      name,
    );
});
