/** `minikey import` from a redis-server and from an etcd, the first time and again. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { withCluster } from "../../test/support/cluster.js";
import { startRedis } from "../../test/support/redis-server.js";
import { RespClient } from "../../test/support/resp-client.js";
import { waitFor } from "../../test/support/wait.js";
import { freePorts } from "../../torture/machine/ports.js";
import { keyOf, loadKeys } from "../compare/large.js";
import { VALUE_BYTES } from "../compare/redis.js";
import { expectKeys, step } from "./steps.js";

const REDIS_VALUE_BYTES_MAX = 1 << 20;
const ETCD_QUOTA_BYTES = 8 * 2 ** 30;
const ETCD_PUTS_AT_ONCE = 100;
const ETCD_WRITERS = 8;

async function measureImport(name: string, source: readonly string[], keys: number): Promise<void> {
  await withCluster({}, async (cluster) => {
    await step(`\`minikey import\` from ${name}`, cluster, (minikey) => minikey("import", ...source));
    await expectKeys(cluster, "n1", keys);
    await step("again, when nothing has changed", cluster, (minikey) => minikey("import", ...source));
  });
}

export async function measureRedisImport(keys: number): Promise<void> {
  const redis = await startRedis(REDIS_VALUE_BYTES_MAX);
  try {
    await loadKeys({ ids: ["redis"], resp: (_, options) => RespClient.connect(redis.port, options) }, keys);
    await measureImport("redis-server", [`redis://127.0.0.1:${redis.port}`], keys);
  } finally {
    await redis.stop();
  }
}

async function fillEtcd(url: string, keys: number): Promise<void> {
  const value = btoa("x".repeat(VALUE_BYTES));
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += ETCD_PUTS_AT_ONCE;
      const success = Array.from({ length: Math.min(ETCD_PUTS_AT_ONCE, keys - first) }, (_, i) => ({
        request_put: { key: btoa(keyOf(first + i)), value },
      }));
      const response = await fetch(`${url}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
      const answer = await response.text();
      if (!response.ok) throw new Error(`etcd answers ${answer}`);
    }
  };
  await Promise.all(Array.from({ length: ETCD_WRITERS }, write));
}

/** One member, with its data in `directory`. */
export async function measureEtcdImport(keys: number, directory: string): Promise<void> {
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = {
    "data-dir": join(directory, "etcd"),
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peerUrl,
    "quota-backend-bytes": ETCD_QUOTA_BYTES,
  };
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const etcd = spawn("etcd", words, { stdio: "ignore" });
  await once(etcd, "spawn");
  const closed = once(etcd, "close");
  try {
    await waitFor("etcd is healthy", async () => (await fetch(`${url}/health`)).ok);
    await fillEtcd(url, keys);
    await measureImport("etcd", ["etcd", url], keys);
  } finally {
    etcd.kill("SIGKILL");
    await closed;
  }
}
