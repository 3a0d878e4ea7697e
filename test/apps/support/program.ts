/**
 * What every program of test/apps and .ci/apps needs: the nodes' addresses, names that no other program has, and an end
 * at the first error. A program is run as `node PROGRAM PORT…`, and uses one package as that package's README shows.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { parse } from "node:path";
import { waitFor } from "../../support/wait.js";

const [, path = "", ...ports] = process.argv;
const WAIT_MS = 60_000;

export const host = "127.0.0.1";
/** For the keys, queues and channels of this program. */
export const name = `${parse(path).name}-${process.pid}`;

/** Connections with different numbers go to different nodes. */
export const addressOf = (connection: number): { host: string; port: number } => ({
  host,
  port: Number(ports[connection % ports.length]),
});

export const urlOf = (connection: number): string => `redis://${host}:${addressOf(connection).port}`;

/** For whatever reports errors by an event: packages would otherwise reconnect and hide them. */
export function fail(error: unknown): never {
  console.error(error);
  process.exit(1);
}

export async function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  await waitFor(what, condition, { timeoutMs: WAIT_MS });
}

/** Resolves with the server's URL. */
export async function listen(server: Server): Promise<string> {
  await once(server.listen(0, host), "listening");
  return `http://${host}:${(server.address() as AddressInfo).port}`;
}

/** A browser with a cookie of its own. It fails on any status but 200, and gives the JSON of each page. */
export function visitor(): (url: string) => Promise<unknown> {
  let cookie = "";
  return async (url) => {
    const response = await fetch(url, { headers: { connection: "close", cookie } });
    cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    if (response.status !== 200) throw new Error(`${url}: ${response.status} ${await response.text()}`);
    return await response.json();
  };
}
