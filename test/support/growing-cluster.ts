/**
 * A cluster that begins with one node, and that others join: real processes, each started with no more than a user would
 * type. It ends with its test; what the nodes logged is printed when the test fails.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeSecret } from "../../src/server/peer-security/cluster-secret.js";
import { freePorts } from "../../torture/machine/ports.js";
import { ClusterNode, type ClusterView } from "./cluster.js";
import { minikeyPath } from "./repository.js";
import { RespClient } from "./resp-client.js";
import { makeTempDir } from "./temp-dir.js";
import { waitFor } from "./wait.js";

const READY_TIMEOUT_MS = 60_000;
const LOG_CHARS_PRINTED = 6_000;

/** A test's context, or whatever runs these at its end. */
interface Ending {
  readonly after: (end: () => void | Promise<void>) => void;
}

export class GrowingCluster {
  readonly nodes: ClusterNode[] = [];
  readonly directory: string;
  readonly secretFile: string;
  readonly #t: Ending;

  private constructor(t: Ending) {
    this.#t = t;
    this.directory = makeTempDir(t);
    this.secretFile = join(this.directory, "secret");
    writeFileSync(this.secretFile, makeSecret(), { mode: 0o600 });
    t.after(async () => {
      await Promise.all(this.nodes.map((node) => node.end("SIGKILL")));
    });
  }

  /** Runs a test on a cluster of its own. */
  static async run(t: Ending, test: (cluster: GrowingCluster) => Promise<void>): Promise<void> {
    const cluster = new GrowingCluster(t);
    try {
      await test(cluster);
    } catch (error) {
      cluster.#printLogs();
      throw error;
    }
  }

  /** `args`: beside its ports, its directory and the secret, which every start of it has. */
  async add(name: string, ...args: readonly string[]): Promise<ClusterNode> {
    const [resp, http, peer] = await freePorts(3);
    const node = new ClusterNode(name, [resp, http, peer], join(this.directory, name), minikeyPath);
    this.nodes.push(node);
    this.start(node, ...args);
    return node;
  }

  start(node: ClusterNode, ...args: readonly string[]): void {
    const { dataDir, respPort, httpPort, peerPort } = node;
    const ports = ["--resp-port", respPort, "--http-port", httpPort, "--peer-port", peerPort].map(String);
    node.start(["--data", dataDir, "--cluster-secret-file", this.secretFile, ...ports, ...args]);
  }

  async waitReady(...nodes: readonly ClusterNode[]): Promise<void> {
    for (const node of nodes) {
      const isReady = async () => !node.isRunning || (await this.#get(node, "/ready")).status === 200;
      await waitFor(`${node.id} is ready`, isReady, { timeoutMs: READY_TIMEOUT_MS });
      if (!node.isRunning) throw new Error(`${node.id} ended before it was ready: ${node.lifeLog}`);
    }
  }

  async view(node: ClusterNode): Promise<ClusterView> {
    return (await (await this.#get(node, "/cluster")).json()) as ClusterView;
  }

  /** The names of the members, in their order, as the node sees them. */
  async members(node: ClusterNode): Promise<string[]> {
    return (await this.view(node)).members.map(({ id }) => id).sort();
  }

  async connect(node: ClusterNode): Promise<RespClient> {
    const client = await RespClient.connect(node.respPort);
    this.#t.after(() => client.close());
    return client;
  }

  async #get(node: ClusterNode, path: string): Promise<Response> {
    return await fetch(`http://127.0.0.1:${node.httpPort}${path}`, { signal: AbortSignal.timeout(10_000) });
  }

  #printLogs(): void {
    for (const { id, log } of this.nodes) console.error(`--- ${id}:\n${log.slice(-LOG_CHARS_PRINTED)}`);
  }
}

/** Where `--join` finds a node. */
export const joining = (node: ClusterNode): string[] => ["--join", `127.0.0.1:${node.peerPort}`];
