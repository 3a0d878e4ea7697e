/**
 * The users as this node knows them now, and whether a command is within their rights. Whoever has logged in holds a
 * principal, whose rights follow its user: what is taken away is missing from the next command on.
 */
import { hasArity } from "../commands/check.js";
import { wrongArity } from "../commands/errors.js";
import type { Args, CommandSpec } from "../commands/types.js";
import { MinikeyError } from "../core/errors.js";
import type { Principal, SelectedKeyspace } from "./access-control.js";
import { type ChannelUse, channelUsesOf } from "./channel-uses.js";
import type { CommandCatalog } from "./command-catalog.js";
import { DeniedError, noAuth } from "./denied.js";
import { commandInside, type KeyUse, keyUsesOf, unwrapped } from "./key-uses.js";
import { type KeyspaceLookup, reachedKeyspace } from "./reached-keyspace.js";
import { type Asked, type Denial, isCloser, Selector } from "./selector.js";
import { newUser, type User } from "./user.js";
import { DEFAULT_USER, type StoredUser, type UsersDocument, userOf } from "./users-document.js";

/** A user as of some moment: another object as soon as anything about the user is another. */
export interface Account {
  readonly stored: StoredUser;
  readonly user: User;
  /** Everything is allowed, but for channels: nothing needs to be looked at. */
  readonly isUnlimited: boolean;
  readonly hasAllChannels: boolean;
}

/** What connections and requests hold. */
class Login implements Principal {
  readonly user: string;
  /** Undefined when the user is gone, or nobody may be it without a password any more. */
  account: Account | undefined;

  constructor(user: string, account: Account | undefined) {
    this.user = user;
    this.account = account;
  }
}

const accountOf = (principal: Principal): Account | undefined =>
  principal instanceof Login ? principal.account : undefined;

/** What may be asked before the users are known: about the connection and the node, never the data. */
const EARLY_RULES = [
  ...["+@connection", "+cluster", "+command", "+time", "-@admin", "-@dangerous", "+info"],
  // Else what stands between them would be carried out one by one, once the users are known.
  ...["+multi", "+discard", "+unwatch"],
  ...["-cluster|getkeysinslot", "-cluster|countkeysinslot"],
];

export class Accounts {
  readonly #catalog: CommandCatalog;
  readonly #keyspaces: KeyspaceLookup;
  readonly #logins = new Map<string, Login>();
  /** Of all connections that have not logged in. */
  readonly #anonymous: Login;
  /** Of the same, until the users are known. */
  readonly #early: Account;
  /** The program that the node runs in: it could read the data directory as well, and may do everything. */
  readonly program: Principal;
  #areKnown = false;

  constructor(catalog: CommandCatalog, keyspaces: KeyspaceLookup) {
    this.#catalog = catalog;
    this.#keyspaces = keyspaces;
    const fields = { commands: EARLY_RULES, keys: [], channels: [], databases: "all" } as const;
    const user = { ...newUser(DEFAULT_USER, catalog), root: new Selector(fields, catalog) };
    const stored = { id: 0, name: DEFAULT_USER, rules: [] };
    this.#early = { stored, user, isUnlimited: false, hasAllChannels: false };
    this.#anonymous = new Login(DEFAULT_USER, this.#early);
    this.program = new Login(DEFAULT_USER, { stored, user, isUnlimited: true, hasAllChannels: true });
  }

  /** False until the users are known for sure: then nobody reaches data without a login. */
  get areKnown(): boolean {
    return this.#areKnown;
  }

  /** Takes over the users. Returns the names of those whose rules this version cannot read: they have no rights here. */
  follow({ users }: UsersDocument, areKnown: boolean): readonly string[] {
    const unreadable: string[] = [];
    const gone = new Set(this.#logins.keys());
    for (const stored of users) {
      gone.delete(stored.name);
      this.#take(stored, unreadable);
    }
    for (const name of gone) this.#remove(name);
    this.#areKnown ||= areKnown;
    const account = this.accountOf(DEFAULT_USER);
    const isOpen = account?.user.isOn === true && account.user.needsNoPassword;
    if (!isOpen) this.#anonymous.account = undefined;
    else if (this.#areKnown) this.#anonymous.account = account;
    return unreadable;
  }

  #take(stored: StoredUser, unreadable: string[]): void {
    const login = this.#logins.get(stored.name);
    const before = login?.account;
    if (before !== undefined && isSame(before.stored, stored)) return;
    const account = this.#read(stored, unreadable);
    if (login !== undefined && before?.stored.id === stored.id) login.account = account;
    else {
      this.#remove(stored.name);
      this.#logins.set(stored.name, new Login(stored.name, account));
    }
  }

  #remove(name: string): void {
    const login = this.#logins.get(name);
    if (login !== undefined) login.account = undefined;
    this.#logins.delete(name);
  }

  #read(stored: StoredUser, unreadable: string[]): Account {
    let user = newUser(stored.name, this.#catalog);
    try {
      user = userOf(stored, this.#catalog);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      unreadable.push(stored.name);
    }
    const { allowsEverything: isUnlimited, fields } = user.root;
    return { stored, user, isUnlimited, hasAllChannels: fields.channels === "all" };
  }

  // --- Who ---

  accountOf(name: string): Account | undefined {
    return this.#logins.get(name)?.account;
  }

  principalOf(name: string): Principal | undefined {
    return this.#logins.get(name);
  }

  /** Who a connection without a login is; undefined where the user `default` needs a password. */
  anonymous(): Principal | undefined {
    return this.#anonymous.account === undefined ? undefined : this.#anonymous;
  }

  /** With the rights that it has now, whatever becomes of its user: for what is judged over several turns. */
  asItIs(principal: Principal = this.#anonymous): Principal {
    return new Login(principal.user, accountOf(principal));
  }

  /** The user it has logged in as was deleted. */
  isGone(principal: Principal | undefined): boolean {
    return principal !== undefined && principal !== this.#anonymous && accountOf(principal) === undefined;
  }

  // --- What ---

  /** As `AccessControl.refusal`. */
  refusal(
    principal: Principal | undefined,
    spec: CommandSpec,
    args: Args,
    selected: SelectedKeyspace,
  ): MinikeyError | undefined {
    const inner = commandInside(spec, args);
    if (inner?.internal === true)
      return new MinikeyError("UNKNOWN_COMMAND", `unknown command '${inner.name}'`);
    const account = accountOf(principal ?? this.#anonymous);
    if (account?.isUnlimited === true && (account.hasAllChannels || spec.group !== "pubsub"))
      return undefined;
    return this.#problemOf(account, spec, args, selected);
  }

  /** Whether all commands, keys and channels are allowed. */
  isUnrestricted(principal: Principal | undefined): boolean {
    const account = accountOf(principal ?? this.#anonymous);
    return account?.isUnlimited === true && account.hasAllChannels;
  }

  /** Whether a client may go on listening. */
  mayListen(principal: Principal | undefined, topics: Iterable<ChannelUse>): boolean {
    const account = accountOf(principal ?? this.#anonymous);
    if (account === undefined) return false;
    if (account.hasAllChannels) return true;
    const selectors = [account.user.root, ...account.user.selectors];
    for (const topic of topics) {
      if (!selectors.some((selector) => selector.allowsChannel(topic))) return false;
    }
    return true;
  }

  /** Mistakes that need no look at the data come first, as in Redis. */
  #problemOf(
    account: Account | undefined,
    outer: CommandSpec,
    outerArgs: Args,
    selected: SelectedKeyspace,
  ): MinikeyError | undefined {
    const [spec, args] = unwrapped(outer, outerArgs);
    const named = this.#catalog.resolve(spec, args);
    // There is no such subcommand: its command says so.
    if (named === undefined) return undefined;
    if (!hasArity(named, args.count)) return wrongArity(named.name.toLowerCase());
    if (account === undefined) return named.flags.includes("no_auth") ? undefined : noAuth();
    try {
      const denial = this.denialOf(account, named, args, selected);
      if (denial === undefined) return undefined;
      return account === this.#early ? notKnownYet() : new DeniedError(denial, named, account.user.name);
    } catch (error) {
      if (error instanceof MinikeyError) return error;
      throw error;
    }
  }

  /**
   * What a user may not do of a command, whose subcommands are commands of their own; undefined when all of it may be
   * done. Throws `MinikeyError` for arguments that the command does not take.
   */
  denialOf({ user }: Account, spec: CommandSpec, args: Args, selected: SelectedKeyspace): Denial | undefined {
    const keyspace = reachedKeyspace(spec, args, selected, this.#keyspaces);
    let uses: readonly KeyUse[] | undefined;
    const keys = () => (uses ??= keyUsesOf(spec, args));
    return closestDenial(user, { spec, args, keyspace, keys, channels: channelUsesOf(spec, args) });
  }
}

const notKnownYet = (): MinikeyError =>
  new MinikeyError("NOT_READY", "the node does not know the cluster's users yet");

const isSame = (a: StoredUser, b: StoredUser): boolean =>
  a.id === b.id && JSON.stringify([a.rules, a.tokens]) === JSON.stringify([b.rules, b.tokens]);

/** Of the user's selectors, what the one says that came closest to allowing it. */
function closestDenial({ root, selectors }: User, asked: Asked): Denial | undefined {
  let closest = root.denialOf(asked);
  for (const selector of selectors) {
    if (closest === undefined) return undefined;
    const denial = selector.denialOf(asked);
    if (denial === undefined || isCloser(denial, closest)) closest = denial;
  }
  return closest;
}
