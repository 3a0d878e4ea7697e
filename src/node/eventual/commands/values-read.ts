/**
 * The values of several keys, or how many exist, from this node's own replicas, one by one: each key is by itself in an eventual keyspace.
 * Where that takes long, others have their turns in between.
 */
import { slotOfArg } from "../../../commands/plan.js";
import { READ_BYTES_MAX, ReadTooLarge } from "../../../commands/read-size.js";
import { LongList, type Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { runCommand } from "../../../commands/run.js";
import { Args, type CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { TurnSlices } from "../../../storage/turn-slices.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { retainReply } from "../../partition/retain-reply.js";
import { type Done, sumOf } from "../../requests/gather.js";
import type { EventualHost } from "../parts.js";

/** Work of one turn, counted in bytes to copy: about a millisecond. */
const TURN_BYTES = 1024 * 1024;
/** Looking for a key takes as long as copying so many. */
const KEY_BYTES = 256;

export class ValuesRead {
  readonly #host: Pick<EventualHost, "clock" | "nowMs" | "replica">;
  readonly #spec: CommandSpec;
  readonly #args: Args;
  readonly #route: Route;
  /** The command for one key. */
  readonly #one: Args;
  readonly #values: Reply[] = [];
  #valueBytes = 0;

  /** Of a read of routing `gather` or `sum`, whose `args` stay as they are until `run` has called `done`. */
  constructor(
    host: Pick<EventualHost, "clock" | "nowMs" | "replica">,
    spec: CommandSpec,
    args: Args,
    route: Route,
  ) {
    this.#host = host;
    this.#spec = spec;
    this.#args = args;
    this.#route = route;
    this.#one = new Args(args.bytes);
  }

  /** `elsewhere` is called in place of `done` when a key has no complete replica here. */
  run(done: Done, elsewhere: () => void): void {
    const nowMs = this.#host.nowMs();
    // `EXISTS` reads the values that it does not answer.
    const slice = this.#spec.routing === "sum" ? new TurnSlices(this.#host.clock) : undefined;
    let work = 0;
    while (this.#values.length + 1 < this.#args.count) {
      if (work >= TURN_BYTES || (work > 0 && slice?.isDue() === true)) {
        this.#host.clock.after(0, () => this.run(done, elsewhere));
        return;
      }
      const at = this.#values.length + 1;
      const replica = this.#host.replica(this.#groupOf(at));
      if (replica?.isComplete !== true) {
        elsewhere();
        return;
      }
      const reply = runCommand(this.#spec, replica.viewAt(nowMs), this.#commandFor(at));
      if (reply instanceof MinikeyError) {
        done(reply);
        return;
      }
      const [value] = this.#spec.routing === "sum" ? [reply] : (retainReply(reply) as readonly Reply[]);
      const sizeBytes = valueBytesOf(value);
      this.#values.push(value);
      this.#valueBytes += sizeBytes;
      work += KEY_BYTES + sizeBytes;
      if (this.#valueBytes > READ_BYTES_MAX) {
        done(new ReadTooLarge());
        return;
      }
    }
    done(this.#reply());
  }

  #groupOf(at: number): GroupId {
    const { keyspace, partitionOf } = this.#route;
    return groupIn(keyspace, partitionOf(slotOfArg(this.#args, at)));
  }

  #commandFor(at: number): Args {
    const { bytes } = this.#args;
    this.#one.reset(bytes);
    this.#one.push(this.#args.start(0), this.#args.end(0));
    this.#one.push(this.#args.start(at), this.#args.end(at));
    return this.#one;
  }

  #reply(): Reply {
    const values = this.#values;
    if (this.#spec.routing === "sum") return sumOf(values, "read");
    if (this.#valueBytes + KEY_BYTES * values.length < TURN_BYTES) return values;
    return new LongList(values.length, this.#valueBytes, (i) => values[i]);
  }
}
