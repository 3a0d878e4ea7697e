/** What eventual keyspaces withstand, and others can only wait out: no majority anywhere, and absence for long. */

import { partitionOf } from "../../src/core/ids.js";
import { withPlacement } from "../../src/node/cluster/map/moved-partitions.js";
import type { Fault } from "./fault.js";

const AWAY_MS = 3_000;

const ISLANDS: Fault = {
  name: "islands",
  about: "every node is cut off from every other",
  needsPeers: true,
  isSpecial: true,
  strike({ cluster, heal }) {
    const { nodes, world } = cluster;
    for (const a of nodes) for (const b of nodes) if (a.id < b.id) heal(world.network.cut(a.id, b.id));
    return "every node is alone";
  },
};

const AWAY: Fault = {
  name: "away",
  about: "a node is down, or reaches nobody, for longer than hints last",
  needsPeers: true,
  isSpecial: true,
  strike({ cluster, sim, others, random, later }) {
    const { network } = cluster.world;
    const lengthMs = AWAY_MS * (1 + 2 * random.unit());
    if (random.chance(0.5)) {
      cluster.crash(sim);
      later(lengthMs, () => cluster.startSoon(sim));
      return `${sim.id} is down for ${lengthMs.toFixed(0)} ms`;
    }
    const undos = others.map((other) => network.cut(sim.id, other.id));
    later(lengthMs, () => undos.forEach((undo) => undo()));
    return `${sim.id} reaches nobody for ${lengthMs.toFixed(0)} ms`;
  },
};

const LATE: Fault = {
  name: "late",
  about: "what one node sends to another arrives seconds later, while all else gets through",
  needsPeers: true,
  isSpecial: true,
  strike({ cluster, sim, others: [other], random, later }) {
    const lengthMs = AWAY_MS * random.unit();
    const undo = cluster.world.network.stall(sim.id, other.id);
    later(lengthMs, undo);
    return `what ${sim.id} sends to ${other.id} arrives ${lengthMs.toFixed(0)} ms later`;
  },
};

const MOVE: Fault = {
  name: "move",
  about: "a partition of an eventual keyspace is given to other nodes, more or fewer",
  needsPeers: true,
  needsEventual: true,
  strike({ cluster, sim, random }) {
    const { eventual, newestMap, nodes } = cluster;
    if (eventual === undefined || sim.process === undefined) return "nobody is there to ask";
    const group = random.pick(eventual.groups);
    const partition = partitionOf(group);
    const { left = [] } = newestMap?.keyspaces.find(({ id }) => id === eventual.id)?.moved?.[partition] ?? {};
    const free = random.shuffled(nodes.filter(({ id }) => !left.includes(id)).map(({ id }) => id));
    const { replicas } = eventual.settings;
    const wanted = free.slice(0, Math.max(1, replicas + random.pick([-1, 0, 0, 0, 1])));
    sim.process.deliver(() => {
      sim.node
        ?.changeMap((map) => {
          const moved = map.keyspaces.find(({ id }) => id === eventual.id)?.moved?.[partition];
          // Another replica of theirs is to be deleted first.
          const isFree = wanted.every((node) => moved?.left.includes(node) !== true);
          return isFree ? withPlacement(map, eventual.id, partition, wanted) : map;
        })
        // The cluster has no majority just now: the partition stays where it is.
        .catch(() => undefined);
    });
    return `group ${group} is to be on ${wanted.join(" ")}`;
  },
};

export const EVENTUAL_FAULTS: readonly Fault[] = [ISLANDS, AWAY, LATE, MOVE];
