/** The passwords in the rules of one `ACL SETUSER`. Each is hashed once, however often the change is tried. */
import type { Key } from "../../core/bytes.js";
import type { Passwords } from "./passwords.js";
import { newRecipe, type Recipe, recipeOf, sha256Hex } from "./verifier.js";

export class PasswordRules {
  readonly #rules: readonly Key[];
  readonly #passwords: Pick<Passwords, "verifier">;
  /** For a user who has no password yet. */
  readonly #firstRecipe = newRecipe();
  /** By recipe and SHA-256. */
  readonly #computed = new Map<string, Promise<string>>();

  constructor(rules: readonly Key[], passwords: Pick<Passwords, "verifier">) {
    this.#rules = rules.filter((rule) => /^[><#!]/.test(rule));
    this.#passwords = passwords;
  }

  /** By rule: a verifier for each recipe that the user's `known` ones have, so that the same password is found again. */
  async verifiersFor(known: readonly string[]): Promise<Map<Key, readonly string[]>> {
    const recipes = [...new Set(known.flatMap((verifier) => recipeOf(verifier) ?? []))];
    if (recipes.length === 0) recipes.push(this.#firstRecipe);
    const verifiers = new Map<Key, readonly string[]>();
    for (const rule of this.#rules) {
      const rest = rule.slice(1);
      if (/^[#!]/.test(rule) && !/^[0-9a-f]{64}$/.test(rest)) {
        verifiers.set(rule, recipeOf(rest) === undefined ? [] : [rest]);
        continue;
      }
      const sha256 = /^[><]/.test(rule) ? sha256Hex(Buffer.from(rest, "latin1")) : rest;
      verifiers.set(rule, await Promise.all(recipes.map((recipe) => this.#verifier(sha256, recipe))));
    }
    return verifiers;
  }

  #verifier(sha256: string, recipe: Recipe): Promise<string> {
    const id = `${recipe} ${sha256}`;
    const verifier = this.#computed.get(id) ?? this.#passwords.verifier(sha256, recipe, "rules");
    this.#computed.set(id, verifier);
    return verifier;
  }
}
