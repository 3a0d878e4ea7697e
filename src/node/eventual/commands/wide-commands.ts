/** Commands on several partitions of an eventual keyspace, or on all. Each partition is by itself: nothing is of one moment. */

import { type FanOut, fanOut } from "../../../commands/listing/fan-out.js";
import type { ScanCursors } from "../../../commands/listing/scan-cursor.js";
import type { Reply } from "../../../commands/reply.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { GroupId } from "../../../core/ids.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { retainReply } from "../../partition/retain-reply.js";
import { asReply, nodeStopping } from "../../protocol/refusal.js";
import { type Done, gatherAll, sumOf } from "../../requests/gather.js";
import { MOVED } from "../../requests/moved-commands.js";
import type { EventualHost } from "../parts.js";
import { type CommandParts, levelsOf } from "./command-parts.js";
import { runFanOut } from "./fan-out-runner.js";
import { LevelKeys } from "./level-keys.js";
import type { OnFetched } from "./level-read.js";
import type { PartitionCommands } from "./partition-commands.js";
import type { RecordReads } from "./record-reads.js";
import { writeInSlices } from "./sliced-write.js";
import { ValuesRead } from "./values-read.js";

export class WideCommands {
  readonly #parts: CommandParts;
  readonly #host: EventualHost;
  readonly #partitions: PartitionCommands;
  readonly #records: RecordReads;
  readonly #cursors: ScanCursors;

  constructor(
    parts: CommandParts,
    partitions: PartitionCommands,
    records: RecordReads,
    cursors: ScanCursors,
  ) {
    this.#parts = parts;
    this.#host = parts.host;
    this.#partitions = partitions;
    this.#records = records;
    this.#cursors = cursors;
  }

  /** No query. `args` stay as they are until `done` is called. */
  start(spec: CommandSpec, args: Args, route: Route, done: Done, onFetched: OnFetched): void {
    switch (spec.routing) {
      case "sum":
      case "gather":
      case "transaction":
        if (spec.access === "read" && levelsOf(route).read !== "one")
          this.#records.readAtLevel(spec, args, route, done, onFetched);
        else if (spec.access === "read") this.#readValues(spec, args, route, done);
        else this.#partitions.split(spec, args, route, done);
        break;
      case "all-sum":
        this.#sumOfAll(spec, args, route, done);
        break;
      case "all":
        this.#drive(spec, args, route, done);
        break;
      case "query":
      case "single":
      case "local":
        assert(false, "% is not about several partitions", spec.name);
    }
  }

  /** Of a write that `isSliced`. `args` stay as they are until `done` is called. */
  startInSlices(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const write = (slice: Args, onReply: Done): void => {
      // The node may be about to close its replicas.
      if (this.#parts.retryQueue.isClosed) onReply(nodeStopping());
      else this.#partitions.split(spec, slice, this.#host.currentRoute(route), onReply);
    };
    writeInSlices(this.#host.clock, { spec, args, write }, this.#parts.open.track(done));
  }

  #readValues(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const finish = this.#parts.open.track(done);
    const host = {
      clock: this.#host.clock,
      nowMs: () => this.#host.nowMs(),
      // The node may be about to close its replicas.
      replica: (group: GroupId) => (this.#parts.retryQueue.isClosed ? undefined : this.#host.replica(group)),
    };
    new ValuesRead(host, spec, args, route).run(finish, () => {
      if (this.#parts.retryQueue.isClosed) finish(nodeStopping());
      else this.#partitions.split(spec, args, route, finish);
    });
  }

  #sumOfAll(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#host.currentRoute(asked);
    const { partitions } = route.keyspace;
    const finish = gatherAll(partitions, (replies) => {
      if (replies.includes(MOVED)) this.#sumOfAll(spec, args, route, done);
      else done(sumOf(replies, spec.access));
    });
    for (let i = 0; i < partitions; i += 1) {
      this.#partitions.ask(spec, args, groupIn(route.keyspace, i), route, (reply) => finish(i, reply));
    }
  }

  #drive(spec: CommandSpec, args: Args, asked: Route, done: Done): void {
    const route = this.#host.currentRoute(asked);
    let rounds: FanOut;
    try {
      rounds = fanOut(spec, args, {
        partitions: route.keyspace.partitions,
        formerPartitions: route.keyspace.former?.map(({ partitions }) => partitions) ?? [],
        cursors: this.#cursors,
        random: () => this.#host.random.unit(),
        isEventual: true,
        isCold: () => route.keyspace.storage === "disk" && this.#host.preloader?.isCold === true,
      });
    } catch (error) {
      done(asReply(error));
      return;
    }
    const finish = this.#parts.open.track((reply: Reply) => {
      if (reply === MOVED) this.#drive(spec, args, route, done);
      else done(reply);
    });
    runFanOut(rounds, this.#host.clock, ({ args: words, partition }, answered) => {
      // The node is about to close its replicas.
      if (this.#parts.retryQueue.isClosed) {
        answered(nodeStopping());
        return;
      }
      const part = COMMANDS.lookup(words.bytes, words.start(0), words.end(0));
      assert(part !== undefined, "a part of a command is in the table");
      const group = groupIn(route.keyspace, partition);
      const { write: level } = levelsOf(route);
      if (spec.access === "write" && part.access === "read" && level !== "one")
        new LevelKeys(this.#parts, { spec: part, args: words, group, level }, answered).start();
      else this.#partitions.ask(part, words, group, route, (reply) => answered(retainReply(reply)));
    }).then(finish, (error: unknown) => finish(asReply(error)));
  }
}
