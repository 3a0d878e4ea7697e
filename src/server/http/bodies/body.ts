/**
 * Reading request bodies into memory, within bounds: each body has its own, and all that the server holds for
 * unfinished requests, in both directions, has one together. Past it the answer is `OVERLOADED`.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { BodyParts } from "./body-parts.js";

/** Requests of up to this share of the bound, 64 KiB of 256 MiB, have more room: a few large ones do not keep all others out. */
const SMALL_SHARE = 1 / 4_096;
const ROOM_FOR_SMALL = 1.25;

/** Bytes held for requests that are not finished. */
export class HeldBytes {
  readonly #max: number;
  #held = 0;

  constructor(maxBytes: number) {
    this.#max = maxBytes;
  }

  get total(): number {
    return this.#held;
  }

  /** For one request: what it adds is given back when `response` is closed, answered or not. */
  open(response: ServerResponse): RequestBytes {
    let own = 0;
    let closed = response.destroyed;
    response.on("close", () => {
      closed = true;
      this.#held -= own;
      own = 0;
    });
    const count = (sizeBytes: number): void => {
      if (closed) return;
      own += sizeBytes;
      this.#held += sizeBytes;
    };
    return {
      count,
      add: (sizeBytes) => {
        const max = own + sizeBytes <= this.#max * SMALL_SHARE ? this.#max * ROOM_FOR_SMALL : this.#max;
        if (!closed && this.#held > own && this.#held + sizeBytes > max) {
          throw new MinikeyError("OVERLOADED", "too much data in unfinished requests; try again");
        }
        count(sizeBytes);
      },
    };
  }
}

export interface RequestBytes {
  /** What has to be sent, whatever others hold: it answers what is done. */
  count(sizeBytes: number): void;
  /** Throws `OVERLOADED` when other requests hold too much already. */
  add(sizeBytes: number): void;
}

/**
 * The whole body. Rejects with `VALUE_TOO_LARGE` past `maxBytes` (Node.js then drops what still comes, so the
 * connection stays usable), `OVERLOADED`, or `BAD_REQUEST` when the client goes away before the end.
 */
export function readBody(request: IncomingMessage, maxBytes: number, held: RequestBytes): Promise<Bytes> {
  return new Promise((resolve, reject) => {
    const parts = new BodyParts();
    const finish = (settle: () => void): void => {
      request.off("data", onData).off("end", onEnd).off("error", onCut).off("close", onCut);
      settle();
    };
    const onData = (part: Uint8Array): void => {
      try {
        if (parts.sizeBytes + part.length > maxBytes) throw tooLarge(maxBytes);
        held.add(part.length);
        parts.add(part);
      } catch (error) {
        finish(() => reject(error));
      }
    };
    const onEnd = (): void => {
      finish(() => resolve(parts.join()));
    };
    const onCut = (): void => {
      finish(() => reject(incomplete()));
    };
    if (Number(request.headers["content-length"]) > maxBytes) {
      reject(tooLarge(maxBytes));
      return;
    }
    request.on("data", onData).on("end", onEnd).on("error", onCut).on("close", onCut);
  });
}

/** Resolves when a body that nobody needs has come whole. Rejects as `readBody` when it does not. */
export function skipBody(request: IncomingMessage): Promise<void> {
  return new Promise((resolve, reject) => {
    const onCut = (): void => reject(incomplete());
    request.on("end", resolve).on("error", onCut).on("close", onCut).resume();
  });
}

const incomplete = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", "the request ended before its body was complete");

function tooLarge(maxBytes: number): MinikeyError {
  return new MinikeyError("VALUE_TOO_LARGE", `the body is larger than ${maxBytes} bytes`);
}
