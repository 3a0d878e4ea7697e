/** A client that pipelines requests and takes their large replies as fast as they come, keeping nothing of them. */
import { connect } from "node:net";

/** How a protocol's replies are told apart: a head, and then as many bytes as that says. */
export interface Framing {
  readonly headEnd: string;
  bodyBytes(head: string): number;
  isGood(head: string): boolean;
}

export const RESP_REPLIES: Framing = {
  headEnd: "\r\n",
  bodyBytes: (head) => (/^\$\d/.test(head) ? Number(head.slice(1)) + "\r\n".length : 0),
  isGood: (head) => /^(\$\d|\+)/.test(head),
};

export const HTTP_REPLIES: Framing = {
  headEnd: "\r\n\r\n",
  bodyBytes: (head) => Number(/\r\ncontent-length: (\d+)/i.exec(head)?.[1] ?? 0),
  isGood: (head) => /^HTTP\/1\.1 20[01] /.test(head),
};

const HEAD_BYTES_MAX = 4096;
const SILENCE_MS_MAX = 120_000;

/** Finds the heads in a stream of replies. */
class HeadReader {
  readonly #framing: Framing;
  #head = "";
  #bodyLeft = 0;

  constructor(framing: Framing) {
    this.#framing = framing;
  }

  get isInReply(): boolean {
    return this.#bodyLeft > 0 || this.#head !== "";
  }

  *read(chunk: Buffer): Iterable<string> {
    const { headEnd } = this.#framing;
    for (let at = 0; at < chunk.length; ) {
      if (this.#bodyLeft > 0) {
        const skipped = Math.min(this.#bodyLeft, chunk.length - at);
        this.#bodyLeft -= skipped;
        at += skipped;
        continue;
      }
      const text = this.#head + chunk.toString("latin1", at, at + HEAD_BYTES_MAX);
      const end = text.indexOf(headEnd);
      at += (end < 0 ? text.length : end + headEnd.length) - this.#head.length;
      this.#head = end < 0 ? text : "";
      if (end < 0) continue;
      const head = text.slice(0, end);
      this.#bodyLeft = this.#framing.bodyBytes(head);
      yield head;
    }
  }
}

/** Sends all at once on a new connection. Resolves with why requests failed, a line for each; a lost connection is no error. */
export function pipelineLarge(
  port: number,
  framing: Framing,
  requests: readonly string[],
): Promise<string[]> {
  return new Promise((resolve) => {
    const reader = new HeadReader(framing);
    const failures: string[] = [];
    let left = requests.length;
    let why = "the connection was closed";
    const socket = connect({ port, host: "127.0.0.1", noDelay: true, timeout: SILENCE_MS_MAX });
    socket.on("data", (chunk: Buffer) => {
      for (const head of reader.read(chunk)) {
        left -= 1;
        if (!framing.isGood(head)) failures.push(head.split("\r\n")[0]);
      }
      if (left === 0 && !reader.isInReply) socket.destroy();
    });
    socket.on("timeout", () => socket.destroy(new Error(`no reply in ${SILENCE_MS_MAX} ms`)));
    socket.on("error", (error) => (why = error.message));
    socket.on("close", () => {
      const lost = reader.isInReply ? Math.max(1, left) : left;
      resolve([...failures, ...Array.from({ length: lost }, () => why)]);
    });
    socket.write(requests.join(""));
  });
}
