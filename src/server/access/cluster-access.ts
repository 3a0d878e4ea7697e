/**
 * The users of a cluster on one node: who a client is, what it may do, and changes of both. The cluster keeps them in a
 * document that every node follows (`SharedDocument`); a node that is cut off goes on with those that it knows.
 */
import type { AccessControl, Principal, SelectedKeyspace } from "../../access/access-control.js";
import { type Account, Accounts } from "../../access/accounts.js";
import type { CommandCatalog } from "../../access/command-catalog.js";
import type { KeyspaceLookup } from "../../access/reached-keyspace.js";
import { applyRules } from "../../access/rules.js";
import { newUser, type User } from "../../access/user.js";
import {
  DEFAULT_USER,
  firstDocument,
  parseDocument,
  replaceUser,
  type StoredToken,
  type StoredUser,
  type UsersDocument,
  userOf,
  withoutUsers,
  withUser,
} from "../../access/users-document.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { type Bytes, type Key, keyFromText } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { within } from "../../core/within.js";
import type { SharedDocument } from "../../node/protocol/shared-document.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { DenialLog } from "./denial-log.js";
import { PasswordRules } from "./password-rules.js";
import { Passwords } from "./passwords.js";
import { newToken, userOfToken } from "./tokens.js";
import { type UsersChange, UsersUpdates } from "./users-updates.js";

export interface ClusterAccessParts {
  readonly document: SharedDocument;
  readonly catalog: CommandCatalog;
  readonly keyspaces: KeyspaceLookup;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The cluster's time, in milliseconds since 1970: what tokens expire by. */
  nowMs(): number;
  /** Of the user `default` in a cluster whose users nobody has changed yet. */
  readonly firstPassword?: string | undefined;
}

const RETRY_MS = 200;
/** A node that has just started asks the others who the users are. */
const KNOWN_WAIT_MS = 2_500;
const TOKENS_MAX = 1_000;

export class ClusterAccess implements AccessControl {
  readonly denials: DenialLog;
  readonly #parts: ClusterAccessParts;
  readonly #accounts: Accounts;
  readonly #passwords: Passwords;
  readonly #updates: UsersUpdates;
  readonly #known: Promise<void>;
  #onKnown: () => void = () => undefined;
  #document: UsersDocument;
  #onChange: (() => void)[] = [];
  #isStopped = false;

  constructor(parts: ClusterAccessParts) {
    this.#parts = parts;
    this.denials = new DenialLog(parts.clock);
    this.#accounts = new Accounts(parts.catalog, parts.keyspaces);
    this.#passwords = new Passwords(parts.clock);
    this.#updates = new UsersUpdates(parts.document, parts.catalog);
    this.#known = new Promise((resolve) => {
      this.#onKnown = resolve;
    });
    this.#document = firstDocument(parts.catalog);
    this.#accounts.follow(this.#document, false);
    parts.document.follow(() => this.#follow(false));
  }

  /**
   * Finds out who the users are, and gives the first password. `hasCluster`: the node belongs to one, whose users it knows
   * from before, should there be no majority to ask.
   */
  start(hasCluster: () => boolean): void {
    this.#getToKnow(hasCluster).catch((error: unknown) => {
      this.#parts.logger.error("the users could not be read: nobody gets in without a login", {
        error: String(error),
      });
    });
  }

  async #getToKnow(hasCluster: () => boolean): Promise<void> {
    while (!this.#isStopped && !(await this.#tryStart(hasCluster))) await this.#after(RETRY_MS);
    if (this.#isStopped) return;
    this.#follow(true);
    this.#onKnown();
    await this.#compareFirstPassword();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #tryStart(hasCluster: () => boolean): Promise<boolean> {
    const { document, firstPassword } = this.#parts;
    const isSet = () => document.text !== undefined || firstPassword === undefined;
    try {
      await document.catchUp();
      if (!isSet()) await this.#setFirstPassword(firstPassword ?? "");
      return true;
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      // Any other error may mean that there are users of whom this node has yet to hear.
      return error.code === "NO_QUORUM" && hasCluster() && isSet();
    }
  }

  async #setFirstPassword(password: string): Promise<void> {
    const change = await this.#changeOf(DEFAULT_USER, [keyFromText(`>${password}`)]);
    await this.#parts.document.update(async (text) =>
      text === undefined ? JSON.stringify(await change(this.#document)) : undefined,
    );
  }

  async #compareFirstPassword(): Promise<void> {
    const { firstPassword, logger } = this.#parts;
    if (firstPassword === undefined) return;
    const account = this.#accounts.accountOf(DEFAULT_USER);
    const isOpen = account?.user.needsNoPassword === true;
    if (!isOpen && (await this.#passwords.isRight(DEFAULT_USER, account, firstPassword, ""))) return;
    logger.warn(
      "MINIKEY_PASSWORD has no effect: the cluster's users were set before, and its user 'default' has " +
        `${isOpen ? "no" : "another"} password; ACL SETUSER default resetpass >PASSWORD changes it`,
    );
  }

  async #after(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#parts.clock.after(delayMs, resolve);
    });
  }

  #follow(areKnown: boolean): void {
    const { document, catalog, logger } = this.#parts;
    this.#document = document.text === undefined ? firstDocument(catalog) : parseDocument(document.text);
    for (const user of this.#accounts.follow(this.#document, areKnown)) {
      logger.error("a user has no rights here: this version cannot read its rules", { user });
    }
    for (const listener of this.#onChange) listener();
  }

  /** `listener` is called when the users have changed: connections of those who are gone end. */
  onChange(listener: () => void): void {
    this.#onChange.push(listener);
  }

  // --- Who ---

  get needsPassword(): boolean {
    if (this.anonymous() === undefined) return true;
    return !this.#accounts.areKnown && this.#parts.firstPassword !== undefined;
  }

  /** There is nobody to log in as: no user but `default`, which needs no password and has no tokens. */
  get hasNoLogins(): boolean {
    const isDefaultAlone = this.#document.users.every(({ name }) => name === DEFAULT_USER);
    return isDefaultAlone && !this.needsPassword && this.tokensOf(DEFAULT_USER).length === 0;
  }

  async whenKnown(): Promise<void> {
    await this.#known;
  }

  /** As `whenKnown`, for who wants an answer; rejects with `NOT_READY` when it takes long. */
  async expectKnown(): Promise<void> {
    if (this.#accounts.areKnown) return;
    await within(this.#parts.clock, KNOWN_WAIT_MS, this.#known);
    if (this.#accounts.areKnown) return;
    throw new MinikeyError(
      "NOT_READY",
      "the node does not know the users yet: no majority of the cluster can be asked",
    );
  }

  get areKnown(): boolean {
    return this.#accounts.areKnown;
  }

  anonymous(): Principal | undefined {
    return this.#accounts.anonymous();
  }

  /** The program that the node runs in, which may do everything. */
  get program(): Principal {
    return this.#accounts.program;
  }

  principalOf(name: string): Principal | undefined {
    return this.#accounts.principalOf(name);
  }

  asItIs(principal: Principal | undefined): Principal {
    return this.#accounts.asItIs(principal);
  }

  isGone(principal: Principal | undefined): boolean {
    return this.#accounts.isGone(principal);
  }

  async authenticate(name: string, password: string | Bytes, from = ""): Promise<Principal | undefined> {
    // Who needed no password, or was a user, may not be so any more.
    await this.expectKnown();
    for (;;) {
      const account = this.#accounts.accountOf(name);
      if (!(await this.#passwords.isRight(name, account, password, from))) return undefined;
      // Meanwhile the user may have been switched off, or have got another password.
      if (this.#accounts.accountOf(name) === account) return this.#accounts.principalOf(name);
    }
  }

  byCertificate(name: string): Principal | undefined {
    return this.#accounts.accountOf(name)?.user.isOn === true ? this.#accounts.principalOf(name) : undefined;
  }

  /** Of a bearer token; undefined when it has expired, was revoked, or is none. */
  byToken(token: string): Principal | undefined {
    const name = userOfToken(this.#document, token, this.#parts.nowMs());
    return name === undefined ? undefined : this.byCertificate(name);
  }

  // --- What ---

  refusal(
    principal: Principal | undefined,
    spec: CommandSpec,
    args: Args,
    selected: SelectedKeyspace,
  ): MinikeyError | undefined {
    return this.#accounts.refusal(principal, spec, args, selected);
  }

  isUnrestricted(principal: Principal | undefined): boolean {
    return this.#accounts.isUnrestricted(principal);
  }

  denialOf(...asked: Parameters<Accounts["denialOf"]>): ReturnType<Accounts["denialOf"]> {
    return this.#accounts.denialOf(...asked);
  }

  mayListen(...asked: Parameters<Accounts["mayListen"]>): boolean {
    return this.#accounts.mayListen(...asked);
  }

  get catalog(): CommandCatalog {
    return this.#parts.catalog;
  }

  // --- The users ---

  /** In the order of their names. */
  get accounts(): readonly Account[] {
    const names = this.#document.users.map(({ name }) => name).toSorted((a, b) => (a < b ? -1 : 1));
    return names.flatMap((name) => this.#accounts.accountOf(name) ?? []);
  }

  accountOf(name: string): Account | undefined {
    return this.#accounts.accountOf(name);
  }

  /** Resolves when this node has the users as of the call. */
  async catchUp(): Promise<void> {
    await this.#parts.document.catchUp();
  }

  /** Makes or changes a user, by rules in Latin-1. Rejects with what is wrong with them; then nothing has changed. */
  async setUser(name: string, rules: readonly Key[]): Promise<void> {
    await this.#updates.make(await this.#changeOf(name, rules));
  }

  /** Resolves with how many there were. */
  async deleteUsers(names: readonly string[]): Promise<number> {
    if (names.includes(DEFAULT_USER)) {
      throw new MinikeyError("BAD_REQUEST", "The 'default' user cannot be removed");
    }
    let deleted = 0;
    await this.#updates.make((document) => {
      const left = withoutUsers(document, new Set(names));
      deleted = document.users.length - left.users.length;
      return Promise.resolve(left);
    });
    return deleted;
  }

  /** A new token of the user, which nobody can be told again. */
  async makeToken(name: string, ttlSeconds: number): Promise<string> {
    const nowMs = this.#parts.nowMs();
    const { token, stored } = newToken(nowMs + ttlSeconds * 1000);
    await this.#updates.make((document) => {
      const user = expectUser(document, name);
      const tokens = [...(user.tokens ?? []).filter(({ expiresAtMs }) => expiresAtMs > nowMs), stored];
      if (tokens.length > TOKENS_MAX) {
        throw new MinikeyError("BAD_REQUEST", `the user has ${TOKENS_MAX} tokens: revoke some first`);
      }
      return Promise.resolve(replaceUser(document, { ...user, tokens }));
    });
    return token;
  }

  /** Those that are still good. */
  tokensOf(name: string): readonly StoredToken[] {
    const nowMs = this.#parts.nowMs();
    return (expectUser(this.#document, name).tokens ?? []).filter(({ expiresAtMs }) => expiresAtMs > nowMs);
  }

  /** One of the user's tokens, or all of them. Resolves with how many there were. */
  async revokeTokens(name: string, id: string | undefined): Promise<number> {
    let revoked = 0;
    await this.#updates.make((document) => {
      const user = expectUser(document, name);
      const before = user.tokens ?? [];
      const tokens = id === undefined ? [] : before.filter((token) => token.id !== id);
      revoked = before.length - tokens.length;
      return Promise.resolve(revoked === 0 ? document : replaceUser(document, { ...user, tokens }));
    });
    return revoked;
  }

  /** Hashes the passwords first, so that other changes need not wait for that. */
  async #changeOf(name: string, rules: readonly Key[]): Promise<UsersChange> {
    const passwords = new PasswordRules(rules, this.#passwords);
    await passwords.verifiersFor(this.accountOf(name)?.user.verifiers ?? []);
    return (document) => this.#changed(document, name, rules, passwords);
  }

  async #changed(
    document: UsersDocument,
    name: string,
    rules: readonly Key[],
    passwords: PasswordRules,
  ): Promise<UsersDocument> {
    const { catalog } = this.#parts;
    const stored = document.users.find((user) => user.name === name);
    const user = stored === undefined ? newUser(name, catalog) : userToChange(stored, rules, catalog);
    const verifiers = await passwords.verifiersFor(user.verifiers);
    const verifiersOf = (rule: Key) => verifiers.get(rule) ?? [];
    const changed = withUser(document, applyRules(user, rules, { catalog, verifiersOf }));
    // Throws for rules that cannot be read back: stored, they would lock the user out.
    userOf(expectUser(changed, name), catalog);
    if (stored?.tokens === undefined || !rules.some((rule) => /^reset(?:pass)?$/i.test(rule))) return changed;
    // What was handed out before is not to outlast the password.
    return replaceUser(changed, { ...expectUser(changed, name), tokens: [] });
  }
}

/** A leading `reset` needs nothing of what is stored, so it also replaces rules that this version cannot read. */
function userToChange(stored: StoredUser, rules: readonly Key[], catalog: CommandCatalog): User {
  try {
    return userOf(stored, catalog);
  } catch (error) {
    if (!(error instanceof MinikeyError)) throw error;
    if (rules.at(0)?.toLowerCase() === "reset") return newUser(stored.name, catalog);
    throw new MinikeyError(
      "BAD_REQUEST",
      `The rules of user '${stored.name}' cannot be read by this version: begin with 'reset' to replace them`,
      { cause: error },
    );
  }
}

function expectUser(document: UsersDocument, name: string): StoredUser {
  const user = document.users.find((candidate) => candidate.name === name);
  if (user !== undefined) return user;
  throw new MinikeyError("NOT_FOUND", `User '${name}' not found`);
}
