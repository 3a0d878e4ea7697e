/** Makes bytes shorter, and long again. What one node has compressed, any other expands, also from its log in a later version. */
import type { Bytes } from "../core/bytes.js";

export interface Compressor {
  /** Beside the event loop, where it takes long. `bytes` must stay as they are until it ends. What comes out may be longer than they are. */
  compress(bytes: Bytes): Promise<Bytes>;
  /** Undefined unless `compressed` stands for exactly `sizeBytes`, which is above 0. It never takes much more memory than that. */
  expand(compressed: Bytes, sizeBytes: number): Bytes | undefined;
}
