/**
 * Connections as a Redis client has them: RESP2 to one node's real server, over simulated TCP. Commands are pipelined, and
 * none is ever sent again. For what only a connection can do: scripts, MULTI, and commands that block.
 */
import { ReplyParser } from "../../src/client/reply-parser.js";
import type { Link } from "../../src/client/world.js";
import { type Answer, isKnown } from "../cluster/client.js";
import type { SimCluster, SimNode } from "../cluster/cluster.js";
import { SimProcess } from "../world/world.js";
import { plainOf } from "./plain.js";
import { SimTcp } from "./tcp.js";

/** Beyond a node's own time for a request. */
const GIVE_UP_AFTER_MS = 1_000;
const CONNECT_LIMIT_MS = 300;

export class RedisConnections {
  readonly #cluster: SimCluster;
  readonly #tcp: SimTcp;
  readonly #process: SimProcess;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#tcp = new SimTcp(cluster.world);
    this.#process = new SimProcess(cluster.world, 0);
  }

  /** To any node, when none is named. */
  open(sim = this.#cluster.world.random.pick(this.#cluster.nodes)): RedisConnection {
    return new RedisConnection(this.#cluster, this.#tcp, this.#process, sim);
  }

  heal(): void {
    this.#tcp.heal();
  }
}

interface Request {
  readonly name: string;
  readonly done: (answer: Answer) => void;
  /** The life does not wait for its answer. */
  readonly isEndless: boolean;
}

export class RedisConnection {
  readonly sim: SimNode;
  readonly #cluster: SimCluster;
  readonly #link: Link;
  readonly #requests: Request[] = [];
  #unsent = "";
  #state: "connecting" | "open" | "closed" = "connecting";

  constructor(cluster: SimCluster, tcp: SimTcp, process: SimProcess, sim: SimNode) {
    this.sim = sim;
    this.#cluster = cluster;
    const parser = new ReplyParser((reply) => this.#onReply(plainOf(reply)));
    this.#link = tcp.connect(process, sim, {
      onConnected: () => {
        this.#state = "open";
        this.#flush();
      },
      onData: (chunk) => parser.push(chunk),
      onDrain: () => undefined,
      onLost: () => this.close(),
    });
    cluster.world.schedule(CONNECT_LIMIT_MS, () => {
      if (this.#state === "connecting") this.close();
    });
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  /**
   * Resolves with the reply as plain values, or with undefined when none was heard. What is sent in one turn leaves together.
   * @param blocksMs how long the command may wait by its own terms; infinite for no limit
   */
  send(words: readonly string[], blocksMs = 0): Promise<Answer> {
    if (this.isClosed) return Promise.resolve(notSent());
    const { world, submissions, requestTimeoutMs } = this.#cluster;
    if (this.#unsent === "") world.schedule(0, () => this.#flush());
    this.#unsent += `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
    return new Promise((done) => {
      const request = { name: words[0], done, isEndless: blocksMs === Number.POSITIVE_INFINITY };
      this.#requests.push(request);
      if (request.isEndless) return;
      submissions.waiting += 1;
      world.schedule(blocksMs + requestTimeoutMs + GIVE_UP_AFTER_MS, () => {
        if (this.#requests.includes(request)) this.close();
      });
    });
  }

  /** What was sent may still be carried out. */
  close(): void {
    if (this.isClosed) return;
    const wasOpen = this.#state === "open";
    this.#state = "closed";
    this.#link.destroy();
    for (const request of this.#requests.splice(0)) this.#finish(request, wasOpen ? undefined : notSent());
  }

  #flush(): void {
    if (this.#state !== "open" || this.#unsent === "") return;
    this.#link.write(Buffer.from(this.#unsent, "latin1"));
    this.#unsent = "";
  }

  #onReply(answer: Answer): void {
    if (this.isClosed) return;
    const request = this.#requests.shift();
    if (request !== undefined) this.#finish(request, answer);
    else
      this.#cluster.submissions.violations.push(
        `${this.sim.id} answers what nobody asked: ${String(answer)}`,
      );
  }

  #finish({ name, done, isEndless }: Request, answer: Answer): void {
    const { submissions } = this.#cluster;
    if (!isEndless) submissions.waiting -= 1;
    if (isKnown(answer)) submissions.countAnswered(name === "EVAL" ? "SCRIPT.RUN" : name);
    done(answer);
  }
}

const notSent = (): Error => new Error("refused");
