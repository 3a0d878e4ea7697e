/** One wording for a full disk, whichever write has met it: each layer below has its own. */
import { constants } from "node:os";
import { MinikeyError } from "../core/errors.js";

const FULL = "the disk is full";

/** `DISK_FAILED` that says "the disk is full"; undefined for an error that has another cause. */
export function asDiskFull(error: unknown): MinikeyError | undefined {
  if (!(error instanceof Error)) return undefined;
  const isOurs = error instanceof MinikeyError;
  if (isOurs && error.code !== "DISK_FAILED") return undefined;
  if (isOurs && error.message.includes(FULL)) return error;
  const code = fullCodeOf(error) ?? fullCodeOf(error.cause);
  if (code === undefined) return undefined;
  const message = `${isOurs ? `${error.message}: ` : ""}${FULL} (${code})`;
  return new MinikeyError("DISK_FAILED", message, { cause: error });
}

/** Node.js 20 has only a number for EDQUOT, and what LMDB's thread reports is only text. */
function fullCodeOf(error: unknown): "ENOSPC" | "EDQUOT" | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code, errno, message } = error as NodeJS.ErrnoException;
  if (code === "ENOSPC" || /no space left on/i.test(message)) return "ENOSPC";
  const isQuota = code === "EDQUOT" || errno === -constants.errno.EDQUOT;
  return isQuota || /quota exceeded/i.test(message) ? "EDQUOT" : undefined;
}
