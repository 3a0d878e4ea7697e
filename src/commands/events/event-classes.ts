/** The letters of `notify-keyspace-events`. Source: Redis 7.0, `notify.c`. */

/** In the order in which Redis shows them. */
const LETTERS = "g$lshzxetdnKEm";
/** What `A` stands for. */
const ALL = "g$lshzxetd";

/**
 * `g` generic, `$` string, `l` list, `s` set, `h` hash, `z` sorted set, `t` stream, `x` expired, `n` new key. No event has
 * the classes `e` (evicted), `d` (module) and `m` (key miss).
 */
export type EventClass = "g" | "$" | "l" | "s" | "h" | "z" | "t" | "x" | "n";

export const INVALID_CLASS = "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

/** The canonical form: each letter once, in Redis's order, `A` spelled out. Undefined when a letter is unknown. */
export function parseEventClasses(text: string): string | undefined {
  const given = new Set(text.replaceAll("A", ALL));
  const known = LETTERS.split("").filter((letter) => given.has(letter));
  return known.length === given.size ? known.join("") : undefined;
}

/** A canonical form as `CONFIG GET` shows it. Redis 7.0 leaves `n` out beside `A`, though it is in effect. */
export function formatEventClasses(classes: string): string {
  return classes.startsWith(ALL) ? `A${classes.slice(ALL.length).replace("n", "")}` : classes;
}

/** Whether a canonical form publishes anything: that takes a channel (`K`, `E`) and a class that occurs. */
export const enablesEvents = (classes: string): boolean =>
  /[KE]/.test(classes) && /[g$lshztxn]/.test(classes);
