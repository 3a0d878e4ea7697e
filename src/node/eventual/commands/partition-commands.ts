/**
 * A command on one partition of an eventual keyspace: on this node's replica where that may answer, else on another's
 * (forwarded.ts); a write at its level (level-write.ts).
 */

import { commonPartition } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { runCommand } from "../../../commands/run.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { Bytes } from "../../../core/bytes.js";
import type { GroupId } from "../../../core/ids.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { innerArgs } from "../../partition/node-commands.js";
import type { EventualLevel } from "../../protocol/levels.js";
import { asReply, keyspaceDropped } from "../../protocol/refusal.js";
import { checkKeysInside } from "../../requests/dispatch/admission.js";
import type { Done } from "../../requests/gather.js";
import { MOVED } from "../../requests/moved-commands.js";
import type { CommandReplica, EventualHost } from "../parts.js";
import { type CommandParts, levelsOf, newDeadlineMs, tooManyWait } from "./command-parts.js";
import { ForwardedCommand, type Forwarding } from "./forwarded.js";
import { encodeRun, encodeRunOfSeveral, readKind, readRun } from "./frames.js";
import { askByPartition } from "./key-by-key.js";
import { LevelWrite, type WriteTerms } from "./level-write.js";
import { OnceMemory } from "./once-memory.js";
import { type KeyCommand, runOnReplica } from "./run-on-replica.js";

type Forwarded = Pick<Forwarding, "group" | "level" | "isWrite" | "run">;
/** What carries it out when no other node is to be asked after all. */
type OtherMeans = (done: Done, deadlineMs: number) => Pick<Forwarding, "runHere" | "runAnew">;

export class PartitionCommands {
  readonly #parts: CommandParts;
  readonly #host: EventualHost;
  readonly #once = new OnceMemory();

  constructor(parts: CommandParts) {
    this.#parts = parts;
    this.#host = parts.host;
  }

  /** The command is about one partition; `done` is told its answer, once. */
  ask(spec: CommandSpec, args: Args, group: GroupId, route: Route, done: Done): void {
    if (spec.access === "write") {
      this.write(spec, args, group, levelsOf(route).write, done);
      return;
    }
    const replica = this.#host.replica(group);
    if (replica?.isComplete === true) done(runCommand(spec, replica.viewAt(this.#host.nowMs()), args));
    else this.forward(spec, args, group, "one", done);
  }

  write(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    if (this.#host.replica(group)?.isComplete === true) {
      const terms = { level, deadlineMs: newDeadlineMs(this.#host), waitsForRoom: true };
      this.writeHere(group, spec, args, terms, done);
    } else {
      this.forward(spec, args, group, level, done);
    }
  }

  writeHere(group: GroupId, spec: CommandSpec, args: Args, terms: WriteTerms, done: Done): void {
    const { host, open, retryQueue } = this.#parts;
    if (open.isFull) {
      done(tooManyWait());
      return;
    }
    const onDone = open.track(done);
    const replica = terms.level === "one" ? this.takerOf(group) : undefined;
    if (replica !== undefined) {
      replica.write(spec, args, onDone);
      return;
    }
    const runAnew = (one: CommandSpec, kept: Args) => this.runAnew(one, kept, group, terms.level, onDone);
    new LevelWrite({ host, retryQueue, runAnew }, group, terms, onDone).start(spec, args);
  }

  /** This node's replica, if it takes a write now, and none waits that this would overtake. */
  takerOf(group: GroupId): CommandReplica | undefined {
    const replica = this.#host.replica(group);
    const isReady = replica?.isComplete === true && replica.hasRoom;
    return isReady && !this.#parts.retryQueue.isWaiting(group) ? replica : undefined;
  }

  /** `ONCE session number command …` */
  writeOnce(args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    const first = this.#once.begin(group, args.key(1), args.key(2), done, () =>
      this.#host.predecessorsOf(group),
    );
    if (first === undefined) return;
    const inner = innerArgs(args);
    const spec = COMMANDS.lookup(inner.bytes, inner.start(0), inner.end(0));
    assert(spec !== undefined, "what is inside ONCE was checked");
    this.write(spec, inner, group, level, first);
  }

  /** At level `one`. `done` gets an error, or the list of the replies to the first of them: perhaps to none. */
  askTogether(commands: readonly KeyCommand[], group: GroupId, done: Done): void {
    if (this.#host.successorsOf(group).length > 0) done([]);
    else if (this.#host.replica(group)?.isComplete === true) this.runTogetherHere(commands, group, done);
    else {
      const isWrite = commands.some(({ spec }) => spec.access === "write");
      this.#forward({ group, level: "one", isWrite, run: encodeRunOfSeveral(commands) }, done, (onDone) => ({
        runHere: () => this.runTogetherHere(commands, group, onDone),
        runAnew: () => onDone([]),
      }));
    }
  }

  runTogetherHere(commands: readonly KeyCommand[], group: GroupId, done: Done): void {
    const { open } = this.#parts;
    const replica = open.isFull ? undefined : this.takerOf(group);
    if (replica === undefined) done([]);
    else runOnReplica(replica, commands, open.track(done));
  }

  forward(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    const isWrite = spec.access === "write";
    this.#forward(
      { group, level, isWrite, run: encodeRun(level, spec.opcode, args) },
      done,
      (onDone, deadlineMs) => ({
        runHere: (run) => {
          if (isWrite)
            this.writeHere(group, spec, argsOf(run), { level, deadlineMs, waitsForRoom: true }, onDone);
          else onDone(this.#readHere(group, spec, argsOf(run)));
        },
        runAnew: (run) => this.runAnew(spec, argsOf(run), group, level, onDone),
      }),
    );
  }

  #forward({ group, level, isWrite, run }: Forwarded, done: Done, otherMeans: OtherMeans): void {
    const { host, open, requests, retryQueue, forwarded } = this.#parts;
    if (open.isFull) {
      done(tooManyWait());
      return;
    }
    const onDone = open.track(done);
    const deadlineMs = newDeadlineMs(host);
    const { runHere, runAnew } = otherMeans(onDone, deadlineMs);
    const command = new ForwardedCommand(
      { host, requests, retryQueue, line: forwarded.lineOf(group, level) },
      { group, isWrite, level, run, deadlineMs, done: onDone, runHere, runAnew },
    );
    // Writes in the order in which they came: some wait for a replica.
    const isBehind = isWrite && retryQueue.follow(group, () => command.start());
    if (!isBehind) command.start();
  }

  /** Others have taken over from the partition, which has not carried the command out. `args` stay as they are. */
  runAnew(spec: CommandSpec, args: Args, group: GroupId, level: EventualLevel, done: Done): void {
    const usual = this.#host.routeOf(group);
    if (usual === undefined || spec.keys.first === 0) {
      done(usual === undefined ? keyspaceDropped() : MOVED);
      return;
    }
    const route: Route = { ...usual, eventual: { read: "one", write: level } };
    try {
      checkKeysInside(spec, args, route.partitionOf);
    } catch (error) {
      done(asReply(error));
      return;
    }
    const partition = commonPartition(spec, args, route.partitionOf);
    if (partition === -1) this.split(spec, args, route, done);
    else this.ask(spec, args, groupIn(route.keyspace, partition), route, done);
  }

  #readHere(group: GroupId, spec: CommandSpec, args: Args): Reply {
    const replica = this.#host.replica(group);
    assert(replica?.isComplete === true, "group % has a replica here", group);
    return runCommand(spec, replica.viewAt(this.#host.nowMs()), args);
  }

  /** A command whose keys lie in several partitions, as one for each. */
  split(spec: CommandSpec, args: Args, route: Route, done: Done): void {
    const ask = (part: Args, group: GroupId, onReply: Done) => this.ask(spec, part, group, route, onReply);
    askByPartition({ spec, args, route }, ask, done);
  }
}

const argsOf = (run: Bytes): Args => readRun(readKind(run).reader).args;
