/**
 * CLUSTER: the nodes as clients of Redis Cluster are to see them (`topology.ts`), and where the partitions of the
 * connection's keyspace really are (`PARTITIONS`). Any node takes any command, so there are no MOVED errors.
 * Source: Redis 7.0, `cluster.c` (`clusterGenNodeDescription`, `clusterReplyMultiBulkSlots`, `clusterReplyShards`).
 */

import { slotOfArg } from "../../../commands/plan.js";
import { MapReply, OK, type Reply, VerbatimReply } from "../../../commands/reply.js";
import { integerArg } from "../../../commands/spec.js";
import type { Args } from "../../../commands/types.js";
import { hostAndPort } from "../../../core/address.js";
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { MemberInfo } from "../../../node/protocol/database.js";
import { SLOT_COUNT } from "../../../sharding/slots.js";
import { clusterNodeId, type Shard, type Topology, topologyOf } from "../topology.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";
import { keysOfSlot } from "./slot-keys.js";
import { findSlotReplicas } from "./slot-replicas.js";
import { ADMIN, container, MAY_DIFFER } from "./subcommands.js";

/** The cluster as it is now, for the keyspace of the connection. */
function topology(services: LocalServices, client: Client): Topology {
  const { context, localAddress } = client.session;
  return topologyOf(services, context.keyspace, localAddress);
}

/** A node that cannot serve sends clients on to the next one, which this error makes them ask. */
function checkServing({ isServing }: Topology): void {
  if (!isServing) throw new MinikeyError("NO_QUORUM", "this node is cut off from most of the others");
}

/** The last is what Redis has for further facts: here what people call the node. */
function addressReply({ id, respAddress }: MemberInfo): Reply {
  const [host, port] = hostAndPort(respAddress);
  return [host, port, clusterNodeId(id), new MapReply([["name", id]])];
}

// --- SLOTS, SHARDS ---

const slots: LocalHandler = (services, client) => {
  const found = topology(services, client);
  checkServing(found);
  const rows = found.shards.flatMap(({ master, slots: own, replicas: others }) => {
    const nodes = [master, ...others].map(addressReply);
    return own.map(([first, last]): [number, number, ...Reply[]] => [first, last, ...nodes]);
  });
  return rows.toSorted(([a], [b]) => a - b);
};

function shardNode(member: MemberInfo, role: "master" | "replica", health: "online" | "fail"): Reply {
  const [ip, port] = hostAndPort(member.respAddress);
  return new MapReply([
    ["id", clusterNodeId(member.id)],
    ["port", port],
    ["ip", ip],
    ["endpoint", ip],
    ["role", role],
    ["replication-offset", 0],
    ["health", health],
  ]);
}

const shards: LocalHandler = (services, client) => {
  const found = topology(services, client);
  checkServing(found);
  return found.shards.map(({ master, slots: own, replicas: others, absent }) => {
    const all = [
      shardNode(master, "master", master.state === "active" ? "online" : "fail"),
      ...others.map((member) => shardNode(member, "replica", "online")),
      ...absent.map((member) => shardNode(member, "replica", "fail")),
    ];
    return new MapReply([
      ["slots", own.flat()],
      ["nodes", all],
    ]);
  });
};

// --- NODES, REPLICAS, LINKS ---

const FLAG_OF_STATE = { active: "", suspect: ",fail?", inactive: ",fail" } as const;

/** `id ip:port@peerPort flags master ping pong epoch link slots` */
function nodeLine(member: MemberInfo, { master, slots: own }: Shard, epoch: number): string {
  const isMaster = member.id === master.id;
  const [host, port] = hostAndPort(member.respAddress);
  const [, peerPort] = hostAndPort(member.peerAddress);
  const ranges = own.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`));
  return [
    clusterNodeId(member.id),
    `${host}:${port}@${peerPort}`,
    `${member.self ? "myself," : ""}${isMaster ? "master" : "slave"}${FLAG_OF_STATE[member.state]}`,
    isMaster ? "-" : clusterNodeId(master.id),
    "0",
    "0",
    `${epoch}`,
    member.state === "active" ? "connected" : "disconnected",
    ...(isMaster ? ranges : []),
  ].join(" ");
}

const nodes: LocalHandler = (services, client) => {
  const { epoch } = services.database.status();
  const lines = topology(services, client).shards.flatMap((shard) =>
    [shard.master, ...shard.replicas, ...shard.absent].map((member) => nodeLine(member, shard, epoch)),
  );
  return new VerbatimReply(lines.map((line) => `${line}\n`).join(""));
};

const replicas: LocalHandler = (services, client, args) => {
  const { epoch } = services.database.status();
  const id = args.text(2);
  for (const shard of topology(services, client).shards) {
    const others = [...shard.replicas, ...shard.absent];
    if (clusterNodeId(shard.master.id) === id) return others.map((member) => nodeLine(member, shard, epoch));
    if (others.some((member) => clusterNodeId(member.id) === id)) {
      throw new MinikeyError("BAD_REQUEST", "The specified node is not a master");
    }
  }
  throw new MinikeyError("BAD_REQUEST", `Unknown node ${id}`);
};

/** Two connections for each node that is heard: one for what is sent there, one for what comes. */
const links: LocalHandler = ({ database }) =>
  database
    .status()
    .members.filter((member) => !member.self && member.state === "active")
    .flatMap(({ id }) =>
      ["to", "from"].map((direction) => {
        return new MapReply([
          ["direction", direction],
          ["node", clusterNodeId(id)],
          ["events", direction === "to" ? "rw" : "r"],
        ]);
      }),
    );

// --- PARTITIONS, INFO ---

/** `[[first slot, last slot, leader, follower …] …]`, nodes as in `SLOTS`; those without an address are left out. */
const partitions: LocalHandler = ({ database }, client) => {
  const status = database.status();
  const members = new Map(status.members.map((member) => [member.id, member]));
  const own = members.get(status.nodeId);
  // Told as in SLOTS while the cluster knows no address of this node.
  if (own?.respAddress === "") members.set(own.id, { ...own, respAddress: client.session.localAddress });
  const isKnown = (node: NodeId): boolean => (members.get(node)?.respAddress ?? "") !== "";
  return findSlotReplicas(status, client.session.context.keyspace)
    .filter((partition) => isKnown(partition.nodes[0]))
    .map(({ first, last, nodes: holders }) => {
      const row: Reply[] = [first, last];
      for (const node of holders) if (isKnown(node)) row.push(addressReply(members.get(node)!));
      return row;
    });
};

const info: LocalHandler = (services, client) => {
  const status = services.database.status();
  const masters = topology(services, client).shards.filter((shard) => shard.slots.length > 0);
  const served = findSlotReplicas(status, client.session.context.keyspace);
  const slotsServed = served.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const lines: [string, string | number][] = [
    ["cluster_state", slotsServed === SLOT_COUNT ? "ok" : "fail"],
    ["cluster_slots_assigned", SLOT_COUNT],
    ["cluster_slots_ok", slotsServed],
    ["cluster_slots_pfail", 0],
    ["cluster_slots_fail", SLOT_COUNT - slotsServed],
    ["cluster_known_nodes", status.members.length],
    ["cluster_size", masters.length],
    ["cluster_current_epoch", status.epoch],
    ["cluster_my_epoch", status.epoch],
  ];
  return new VerbatimReply(lines.map(([name, value]) => `${name}:${value}\r\n`).join(""));
};

// --- SECRET ---

/** What `minikey secret --rotate` asks for. The new secret comes sealed with the present one. */
const secret: LocalHandler = async ({ database }, _client, args) => {
  if (args.count === 3) {
    await database.changeSecret(args.text(2));
    return OK;
  }
  const status = database.secretStatus();
  if (status === undefined) return null;
  return new MapReply([
    ["id", status.secretId ?? null],
    ["changing", status.isChanging ? 1 : 0],
    ["missing", [...status.missing]],
  ]);
};

// --- Slots ---

function slotArg(args: Args): number {
  const slot = Number(integerArg(args, 2));
  if (slot < 0 || slot >= SLOT_COUNT) throw new MinikeyError("OUT_OF_RANGE", "Invalid slot");
  return slot;
}

const countKeysInSlot: LocalHandler = async (services, client, args) =>
  (await keysOfSlot(services, client.session.context, slotArg(args), Number.POSITIVE_INFINITY)).length;

const getKeysInSlot: LocalHandler = (services, client, args) => {
  const slot = slotArg(args);
  const count = Number(integerArg(args, 3));
  if (count < 0) throw new MinikeyError("OUT_OF_RANGE", "Invalid number of keys");
  return keysOfSlot(services, client.session.context, slot, count);
};

const OF_REPLICAS = {
  ...MAY_DIFFER,
  flags: ["admin", "stale"],
  categories: ["@admin", "@slow", "@dangerous"],
};

export const clusterCommand = container(
  "CLUSTER",
  {
    INFO: { arity: 2, help: "-- Describe the cluster.", ...MAY_DIFFER, run: info },
    MYID: {
      arity: 2,
      help: "-- Return this node's id.",
      run: ({ database }) => clusterNodeId(database.status().nodeId),
    },
    MYSHARDID: {
      arity: 2,
      help: "-- Return the id of this node's shard: that of its master.",
      ...MAY_DIFFER,
      run: (services, client) => clusterNodeId(topology(services, client).shards[0].master.id),
    },
    NODES: { arity: 2, help: "-- Describe the nodes, one a line.", ...MAY_DIFFER, run: nodes },
    REPLICAS: {
      arity: 3,
      help: "<node-id> -- Describe the replicas of a node.",
      ...OF_REPLICAS,
      run: replicas,
    },
    SLAVES: { arity: 3, help: "<node-id> -- The same by its old name.", ...OF_REPLICAS, run: replicas },
    SLOTS: { arity: 2, help: "-- Return the master of each range of slots.", ...MAY_DIFFER, run: slots },
    SHARDS: { arity: 2, help: "-- Return the same with the state of the nodes.", ...MAY_DIFFER, run: shards },
    LINKS: {
      arity: 2,
      help: "-- Return the connections between this node and the others.",
      ...MAY_DIFFER,
      run: links,
    },
    PARTITIONS: { arity: 2, help: "-- Return who leads and who replicates which slots.", run: partitions },
    SECRET: {
      arity: -2,
      countMax: 3,
      help: "[<sealed>] -- Return how far the nodes are with their secret, or change it.",
      ...ADMIN,
      run: secret,
    },
    KEYSLOT: {
      arity: 3,
      help: "<key> -- Return the slot of a key.",
      run: (_services, _client, args) => slotOfArg(args, 2),
    },
    COUNTKEYSINSLOT: { arity: 3, help: "<slot> -- Count the keys of a slot.", run: countKeysInSlot },
    GETKEYSINSLOT: {
      arity: 4,
      help: "<slot> <count> -- Return keys of a slot.",
      ...MAY_DIFFER,
      run: getKeysInSlot,
    },
  },
  { flags: ["stale"] },
);
