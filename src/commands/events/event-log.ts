/**
 * Collects the keyspace events of the commands that run on a view (docs/adr/0033). Whoever attaches a log to a view
 * publishes its events once the writes have taken effect. A command that throws adds none.
 */
import type { Key } from "../../core/bytes.js";
import type { Work } from "../../core/work.js";
import type { Reply } from "../reply.js";
import type { Args, EventRecorder, KeyEvent, KeyValueView, Run } from "../types.js";
import type { EventClass } from "./event-classes.js";
import { EVENT_RULES } from "./event-rules.js";
import { RecordingView } from "./recording-view.js";

export class EventLog implements EventRecorder {
  readonly events: KeyEvent[] = [];
  readonly #classes: string;

  /** `classes`: in canonical form. */
  constructor(classes: string) {
    this.#classes = classes;
  }

  readonly #emit = (eventClass: EventClass, name: string, key: Key): void => {
    if (this.#classes.includes(eventClass)) this.events.push({ name, key });
  };

  record(name: string, run: Run, view: KeyValueView, args: Args): Reply {
    const rule = EVENT_RULES.get(name);
    if (rule === undefined) return run(view, args);
    const recording = new RecordingView(view, this.#classes.includes("n"));
    const reply = run(recording, args);
    rule({ args, view, changes: recording.changes }, this.#emit);
    return reply;
  }

  noteExpired(key: Key): void {
    this.#emit("x", "expired", key);
  }

  recordAttempt(staged: KeyValueView, run: () => Reply): Reply {
    this.events.length = 0;
    staged.events = this;
    try {
      return run();
    } catch (error) {
      this.events.length = 0;
      throw error;
    }
  }

  *recordSteps(staged: KeyValueView, steps: Work<Reply>): Work<Reply> {
    const attempt = this.fork();
    this.events.length = 0;
    staged.events = attempt;
    const reply = yield* steps;
    this.append(attempt);
    return reply;
  }

  fork(): EventLog {
    return new EventLog(this.#classes);
  }

  append({ events }: EventRecorder): void {
    for (const event of events) this.events.push(event);
  }
}
