/**
 * Proves that folders that stand side by side do not import each other in a ring: each can be understood without those
 * that use it. Files beside the folders put them together, and belong to none.
 */
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { importsOf, listFiles } from "../lib/source.mjs";

/** Rings of a graph, each as the list of its members; `edges`: from each node to those that it uses. */
function findCycles(edges) {
  const cycles = [];
  const finished = new Set();
  const path = [];
  const visit = (node) => {
    const at = path.indexOf(node);
    if (at !== -1) cycles.push([...path.slice(at), node]);
    if (at !== -1 || finished.has(node)) return;
    path.push(node);
    for (const next of edges.get(node) ?? []) visit(next);
    path.pop();
    finished.add(node);
  };
  for (const node of edges.keys()) visit(node);
  return cycles;
}

function addEdge(edges, from, to) {
  if (!edges.has(from)) edges.set(from, new Set());
  edges.get(from).add(to);
}

/** The two folders at which the paths of two files part. Undefined when one of the files stands beside the folders. */
function siblingFolders(...paths) {
  const [from, to] = paths.map((path) => posix.dirname(path).split("/"));
  const depth = from.findIndex((name, i) => name !== to[i]);
  if (depth === -1 || depth === to.length) return undefined;
  return [from, to].map((names) => names.slice(0, depth + 1).join("/"));
}

/** One line a cycle. */
export function checkCycles(root) {
  const folders = new Map();
  for (const path of listFiles(root, "src")) {
    if (!/\.tsx?$/.test(path)) continue;
    for (const { specifier } of importsOf(readFileSync(join(root, path), "utf8"))) {
      if (!specifier.startsWith(".")) continue;
      const siblings = siblingFolders(path, posix.join(posix.dirname(path), specifier));
      if (siblings !== undefined) addEdge(folders, ...siblings);
    }
  }
  return findCycles(folders).map((cycle) => `folders import each other: ${cycle.join(" → ")}`);
}
