/**
 * Three nodes on machines of their own (`machines.ts`), as containers have them: they listen on all addresses, and know each
 * other by names. One of the addresses of each name is nobody's, and the third machine gets another one on the way.
 *
 * Arguments: a directory. Prints what a client on a fourth machine has seen, as one line of JSON (`Seen`).
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { connect } from "../../src/client/connect.js";
import { AuthorityFiles } from "./certificate-files.js";
import { Machine } from "./machines.js";
import { RawConnection } from "./raw-replies.js";
import { minikeyPath } from "./repository.js";
import { waitFor } from "./wait.js";

export interface Seen {
  /** Answers to a PING: in plain text, and by TLS without a password. */
  readonly plain: string;
  readonly anonymous: string;
  /** Where `CLUSTER SLOTS` says that nodes are. */
  readonly told: readonly string[];
  /** A value written through the first node, read through the third before and after it moved. */
  readonly values: readonly unknown[];
}

const PASSWORD = "correct horse";
const NUMBERS = [1, 2, 3];
const [, , directory] = process.argv;

const files = new AuthorityFiles(directory);
const { cert, key } = files.issue("node", { hosts: ["db"] });
// All nodes have one certificate, for one name.
const tls = { ca: files.authority.cert, servername: "db" };
const secretFile = join(directory, "cluster-secret");

const start = (machine: Machine, number: number, host: string) =>
  machine.start(
    { MINIKEY_PASSWORD: PASSWORD },
    process.execPath,
    ...[minikeyPath, "start", "--id", `n${number}`, "--host", host, "--data", join(directory, `n${number}`)],
    ...["--cluster", NUMBERS.map((one) => `n${one}=db${one}:7380`).join(",")],
    ...["--cluster-secret-file", secretFile, "--tls-cert", cert, "--tls-key", key],
  );

function isReady(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(
      { host, port: 8000, path: "/ready", ...tls, agent: false, timeout: 1_000 },
      (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      },
    );
    request.once("timeout", () => request.destroy());
    request.once("error", () => resolve(false));
  });
}

async function readAt(address: string): Promise<unknown> {
  const client = connect(`rediss://${address}:6380`, { tls, password: PASSWORD });
  const value = await client.get("k");
  await client.close();
  return value;
}

Machine.openNetwork();
const machines: Machine[] = [];
for (const number of NUMBERS) machines.push(await Machine.make(number, directory));
const setHosts = (third: string): void => {
  const addresses = ["10.77.0.1", "10.77.0.2", third];
  const lines = addresses.flatMap((address, i) =>
    [`10.77.0.9${i}`, address, `fd77::${i + 1}`].map((one) => `${one} db${i + 1}`),
  );
  for (const machine of machines) machine.setHosts(lines);
};
setHosts("10.77.0.3");
machines[0].run("sh", "-ec", `umask 077; ${process.execPath} ${minikeyPath} secret > ${secretFile}`);
const nodes = machines.map((machine, i) => start(machine, i + 1, i === 2 ? "0.0.0.0" : "::"));
for (const number of NUMBERS) {
  await waitFor(`n${number} is ready`, () => isReady(`10.77.0.${number}`));
}

const raw = await RawConnection.open(6380, "10.77.0.1");
const plain = (await raw.call("PING")).toString();
raw.close();
const anonymous = await connect("rediss://10.77.0.1:6380", { tls, session: false })
  .command("PING")
  .then(String, (error: { code: string }) => error.code);

const client = connect("rediss://10.77.0.1:6380", { tls, password: PASSWORD });
await client.put("k", "here");
let told: string[] = [];
// Right after the start a node may lead nothing yet, or its address may not have reached the one that is asked.
await waitFor(
  "each node has slots",
  async () => {
    const slots = (await client.command("CLUSTER", "SLOTS")) as [number, number, [unknown, number]][];
    told = slots.map(([, , [host, port]]) => `${String(host)}:${port}`);
    return new Set(told).size === NUMBERS.length;
  },
  { timeoutMs: 60_000 },
);
const values = [await readAt("10.77.0.3")];

// The third machine comes back elsewhere, and with IPv6.
nodes[2].kill("SIGTERM");
await once(nodes[2], "exit");
machines[2].run("ip", "addr", "flush", "dev", "eth0", "scope", "global");
machines[2].run("sh", "-ec", "ip -6 addr add fd77::13/64 dev eth0 nodad");
setHosts("fd77::13");
start(machines[2], 3, "::");
await waitFor("n3 is ready elsewhere", () => isReady("fd77::13"));
await client.put("k", "there");
values.push(await readAt("[fd77::13]"));

const seen: Seen = { plain, anonymous, told: [...new Set(told)].toSorted(), values };
writeFileSync(join(directory, "seen.json"), JSON.stringify(seen));
process.exit();
