/** Mistakes in reads of one connection that have keys in common, and in what is known of partitions elsewhere. */
import type { Attack, Mutant } from "./mutant.js";

const QUICK = { storage: "model", faults: ["delay"], durationMs: 2_000 } as const;
const OVERLAPS: Attack = { scenario: "overlaps", options: QUICK, seedsMax: 200 };
const file = "src/node/requests/dispatch/shown-versions.ts";

export const OVERLAP_MUTANTS: readonly Mutant[] = [
  {
    name: "mget-older-than-mget",
    mistake: "An MGET may show any version of a key that the one before it has shown.",
    file,
    text: "(earlier !== ABSENT && version > earlier)",
    replacement: "(earlier !== ABSENT && version > ABSENT)",
    attack: OVERLAPS,
  },
  {
    name: "mget-before-delete",
    mistake: "A key that an MGET has found absent is taken for one that was not made yet.",
    file,
    text: "(earlier !== ABSENT && version > earlier)",
    replacement: "version > earlier",
    attack: OVERLAPS,
  },
  {
    name: "get-older-than-mget",
    mistake: "A GET beside an MGET of its key is never asked again.",
    file,
    text: "reply === null : earlier <= floor",
    replacement: "reply === null : 0 <= floor",
    attack: OVERLAPS,
  },
  {
    name: "floor-beyond-answer",
    mistake: "A partition elsewhere is taken to have committed more than it has answered.",
    file: "src/node/requests/requests.ts",
    text: "this.#answeredRevisions.set(group, revision);",
    replacement: "this.#answeredRevisions.set(group, revision + 100);",
    attack: {
      scenario: "overlaps",
      options: { ...QUICK, replicas: 1, workloads: ["bundles"] },
      seedsMax: 200,
    },
  },
];
