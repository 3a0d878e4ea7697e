/**
 * The commands of a run (requests/dispatch/waiting-run.ts) that are about one partition. A replica gets them all in one request,
 * and carries out the first ones. Where it takes none, as of a large value or in a split, the next command goes the usual way, alone.
 */
import { malformedAnswer } from "../../../commands/errors.js";
import { namedKeys } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { TurnSlices } from "../../../storage/turn-slices.js";
import { isUnserved, tooFewAnswered } from "../../protocol/levels.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import type { EventualHost } from "../parts.js";
import type { CommandParts } from "./command-parts.js";
import type { PartitionCommands } from "./partition-commands.js";

export class PartitionRun {
  readonly #parts: CommandParts;
  readonly #host: Pick<EventualHost, "clock" | "holdersOf" | "successorsOf">;
  readonly #partitions: PartitionCommands;
  readonly #group: GroupId;
  readonly #onEnd: () => void;
  /** Not answered yet. */
  #commands: readonly PlacedCommand[];
  #isDue = false;
  #isGoingOn = false;

  constructor(
    parts: CommandParts,
    partitions: PartitionCommands,
    group: GroupId,
    commands: readonly PlacedCommand[],
    onEnd: () => void,
  ) {
    this.#parts = parts;
    this.#host = parts.host;
    this.#partitions = partitions;
    this.#group = group;
    this.#commands = commands;
    this.#onEnd = onEnd;
  }

  /** What is answered at once comes back here: this loop goes on, and no other begins inside it. */
  goOn(): void {
    this.#isDue = true;
    if (this.#isGoingOn) return;
    this.#isGoingOn = true;
    const slice = new TurnSlices(this.#host.clock);
    let isTimeUp = false;
    while (this.#isDue) {
      this.#isDue = false;
      if (this.#commands.length === 0) this.#onEnd();
      else if (isTimeUp) this.#goOnLater();
      else this.#partitions.askTogether(this.#commands, this.#group, (answer) => this.#onAnswer(answer));
      isTimeUp = slice.isDue();
    }
    this.#isGoingOn = false;
  }

  #goOnLater(): void {
    const { open, retryQueue } = this.#parts;
    // The node may be about to close its replicas by then.
    const goOn = open.track<void>(() =>
      retryQueue.isClosed ? this.#onFailure(nodeStopping()) : this.goOn(),
    );
    this.#host.clock.after(0, goOn);
  }

  #onAnswer(answer: Reply): void {
    if (answer instanceof MinikeyError) this.#onFailure(answer);
    else if (!Array.isArray(answer) || answer.length > this.#commands.length)
      this.#onFailure(malformedAnswer());
    else if (answer.length > 0) this.#answerFirst(answer);
    else this.#askAlone(this.#commands[0]);
  }

  #askAlone({ spec, args, route }: PlacedCommand): void {
    const done = (reply: Reply): void => {
      if (isUnserved(reply)) this.#refuseAlike(reply);
      else this.#answerFirst([reply]);
    };
    const group = this.#group;
    if (this.#host.successorsOf(group).length > 0) this.#partitions.runAnew(spec, args, group, "one", done);
    else this.#partitions.ask(spec, args, group, route, done);
  }

  #answerFirst(replies: readonly Reply[]): void {
    const commands = this.#commands;
    this.#commands = commands.slice(replies.length);
    replies.forEach((reply, i) => commands[i].sink.onReply(reply));
    this.goOn();
  }

  /** The first has failed alone, and so do the other writes, or reads: each would wait as long in its turn. */
  #refuseAlike(error: MinikeyError): void {
    const [first, ...others] = this.#commands;
    const isAlike = ({ spec }: PlacedCommand): boolean => spec.access === first.spec.access;
    const refusal = this.#refusalBeside(error);
    this.#commands = others.filter((command) => !isAlike(command));
    first.sink.onReply(error);
    for (const { sink } of others.filter(isAlike)) sink.onReply(refusal);
    this.goOn();
  }

  /** For a command that has certainly changed nothing. */
  #refusalBeside(error: MinikeyError): MinikeyError {
    if (error.outcome !== "unknown") return error;
    return tooFewAnswered("one", this.#host.holdersOf(this.#group).length, 0);
  }

  /** Where writes may have been taken, reads are asked of another replica: but for those that could show a later one. */
  #onFailure(error: MinikeyError): void {
    const commands = this.#commands;
    const lastWrites = new Map<string, number>();
    commands.forEach(({ spec, args }, i) => {
      if (spec.access === "write") for (const key of namedKeys(spec, args)) lastWrites.set(key, i);
    });
    const isUnknown = error.outcome === "unknown";
    const isAskedAgain = ({ spec, args }: PlacedCommand, i: number): boolean =>
      isUnknown &&
      spec.access === "read" &&
      namedKeys(spec, args).every((key) => i > (lastWrites.get(key) ?? -1));
    const unread = this.#refusalBeside(error);
    this.#commands = commands.filter(isAskedAgain);
    commands.forEach((command, i) => {
      if (!isAskedAgain(command, i)) command.sink.onReply(command.spec.access === "read" ? unread : error);
    });
    this.goOn();
  }
}
