/** A real redis-server to compare with, where one is installed. */
import { type SpawnSyncReturns, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../torture/machine/ports.js";
import { RawConnection } from "./raw-replies.js";
import { skipWithout } from "./requirement.js";

/** The release lines whose replies are the reference. */
const WANTED = /v=7\.[02]\./;

let version: SpawnSyncReturns<string> | undefined;
const askVersion = () => (version ??= spawnSync("redis-server", ["--version"], { encoding: "utf8" }));

/** Whether the redis-server of the tests is 7.2. Else it is 7.0, or there is none. */
export const isRedis72 = (): boolean => /v=7\.2\./.test(askVersion().stdout);

/** For `skip` of a test that compares with redis-server. */
export function skipWithoutRedis(): string | false {
  return skipWithout("redis", whyNoRedis());
}

function whyNoRedis(): string | undefined {
  const { stdout, error } = askVersion();
  if (error !== undefined) return "redis-server is missing: differential test not run";
  if (!WANTED.test(stdout))
    return `redis-server 7.0 or 7.2 is wanted, this is ${stdout.trim()}: differential test not run`;
  return undefined;
}

export interface RedisServer {
  readonly port: number;
  stop(): Promise<void>;
}

/** Starts one without persistence and with the same limit of value sizes; resolves when it answers. */
export async function startRedis(
  valueBytesMax: number,
  extraArgs: readonly string[] = [],
): Promise<RedisServer> {
  for (let left = 5; left > 0; left -= 1) {
    const server = await startOnce(valueBytesMax, extraArgs);
    if (server !== undefined) return server;
  }
  throw new Error("redis-server did not start");
}

/** Undefined when it ended at once: another process has taken the port meanwhile. */
async function startOnce(
  valueBytesMax: number,
  extraArgs: readonly string[],
): Promise<RedisServer | undefined> {
  const [port] = await freePorts(1);
  // SAVE is one of the commands that are compared.
  const directory = mkdtempSync(join(tmpdir(), "minikeydb-redis-"));
  const child = spawn(
    "redis-server",
    [
      "--port",
      `${port}`,
      "--save",
      "",
      "--bind",
      "127.0.0.1",
      "--proto-max-bulk-len",
      `${valueBytesMax}`,
      "--dir",
      directory,
      ...extraArgs,
    ],
    { stdio: "ignore" },
  );
  const exited = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  const isUp = async (): Promise<boolean> => {
    try {
      const connection = await RawConnection.open(port);
      connection.close();
      return true;
    } catch {
      return false;
    }
  };
  for (let tries = 0; !(await isUp()); tries += 1) {
    if (child.exitCode !== null) {
      rmSync(directory, { recursive: true, force: true });
      return undefined;
    }
    if (tries > 2_400) throw new Error("redis-server does not answer");
    await sleep(25);
  }
  return {
    port,
    async stop() {
      child.kill("SIGKILL");
      await exited;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
