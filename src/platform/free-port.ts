/** A port that nobody listens on, for a server that has to tell its address before it listens. */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { MinikeyError } from "../core/errors.js";

/** Free at this moment. Rejects with `BAD_CONFIG` when nothing can listen on `host`. */
export async function freePort(host: string): Promise<number> {
  const server = createServer().listen({ host, port: 0, exclusive: true });
  try {
    await once(server, "listening");
  } catch (cause) {
    throw new MinikeyError("BAD_CONFIG", `cannot listen on ${host}: ${(cause as Error).message}`, { cause });
  }
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
