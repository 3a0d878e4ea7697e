/**
 * What two transactions cannot have at the same time, unless they are in one round: keys, a connection, and the listing of keys.
 *
 * Mostly one round is under way, and whoever waits for it is of the same connection. Then no key goes into a table.
 */
import type { Key } from "../../../core/bytes.js";
import { YoungMap } from "../../../core/young-map.js";
import type { QueuedTransaction, Sender } from "./queued-transaction.js";

export type Claim = Key | Sender;

interface Claimant extends Pick<QueuedTransaction, "sender" | "keys" | "listed"> {
  /** Which of its keys has met somebody last. While it waits it is asked again and again, and mostly for the same one. */
  metAt?: number;
}

/** Of all that list keys: they share a round, and its guard. */
export const LISTING: Claim = {};

/** Of a transaction's keys. Whoever wants a later one meets it in the partition, as those of other nodes do. */
export const CLAIMED_KEYS_MAX = 2_048;

export const claimedOf = (keys: readonly Key[]): readonly Key[] =>
  keys.length > CLAIMED_KEYS_MAX ? keys.slice(0, CLAIMED_KEYS_MAX) : keys;

/** Whether one of its claims is among these. */
export function hasClaimIn(claims: { has(claim: Claim): boolean }, claimant: Claimant): boolean {
  const { sender, keys, listed } = claimant;
  if (claims.has(sender) || (listed.length > 0 && claims.has(LISTING))) return true;
  if (meetsAsBefore(claims, claimant)) return true;
  const at = claimedOf(keys).findIndex((key) => claims.has(key));
  if (at >= 0) claimant.metAt = at;
  return at >= 0;
}

const meetsAsBefore = (claims: { has(claim: Claim): boolean }, { keys, metAt }: Claimant): boolean =>
  metAt !== undefined && metAt < keys.length && claims.has(keys[metAt]);

/** Those of some transactions, as they were when each was added. */
export class ClaimSet {
  readonly #listed = new Set<Claim>();
  /** Until somebody asks for a key. */
  #unlisted: (readonly Key[])[] = [];

  static of(members: readonly Claimant[]): ClaimSet {
    const claims = new ClaimSet();
    for (const member of members) claims.add(member);
    return claims;
  }

  get isEmpty(): boolean {
    return this.#listed.size === 0;
  }

  add({ sender, keys, listed }: Claimant): void {
    this.addSender(sender);
    if (listed.length > 0) this.#listed.add(LISTING);
    this.#unlisted.push(keys);
  }

  addSender(sender: Sender): void {
    this.#listed.add(sender);
  }

  has(claim: Claim): boolean {
    return (typeof claim === "string" ? this.all : this.#listed).has(claim);
  }

  meets(member: Claimant): boolean {
    return !this.isEmpty && (meetsAsBefore(this.#listed, member) || hasClaimIn(this, member));
  }

  get all(): ReadonlySet<Claim> {
    if (this.#unlisted.length === 0) return this.#listed;
    for (const keys of this.#unlisted) for (const key of claimedOf(keys)) this.#listed.add(key);
    this.#unlisted = [];
    return this.#listed;
  }
}

/** Those of the rounds under way. Two may have the same. */
export class TakenClaims {
  #latest: ClaimSet | undefined;
  /** By how many of the other rounds each is had. */
  readonly #counts = new YoungMap<Claim, number>();

  has(claim: Claim): boolean {
    return this.#latest?.has(claim) === true || (this.#counts.size > 0 && this.#counts.has(claim));
  }

  meets(member: Claimant): boolean {
    return (
      this.#latest?.meets(member) === true || (this.#counts.size > 0 && hasClaimIn(this.#counts, member))
    );
  }

  /** Nothing is added to them until they are given back. */
  take(claims: ClaimSet): void {
    if (this.#latest !== undefined) this.#count(this.#latest, 1);
    this.#latest = claims;
  }

  giveBack(claims: ClaimSet): void {
    if (claims === this.#latest) this.#latest = undefined;
    else this.#count(claims, -1);
  }

  #count(claims: ClaimSet, change: 1 | -1): void {
    for (const claim of claims.all) {
      const rounds = (this.#counts.get(claim) ?? 0) + change;
      if (rounds === 0) this.#counts.delete(claim);
      else this.#counts.set(claim, rounds);
    }
  }
}
