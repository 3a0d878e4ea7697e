/** The mutants (`npm run mutants`): each still fits the sources. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MUTANTS } from "../../sim/mutants/all.js";
import { mutate } from "../../sim/mutants/workshop.js";
import { SCENARIOS } from "../../sim/run/scenarios.js";
import { repositoryRoot } from "../support/repository.js";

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
