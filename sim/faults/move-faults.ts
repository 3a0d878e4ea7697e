/** Members that are drained and taken back, so that replicas move while everything else goes on, and goes wrong. */
import type { NodeId } from "../../src/core/ids.js";
import type { ClusterMap, Member } from "../../src/node/cluster/map/cluster-map.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { Fault } from "./fault.js";

const ASK_AGAIN_MS = 200;

const DRAIN: Fault = {
  name: "drain",
  about: "a member is emptied: its replicas move to others, and come back when it is taken back",
  needsSpares: true,
  strike({ cluster, sim, heal }) {
    setDraining(cluster, sim.id, true);
    heal(() => setDraining(cluster, sim.id, false));
    return `${sim.id} is drained`;
  },
};

const DRAIN_BY_TURNS: Fault = {
  name: "drain-by-turns",
  about: "a member is drained, and another in its place before it may be empty",
  needsSpares: true,
  strike({ cluster, sim, others: [other], lengthMs, heal, later }) {
    setDraining(cluster, sim.id, true);
    later(lengthMs / 2, () => {
      setDraining(cluster, sim.id, false);
      setDraining(cluster, other.id, true);
    });
    heal(() => {
      setDraining(cluster, sim.id, false);
      setDraining(cluster, other.id, false);
    });
    return `${sim.id} is drained, then ${other.id}`;
  },
};

/** Partitions that cannot move hold it up: then it stays. */
const LEAVING_MS_MAX = 15_000;

const LEAVE: Fault = {
  name: "leave",
  about: "a member is emptied and removed, and joins again under its name with an empty disk",
  needsSpares: true,
  strike({ cluster, sim }) {
    const { world } = cluster;
    const { draining } = cluster.departures;
    setDraining(cluster, sim.id, true);
    if (draining.get(sim.id) !== true) return `${sim.id} cannot be missed`;
    const giveUpMs = world.nowMs + LEAVING_MS_MAX;
    const { departures } = sim;
    const ask = () => {
      if (draining.get(sim.id) !== true && sim.departures === departures) return;
      if (sim.departures > departures) {
        // Who has come under its name since is to stay, whatever of the earlier wish is carried out late.
        setDraining(cluster, sim.id, false);
        return;
      }
      if (world.nowMs > giveUpMs) {
        setDraining(cluster, sim.id, false);
        return;
      }
      const [asked] = world.random.shuffled(cluster.nodes.filter(({ node }) => node !== undefined));
      if (asked?.process !== undefined) {
        const onOver = cluster.departures.onRemovalAsked({ of: sim.id, by: asked.process });
        asked.process.deliver(() => {
          const removed = asked.node?.members.remove(sim.id, false) ?? Promise.resolve();
          removed.then(onOver, onOver);
        });
      }
      world.schedule(ASK_AGAIN_MS, ask);
    };
    ask();
    return `${sim.id} is to leave`;
  },
};

export const MOVE_FAULTS: readonly Fault[] = [DRAIN, DRAIN_BY_TURNS, LEAVE];

/** Has some node write it into the map; asks again and again, until the opposite is asked for. */
export function setDraining(cluster: SimCluster, id: NodeId, isDraining: boolean): void {
  const { draining } = cluster.departures;
  const others = [...draining].filter(([other, isOther]) => isOther && other !== id);
  // Those that are left have room for all replicas.
  if (isDraining && others.length >= cluster.spares) return;
  draining.set(id, isDraining);
  // Wishes are carried out in any order, so the map itself must have that room, too.
  const change = (map: ClusterMap): ClusterMap => {
    const staying = map.members.filter((member) => member.id !== id && member.isDraining !== true);
    const hasRoom = staying.length >= cluster.nodes.length - cluster.spares;
    return isDraining && !hasRoom ? map : withDraining(map, id, isDraining);
  };
  const ask = () => {
    if (draining.get(id) !== isDraining) return;
    const [asked] = cluster.world.random.shuffled(cluster.nodes.filter(({ node }) => node !== undefined));
    asked?.process?.deliver(() => {
      asked.node?.changeMap(change).catch(() => undefined);
    });
    // Also once the map says so: what was asked for before may be carried out late.
    cluster.world.schedule(ASK_AGAIN_MS, ask);
  };
  ask();
}

function withDraining(map: ClusterMap, id: NodeId, isDraining: boolean): ClusterMap {
  const member = map.members.find((candidate) => candidate.id === id);
  if (member === undefined || (member.isDraining === true) === isDraining) return map;
  const { isDraining: _, ...rest } = member;
  const changed: Member = isDraining ? { ...member, isDraining: true } : rest;
  return { ...map, members: map.members.map((one) => (one === member ? changed : one)) };
}
