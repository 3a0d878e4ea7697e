/**
 * How a node enters a running cluster: it asks whoever answers at the addresses that it was given, until one member has had
 * the cluster map take it in. Nothing is voted on by it before that, and it starts as a learner.
 *
 * Asked again for the same disk, the cluster gives the same place: so whoever dies between the answer and writing it down
 * asks once more.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Answer, Transport } from "../../../ports/transport.js";
import type { KnownMembers } from "../known-members.js";
import { type ClusterAnswer, type ClusterQuestion, parseAnswer, parseQuestion } from "../questions.js";

export interface JoinOptions {
  /** `host:port` of members, one is enough. */
  readonly addresses: readonly string[];
  /** Empty when the cluster is to name this node. */
  readonly id: string;
  readonly disk: string;
  /** Where others reach this node. */
  readonly address: string;
}

export interface JoinParts {
  readonly clock: Clock;
  /** Not started yet; stopped when `run` is over. It greets as a fresh node. */
  readonly transport: Transport;
  readonly logger: Logger;
}

export type Joined = Extract<ClusterAnswer, { answer: "joined" }>;

const AGAIN_MS = 500;
const TELL_EVERY_MS = 5_000;

/**
 * Resolves with this node's place in the cluster, however long that takes. Rejects with `BAD_CONFIG` when only people can
 * repair what is in the way, and as `transport.start` does.
 */
export async function joinCluster(options: JoinOptions, parts: JoinParts): Promise<Joined> {
  const { addresses, id, disk, address } = options;
  return await askUntil(addresses, { ask: "join", id, disk, address }, disk, parts, (answer) =>
    answer.answer === "joined" ? answer : undefined,
  );
}

/** The same for a member that does not know the others any more. */
export async function askForMembers(
  { addresses, clusterId, disk }: Pick<JoinOptions, "addresses" | "disk"> & { readonly clusterId: string },
  parts: JoinParts,
): Promise<KnownMembers> {
  return await askUntil(addresses, { ask: "members" }, disk, parts, (answer) =>
    answer.answer === "members" && (clusterId === "" || answer.clusterId === clusterId)
      ? answer.known
      : undefined,
  );
}

/** Asks all in turn, again and again, until `take` makes something of an answer. */
async function askUntil<T>(
  addresses: readonly string[],
  question: ClusterQuestion,
  disk: string,
  { clock, logger, transport }: JoinParts,
  take: (answer: ClusterAnswer) => T | undefined,
): Promise<T> {
  await transport.start({
    onFrame: ignore,
    onGreeting: ignore,
    onUp: ignore,
    onDown: ignore,
    // Else it would pass for the member that it may be about to be again.
    isGuest: true,
    // A member sees whether this node is where it says.
    onQuestion: async (_, asked) => await Promise.resolve(answerAbout(disk, asked)),
  });
  try {
    let toldMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const obstacles: Obstacle[] = [];
      for (const member of addresses) {
        for (const answer of await transport.ask(member, JSON.stringify(question))) {
          const result = readAnswer(answer);
          const taken = take(result);
          if (taken !== undefined) return taken;
          obstacles.push(result.answer === "refused" ? result : notOurs(answer));
        }
      }
      const final = obstacles.find(({ isFinal }) => isFinal);
      if (final !== undefined) throw new MinikeyError("BAD_CONFIG", `cannot join: ${final.reason}`);
      if (clock.monotonicMs() - toldMs >= TELL_EVERY_MS) {
        toldMs = clock.monotonicMs();
        const reasons = obstacles.map(({ reason }) => reason).join("; ");
        logger.info("waiting to be taken in by the cluster", { reasons });
      }
      await new Promise<void>((resolve) => {
        clock.after(AGAIN_MS, resolve);
      });
    }
  } finally {
    await transport.stop();
  }
}

type Obstacle = Extract<ClusterAnswer, { answer: "refused" }>;

function notOurs({ address }: Answer): Obstacle {
  return {
    answer: "refused",
    reason: `${address} belongs to another cluster than this directory; joining another takes an empty one`,
    isFinal: true,
  };
}

function readAnswer(answer: Answer): ClusterAnswer {
  const { address } = answer;
  if (!answer.isReached) {
    return { answer: "refused", reason: `${address}: ${answer.problem}`, isFinal: answer.isLasting };
  }
  const { nodeId } = answer.from;
  const parsed = parseAnswer(answer.text);
  if (parsed !== undefined && parsed.answer !== "refused") return parsed;
  const who = `${nodeId} at ${address}`;
  return parsed?.answer === "refused"
    ? { ...parsed, reason: `${who}: ${parsed.reason}` }
    : { answer: "refused", reason: `${who} gave no answer that this version knows`, isFinal: true };
}

/** Of a node that is no member yet. */
function answerAbout(disk: string, text: string): string {
  const question = parseQuestion(text);
  const answer: ClusterAnswer =
    question?.ask === "disk"
      ? { answer: "disk", disk }
      : { answer: "refused", reason: "it is waiting to join a cluster itself", isFinal: false };
  return JSON.stringify(answer);
}

function ignore(): void {}
