/**
 * Whether a password is right, found out beside the event loop, a few at a time. A right one is remembered until its user
 * changes, so that a thousand connections of one program cost one computation; a wrong one is answered late, and later
 * each time.
 */
import { createHmac, randomBytes } from "node:crypto";
import type { Account } from "../../access/accounts.js";
import type { Bytes } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import { FairQueue } from "./fair-queue.js";
import { areEqual, makeVerifier, newRecipe, type Recipe, recipeOf, sha256Hex } from "./verifier.js";

/** The process has four threads for such work, which writes to the log need as well. */
const COMPUTED_AT_ONCE = 2;
const WAITING_MAX = 256;

const DELAY_FIRST_MS = 100;
/** Shorter than clients wait for an answer: they are to hear that the password is wrong. */
const DELAY_MAX_MS = 1_000;
/** Who has been wrong is not forgotten sooner. */
const FORGET_MS = 60_000;
const GUESSERS_MAX = 10_000;

/** By password, machine and name. */
type Comparisons = Map<string, Promise<boolean>>;

export class Passwords {
  readonly #clock: Clock;
  readonly #queue = new FairQueue(COMPUTED_AT_ONCE, WAITING_MAX);
  /** Of this process alone: what is remembered says nothing of a password. */
  readonly #key = randomBytes(32);
  readonly #right = new WeakMap<Account, Set<string>>();
  /** The same password, asked for at the same time, is looked at once. By account: an answer holds for no other. */
  readonly #underWay = new WeakMap<Account, Comparisons>();
  readonly #underWayForNobody: Comparisons = new Map();
  readonly #wrong = new Map<string, { count: number; lastMs: number }>();
  readonly #nobodys: Recipe = newRecipe();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes as long for a user who does not exist. `from` is the machine that asks. */
  async isRight(
    name: string,
    account: Account | undefined,
    password: string | Bytes,
    from: string,
  ): Promise<boolean> {
    if (account?.user.isOn === true && account.user.needsNoPassword) return true;
    const sha256 = sha256Hex(password);
    const trace = createHmac("sha256", this.#key).update(sha256).digest("base64");
    if (account !== undefined && this.#right.get(account)?.has(trace) === true) return true;
    const asked = `${trace} ${from} ${name}`;
    const underWay = this.#underWayFor(account);
    let answer = underWay.get(asked);
    if (answer === undefined) {
      answer = this.#compare(account, sha256, from).finally(() => underWay.delete(asked));
      underWay.set(asked, answer);
    }
    if (!(await answer)) {
      await this.#delay(from);
      return false;
    }
    this.#wrong.delete(from);
    if (account !== undefined) {
      const right = this.#right.get(account) ?? new Set();
      this.#right.set(account, right.add(trace));
    }
    return true;
  }

  #underWayFor(account: Account | undefined): Comparisons {
    if (account === undefined) return this.#underWayForNobody;
    const underWay = this.#underWay.get(account) ?? new Map<string, Promise<boolean>>();
    this.#underWay.set(account, underWay);
    return underWay;
  }

  async #compare(account: Account | undefined, sha256: string, from: string): Promise<boolean> {
    const verifiers = account?.user.verifiers ?? [];
    const recipes = new Set(verifiers.map((verifier) => recipeOf(verifier) ?? this.#nobodys));
    if (recipes.size === 0) recipes.add(this.#nobodys);
    let isRight = false;
    for (const recipe of recipes) {
      const computed = await this.verifier(sha256, recipe, from);
      for (const verifier of verifiers) if (areEqual(verifier, computed)) isRight = true;
    }
    return isRight && account?.user.isOn === true;
  }

  /** As `makeVerifier`, in its turn. */
  async verifier(sha256: string, recipe: Recipe, from: string): Promise<string> {
    return await this.#queue.run(from, () => makeVerifier(sha256, recipe));
  }

  async #delay(from: string): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#wrong.get(from);
    const count = before === undefined || nowMs - before.lastMs > FORGET_MS ? 1 : before.count + 1;
    this.#wrong.delete(from);
    const [oldest] = this.#wrong.keys();
    if (oldest !== undefined && this.#wrong.size >= GUESSERS_MAX) this.#wrong.delete(oldest);
    this.#wrong.set(from, { count, lastMs: nowMs });
    const delayMs = Math.min(DELAY_MAX_MS, DELAY_FIRST_MS * 2 ** Math.min(count - 1, 10));
    await new Promise<void>((resolve) => {
      this.#clock.after(delayMs, resolve);
    });
  }
}
