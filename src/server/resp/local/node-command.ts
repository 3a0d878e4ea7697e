/** NODE: the members of the cluster, for those who run it. */
import { syntaxError } from "../../../commands/errors.js";
import { MapReply, OK, type Reply } from "../../../commands/reply.js";
import { isWord } from "../../../commands/spec.js";
import type { Args } from "../../../commands/types.js";
import { nodeId } from "../../../core/ids.js";
import { MEMBERS_MAX } from "../../../node/cluster/map/members.js";
import type { FormatsInfo, MemberInfo, RecoveryPlan } from "../../../node/protocol/database.js";
import { ADMIN, container, MAY_DIFFER } from "./subcommands.js";

function describe({ id, state, draining, replicas, ...member }: MemberInfo): Reply {
  return new MapReply([
    ["id", id],
    ["state", state],
    ["draining", draining ? 1 : 0],
    ["replicas", replicas],
    ["zone", member.zone],
    ["peer-address", member.peerAddress],
    ["resp-address", member.respAddress],
    ["http-address", member.httpAddress],
  ]);
}

const describePlan = ({ lost, survivors, isMapLost, keyspaces }: RecoveryPlan): Reply =>
  new MapReply([
    ["lost", lost],
    ["left", survivors],
    ["cluster-map", isMapLost ? "lost" : "kept"],
    [
      "keyspaces",
      keyspaces.map(
        ({ name, partitions, stopped, behind, gone }) =>
          new MapReply([
            ["name", name],
            ["partitions", partitions],
            ["stopped", stopped],
            ["behind", behind],
            ["gone", gone],
          ]),
      ),
    ],
  ]);

const describeFormats = ({ inUse, known, held, older }: FormatsInfo): Reply =>
  new MapReply([
    ["in-use", inUse],
    ["known", known],
    ["held", held ? 1 : 0],
    ["older", older],
  ]);

/** The words after the name, each at most once. */
function readWords<Word extends string>(args: Args, words: readonly Word[]): ReadonlySet<Word> {
  const given = new Set<Word>();
  for (let i = 3; i < args.count; i += 1) {
    const word = words.find((candidate) => isWord(args, i, candidate));
    if (word === undefined || given.has(word)) throw syntaxError();
    given.add(word);
  }
  return given;
}

export const nodeCommand = container("NODE", {
  LIST: {
    arity: 2,
    help: "-- Describe all nodes of the cluster.",
    ...MAY_DIFFER,
    run: (services) => services.database.status().members.map(describe),
  },
  DRAIN: {
    arity: -3,
    help: "<id> [FORCE|CANCEL] -- Move all that it holds to other nodes, or let it have some again.",
    ...ADMIN,
    run: async ({ database }, _client, args) => {
      const words = readWords(args, ["FORCE", "CANCEL"]);
      if (words.size > 1) throw syntaxError();
      const options = { isDraining: !words.has("CANCEL"), isForced: words.has("FORCE") };
      await database.members.drain(nodeId(args.text(2)), options);
      return OK;
    },
  },
  REMOVE: {
    arity: -3,
    help: "<id> [FORCE] -- End the membership of a node that holds nothing any more.",
    ...ADMIN,
    run: async ({ database }, _client, args) => {
      const isForced = readWords(args, ["FORCE"]).has("FORCE");
      await database.members.remove(nodeId(args.text(2)), isForced);
      return OK;
    },
  },
  UPGRADE: {
    arity: -2,
    countMax: 3,
    help: "[HOLD|FINISH] -- Say whether nodes can go back to an earlier version; write nothing new, or let that begin.",
    ...ADMIN,
    run: async ({ database }, _client, args) => {
      if (args.count === 3) {
        if (isWord(args, 2, "HOLD")) await database.members.holdFormats();
        else if (isWord(args, 2, "FINISH")) await database.members.finishUpgrade();
        else throw syntaxError();
      }
      return describeFormats(database.status().formats);
    },
  },
  RECOVER: {
    arity: -2,
    countMax: MEMBERS_MAX + 3,
    help: "[<id> ... FORCE] -- Say what is lost with a majority; with FORCE, go on without these nodes for good.",
    ...ADMIN,
    run: async ({ database }, _client, args) => {
      if (args.count === 2) return describePlan(await database.recovery.plan());
      const last = args.count - 1;
      if (last === 2 || !isWord(args, last, "FORCE")) throw syntaxError();
      const lost = Array.from({ length: last - 2 }, (_, i) => nodeId(args.text(2 + i)));
      await database.recovery.recover(lost);
      return OK;
    },
  },
});
