/**
 * What is kept of a password: scrypt of its SHA-256, which is what Redis keeps, so that its `#hash` rules can be taken
 * over. As text `scrypt:15:salt:hash`, where 15 stands for N = 2^15; r is 8 and p is 1.
 */
import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { VERIFIER_SCHEME } from "../../access/rules.js";

const COST_LOG2 = 15;
/** What a verifier from elsewhere may ask for: 64 MiB and a second. */
const COST_LOG2_MAX = 16;
const BLOCK_SIZE = 8;
/** scrypt takes 128 · r · (N + p + 2) bytes: this is enough for every cost that is accepted. */
const MEMORY_BYTES_MAX = 256 * BLOCK_SIZE * 2 ** COST_LOG2_MAX;
const SALT_BYTES = 16;
const HASH_BYTES = 32;

/** All that a hash depends on beside the password: the beginning of a verifier's text. */
export type Recipe = string;

const PATTERN = /^(scrypt:(\d+):([\w-]+)):([\w-]{43})$/;

export const newRecipe = (): Recipe =>
  `${VERIFIER_SCHEME}${COST_LOG2}:${randomBytes(SALT_BYTES).toString("base64url")}`;

/** Undefined for what is no verifier. */
export function recipeOf(verifier: string): Recipe | undefined {
  const [, recipe, cost] = PATTERN.exec(verifier) ?? [];
  return Number(cost) >= 1 && Number(cost) <= COST_LOG2_MAX ? recipe : undefined;
}

export const sha256Hex = (text: string | Uint8Array): string =>
  createHash("sha256").update(text).digest("hex");

/** The verifier of the password whose SHA-256 is given, in hexadecimal digits. Takes some 100 ms of another thread. */
export function makeVerifier(sha256: string, recipe: Recipe): Promise<string> {
  const [, cost, salt] = recipe.split(":");
  const options = { N: 2 ** Number(cost), r: BLOCK_SIZE, p: 1, maxmem: MEMORY_BYTES_MAX };
  return new Promise((resolve, reject) => {
    scrypt(sha256, Buffer.from(salt, "base64url"), HASH_BYTES, options, (error, hash) => {
      if (error === null) resolve(`${recipe}:${hash.toString("base64url")}`);
      else reject(error);
    });
  });
}

/** In a time that tells nothing of where they differ. */
export function areEqual(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}
