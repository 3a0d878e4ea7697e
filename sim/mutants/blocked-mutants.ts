/** Mistakes in how clients that wait for an element are kept in line and called. */
import type { Attack, Mutant } from "./mutant.js";

const BLOCKED: Attack = { scenario: "blocked", seedsMax: 100 };
const SPLITS: Attack = { scenario: "blocked-splits", seedsMax: 40 };

export const BLOCKED_MUTANTS: readonly Mutant[] = [
  {
    name: "last-waiter-called-first",
    mistake: "Clients are called from the end of the line.",
    file: "src/node/waiting/line.ts",
    text: "return a.sinceMs < b.sinceMs;",
    replacement: "return a.sinceMs > b.sinceMs;",
    attack: BLOCKED,
  },
  {
    name: "waiters-race-for-elements",
    mistake: "Clients are called together, so any of them may get the first element.",
    file: "src/node/waiting/line.ts",
    text: "      if (isHeld) break;\n",
    replacement: "",
    attack: BLOCKED,
  },
  {
    name: "waiter-waits-for-next-write",
    mistake: "A client that comes to a key with elements is called only with the next write.",
    file: "src/node/waiting/lines.ts",
    text: "this.#host.call(place);\n    this.#callFor(group, line);",
    replacement: "this.#host.call(place);",
    attack: BLOCKED,
  },
  {
    name: "waiters-stay-after-split",
    mistake: "Clients go on waiting in the partition that their key had before a split.",
    file: "src/node/waiting/waits.ts",
    text: "(place.group !== undefined && place.group.id === id)",
    replacement: "place.group !== undefined",
    attack: SPLITS,
  },
  {
    name: "waiters-dropped-at-start",
    mistake: "Until a node that has been started has heard what the others run, nobody can wait.",
    file: "src/node/waiting/group-for-waiting.ts",
    text: 'older.length === 0 ? "later" : undefined',
    replacement: "undefined",
    attack: { ...BLOCKED, options: { faults: ["crash-all", "crash"] } },
  },
  {
    name: "all-consumers-called",
    mistake: "All consumers of a group are called for one entry.",
    file: "src/node/waiting/key-line.ts",
    text: "stream.countAfter(group.lastId)",
    replacement: "stream.countAfter(group.lastId) && Number.POSITIVE_INFINITY",
    attack: BLOCKED,
  },
  {
    name: "consumers-called-for-old-entries",
    mistake: "Consumers are called for entries that their group has got already.",
    file: "src/node/waiting/key-line.ts",
    text: "stream.countAfter(group.lastId)",
    replacement: "stream.length",
    attack: BLOCKED,
  },
  {
    name: "miss-ends-the-wait",
    mistake: "A client that was called and finds that another was faster gets nil.",
    file: "src/server/resp/blocked-command.ts",
    text: "(isRefused || isNothing(reply));",
    replacement: "isRefused;",
    attack: BLOCKED,
  },
  {
    name: "served-element-put-back",
    mistake: "What was taken for a client whose time ran out meanwhile is put back, and answered too.",
    file: "src/server/resp/blocked-command.ts",
    text: "    else if (!waitsOn || (isRefused && this.#isTimeOver)) this.#finish(reply);",
    replacement:
      "    else if (!waitsOn || (isRefused && this.#isTimeOver)) {\n      if (this.#last !== undefined) this.#putBack(from, reply);\n      this.#finish(reply);\n    }",
    attack: BLOCKED,
  },
  {
    name: "timeout-while-taking",
    mistake: "A client whose time is over gets nil at once, while its write may be taking an element.",
    file: "src/server/resp/blocked-command.ts",
    text: "this.#owesLook = looksAgain && this.#client.waits.forKey !== undefined && this.#keys.length > 1;",
    replacement: "this.#finish(reply);",
    attack: BLOCKED,
  },
];
