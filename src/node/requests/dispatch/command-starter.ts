/**
 * Hands a command whose turn has come to whoever carries it out: one partition, the coordinator when it concerns several,
 * or the replicas of an eventual keyspace. From then on these answer it.
 *
 * Every command comes through `start`. It makes no closure, for which V8 would make room at each call: what needs one has
 * a function of its own.
 */

import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { copyArgs } from "../../../commands/types.js";
import { pooledCopy } from "../../../core/bytes.js";
import type { Clock } from "../../../ports/clock.js";
import { groupIn, type Route, type Router } from "../../cluster/router.js";
import { type CommandKind, ContextOrder, type SlotsKind } from "../../protocol/context-order.js";
import { answer } from "../../protocol/pending.js";
import { asReply, nodeStopping, refusalError } from "../../protocol/refusal.js";
import type { Coordinator } from "../coordinator.js";
import type { Done } from "../gather.js";
import { groupOfKey } from "../reads/local-reads.js";
import { isTimed } from "../reads/reply-budget.js";
import type { Requests } from "../requests.js";
import { checkKeysInside, partitionFor } from "./admission.js";
import type { CommandKinds } from "./command-kinds.js";
import { claimOf } from "./command-slots.js";
import { OrderedTransaction } from "./ordered-transaction.js";
import type { OnShown, ReadStarter } from "./overlapping-reads.js";
import { keepCommand, type PlacedCommand } from "./placed-command.js";
import { readBehindOthers } from "./read-behind-others.js";
import type { ReadBreaks } from "./read-breaks.js";
import type { ReplacedKeyspaces } from "./replaced-keyspaces.js";
import { ABSENT } from "./shown-versions.js";
import { WalkedValues } from "./walked-values.js";
import type { WriteWindow } from "./write-window.js";

export interface CommandStarterParts {
  readonly router: Pick<Router, "current">;
  readonly requests: Requests;
  readonly coordinator: Coordinator;
  readonly takeovers: ReplacedKeyspaces;
  readonly kinds: CommandKinds;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly breaks: ReadBreaks;
  readonly window: WriteWindow;
  /** Carries out the commands of eventual keyspaces. */
  readonly eventual: { start(command: PlacedCommand): void };
}

export class CommandStarter implements ReadStarter {
  readonly window: WriteWindow;
  readonly #parts: CommandStarterParts;
  readonly #requests: Requests;
  readonly #coordinator: Coordinator;
  readonly #takeovers: ReplacedKeyspaces;
  readonly #walked: WalkedValues;

  constructor(parts: CommandStarterParts) {
    this.window = parts.window;
    this.#parts = parts;
    this.#requests = parts.requests;
    this.#coordinator = parts.coordinator;
    this.#takeovers = parts.takeovers;
    this.#walked = new WalkedValues(parts.requests);
  }

  start(command: PlacedCommand): void {
    const { spec, route, context } = command;
    const mayHoldUpOthers = (route.eventual !== undefined || route.guarantee === "stale") && isTimed(spec);
    const beganMs = mayHoldUpOthers ? this.#parts.clock.monotonicMs() : 0;
    this.#handOver(this.window.enter(command));
    if (mayHoldUpOthers && context.order !== undefined) this.#parts.breaks.noteRead(context.order, beganMs);
  }

  #handOver(command: PlacedCommand): void {
    const { kind, route } = command;
    if (route.eventual !== undefined) this.#parts.eventual.start(command);
    else if (kind === "slots-read" || kind === "query") this.#startSlotsRead(command, kind);
    else if (kind === "slots-write") this.#startSlotsWrite(keepCommand(command));
    else if (kind === "script") this.#startScript(keepCommand(command));
    else if (this.#takeovers.isUnderWay(route)) this.#startAfterTakeover(command);
    else this.#startPlain(command);
  }

  #startPlain(command: PlacedCommand): void {
    const { spec, args, partition, kind, route, context, sink } = command;
    if (spec.routing === "query") this.#coordinator.query(spec, args, route, sink, context);
    else if (partition === -1) this.#startWide(command);
    else if (spec.access === "write") {
      this.#requests.write(groupIn(route.keyspace, partition), spec.opcode, args, route.level, sink, context);
    } else if (kind === "read") {
      const group = groupIn(route.keyspace, partition);
      this.#walked.note(command, group);
      this.#requests.read(group, spec, args, route.guarantee, sink, context);
    } else this.#startWithoutPlace(command);
  }

  /** A command that was kept, by the map of now. */
  startLater(kept: PlacedCommand): void {
    if (this.#refuseIfClosed(kept, kept.kind)) return;
    const command = this.#placeAnew(kept);
    if (command === undefined) return;
    if (command.kind !== kept.kind) command.context.order?.change(kept.kind, command.kind);
    this.start(command);
  }

  /**
   * Whoever carries a command out may need a turn or more to refuse it, and a node that stops has too few left for a long pipeline.
   * `kind`: as its context counts it.
   */
  #refuseIfClosed({ sink, context }: PlacedCommand, kind: CommandKind): boolean {
    const { isClosed } = this.#requests;
    if (isClosed) answer(sink, context, kind, nodeStopping());
    return isClosed;
  }

  /** Undefined when that has answered it. */
  #placeAnew(command: PlacedCommand): PlacedCommand | undefined {
    const { spec, args, kind, route, context, sink } = command;
    const now = this.#parts.router.current(route);
    if (now === route) return command;
    try {
      checkKeysInside(spec, args, now.partitionOf);
    } catch (error) {
      answer(sink, context, kind, asReply(error));
      return undefined;
    }
    const partition = partitionFor(spec, args, now);
    return { ...command, partition, kind: this.#parts.kinds.kindNow(spec, partition, kind, now), route: now };
  }

  #startAfterTakeover(command: PlacedCommand): void {
    const { context, route } = command;
    const kept = keepCommand(command);
    const keptBytes = kept.args.bytesUsed;
    context.order?.keep(keptBytes);
    this.#takeovers.whenOver(route, () => {
      context.order?.letGo(keptBytes);
      const placed = this.#placeAnew(kept);
      // After yet another split it may need others of its connection to wait, and these have begun.
      if (placed?.kind === kept.kind) this.#startPlain(placed);
      else if (placed !== undefined) answer(kept.sink, context, kept.kind, refusalError("unreachable"));
    });
  }

  /** In several partitions, or in all. */
  #startWide({ spec, args, kind, route, context, sink }: PlacedCommand): void {
    const { order } = context;
    const kept = copyArgs(args);
    const keptBytes = kept.bytesUsed;
    order?.keep(keptBytes);
    const letGo = () => order?.letGo(keptBytes);
    if (kind === "write") {
      // The parts have places, and are counted one by one.
      this.#coordinator.sumInPlaces(spec, kept, route, context, (reply) => {
        letGo();
        sink.onReply(reply);
      });
      return;
    }
    const onReply = (reply: Reply) => {
      letGo();
      if (spec.access === "write" && order !== undefined)
        this.#requests.earlier.noteWideWrite(order, this.#parts.router.current(route).keyspace.id);
      answer(sink, context, kind, reply);
    };
    const run = (isSeen: boolean) => {
      if (sink.isAbandoned === true) onReply(null);
      else if (isSeen)
        this.#coordinator.run(
          spec,
          kept,
          this.#requests.earlier.routeBehindTransactions(order, route),
          onReply,
        );
      else onReply(refusalError("unreachable"));
    };
    if (spec.access === "write" || order === undefined) run(true);
    else this.#requests.earlier.afterWritesAndTransactions(order, route, run);
  }

  /** A read in one partition that others of its context wait for. */
  #startWithoutPlace({ spec, args, partition, kind, route, context, sink }: PlacedCommand): void {
    const onReply = (reply: Reply) => answer(sink, context, kind, reply);
    const group = groupIn(route.keyspace, partition);
    this.#requests.read(group, spec, args, route.guarantee, { onReply, owner: context }, undefined);
  }

  /** It comes after the writes before it. */
  #startSlotsRead(command: PlacedCommand, kind: SlotsKind): void {
    const { spec, args, partition, route, context, sink } = command;
    const order = (context.order ??= new ContextOrder());
    const claim = claimOf(spec, args, kind);
    order.claim(claim);
    const kept = copyArgs(args, pooledCopy);
    const keptBytes = kept.bytesUsed;
    order.keep(keptBytes);
    const onReply = (reply: Reply) => {
      order.letGo(keptBytes);
      if (order.hasWaiting) order.lastReplyBytes = valueBytesOf(reply);
      sink.onReply(reply);
      order.release(claim);
    };
    const readNow = (done: Done) => {
      const now = this.#parts.router.current(route);
      const place = now === route ? partition : partitionFor(spec, kept, now);
      if (spec.routing === "query") this.#coordinator.query(spec, kept, now, { onReply: done }, undefined);
      else if (place === -1) this.#coordinator.run(spec, kept, now, done, context);
      else {
        const group = groupIn(now.keyspace, place);
        this.#requests.read(group, spec, kept, now.guarantee, { onReply: done, owner: context }, undefined);
      }
    };
    const { replyBudget } = this.#requests;
    const sequence = replyBudget.nextSequence();
    const read = (isSeen: boolean) => {
      if (!isSeen) onReply(refusalError("unreachable"));
      else if (kind === "query" || partition !== -1 || !order.hasOpenReads) readNow(onReply);
      else readBehindOthers(replyBudget, context, sequence, readNow, onReply);
    };
    this.#takeovers.whenOver(route, () => {
      this.#requests.earlier.afterWrites(order, this.#parts.router.current(route), read);
    });
  }

  whenRouted(route: Route, start: () => void): void {
    this.#takeovers.whenOver(route, start);
  }

  /** All that came before it is answered, but for other such reads. */
  startOverlapping(read: PlacedCommand, onReply: OnShown): void {
    const order = (read.context.order ??= new ContextOrder());
    const route = this.#parts.router.current(read.route);
    if (read.kind === "read") {
      order.startRead();
      this.#readOneKey(read, route, onReply);
      return;
    }
    this.#requests.earlier.afterWrites(order, route, (isSeen) => {
      if (!isSeen) onReply(refusalError("unreachable"), { versions: [] });
      else {
        this.#coordinator.getMany(
          read.args,
          this.#parts.router.current(route),
          read.context,
          (reply, values) => {
            onReply(reply, { versions: values.map((value) => value?.version ?? ABSENT) });
          },
        );
      }
    });
  }

  #readOneKey({ spec, args, context }: PlacedCommand, route: Route, onReply: OnShown): void {
    const group = groupOfKey(args.key(1), route);
    const floor = this.#requests.committedRevision(group) ?? 0;
    // The revisions of a partition say nothing of those that have taken over from it.
    const shown = () => ({ floor: this.#parts.router.current(route) === route ? floor : 0 });
    this.#requests.read(
      group,
      spec,
      args,
      route.guarantee,
      { onReply: (reply) => onReply(reply, shown()) },
      context,
    );
  }

  /** It comes after all commands before it. Those that follow wait until it is committed, but for its like. */
  #startSlotsWrite(command: PlacedCommand): void {
    const { spec, args, route, context } = command;
    const order = (context.order ??= new ContextOrder());
    const claim = claimOf(spec, args, "slots-write");
    order.claim(claim);
    const transaction = new OrderedTransaction(command, order, this.#requests.earlier, claim);
    this.#takeovers.whenOver(route, () => {
      this.#requests.earlier.afterCommands(order, () => this.#coordinator.transact(transaction));
    });
  }

  /** A command that was kept, and counts as a script (script-company.ts). */
  startAsScript(command: PlacedCommand): void {
    if (!this.#refuseIfClosed(command, "script")) this.#startScript(this.window.enter(command));
  }

  /** All that came before it is answered, but for other scripts. */
  #startScript(command: PlacedCommand): void {
    const order = (command.context.order ??= new ContextOrder());
    const transaction = new OrderedTransaction(command, order, this.#requests.earlier);
    this.#takeovers.whenOver(command.route, () => this.#coordinator.transact(transaction));
  }
}
