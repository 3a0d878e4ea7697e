/** A network that exists only for one run of a benchmark. */
import { spawnSync } from "node:child_process";
import { findNamespaces } from "../../torture/machine/namespaces.js";

/** Set in the process that has the network. */
const INSIDE = "MINIKEY_BENCH_NETWORK";

/** Starts this program again in such a network, after the shell's command `setUp`; there it calls `run`. */
export async function inOwnNetwork(setUp: string, run: () => Promise<void>): Promise<void> {
  if (process.env[INSIDE] !== undefined) return await run();
  const namespaces = findNamespaces();
  if (!("command" in namespaces)) throw new Error(`there is no network for it: ${namespaces.reason}`);
  const [unshare, ...ways] = namespaces.command;
  const script = `ip link set lo up; ${setUp}; exec "$@"`;
  const again = [process.execPath, ...process.argv.slice(1)];
  const { status } = spawnSync(unshare, [...ways, "sh", "-ec", script, "sh", ...again], {
    stdio: "inherit",
    env: { ...process.env, [INSIDE]: "yes" },
  });
  process.exitCode = status ?? 1;
}
