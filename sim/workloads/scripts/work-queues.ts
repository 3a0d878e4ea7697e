/**
 * Work queues that are run by Lua scripts (queue-scripts.ts), from all nodes at once: one over several partitions, one
 * under a `{tag}`. Connections pipeline scripts with plain commands in between. Most keys are not declared.
 *
 * No job is lost or doubled. A read-only script sees one moment, and none older than what was answered before it. What is
 * refused is not applied. The writes of a connection take effect in their order, and its reads in between.
 */
import { type Answer, isKnown } from "../../cluster/client.js";
import type { RedisConnection } from "../../library/redis-connection.js";
import { askHealed } from "../final-read.js";
import { repeatConnected, type SimLoad, type SimWorkload } from "../workload.js";
import type { Journal } from "./journal.js";
import { Queue } from "./queue.js";
import { type Action, AUDIT, COUNT, WRITING_SCRIPTS } from "./queue-scripts.js";
import { slowedAtTimes } from "./slowed.js";

const ACTIONS: readonly Action[] = [
  ...(["add", "add", "take", "take", "take", "finish", "finish", "finish"] as const),
  ...(["retry", "pause", "shift", "shift", "shift"] as const),
];
const PIPELINE_LENGTHS = [1, 1, 2, 4, 8];
/** Of the scripts that write: they stand between `MULTI` and `EXEC`. */
const MULTI_SHARE = 0.1;

export interface QueueHabits {
  /** Whether plain commands use a connection's journal also when its scripts do not declare it. */
  readonly plain: "on declared keys" | "on all keys";
  /** Some scripts take steps. Their keys are then not shipped for a while. */
  readonly hasSlowScripts: boolean;
}

export class WorkQueues implements SimWorkload {
  readonly name: string;
  readonly property = "scripts are atomic, and in order";
  readonly #habits: QueueHabits;
  #queues: readonly Queue[] = [];

  constructor(name: string, habits: QueueHabits) {
    this.name = name;
    this.#habits = habits;
  }

  start(load: SimLoad): void {
    const [spread, tagged] = [`${this.name}:`, `{${this.name}}:`].map((name) => new Queue(name, load.world));
    this.#queues = [spread, tagged];
    for (const queue of [spread, spread, spread, tagged, tagged]) {
      let worker: Worker | undefined;
      repeatConnected(load, async (connection) => {
        if (worker?.connection !== connection) worker = new Worker(load, connection, queue, this.#habits);
        await worker.work();
      });
    }
  }

  async check(load: SimLoad): Promise<void> {
    for (const queue of this.#queues) {
      if (!queue.isFilled) await askHealed(load, queue.fill);
      queue.check(await askHealed(load, queue.dump));
    }
  }
}

/** One connection. */
class Worker {
  readonly connection: RedisConnection;
  readonly #load: SimLoad;
  readonly #queue: Queue;
  readonly #journal: Journal;
  readonly #declared: readonly string[];
  readonly #sendsPlain: boolean;
  readonly #hasSlowScripts: boolean;

  constructor(load: SimLoad, connection: RedisConnection, queue: Queue, habits: QueueHabits) {
    const { random } = load.world;
    this.connection = connection;
    this.#load = load;
    this.#queue = queue;
    this.#journal = queue.newJournal();
    const { key } = this.#journal;
    this.#declared = random.pick([[], [`${queue.prefix}list`], [key], [key, `${queue.prefix}active`]]);
    this.#hasSlowScripts = habits.hasSlowScripts;
    this.#sendsPlain = habits.plain === "on all keys" || this.#declared.includes(key);
  }

  async work(): Promise<void> {
    if (!this.#queue.isFilled) {
      if (isKnown(await this.#send(this.#queue.fill))) this.#queue.isFilled = true;
      return;
    }
    const length = this.#load.world.random.pick(PIPELINE_LENGTHS);
    // Each answer is looked at in the order of the commands.
    const sent = Array.from({ length }, () => this.#sendAny());
    for (const { answer, onAnswer } of sent) onAnswer(await answer);
  }

  #sendAny(): Sent {
    const { random } = this.#load.world;
    if (this.#sendsPlain && random.chance(0.35))
      return random.chance(0.5) ? this.#note() : this.#readJournal();
    return random.chance(0.2) ? this.#audit() : this.#write(random.pick(ACTIONS));
  }

  /** No script of the queue fails by itself. */
  async #send(words: readonly string[]): Promise<Answer> {
    return this.#expectNoFailure(await this.connection.send(words));
  }

  #expectNoFailure(answer: Answer): Answer {
    const isFailure = answer instanceof Error && /script/i.test(answer.message);
    this.#load.expect(!isFailure, `a script of ${this.#queue.prefix} failed: ${String(answer)}`);
    return answer;
  }

  async #sendInMulti(words: readonly string[]): Promise<Answer> {
    const answers = [["MULTI"], words, ["EXEC"]].map((command) => this.connection.send(command));
    const [, , answer] = await Promise.all(answers);
    return this.#expectNoFailure(Array.isArray(answer) ? answer[0] : answer);
  }

  #paced(script: string, number: number): string {
    return this.#hasSlowScripts ? slowedAtTimes(script, number) : script;
  }

  #write(wanted: Action): Sent {
    const { random } = this.#load.world;
    const job = wanted === "finish" ? this.#queue.taken.shift() : undefined;
    const action = wanted === "finish" && job === undefined ? "take" : wanted;
    const token = this.#journal.newToken();
    const number = this.#journal.sent;
    const own = [this.#journal.key, token, ...(job ?? [random.pick(["a", "b"])])];
    const script = this.#paced(WRITING_SCRIPTS[action], number);
    const words = ["EVAL", ...this.#queue.argumentsOf(script, this.#declared, own)];
    return {
      answer: random.chance(MULTI_SHARE) ? this.#sendInMulti(words) : this.#send(words),
      onAnswer: (result) => {
        this.#journal.onWritten(number, result);
        this.#queue.onWritten(action, token, result);
        this.#load.expect(action !== "shift" || result !== "00", `${token} found both shifts off`);
      },
    };
  }

  #note(): Sent {
    const token = this.#journal.newToken();
    const number = this.#journal.sent;
    return {
      answer: this.#send(["RPUSH", this.#journal.key, `${token} note plain`]),
      onAnswer: (answer) => this.#journal.onWritten(number, isKnown(answer) ? "plain" : answer),
    };
  }

  #readJournal(): Sent {
    const { sent, key } = this.#journal;
    return {
      answer: this.#send(["LINDEX", key, "-1"]),
      onAnswer: (answer) => {
        const problem = isKnown(answer) ? this.#journal.onRead(sent, answer as string | null) : undefined;
        this.#load.expect(problem === undefined, `${problem}; scripts declare [${this.#declared.join(" ")}]`);
      },
    };
  }

  #audit(): Sent {
    const { random } = this.#load.world;
    const { prefix, countsMin } = this.#queue;
    const script = this.#paced(random.pick([COUNT, COUNT, AUDIT]), this.#journal.sent);
    const words = this.#queue.argumentsOf(script, this.#declared);
    return {
      answer: this.#send([random.pick(["EVAL", "EVAL_RO"]), ...words]),
      onAnswer: (answer) => {
        if (!isKnown(answer)) return;
        const [problems, added, finished] = answer as [string[], number, number];
        this.#load.expect(problems.length === 0, `a script saw in ${prefix} ${problems.join("; ")}`);
        this.#load.expect(
          added >= countsMin[0] && finished >= countsMin[1],
          `a script saw ${added},${finished} jobs added and finished in ${prefix} after ${countsMin.join(",")} were told`,
        );
        this.#queue.onCounted([added, finished]);
      },
    };
  }
}

interface Sent {
  readonly answer: Promise<Answer>;
  readonly onAnswer: (answer: Answer) => void;
}
