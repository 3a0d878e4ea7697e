/** The lines typed last, kept by the browser; never those that may hold a password. */
import { wordsOf } from "./words.js";

const PLACE = "minikey-console";
const KEPT = 200;
const SECRET = /^\s*(?:acl\s+setuser|auth|hello|config\s+set|migrate\s.*\sauth2?)\b/is;

/** However its words are quoted or escaped. */
const isSecret = (line: string): boolean => SECRET.test(unescaped(line).replaceAll(/["']/g, ""));

function unescaped(line: string): string {
  try {
    return wordsOf(line)
      .filter((word) => typeof word === "string")
      .join(" ");
  } catch {
    // A line with a mistake in its quotes holds its password all the same.
    return line;
  }
}

export function readHistory(): readonly string[] {
  try {
    const lines: unknown = JSON.parse(localStorage.getItem(PLACE) ?? "[]");
    return Array.isArray(lines) ? lines.filter((line) => typeof line === "string" && !isSecret(line)) : [];
  } catch {
    return [];
  }
}

/** Returns the history with the line in it. */
export function remember(history: readonly string[], line: string): readonly string[] {
  if (isSecret(line) || history.at(-1) === line) return history;
  const next = [...history, line].slice(-KEPT);
  try {
    localStorage.setItem(PLACE, JSON.stringify(next));
  } catch {
    // Where the browser keeps nothing, the page remembers as long as it is open.
  }
  return next;
}
