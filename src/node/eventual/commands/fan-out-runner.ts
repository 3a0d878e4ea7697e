/**
 * Carries out a command that concerns every partition (commands/listing/fan-out.ts), part by part. Parts on this node's own
 * replicas are answered at once, and there may be any number of them: in between, everything else gets its turn.
 */

import type { FanOut, Question } from "../../../commands/listing/fan-out.js";
import type { Reply } from "../../../commands/reply.js";
import type { Clock } from "../../../ports/clock.js";
import { TurnSlices } from "../../../storage/turn-slices.js";
import type { Done } from "../../requests/gather.js";

/** `ask` tells the answer to one question, once, in memory that stays as it is. */
export async function runFanOut(
  rounds: FanOut,
  clock: Clock,
  ask: (question: Question, done: Done) => void,
): Promise<Reply> {
  const slices = new TurnSlices(clock);
  let step = rounds.next([]);
  while (step.kind === "ask") {
    const answers: Promise<Reply>[] = [];
    for (const question of step.questions) {
      if (slices.isDue()) await slices.pause();
      answers.push(new Promise((resolve) => ask(question, resolve)));
    }
    step = rounds.next(await Promise.all(answers));
  }
  return step.reply;
}
