/** Instances of examples/web-app.mjs, and visitors that count what they were answered. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { freePortRange } from "../../torture/machine/ports.js";
import { waitFor } from "./wait.js";

export interface WebApp {
  readonly process: ChildProcess;
  /** Of the application. */
  readonly url: string;
  /** Of the node in it. */
  readonly nodeUrl: string;
  /** What it has printed. */
  readonly output: () => string;
}

/** Starts three, which are ready when this resolves. */
export async function startWebApps(
  program: string,
  dataDir: string,
  t: { after: (undo: () => void) => void },
): Promise<readonly WebApp[]> {
  const ports = await Promise.all([freePortRange(4), freePortRange(4), freePortRange(4)]);
  const [WEB_PORT, PEER_PORT, HTTP_PORT] = ports.map(String);
  const environment = { ...process.env, DATA_DIR: dataDir, WEB_PORT, PEER_PORT, HTTP_PORT };
  const apps = [1, 2, 3].map((instance): WebApp => {
    const child = spawn(process.execPath, [program, String(instance)], { env: environment });
    t.after(() => child.kill("SIGKILL"));
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk.toString();
      });
    }
    return {
      process: child,
      url: `http://127.0.0.1:${ports[0] + instance}`,
      nodeUrl: `http://127.0.0.1:${ports[2] + instance}`,
      output: () => output,
    };
  });
  for (const { process: child, output } of apps) {
    await waitFor(
      "an instance listens",
      () => {
        assert.equal(child.exitCode, null, output());
        return output().includes("is at http://");
      },
      { timeoutMs: 60_000 },
    );
  }
  return apps;
}

/** Comes again and again to one instance, with the session that it got there. */
export class Visitor {
  readonly #app: WebApp;
  readonly #restMs: number;
  readonly #failures: string[] = [];
  #cookie = "";
  #visits = 0;
  #slowestMs = 0;
  #isGoing = true;
  readonly #ended: Promise<void>;

  /** `restMs`: between two visits. */
  constructor(app: WebApp, restMs: number) {
    this.#app = app;
    this.#restMs = restMs;
    this.#ended = this.#run();
  }

  get visits(): number {
    return this.#visits;
  }

  get slowestMs(): number {
    return this.#slowestMs;
  }

  /** Resolves with what went wrong. */
  async stop(): Promise<readonly string[]> {
    this.#isGoing = false;
    await this.#ended;
    return this.#failures;
  }

  async visit({ url }: WebApp): Promise<number> {
    const response = await fetch(url, { headers: this.#cookie === "" ? {} : { cookie: this.#cookie } });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    this.#cookie ||= (response.headers.get("set-cookie") ?? "").split(";")[0];
    return (JSON.parse(text) as { visits: number }).visits;
  }

  async #run(): Promise<void> {
    while (this.#isGoing) {
      const startMs = performance.now();
      try {
        const visits = await this.visit(this.#app);
        if (visits !== this.#visits + 1) this.#failures.push(`visit ${visits} came after ${this.#visits}`);
        this.#visits = visits;
      } catch (error) {
        this.#failures.push(String(error));
        if (this.#app.process.signalCode !== null) return;
      }
      this.#slowestMs = Math.max(this.#slowestMs, performance.now() - startMs);
      await sleep(this.#restMs);
    }
  }
}

/** Ends it as a user does; resolves when it has ended well. */
export async function endWell({ process: child, output }: WebApp): Promise<void> {
  child.kill("SIGTERM");
  if (child.exitCode === null) await once(child, "exit");
  assert.deepEqual([child.exitCode, child.signalCode], [0, null], output());
}
