/** What `/` tells, whatever form it has: the state of this node, the first commands to type, and where to go on. */
import type { ClusterStatus } from "../../../node/protocol/database.js";

export interface Front {
  readonly nodeId: string;
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly ready: boolean;
  readonly nodes: readonly FrontNode[];
  /** The first commands to type; one line each. */
  readonly commands: readonly string[];
}

export interface FrontNode {
  readonly id: string;
  readonly isUp: boolean;
  readonly isSelf: boolean;
  /** `host:port`; empty while unknown, and for a server that is off. */
  readonly httpAddress: string;
  readonly respAddress: string;
}

/** What the page leads to, in this order. */
export const LINKS = [
  ["/docs", "every route, to read and to try"],
  ["/cluster", "nodes, partitions and their leaders"],
  ["/health", "whether this node is alive"],
  ["/ready", "whether it can serve, and if not, why"],
  ["/metrics", "what this node measures, for Prometheus"],
  ["/openapi.json", "the routes for programs (OpenAPI 3.1)"],
] as const;

/** How the client that asks has reached this server. */
export interface ReachedBy {
  /** Told while the node knows no address of its own. */
  readonly host: string;
  readonly isSecure: boolean;
}

export function frontOf(status: ClusterStatus, { host, isSecure }: ReachedBy): Front {
  const { nodeId, version, uptimeSeconds, ready, members } = status;
  const nodes = members.map(({ id, state, self, httpAddress, respAddress }) => ({
    id,
    isUp: self || state === "active",
    isSelf: self,
    httpAddress,
    respAddress,
  }));
  const own = nodes.find(({ isSelf }) => isSelf);
  const commands = firstCommands(own?.httpAddress || host, own?.respAddress ?? "", isSecure);
  return { nodeId, version, uptimeSeconds, ready, nodes, commands };
}

/** One writes what the other reads, where both servers are on. */
function firstCommands(httpAddress: string, respAddress: string, isSecure: boolean): string[] {
  const url = `${isSecure ? "https" : "http"}://${httpAddress}/kv/hello`;
  // Shells take brackets for patterns.
  const quoted = url.includes("[") ? `'${url}'` : url;
  const curl = [
    `curl -X PUT -H 'Content-Type: application/json' -d '{"value":"world"}' ${quoted}`,
    `curl ${quoted}`,
  ];
  if (respAddress === "") return curl;
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(respAddress) ?? [];
  const place = host === "127.0.0.1" || host === "localhost" ? `-p ${port}` : `-h ${host} -p ${port}`;
  const cli = `redis-cli ${isSecure ? "--tls " : ""}${place}`;
  return [...curl, `${cli} GET hello`, `${cli} SET hello again`];
}

export const describeState = ({ nodeId, ready }: Front): string =>
  `${nodeId} is ${ready ? "ready" : "not ready yet"}`;

export const describeNodes = ({ nodes }: Front): string =>
  `${nodes.filter(({ isUp }) => isUp).length} of ${nodes.length} nodes up`;
