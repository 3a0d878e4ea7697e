/** Writers that connections borrow until their replies are sent. One is small at first: thousands may be needed in a turn. */
import { RespWriter } from "./resp-writer.js";

const FIRST_BYTES = 1024;
/** Of one that is kept, and of all. */
const WRITER_BYTES_MAX = 256 * 1024;
const KEPT_BYTES_MAX = 16 * 1024 * 1024;

export class WriterPool {
  readonly #kept: RespWriter[] = [];
  #keptBytes = 0;

  take(): RespWriter {
    const writer = this.#kept.pop();
    if (writer === undefined) return new RespWriter(FIRST_BYTES);
    this.#keptBytes -= writer.bytes.length;
    return writer;
  }

  give(writer: RespWriter): void {
    const sizeBytes = writer.bytes.length;
    if (sizeBytes > WRITER_BYTES_MAX || this.#keptBytes + sizeBytes > KEPT_BYTES_MAX) return;
    writer.clear();
    this.#keptBytes += sizeBytes;
    this.#kept.push(writer);
  }
}
