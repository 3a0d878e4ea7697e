/**
 * Where a client's command begins: checked (command-gate.ts), put in the order of its context, and, when its turn has
 * come, handed to whoever carries it out (command-starter.ts).
 *
 * Each command is answered exactly once, here or by whoever it was handed to. Every command of every client comes
 * through here: for one that can start at once in a single partition, nothing is allocated but its `PlacedCommand`.
 */

import type { AdmissionRules } from "../../../commands/check.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { pooledCopy } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import { NOTHING_TO_PRELOAD, type Preloader } from "../../../ports/preloader.js";
import type { Transport } from "../../../ports/transport.js";
import type { Keyspaces } from "../../cluster/keyspaces.js";
import type { Keyspace } from "../../cluster/map/cluster-map.js";
import type { MapReconciler } from "../../cluster/map-reconciler.js";
import type { Route, Router } from "../../cluster/router.js";
import { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { isStaleLevel } from "../../protocol/levels.js";
import { releasing } from "../../protocol/pending.js";
import { asReply } from "../../protocol/refusal.js";
import { settleNumber } from "../../protocol/select-number.js";
import { NO_SLOTS } from "../../protocol/taken-slots.js";
import type { Homes } from "../../replication/homes.js";
import { RUNS } from "../../replication/log-versions.js";
import type { Coordinator } from "../coordinator.js";
import type { Requests } from "../requests.js";
import { carriedOutAs, checkKeysInside, partitionFor } from "./admission.js";
import { CommandGate, type CommandGateParts } from "./command-gate.js";
import { CommandKinds, type CommandKindsParts, kindOf } from "./command-kinds.js";
import { slotsOf } from "./command-slots.js";
import { CommandStarter, type CommandStarterParts } from "./command-starter.js";
import { hasOneKeyForm, oneKeyForm } from "./one-key-forms.js";
import { keepCommand, type PlacedCommand } from "./placed-command.js";
import { PreloadGate } from "./preload-gate.js";
import { ReadBreaks } from "./read-breaks.js";
import { ReplacedKeyspaces } from "./replaced-keyspaces.js";
import { ScriptCompany, type ScriptCompanyParts } from "./script-company.js";
import { type CommandWithoutKeyspace, UnusedNumbers } from "./unused-numbers.js";
import { WaitingCommand } from "./waiting-command.js";
import { beginsRun, mayJoinRun, type Runner, WaitingRun } from "./waiting-run.js";
import { type WindowSizes, WriteWindow } from "./write-window.js";

export interface DispatchParts extends CommandGateParts, Pick<ScriptCompanyParts, "mixRules"> {
  readonly rules: Required<AdmissionRules>;
  readonly versions: CommandGateParts["versions"] & ScriptCompanyParts["versions"];
  readonly clock: Clock;
  readonly transport: Transport;
  readonly preloader?: Preloader | undefined;
  /** As `NodeOptions` has them. */
  readonly turnMs?: number | undefined;
  readonly writeWindow?: WindowSizes | undefined;
  readonly keyspaces: Keyspaces;
  readonly router: Router;
  readonly reconciler: MapReconciler;
  readonly requests: Requests;
  readonly coordinator: Coordinator;
  readonly homes: Pick<Homes, "count">;
  /** For the commands of eventual keyspaces. */
  readonly eventual: CommandGateParts["eventual"] &
    CommandKindsParts["eventual"] &
    CommandStarterParts["eventual"] &
    Runner;
}

export class CommandDispatch {
  readonly #parts: DispatchParts;
  readonly #router: Router;
  readonly #gate: CommandGate;
  readonly #kinds: CommandKinds;
  readonly #company: ScriptCompany;
  readonly #starter: CommandStarter;
  readonly #takeovers: ReplacedKeyspaces;
  readonly #breaks: ReadBreaks;
  readonly #window: WriteWindow;
  readonly #preloads: PreloadGate;
  readonly #unused: UnusedNumbers;

  constructor(parts: DispatchParts) {
    this.#parts = parts;
    this.#router = parts.router;
    this.#gate = new CommandGate(parts);
    this.#kinds = new CommandKinds(parts);
    this.#company = new ScriptCompany(parts);
    this.#takeovers = new ReplacedKeyspaces(parts);
    this.#breaks = new ReadBreaks(parts.clock, parts.turnMs);
    this.#preloads = new PreloadGate(parts);
    const peers = () => parts.reconciler.map.members.map(({ id }) => id).filter((id) => id !== parts.self);
    this.#window = new WriteWindow({ ...parts, peers }, parts.writeWindow);
    this.#starter = new CommandStarter({
      ...parts,
      takeovers: this.#takeovers,
      kinds: this.#kinds,
      breaks: this.#breaks,
      window: this.#window,
    });
    this.#unused = new UnusedNumbers({
      clock: parts.clock,
      rules: parts.rules,
      scripts: parts.requests.scripts,
      keyspaceByNumber: (number) => this.#router.keyspaceByNumber(number),
      catchUp: async () => await parts.reconciler.editor.catchUp(),
      create: async (number) => await parts.keyspaces.createOnDemand(number),
    });
    this.#router.onFollowed(() => {
      this.#takeovers.onMap();
      this.#unused.onMap();
    });
  }

  /** Commands that wait for partitions to take over from others, or for the disk. */
  get pending(): number {
    return this.#takeovers.pending + this.#preloads.pending;
  }

  /** No command waits for the next turn, for room, or for the disk. */
  get isIdle(): boolean {
    return this.#breaks.count === 0 && !this.#window.hasWaiting && this.#preloads.pending === 0;
  }

  /** The node stops, and its requests are closed next. */
  close(): void {
    this.#preloads.close();
    this.#window.close();
    this.#breaks.close();
    this.#takeovers.close();
  }

  /** As `Database.submit`. No closure is made here: V8 would make room for it at each call. */
  submit(args: Args, context: RequestContext, sink: ReplySink): void {
    const asked = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
    if (asked === undefined) {
      sink.onReply(new MinikeyError("UNKNOWN_COMMAND", `unknown command '${args.text(0)}'`));
      return;
    }
    const route = this.#router.route(context);
    if (route === undefined) {
      this.#submitWithoutRoute(asked, args, context, sink);
      return;
    }
    const admitted = this.#gate.admit(asked, args, route, context);
    if (admitted instanceof MinikeyError) {
      sink.onReply(admitted);
      return;
    }
    this.#parts.homes.count(route.keyspace.id);
    if (hasOneKeyForm(asked, admitted)) {
      const form = oneKeyForm(asked, admitted, sink);
      this.#enter(form.spec, form.args, route, context, form.sink);
    } else this.#enter(carriedOutAs(asked, args, admitted), admitted, route, context, sink);
  }

  #enter(spec: CommandSpec, args: Args, route: Route, context: RequestContext, sink: ReplySink): void {
    if (this.#preloads.isInUse) this.#placeWhenLoaded(spec, args, route, context, sink);
    else this.#place(spec, args, route, context, sink);
  }

  #placeWhenLoaded(
    spec: CommandSpec,
    args: Args,
    route: Route,
    context: RequestContext,
    sink: ReplySink,
  ): void {
    const order = (context.order ??= new ContextOrder());
    const preload = this.#preloads.preload(order, spec, args, route);
    if (!this.#preloads.mustWait(order, preload)) {
      this.#place(spec, args, route, context, sink);
      return;
    }
    const kept = copyArgs(args, pooledCopy);
    this.#preloads.hold(order, preload, kept.bytesUsed, () => {
      const now = this.#router.current(route);
      try {
        if (now !== route) checkKeysInside(spec, kept, now.partitionOf);
      } catch (error) {
        sink.onReply(asReply(error));
        return;
      }
      this.#place(spec, kept, now, context, sink);
    });
  }

  #place(spec: CommandSpec, args: Args, route: Route, context: RequestContext, sink: ReplySink): void {
    const partition = this.#kinds.partitionOf(spec, args, route);
    const order = (context.order ??= new ContextOrder());
    const kind = this.#kinds.kindOf(spec, args, partition, route, order);
    if (route.eventual !== undefined && spec.access === "write") order.lastWriteLevel = route.eventual.write;
    const command: PlacedCommand = { spec, args, partition, kind, route, context, sink };
    const needsSlots = kind !== "query" && order.hasTakenSlots;
    if (this.#window.mustWait(command, order)) this.#deferForRoom(command, order);
    else if (this.#company.tryTake(command, order)) this.#starter.startAsScript(keepCommand(command));
    else if (order.tryStart(kind, needsSlots ? slotsOf(spec, args) : NO_SLOTS)) this.#starter.start(command);
    else this.#defer(command, order);
  }

  #deferForRoom(command: PlacedCommand, order: ContextOrder): void {
    const { refusal } = this.#window;
    if (refusal !== undefined) {
      command.sink.onReply(refusal);
      return;
    }
    this.#defer(command, order);
    this.#window.enqueue(order);
  }

  #defer(command: PlacedCommand, order: ContextOrder): void {
    if (!order.hasWaiting) this.#parts.requests.hurry();
    const run = mayJoinRun(command, this.#parts.eventual) ? this.#runFor(command, order) : undefined;
    if (run === undefined) order.defer(new WaitingCommand(command, this.#starter, this.#company));
    else run.add(command);
  }

  #runFor(command: PlacedCommand, order: ContextOrder): WaitingRun | undefined {
    const { eventual, versions } = this.#parts;
    const last = order.lastWaiting;
    if (last instanceof WaitingRun && last.hasRoom) return last;
    if (!beginsRun(command, order) || !versions.mayClientsUse(RUNS)) return undefined;
    const run = new WaitingRun(order, eventual);
    order.defer(run);
    return run;
  }

  /** For a number that no keyspace had when it was selected; otherwise the keyspace is gone. */
  #submitWithoutRoute(asked: CommandSpec, args: Args, context: RequestContext, sink: ReplySink): void {
    const { unusedNumber: number } = context;
    if (number === undefined || this.#parts.reconciler.map.epoch === 0) {
      sink.onReply(this.#gate.noRoute(context));
      return;
    }
    const keyspace = this.#router.keyspaceByNumber(number);
    if (keyspace !== undefined) {
      settleNumber(context, number, keyspace);
      this.submit(args, context, sink);
      return;
    }
    const admitted = this.#gate.admit(asked, args, undefined, context);
    if (admitted instanceof MinikeyError) {
      sink.onReply(admitted);
      return;
    }
    const spec = carriedOutAs(asked, args, admitted);
    const order = (context.order ??= new ContextOrder());
    const levels = { ...context };
    const kind = kindOf(spec, -1, false);
    const inOrder = releasing(sink, () => {
      if (spec.access === "write") this.#noteWrite(order, number);
      order.finish(kind);
    });
    const command: CommandWithoutKeyspace = {
      spec,
      args: copyArgs(admitted),
      isStale: spec.access === "read" && isStaleLevel(context.readLevel),
      answer: (reply) => inOrder.onReply(reply),
      start: (made) => {
        settleNumber(context, number, made);
        this.#startIn(made, command, levels, inOrder);
      },
    };
    const start = () => this.#submitInOrder(number, command);
    const sizeBytes = command.args.bytes.length;
    const place = () => (order.tryStart(kind) ? start() : order.defer({ kind, sizeBytes, start }));
    if (this.#preloads.mustWait(order, NOTHING_TO_PRELOAD))
      this.#preloads.hold(order, NOTHING_TO_PRELOAD, sizeBytes, place);
    else place();
  }

  /** A write that waits for a keyspace is carried out in a context of its own, which the client's order does not see. */
  #noteWrite(order: ContextOrder, number: number): void {
    const keyspace = this.#router.keyspaceByNumber(number);
    if (keyspace !== undefined) this.#parts.requests.earlier.noteWideWrite(order, keyspace.id);
  }

  /** Its turn has come, and perhaps a keyspace too. */
  #submitInOrder(number: number, command: CommandWithoutKeyspace): void {
    const keyspace = this.#router.keyspaceByNumber(number);
    if (keyspace === undefined) this.#unused.submit(number, command);
    else command.start(keyspace);
  }

  /** `levels`: as they were when the command was sent. No read is stale: it may stand behind the write that made the keyspace. */
  #startIn(
    keyspace: Keyspace,
    { spec, args, isStale }: CommandWithoutKeyspace,
    { readLevel, writeLevel }: RequestContext,
    sink: ReplySink,
  ): void {
    const context: RequestContext = {
      keyspace: keyspace.id,
      readLevel: isStale ? "default" : readLevel,
      writeLevel,
    };
    const route = this.#router.route(context);
    // It has its form already: a time to live counts from when it was sent.
    const { valueBytesMax } = this.#parts.rules;
    const admitted = route && this.#gate.admit(spec, args, route, context, { valueBytesMax });
    if (route === undefined || admitted === undefined) sink.onReply(this.#gate.noRoute(context));
    else if (admitted instanceof MinikeyError) sink.onReply(admitted);
    else {
      const partition = partitionFor(spec, admitted, route);
      this.#starter.start({ spec, args: admitted, partition, kind: "wide-read", route, context, sink });
    }
  }
}
