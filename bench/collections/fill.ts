/** Sends many commands on one connection. An error reply ends the benchmark, so that no figure is one of errors. */
import { RespClient, RespError } from "../../test/support/resp-client.js";

const REPLY_TIMEOUT_MS = 60_000;
const PIPELINE = 500;

export const connectTo = (port: number): Promise<RespClient> =>
  RespClient.connect(port, { replyTimeoutMs: REPLY_TIMEOUT_MS });

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** The commands of the numbers from 0 up to `count`, those of `pipeline` numbers at a time. */
export async function sendAll(
  client: RespClient,
  count: number,
  commandsOf: (i: number) => string[][],
  pipeline = PIPELINE,
): Promise<void> {
  for (let first = 0; first < count; first += pipeline) {
    const commands = times(Math.min(pipeline, count - first), (i) => commandsOf(first + i)).flat();
    const error = (await client.pipeline(commands)).find((reply) => reply instanceof RespError);
    if (error !== undefined) throw error;
  }
}
