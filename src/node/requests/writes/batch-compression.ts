/**
 * Which of a node's batches are compressed before they leave (docs/adr/0017): large ones, where the network is what they would wait
 * for. Elsewhere the processor is scarcer.
 */
import type { Bytes } from "../../../core/bytes.js";
import type { Clock } from "../../../ports/clock.js";
import type { Compressor } from "../../../ports/compressor.js";
import type { Logger } from "../../../ports/logger.js";
import type { Congestion } from "../../cluster/congestion.js";
import { BATCH_HEADER_BYTES } from "../../partition/batch.js";
import { bodyOf, COMPRESSED_BYTES_MAX } from "../../partition/compressed-batch.js";
import { COMPRESSED_BATCHES, type LogVersions } from "../../replication/log-versions.js";
import type { Batch } from "./write-batch.js";

/** `auto`: when a line between the nodes was lately found narrow (congestion.ts). */
export type CompressionMode = "auto" | "always" | "never";

export interface CompressionRules {
  readonly sizeBytesMin: number;
  /** Of a batch's size. One that stays longer is not worth expanding on every replica. */
  readonly shareMax: number;
}

export interface BatchCompressionParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Pick<Logger, "warn">;
  readonly compressor: Pick<Compressor, "compress">;
  readonly congestion: Pick<Congestion, "narrowMs">;
  readonly versions: Pick<LogVersions, "haveAllConfirmed">;
  /** As `NodeOptions` has them. */
  readonly compression?: CompressionMode | undefined;
  readonly compressionRules?: CompressionRules | undefined;
}

const RULES: CompressionRules = { sizeBytesMin: 8 * 1024, shareMax: 7 / 8 };
/** Compression itself ends a congestion: only going without shows whether the line is still too narrow. */
const NARROW_FOR_MS = 30_000;
/** Beyond so much that waits for the compressor, batches go as they are: steps of transactions are among them, and hold keys. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** The same of so many: each takes two turns of the event loop, however long these are. */
const WAITING_MAX = 24;
const SAMPLED_BYTES = 512;
/** Among so many random bytes there are about 221 different ones, and in a text fewer than 100. */
const DISTINCT_BYTES_MAX = 192;

export class BatchCompression {
  /** By which batches have become shorter. */
  savedBytes = 0;
  readonly #parts: BatchCompressionParts;
  readonly #rules: CompressionRules;
  readonly #waiting = { count: 0, sizeBytes: 0 };

  constructor(parts: BatchCompressionParts) {
    this.#parts = parts;
    this.#rules = parts.compressionRules ?? RULES;
  }

  /** Of a batch that has just been cut. `onDone` follows if it is `isCompressing` then, when that is over. */
  begin(batch: Batch, onDone: () => void): void {
    const { data } = batch;
    const isLarge = data.length >= this.#rules.sizeBytesMin && data.length <= COMPRESSED_BYTES_MAX;
    if (!isLarge || batch.count === 0 || !this.#isOn() || looksRandom(data)) return;
    const waiting = this.#waiting;
    if (waiting.count >= WAITING_MAX || waiting.sizeBytes >= WAITING_BYTES_MAX) return;
    waiting.count += 1;
    waiting.sizeBytes += data.length;
    batch.isCompressing = true;
    const end = (body: Bytes | undefined): void => {
      waiting.count -= 1;
      waiting.sizeBytes -= data.length;
      batch.compressedBody = body;
      batch.isCompressing = false;
      onDone();
    };
    const { compressor, logger } = this.#parts;
    compressor.compress(data).then(
      (compressed) => end(this.#takeIfShort(bodyOf(data, compressed), data)),
      (error: unknown) => {
        logger.warn("a batch could not be compressed, and goes as it is", { error: String(error) });
        end(undefined);
      },
    );
  }

  #isOn(): boolean {
    const { compression, congestion, clock, versions } = this.#parts;
    const isNarrow = clock.monotonicMs() - congestion.narrowMs < NARROW_FOR_MS;
    const isWanted = compression === "always" || (compression === "auto" && isNarrow);
    return isWanted && versions.haveAllConfirmed(COMPRESSED_BATCHES);
  }

  /** Undefined when the batch is to go as it is. */
  #takeIfShort(body: Bytes, batch: Bytes): Bytes | undefined {
    const sizeBytes = BATCH_HEADER_BYTES + body.length;
    if (sizeBytes > this.#rules.shareMax * batch.length) return undefined;
    this.savedBytes += batch.length - sizeBytes;
    return body;
  }
}

/** As what is compressed or encrypted already does: Deflate takes longest for that, and gains nothing. Btrfs tells it in this way. */
function looksRandom(bytes: Bytes): boolean {
  const seen = new Set<number>();
  for (let i = 0; i < SAMPLED_BYTES; i += 1) seen.add(bytes[Math.floor((i * bytes.length) / SAMPLED_BYTES)]);
  return seen.size > DISTINCT_BYTES_MAX;
}
