/**
 * The parts of commands that concern every partition (`fan-out.ts`): the nodes' own, not listed and not accepted
 * from clients.
 *
 * | command | arguments | reply |
 * | --- | --- | --- |
 * | `SCANPART` | after-or-empty count pattern type-or-empty | [[key …], last key looked at or null at the end, keys looked at] |
 * | `SCANFIND` | hash after-or-empty count | [key with that hash or null, last key looked at or null at the end] |
 * | `RANDOMPART` | seed | a key or null, or as `SCANPART` when there are only deletions up to the last key looked at |
 * | `FLUSHPART` | | OK |
 * | `COUNT` | | the number of keys |
 * | `ENDKEY` | key | 1 when it had to be written that a counter has expired (docs/adr/0014), else 0 |
 *
 * The last key looked at may be one that was deleted: a part that has passed over many of these, or has read much, ends
 * with fewer keys than it was asked for (`scan-budget.ts`).
 */
import type { Key } from "../../core/bytes.js";
import { Glob } from "../glob/glob.js";
import { OK, type Reply } from "../reply.js";
import { command, keyReply, numberArg, optionalKeyArg } from "../spec.js";
import type { Args, CommandSpec, KeyValueView } from "../types.js";
import { randomKey } from "./random-key.js";
import { ScanBudget } from "./scan-budget.js";
import { scanHash } from "./scan-cursor.js";

function runScanPart(view: KeyValueView, args: Args): Reply {
  const count = numberArg(args, 2);
  const glob = new Glob(args.key(3));
  const { stepsPerByte } = glob;
  const type = args.lengthBytes(4) === 0 ? undefined : args.text(4).toLowerCase();
  const keys: Reply[] = [];
  let examined = 0;
  const budget = new ScanBudget();
  const typeOf = (key: Key) => {
    const entry = view.get(key);
    if (entry !== undefined) budget.noteRead(entry.end - entry.start);
    return entry?.type;
  };
  for (const key of view.keys({ prefix: glob.prefix, after: optionalKeyArg(args, 1), budget })) {
    examined += 1;
    budget.noteSearch(key.length * stepsPerByte);
    if (glob.matches(key) && (type === undefined || typeOf(key) === type)) keys.push(keyReply(key));
    if (examined >= count) return [keys, keyReply(key), examined];
  }
  return [keys, optionalKeyReply(budget.spentAt), examined];
}

/** What all keys begin with that a command about all keys of a partition looks at. */
export const listedPrefixOf = ({ name }: CommandSpec, args: Args): Key =>
  name === "SCANPART" ? new Glob(args.key(3)).prefix : name === "KV.LIST" ? args.key(1) : "";

function runScanFind(view: KeyValueView, args: Args): Reply {
  const hash = numberArg(args, 1);
  const count = numberArg(args, 3);
  let examined = 0;
  const budget = new ScanBudget();
  for (const key of view.keys({ after: optionalKeyArg(args, 2), budget })) {
    if (scanHash(key) === hash) return [keyReply(key), null];
    examined += 1;
    if (examined >= count) return [null, keyReply(key)];
  }
  return [null, optionalKeyReply(budget.spentAt)];
}

function runRandomPart(view: KeyValueView, args: Args): Reply {
  const budget = new ScanBudget();
  const key = randomKey(view, numberArg(args, 1), budget);
  if (key !== undefined || budget.spentAt === undefined) return optionalKeyReply(key);
  return [[], keyReply(budget.spentAt), 0];
}

const optionalKeyReply = (key: Key | undefined): Reply => (key === undefined ? null : keyReply(key));

// --- Table ---

/** A part goes to the partition that is asked, not to that of a key. */
function part(
  name: string,
  opcode: number,
  arity: number,
  access: "read" | "write",
  summary: string,
  run: (view: KeyValueView, args: Args) => Reply,
): CommandSpec {
  return command({
    name,
    opcode,
    arity,
    routing: "all",
    access,
    eventual: "as is",
    group: "minikey",
    summary,
    internal: true,
    run,
  });
}

function runFlushPart(view: KeyValueView): Reply {
  view.clear();
  return OK;
}

export const ENDKEY = part("ENDKEY", 110, 2, "write", "Write that a counter has expired", (view, args) =>
  view.purge(args.key(1)) ? 1 : 0,
);

export const INTERNAL_COMMANDS: readonly CommandSpec[] = [
  part("SCANPART", 104, 5, "read", "Look at the next keys of a partition", runScanPart),
  part("SCANFIND", 105, 4, "read", "Find the key that a cursor stands for", runScanFind),
  part("RANDOMPART", 106, 2, "read", "Choose a key of a partition", runRandomPart),
  part("FLUSHPART", 107, 1, "write", "Remove all keys of a partition", runFlushPart),
  part("COUNT", 108, 1, "read", "Count the keys of a partition", (view) => view.count()),
  ENDKEY,
];
