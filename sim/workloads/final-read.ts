/** Reads of the cluster when it is whole again: what is there at the end must be what all the answers before made. */
import assert from "node:assert/strict";
import type { History } from "../checks/linearizability.js";
import { type Answer, isKnown, SimClient } from "../cluster/client.js";
import type { Load, LoadClient, SimLoad } from "./workload.js";

const ANSWER_LIMIT_MS = 30_000;

/** Asks until there is an answer; `understand` says what a reply means to the workload. */
async function askUntilKnown(
  load: Load,
  client: LoadClient,
  words: readonly string[],
  understand: (reply: Answer) => Answer,
): Promise<{ readonly answer: Answer; readonly invokedMs: number }> {
  const { world } = load;
  let result: { answer: Answer; invokedMs: number } | undefined;
  let last: Answer;
  const ask = () => {
    const invokedMs = world.nowMs;
    client.send(words, (reply) => {
      const answer = understand(reply);
      last = answer;
      if (isKnown(answer)) result = { answer, invokedMs };
      else ask();
    });
  };
  ask();
  await world.run(ANSWER_LIMIT_MS, () => result !== undefined);
  assert(result !== undefined, `the healed cluster does not answer ${words.join(" ")}: ${String(last)}`);
  return result;
}

/** What a linearizable read of the healed cluster says. */
export async function finalValue(load: Load, client: LoadClient, key: string): Promise<string | null> {
  const { answer } = await askUntilKnown(load, client, ["GET", key], (reply) => reply);
  return answer as string | null;
}

/** Of a key in the healed cluster; 0 when it is not there. */
export async function finalVersion(load: SimLoad, key: string): Promise<number> {
  const client = new SimClient(load.cluster);
  const { answer } = await askUntilKnown(load, client, ["KEYVERSION", key], (reply) => reply);
  return typeof answer === "number" ? answer : 0;
}

/** The reply to a command that may be repeated, through a node's RESP server. */
export async function askHealed(load: SimLoad, words: readonly string[]): Promise<Answer> {
  const client: LoadClient = {
    send(command, done) {
      const connection = load.connect();
      connection.send(command).then((answer) => {
        connection.close();
        done(answer);
      }, assert.fail);
    },
  };
  return (await askUntilKnown(load, client, words, (reply) => reply)).answer;
}

/** Reads once more, as the last operation of a history. */
export async function recordFinalRead<Call>(
  load: Load,
  history: History<Call>,
  call: Call,
  words: readonly string[],
  understand = (reply: Answer): Answer => reply,
): Promise<void> {
  const { answer, invokedMs } = await askUntilKnown(load, load.newClient(), words, understand);
  history.record(call, answer, invokedMs, load.world.nowMs);
}
