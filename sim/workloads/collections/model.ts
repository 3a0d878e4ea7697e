/**
 * Two keys of one type, for the linearizability checker: the type's own commands (rules.ts), those that any key has, and
 * expiry. Calls are the words of commands, and answers are replies as one line.
 */
import { DoubleReply, MapReply, ProtocolReply, SetReply } from "../../../src/commands/reply.js";
import type { Model } from "../../checks/linearizability.js";
import { plain } from "../../cluster/client.js";
import type { Item, Rules } from "./rules.js";

export type Call = readonly string[];

/** A time to live of that many milliseconds outlasts the life. A shorter one may end at any moment: clocks jump. */
export const LONG_TTL_MS = 3_600_000;
/** No command: `BACKUP key other` is what a backup has of the two. */
export const BACKUP = "BACKUP";
/** Between the keys in its answer. */
export const NEXT_KEY = "|";
/** No command: `SCRIPT command …` carries these out at one moment. Each is one word, with spaces. */
export const SCRIPT = "SCRIPT";
/** Between the replies in its answer. */
export const NEXT_COMMAND = "; ";

interface Collection {
  readonly items: Item[];
  readonly ttl?: "short" | "long" | undefined;
}

type Keys = Map<string, Collection>;

/** A reply as words, without its nesting. */
export function flatten(reply: unknown): string[] {
  if (Array.isArray(reply)) return reply.flatMap(flatten);
  if (reply instanceof ProtocolReply) return flatten(plain(reply.resp3));
  if (reply instanceof MapReply) return flatten(plain(reply.entries));
  if (reply instanceof SetReply) return flatten(plain(reply.items));
  return [String(reply instanceof DoubleReply ? reply.value : reply)];
}

function execute(rules: Rules, keys: Keys, [command, key, ...args]: Call): unknown {
  const found = keys.get(key);
  const itemsOf = (name: string): Item[] => {
    const collection = keys.get(name) ?? { items: [] };
    keys.set(name, collection);
    return collection.items;
  };
  switch (command) {
    case rules.count:
      return found?.items.length ?? 0;
    case BACKUP:
      return [itemsOf(key), NEXT_KEY, itemsOf(args[0])];
    case "DEL":
      return Number(keys.delete(key));
    case "RENAME":
    case "COPY":
      // Without the key, RENAME is refused; in a script it counts as 0.
      if (found === undefined) return 0;
      keys.set(args[0], found);
      if (command === "RENAME") keys.delete(key);
      return command === "RENAME" ? "OK" : 1;
    case "PEXPIRE":
      if (found === undefined) return 0;
      keys.set(key, { ...found, ttl: Number(args[0]) === LONG_TTL_MS ? "long" : "short" });
      return 1;
    case "PERSIST":
      if (found?.ttl === undefined) return 0;
      keys.set(key, { items: found.items });
      return 1;
    default:
      // What is stored replaces the key, with its time to live.
      if (command.endsWith("STORE")) keys.set(key, { items: itemsOf(key) });
      return rules.commands[command](itemsOf(key), args, itemsOf);
  }
}

const parse = (state: string): Keys => new Map(JSON.parse(state) as [string, Collection][]);

/** A collection without items is no key. */
const stateOf = (keys: Keys): string =>
  JSON.stringify([...keys].filter(([, { items }]) => items.length > 0).sort(([a], [b]) => (a < b ? -1 : 1)));

/** The state, and all that expiry may have made of it. */
function withExpiry(state: string): string[] {
  if (!state.includes('"short"')) return [state];
  let all = [parse(state)];
  for (const [key, { ttl }] of all[0]) {
    if (ttl !== "short") continue;
    all = all.flatMap((keys) => [keys, new Map([...keys].filter(([name]) => name !== key))]);
  }
  return all.map(stateOf);
}

export function modelOf(rules: Rules): Model<Call> {
  return {
    initial: "[]",
    step(state, call, answer) {
      const commands = call[0] === SCRIPT ? call.slice(1).map((text) => text.split(" ")) : [call];
      const afters = withExpiry(state).flatMap((before) => {
        let after = before;
        const replies = commands.map((command) => {
          const keys = parse(after);
          const reply = flatten(execute(rules, keys, command)).join(" ");
          after = stateOf(keys);
          return reply;
        });
        if (answer !== undefined && answer !== replies.join(NEXT_COMMAND)) return [];
        // A backup leaves out what is due by its own node's clock, and deletes nothing.
        return [call[0] === BACKUP ? state : after];
      });
      return [...new Set(afters)];
    },
  };
}
