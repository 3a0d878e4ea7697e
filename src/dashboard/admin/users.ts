/**
 * Users as the page reads and writes them. `ACL SETUSER` both makes and changes, and takes no condition: so a user is read
 * again right before it is written.
 */
import { wordsOf } from "../console/words.js";
import { isText, type KeyName, labelOf } from "../keys/key-name.js";
import { runCommand } from "../parts/api.js";
import { toWord } from "../parts/bytes.js";

export interface User {
  readonly name: string;
  readonly isOn: boolean;
  readonly needsPassword: boolean;
  /** What it may do, in Redis's rules. One that is not UTF-8 is in quotes, as the console takes it. */
  readonly rights: string;
}

/** Rules add to what there was: these take a user back to the rights of a new one. */
const RESET_RIGHTS = ["resetkeys", "resetchannels", "alldbs", "nocommands", "clearselectors"];

export async function listUsers(): Promise<readonly User[]> {
  return ((await runCommand(["ACL", "LIST"])) as readonly KeyName[]).map(userOf);
}

const findUser = async (name: string): Promise<User | undefined> =>
  (await listUsers()).find((user) => user.name === name);

/** Throws when the name is taken. */
export async function createUser(name: string, rights: string, password: string): Promise<void> {
  if ((await findUser(name)) !== undefined) throw new Error(`There is a user ${name} already.`);
  await runCommand(["ACL", "SETUSER", name, "on", `>${password}`, ...wordsOf(rights)]);
}

/**
 * Writes the rights only if they differ from those `shown`, and the password only if there is one. Throws rather than undo what
 * somebody else has done meanwhile.
 */
export async function changeUser(shown: User, rights: string, password: string): Promise<void> {
  const { name } = shown;
  const now = await findUser(name);
  if (now === undefined) throw new Error(`Somebody else has deleted ${name} meanwhile: nothing is written.`);
  const areRightsEdited = rights.trim() !== shown.rights;
  if (areRightsEdited && now.rights !== shown.rights) {
    throw new Error(
      "Somebody else has changed these rules meanwhile: nothing is written. Cancel to see what is there now.",
    );
  }
  const login = password === "" ? [] : ["resetpass", `>${password}`];
  const rules = areRightsEdited ? [...RESET_RIGHTS, ...wordsOf(rights)] : [];
  await runCommand(["ACL", "SETUSER", name, ...login, ...rules]);
}

/** A line of `ACL LIST`: `user alice on #4bc2… ~app:* +@read`. One pattern that is not UTF-8 makes all of it bytes. */
function userOf(line: KeyName): User {
  const [, name, ...rules] = isText(line) ? line.split(" ") : atob(line.base64).split(" ").map(spellRule);
  return {
    name,
    isOn: rules.includes("on"),
    needsPassword: !rules.includes("nopass"),
    rights: rules.filter((rule) => !/^(?:on|off|nopass|sanitize-payload|#.*)$/.test(rule)).join(" "),
  };
}

/** `latin1` has one character a byte. */
function spellRule(latin1: string): string {
  const rule = toWord(Uint8Array.from(latin1, (one) => one.charCodeAt(0)));
  return isText(rule) ? rule : `"${labelOf({ base64: btoa(latin1.replaceAll(/["\\]/g, "\\$&")) })}"`;
}
