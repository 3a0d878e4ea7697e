/**
 * ACL: users, what they may do, and what was refused to them. Source: Redis 7.0, `acl.c` (`aclCommand`). `TOKEN`, `TOKENS`
 * and `REVOKE` are MinikeyDB's own.
 */
import { randomBytes } from "node:crypto";
import { CATEGORIES } from "../../../access/command-catalog.js";
import { describeDenial } from "../../../access/denied.js";
import { unwrapped } from "../../../access/key-uses.js";
import type { Selector } from "../../../access/selector.js";
import {
  describeChannels,
  describeCommands,
  describeDatabases,
  describeFlags,
  describeKeys,
  describeUser,
} from "../../../access/user.js";
import { DEFAULT_USER } from "../../../access/users-document.js";
import { hasArity } from "../../../commands/check.js";
import { syntaxError, wrongArity } from "../../../commands/errors.js";
import { DoubleReply, MapReply, OK, type Reply, SetReply } from "../../../commands/reply.js";
import { integerArg, isWord, keyReply } from "../../../commands/spec.js";
import { COMMANDS } from "../../../commands/table.js";
import { Args } from "../../../commands/types.js";
import { keyFromText } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { LocalHandler } from "./services.js";
import { ADMIN, container } from "./subcommands.js";

// --- What there is ---

const listUsers: LocalHandler = ({ access }) =>
  access.accounts.map(({ user }) =>
    keyReply(["user", keyFromText(user.name), ...describeUser(user)].join(" ")),
  );

/** `databases` as in Valkey 9.1, where not all may be entered. */
const describeSelector = (selector: Selector): [Reply, Reply][] => {
  const databases = describeDatabases(selector);
  return [
    ["commands", keyReply(describeCommands(selector).join(" "))],
    ["keys", keyReply(describeKeys(selector).join(" "))],
    ["channels", keyReply(describeChannels(selector).join(" "))],
    ...databases.map((text): [Reply, Reply] => ["databases", text]),
  ];
};

const getUser: LocalHandler = ({ access }, _client, args) => {
  const user = access.accountOf(args.text(2))?.user;
  if (user === undefined) return null;
  return new MapReply([
    ["flags", new SetReply(describeFlags(user))],
    ["passwords", [...user.verifiers]],
    ...describeSelector(user.root),
    ["selectors", user.selectors.map((selector) => new MapReply(describeSelector(selector)))],
  ]);
};

/** `ACL CAT [category]`: of a category its commands. */
const categories: LocalHandler = ({ access }, _client, args): Reply => {
  if (args.count === 2) return [...CATEGORIES];
  const wanted = args.text(2).toLowerCase();
  if (!CATEGORIES.includes(wanted)) {
    throw new MinikeyError("BAD_REQUEST", `Unknown category '${args.text(2)}'`);
  }
  return access.catalog.inCategory(wanted).map((spec) => spec.name.toLowerCase());
};

/** `ACL DRYRUN user command [argument …]`: in the keyspace that this connection has selected. */
const tryOut: LocalHandler = ({ access }, { session }, args) => {
  const account = access.accountOf(args.text(2));
  if (account === undefined) throw new MinikeyError("BAD_REQUEST", `User '${args.text(2)}' not found`);
  const words = new Args(args.bytes);
  for (let i = 3; i < args.count; i += 1) words.push(args.start(i), args.end(i));
  const found = COMMANDS.lookup(args.bytes, args.start(3), args.end(3));
  const [outer, inner] = found === undefined ? [found, words] : unwrapped(found, words);
  const spec = outer?.internal === false ? access.catalog.resolve(outer, inner) : undefined;
  if (spec === undefined) throw new MinikeyError("BAD_REQUEST", `Command '${args.text(3)}' not found`);
  if (!hasArity(spec, inner.count)) throw wrongArity(spec.name.toLowerCase());
  const denial = access.denialOf(account, spec, inner, session.context);
  return denial === undefined ? OK : describeDenial(denial, spec, account.user.name, true);
};

// --- Changes: every node has them at once, and after a restart ---

const setUser: LocalHandler = ({ access }, { session }, args) => {
  const name = args.text(2);
  if (/[\s\0]/.test(name)) {
    throw new MinikeyError("BAD_REQUEST", "Usernames can't contain spaces or null characters");
  }
  const rules = Array.from({ length: args.count - 3 }, (_, i) => args.key(i + 3));
  return access.setUser(name, rules).then(() => {
    // Who gives the first password goes on without typing it.
    if (name === DEFAULT_USER) session.principal ??= access.principalOf(name);
    return OK;
  });
};

const deleteUsers: LocalHandler = ({ access }, _client, args) =>
  access.deleteUsers(Array.from({ length: args.count - 2 }, (_, i) => args.text(i + 2)));

const PASSWORD_BITS = 256;
const PASSWORD_BITS_MAX = 4096;

/** `ACL GENPASS [bits]`: in hexadecimal digits, as many as hold the bits. */
const makePassword: LocalHandler = (_services, _client, args) => {
  const bits = args.count === 2 ? PASSWORD_BITS : Number(integerArg(args, 2));
  if (bits < 1 || bits > PASSWORD_BITS_MAX) {
    throw new MinikeyError(
      "OUT_OF_RANGE",
      `ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${PASSWORD_BITS_MAX}`,
    );
  }
  const digits = Math.ceil(bits / 4);
  return randomBytes(Math.ceil(digits / 2))
    .toString("hex")
    .slice(0, digits);
};

// --- Refusals ---

const REFUSALS_SHOWN = 10;

/** `ACL LOG [count|RESET]`: those of this node, the latest first. */
const refusals: LocalHandler = ({ access: { denials } }, _client, args) => {
  if (args.count === 3 && isWord(args, 2, "RESET")) {
    denials.clear();
    return OK;
  }
  const count = args.count === 3 ? Number(integerArg(args, 2)) : REFUSALS_SHOWN;
  return denials.latest(count).map(
    (entry) =>
      new MapReply([
        ["count", entry.count],
        ["reason", entry.reason],
        ["context", entry.context],
        ["object", entry.object],
        ["username", entry.user],
        ["age-seconds", new DoubleReply(entry.ageSeconds)],
        ["client-info", entry.client],
        ["entry-id", entry.id],
        ["timestamp-created", entry.createdWallMs],
        ["timestamp-last-updated", entry.updatedWallMs],
      ]),
  );
};

// --- Tokens ---

const TTL_SECONDS = 30 * 24 * 3600;
const TTL_SECONDS_MAX = 10 * 366 * 24 * 3600;

/** `ACL TOKEN user [EX seconds]` */
const makeToken: LocalHandler = ({ access }, _client, args) => {
  if (args.count !== 3 && (args.count !== 5 || !isWord(args, 3, "EX"))) throw syntaxError();
  const ttlSeconds = args.count === 3 ? TTL_SECONDS : Number(integerArg(args, 4));
  if (ttlSeconds < 1 || ttlSeconds > TTL_SECONDS_MAX) {
    throw new MinikeyError("OUT_OF_RANGE", "invalid expire time in 'acl|token' command");
  }
  return access.makeToken(args.text(2), ttlSeconds);
};

const listTokens: LocalHandler = ({ access }, _client, args) =>
  access.tokensOf(args.text(2)).map(
    ({ id, expiresAtMs }) =>
      new MapReply([
        ["id", id],
        ["expires-at", Math.floor(expiresAtMs / 1000)],
      ]),
  );

const revokeTokens: LocalHandler = ({ access }, _client, args) =>
  access.revokeTokens(args.text(2), args.count === 3 ? undefined : args.text(3));

export const aclCommand = container(
  "ACL",
  {
    WHOAMI: {
      arity: 2,
      help: "-- Return the name of the user.",
      run: (_services, { session }) => session.principal?.user ?? DEFAULT_USER,
    },
    USERS: {
      arity: 2,
      help: "-- List the names of users.",
      ...ADMIN,
      run: ({ access }) => access.accounts.map(({ user }) => user.name),
    },
    LIST: { arity: 2, help: "-- List users and their rights.", ...ADMIN, run: listUsers },
    GETUSER: { arity: 3, help: "<name> -- Describe a user.", ...ADMIN, run: getUser },
    SETUSER: {
      arity: -3,
      help: "<name> [<rule> ...] -- Make or change a user, on all nodes.",
      ...ADMIN,
      run: setUser,
    },
    DELUSER: {
      arity: -3,
      help: "<name> [<name> ...] -- Delete users, and end their connections.",
      ...ADMIN,
      run: deleteUsers,
    },
    CAT: {
      arity: -2,
      countMax: 3,
      help: "[<category>] -- List categories, or the commands of one.",
      run: categories,
    },
    GENPASS: { arity: -2, countMax: 3, help: "[<bits>] -- Make up a password.", run: makePassword },
    DRYRUN: {
      arity: -4,
      help: "<name> <command> [<arg> ...] -- Say whether a user may do this.",
      ...ADMIN,
      run: tryOut,
    },
    LOG: {
      arity: -2,
      countMax: 3,
      help: "[<count>|RESET] -- List what this node refused lately.",
      ...ADMIN,
      run: refusals,
    },
    TOKEN: {
      arity: -3,
      countMax: 5,
      help: "<name> [EX <seconds>] -- Return a new bearer token of a user, for HTTP.",
      ...ADMIN,
      run: makeToken,
    },
    TOKENS: {
      arity: 3,
      help: "<name> -- List a user's tokens by their ids.",
      ...ADMIN,
      run: listTokens,
    },
    REVOKE: {
      arity: -3,
      countMax: 4,
      help: "<name> [<id>] -- Revoke a user's tokens, or one of them.",
      ...ADMIN,
      run: revokeTokens,
    },
    LOAD: {
      arity: 2,
      help: "-- Wait until this node has the users as they are now.",
      ...ADMIN,
      run: ({ access }) => access.catchUp().then(() => OK),
    },
    SAVE: { arity: 2, help: "-- Accepted: every change is saved already.", ...ADMIN, run: () => OK },
  },
  { flags: ["noscript", "loading", "stale"] },
);
