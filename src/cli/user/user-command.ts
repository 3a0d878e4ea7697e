/** `minikey user list|set|remove|token`, by the command `ACL` of any node: what one is told, all know. */
import Table from "cli-table3";
import { requestOf } from "../../client/request.js";
import { expectArray, expectNumber, expectText } from "../../client/values.js";
import type { Argument, WireReply } from "../../client/wire.js";
import { askPassword } from "../ask-password.js";
import { type EndpointFlags, readEndpoints } from "../endpoints.js";
import { ExitError, usageError } from "../failure.js";
import { readLines } from "../input-lines.js";
import { type Account, readAccount } from "./account.js";

export interface UserFlags extends EndpointFlags {
  readonly json?: boolean;
}

export interface SetFlags extends UserFlags {
  /** Ask for the new password. */
  readonly newPassword?: boolean;
}

export interface TokenFlags extends UserFlags {
  readonly ttl: number;
}

export async function listUsers(flags: UserFlags): Promise<void> {
  const lines = expectArray(await ask(["ACL", "LIST"], flags)).map((line) => expectText(line));
  const accounts = lines.map(readAccount);
  if (flags.json === true) print(accounts);
  else process.stdout.write(`${tableOf(accounts)}\n`);
}

function tableOf(accounts: readonly Account[]): string {
  const table = new Table({ head: ["user", "state", "login", "rules"], style: { head: [], border: [] } });
  for (const { name, isOn, login, rules } of accounts) table.push([name, isOn ? "on" : "off", login, rules]);
  return table.toString();
}

/** What is said of nothing stays as it was. */
export async function setUser(name: string, rules: readonly string[], flags: SetFlags): Promise<void> {
  if (rules.some((rule) => rule.startsWith(">"))) {
    process.stderr.write(
      "minikey: others see a password on the command line (ps, the history), and not the one that --new-password asks for\n",
    );
  }
  const password = flags.newPassword === true ? [`>${await askNewPassword(name)}`] : [];
  // The last of them: `resetpass` among the rules means the passwords before.
  await ask(["ACL", "SETUSER", name, ...rules, ...password], flags);
  if (flags.json === true) print({ name });
  else process.stdout.write(`set ${name}\n`);
}

/** Typed twice at a terminal; else the first line of standard input. */
async function askNewPassword(name: string): Promise<string> {
  if (!process.stdin.isTTY) {
    for await (const line of readLines(process.stdin)) if (line !== "") return line;
    throw usageError("--new-password: standard input has none");
  }
  const password = await askPassword(`New password of ${name}: `);
  if (password === undefined || password === "") throw usageError("--new-password: there was none");
  if (password !== (await askPassword("Again: ")))
    throw usageError("--new-password: the two are not the same");
  return password;
}

export async function removeUser(name: string, flags: UserFlags): Promise<void> {
  const removed = expectNumber(await ask(["ACL", "DELUSER", name], flags));
  if (removed === 0) throw new ExitError(`there is no user ${name}`);
  if (flags.json === true) print({ name });
  else process.stdout.write(`removed ${name}\n`);
}

export async function makeToken(name: string, flags: TokenFlags): Promise<void> {
  const token = expectText(await ask(["ACL", "TOKEN", name, "EX", flags.ttl], flags));
  if (flags.json === true) print({ name, token, ttl: flags.ttl });
  else process.stdout.write(`${token}\n`);
}

const print = (result: unknown): void => void process.stdout.write(`${JSON.stringify(result)}\n`);

async function ask(args: readonly Argument[], flags: UserFlags): Promise<WireReply> {
  const channel = await (await readEndpoints(flags)).openReady();
  try {
    return await requestOf(channel, args);
  } finally {
    await channel.close();
  }
}
