/** Steps of a restore that follow the keys. These are there by then, so that the restore cannot be started again. */
import { MinikeyError, mayPass } from "../../core/errors.js";

const TRIES = 5;

/** `step` may be taken twice. Rejects with a `MinikeyError` that says `what` may be missing, and gives `advice`. */
export async function restoreAfterKeys(
  what: string,
  advice: string,
  step: () => Promise<void>,
): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      await step();
      return;
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      if (mayPass(error) && tries < TRIES) continue;
      const problem = `all keys are restored, but perhaps not ${what}: ${error.message}`;
      throw new MinikeyError(error.code, `${problem}; ${advice}`);
    }
  }
}
