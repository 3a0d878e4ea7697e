/**
 * The process that sends `PING` to the ports in its arguments: in the one that takes the megabytes it would measure that
 * process's own delays. It pings at a fixed pace, answered or not, so that a long stall weighs as much as it lasts.
 *
 * It says "ready" when it has begun. Any message ends it: it answers with the delays in milliseconds, a list for each port.
 */
import { once } from "node:events";
import { RespClient } from "../../test/support/resp-client.js";

const EVERY_MS = 2;
const WARMING_PINGS = 100;

async function timePing(client: RespClient): Promise<number> {
  const sentMs = performance.now();
  await client.call("PING");
  return performance.now() - sentMs;
}

const ports = process.argv.slice(2).map(Number);
const clients = await Promise.all(ports.map((port) => RespClient.connect(port, { replyTimeoutMs: 120_000 })));
for (let i = 0; i < WARMING_PINGS; i += 1) await Promise.all(clients.map(timePing));

const delays = clients.map((client) => [timePing(client)]);
const timer = setInterval(() => {
  for (const [i, client] of clients.entries()) delays[i].push(timePing(client));
}, EVERY_MS);
process.once("disconnect", () => process.exit());
process.send?.("ready");
await once(process, "message");
clearInterval(timer);
process.send?.(await Promise.all(delays.map((ofPort) => Promise.all(ofPort))));
