import assert from "node:assert/strict";
import { test } from "node:test";
import { makeVerifier, recipeOf, sha256Hex } from "../../../../src/server/access/verifier.js";

test("a verifier of every cost that is accepted can be computed", async () => {
  const recipes = Array.from({ length: 32 }, (_, cost) => recipeOf(`scrypt:${cost}:AAAA:${"A".repeat(43)}`));
  const accepted = recipes.filter((recipe) => recipe !== undefined);
  assert.equal(accepted.length, 16);
  for (const recipe of accepted) {
    assert.equal(recipeOf(await makeVerifier(sha256Hex("secret"), recipe)), recipe);
  }
});
