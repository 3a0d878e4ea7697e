/** A client that listens to keyspace notifications, and hands them out as lines: `channel message`, in Latin-1. */
import { RawConnection } from "./raw-replies.js";

const MARK_CHANNEL = "__key-mark";

/** The bulk strings of a reply that is a flat list of them. */
function bulksOf(reply: Buffer): string[] {
  const bulks: string[] = [];
  for (let at = reply.indexOf("\r\n") + 2; at < reply.length; ) {
    const start = reply.indexOf("\r\n", at) + 2;
    const end = start + Number(reply.toString("latin1", at + 1, start - 2));
    bulks.push(reply.toString("latin1", start, end));
    at = end + 2;
  }
  return bulks;
}

export class EventListener {
  readonly #connection: RawConnection;

  private constructor(connection: RawConnection) {
    this.#connection = connection;
  }

  static async open(port: number): Promise<EventListener> {
    const connection = await RawConnection.open(port);
    await connection.call("PSUBSCRIBE", "__key*");
    return new EventListener(connection);
  }

  async next(): Promise<string> {
    const [, , channel, message] = bulksOf(await this.#connection.reply());
    return `${channel} ${message}`;
  }

  /** All that the server has published so far. `writer`: a connection to the node that has published it. */
  async drain(writer: RawConnection): Promise<string[]> {
    await writer.call("PUBLISH", MARK_CHANNEL, "");
    const lines: string[] = [];
    for (let line = await this.next(); line !== `${MARK_CHANNEL} `; line = await this.next())
      lines.push(line);
    return lines;
  }

  close(): void {
    this.#connection.close();
  }
}
