/** Mistakes in how replicas move between nodes. */
import type { Attack, Mutant } from "./mutant.js";

const MOVES: Attack = {
  scenario: "moves",
  options: { storage: "model", workloads: ["counters", "registers"], partitions: 2 },
  seedsMax: 200,
};

export const MOVE_MUTANTS: readonly Mutant[] = [
  {
    name: "founders-by-present-placement",
    mistake: "A replica that finds nothing on its disk starts with the voters that the map has for it now.",
    file: "src/node/cluster/group-manager.ts",
    text: "const founders = firstNodesOf(keyspace, partition).map((node) => keyspace.founders[node]);",
    replacement: "const founders = keyspace.placement[partition].map((node) => keyspace.founders[node]);",
    // One that finds itself the only voter leads at once.
    attack: { ...MOVES, options: { ...MOVES.options, replicas: 1 } },
  },
  {
    name: "removed-replica-votes-on",
    mistake: "A joint change gives votes to those that come, and those that leave keep theirs.",
    file: "src/raft/configuration.ts",
    text: "return { voters: joint.voters, votersOutgoing: NO_VOTERS, learners: joint.learners };",
    replacement: `const voters = [...new Set([...joint.voters, ...joint.votersOutgoing])];
  return { voters, votersOutgoing: NO_VOTERS, learners: joint.learners };`,
    attack: MOVES,
  },
  {
    name: "learner-counts-as-voter",
    mistake:
      "Those that leave let go as soon as all that are to hold the partition are members, if only as learners.",
    file: "src/node/cluster/moves/replica-moves.ts",
    text: `        now.votersOutgoing.length + now.learners.length === 0 &&
        now.voters.length === voters.length &&
        voters.every((voter) => now.voters.includes(voter)),
`,
    replacement: `        now.votersOutgoing.length === 0 &&
        voters.every((voter) => [...now.voters, ...now.learners].includes(voter)),
`,
    attack: MOVES,
  },
  {
    name: "newcomer-votes-at-once",
    mistake: "A replica that comes gets its vote as soon as it is a member, whatever it has yet to learn.",
    file: "src/node/replication/next-configuration.ts",
    text: "current.learners.includes(id) && progress.isCaughtUp(id)",
    replacement: "current.learners.includes(id)",
    attack: MOVES,
  },
  {
    name: "replica-id-used-again",
    mistake: "A node that gets a partition back is in its group who it was before it deleted its replica.",
    file: "src/node/cluster/map/cluster-map.ts",
    text: "member.incarnation + (moved?.[partition]?.again[member.id] ?? 0)",
    replacement: "member.incarnation + 0 * (moved?.[partition]?.again[member.id] ?? 0)",
    attack: MOVES,
  },
  {
    name: "replica-deleted-while-it-counts",
    mistake: "A node deletes its replica as soon as the map has others for it.",
    file: "src/node/cluster/moves/replica-moves.ts",
    text: "return isSettled ? {",
    replacement: "return isSettled || leaving.length > 0 ? {",
    attack: MOVES,
  },
  {
    name: "places-kept-for-other-replicas",
    mistake: "Where the ring has a keyspace is not worked out anew when its number of replicas changes.",
    file: "src/node/cluster/moves/placement-planner.ts",
    text: "if (known?.key === key) return known.places;",
    replacement: "if (known?.places.length === partitions && this.#ring?.key === names) return known.places;",
    attack: { scenario: "reshaped", options: { storage: "model" }, seedsMax: 20 },
  },
];
