/** What is wrong with the cluster, if anything, in sentences, each with what to do about it. */
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { bytes, counted, duration, listed } from "../parts/units.js";

export interface Finding {
  readonly weight: "bad" | "warning" | "note";
  readonly text: string;
  readonly advice?: string;
}

export interface Health {
  /** As the worst finding. */
  readonly state: "good" | "warning" | "bad";
  readonly sentence: string;
  /** The worst first. */
  readonly findings: readonly Finding[];
}

type Partition = ClusterAnswer["partitions"][number];

export function healthOf(cluster: ClusterAnswer): Health {
  const away = cluster.members.filter(({ state, self }) => state !== "active" && !self).map(({ id }) => id);
  const findings = [
    ...stoppedPartitions(cluster, away),
    ...partitionsWithoutCopy(cluster, away),
    ...missingNodes(cluster, away),
    ...ownState(cluster),
    ...failedBackup(cluster),
    ...unprunedBackups(cluster),
    ...newCopies(cluster),
    ...fewCopies(cluster),
    ...movements(cluster),
  ];
  const isBad = findings.some(({ weight }) => weight === "bad");
  const isWarning = findings.some(({ weight }) => weight === "warning");
  return {
    state: isBad ? "bad" : isWarning ? "warning" : "good",
    sentence: isBad
      ? "Some data cannot be reached."
      : isWarning
        ? "All data can be reached, but something needs a look."
        : wellSentence(cluster),
    findings,
  };
}

function wellSentence({ members, keyspaces }: ClusterAnswer): string {
  if (members.length < 2) return "All is well.";
  const copies = Math.min(members.length, ...keyspaces.map(({ replicas }) => replicas));
  const kept = copies > 1 ? `, and every key is on ${copies} of them at least` : "";
  return `All is well: ${counted(members.length, "node answers", "nodes answer")}${kept}.`;
}

/** No majority, no answers. */
function* stoppedPartitions(cluster: ClusterAnswer, away: readonly string[]): Iterable<Finding> {
  for (const { id, name, consistency, partitions } of cluster.keyspaces) {
    if (consistency === "eventual") continue;
    const stopped = partitionsOf(cluster, id).filter(({ leader }) => leader === null);
    if (stopped.length === 0) continue;
    yield {
      weight: "bad",
      text: `${stopped.length} of ${partitions} partitions of ${name} have no leader: their keys cannot be read or written.`,
      advice:
        away.length === 0
          ? "A new leader is elected within a second or two."
          : `Start ${listed(away)} again. What is lost for good can be given up: minikey node recover`,
    };
  }
}

/** An eventual partition answers as long as one node does that has its data. */
function* partitionsWithoutCopy(cluster: ClusterAnswer, away: readonly string[]): Iterable<Finding> {
  for (const { id, name, consistency, partitions } of cluster.keyspaces) {
    if (consistency !== "eventual") continue;
    const lost = partitionsOf(cluster, id)
      .map(({ replicas, leaving }) =>
        replicas.flatMap(({ node, role }) => (role === "learner" ? [] : [node])).concat(leaving),
      )
      .filter((nodes) => nodes.length > 0 && nodes.every((node) => away.includes(node)));
    if (lost.length === 0) continue;
    yield {
      weight: "bad",
      text: `${lost.length} of ${partitions} partitions of ${name} have no copy that answers: their keys cannot be read or written.`,
      advice: `Start ${listed([...new Set(lost.flat())])} again.`,
    };
  }
}

function* missingNodes({ members }: ClusterAnswer, away: readonly string[]): Iterable<Finding> {
  for (const id of away) {
    const isDraining = members.some((member) => member.id === id && member.draining);
    yield {
      weight: "warning",
      text: `${id} does not answer.`,
      advice: isDraining
        ? `It was to leave: minikey node remove ${id} --force`
        : `Start it again; what it missed it gets from the others. If it is lost for good: minikey node remove ${id} --force`,
    };
  }
}

function* ownState({ ready, nodeId }: ClusterAnswer): Iterable<Finding> {
  if (ready) return;
  yield {
    weight: "note",
    text: `${nodeId}, which has served this page, is starting, or does not reach all leaders.`,
    advice: "Other nodes may answer already.",
  };
}

function* failedBackup({ backups }: ClusterAnswer): Iterable<Finding> {
  if (backups?.failure === undefined) return;
  const { node, message } = backups.failure;
  yield {
    weight: "warning",
    text: `The last backup failed on ${node}: ${message}`,
    advice: "It is tried again by itself. One to a file of your choice: minikey backup FILE",
  };
}

function* unprunedBackups({ backups }: ClusterAnswer): Iterable<Finding> {
  if (backups?.last?.pruneFailure === undefined) return;
  yield {
    weight: "warning",
    text: `Old backups cannot be removed on ${backups.last.node}: ${backups.last.pruneFailure}`,
    advice: "It is tried again after the next backup.",
  };
}

function* fewCopies({ members, keyspaces }: ClusterAnswer): Iterable<Finding> {
  const nodes = members.filter(({ draining }) => !draining).length;
  const wanting = keyspaces.filter(({ replicas }) => replicas > nodes);
  if (wanting.length === 0) return;
  const wanted = Math.max(...wanting.map(({ replicas }) => replicas));
  yield {
    weight: "note",
    text: `${listed(wanting.map(({ name }) => name))} should have ${wanted} copies of every key, on as many nodes; there ${nodes === 1 ? "is one node" : `are ${nodes}`}.`,
    advice: `Copies are made as nodes join: minikey start --join ${members.find(({ self }) => self)?.peerAddress || "host:7380"}`,
  };
}

function* newCopies({ moves }: ClusterAnswer): Iterable<Finding> {
  if (moves === undefined) return;
  const { copies, secondsLeft } = moves;
  for (const node of new Set(copies.filter(({ state }) => state === "no-room").map(({ to }) => to))) {
    yield {
      weight: "warning",
      text: `The disk of ${node} has no room for a copy that it is to hold.`,
      advice: `Free some there, or have others hold its copies: minikey node drain ${node}`,
    };
  }
  const leftBytes = copies.reduce((sum, copy) => sum + copy.bytes - copy.copiedBytes, 0);
  const time = secondsLeft === null ? "" : `, in about ${duration(secondsLeft)}`;
  yield {
    weight: "note",
    text: `${counted(copies.length, "partition is", "partitions are")} being copied to another node: ${bytes(leftBytes)} to go${time}.`,
  };
}

function* movements(cluster: ClusterAnswer): Iterable<Finding> {
  for (const { id, draining, replicas } of cluster.members) {
    if (!draining) continue;
    const advice = replicas === 0 ? { advice: `It can leave now: minikey node remove ${id}` } : {};
    yield {
      weight: "note",
      text: `${id} is being emptied: it holds ${counted(replicas, "more copy", "more copies")}.`,
      ...advice,
    };
  }
  for (const { name, splittingInto } of cluster.keyspaces) {
    if (splittingInto !== undefined)
      yield { weight: "note", text: `${name} is being split into ${splittingInto} partitions.` };
  }
}

export const partitionsOf = ({ partitions }: ClusterAnswer, keyspace: number): readonly Partition[] =>
  partitions.filter((partition) => partition.keyspace === keyspace);
