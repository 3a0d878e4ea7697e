/**
 * Keyspaces whose partitions have just been replaced by others (takeover-order.ts): what is held back meanwhile, and how what
 * was sent to the old ones, and not carried out there, goes on in the new ones.
 */
import { COMMANDS } from "../../../commands/table.js";
import type { CommandSpec } from "../../../commands/types.js";
import type { KeyspaceId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import { type Keyspace, numberOf } from "../../cluster/map/cluster-map.js";
import { groupIn, type Route, type Router } from "../../cluster/router.js";
import { answer, releasing } from "../../protocol/pending.js";
import { asReply, keyspaceDropped, refusalError } from "../../protocol/refusal.js";
import type { Coordinator } from "../coordinator.js";
import { MOVED, type MovedCommand } from "../moved-commands.js";
import type { Requests } from "../requests.js";
import { checkKeysInside, partitionFor } from "./admission.js";
import { TakeoverOrder } from "./takeover-order.js";

export interface ReplacedKeyspacesParts {
  readonly clock: Clock;
  readonly router: Router;
  readonly requests: Requests;
  readonly coordinator: Coordinator;
}

export class ReplacedKeyspaces {
  readonly #parts: ReplacedKeyspacesParts;
  /** By the keyspace's number, which stays. Of several the earliest opens last. */
  readonly #underWay = new Map<number, readonly TakeoverOrder[]>();
  /** Keyspaces as of the last map. */
  #keyspaces: readonly Keyspace[] = [];

  constructor(parts: ReplacedKeyspacesParts) {
    this.#parts = parts;
  }

  /** Commands that wait for one. */
  get pending(): number {
    return this.#underWay.size === 0 ? 0 : this.#all().reduce((sum, { pending }) => sum + pending, 0);
  }

  isUnderWay({ keyspace }: Route): boolean {
    return this.#underWay.size > 0 && this.#underWay.has(numberOf(keyspace));
  }

  /** Calls `start` once nothing that was sent before can be overtaken: at once, as a rule. */
  whenOver({ keyspace }: Route, start: () => void): void {
    const takeover = this.#underWay.get(numberOf(keyspace))?.[0];
    if (takeover === undefined) start();
    else takeover.hold(start);
  }

  /** The node follows another map. */
  onMap(): void {
    const { router } = this.#parts;
    const before = this.#keyspaces;
    this.#keyspaces = router.publicKeyspaces;
    for (const { id } of before) if (router.isReplaced(id)) this.#begin(id);
  }

  /** The node stops, and its requests are closed next. */
  close(): void {
    for (const takeover of this.#all().toReversed()) takeover.close();
  }

  #all(): TakeoverOrder[] {
    return [...this.#underWay.values()].flat();
  }

  #begin(former: KeyspaceId): void {
    const { clock, requests, router } = this.#parts;
    const keyspace = router.publicKeyspace(former);
    const groups = requests.handover.begin(former);
    if (keyspace === undefined || groups.length === 0) return;
    const number = numberOf(keyspace);
    const takeover: TakeoverOrder = new TakeoverOrder({
      clock,
      handover: requests.handover,
      groups,
      timeoutMs: requests.requestTimeoutMs,
      isWriteOrTransaction: (command) => this.#isWriteOrTransaction(command, keyspace),
      isAlone: (command) => this.#placeOf(command, keyspace)?.partition === -1,
      goOn: (command, onAnswered) => this.#goOn(command, keyspace, onAnswered),
      refuse: (command) =>
        answer(command.sink, command.context, kindOf(command), refusalError("unreachable")),
      onOpen: () => this.#onOpen(number, takeover),
    });
    const earlier = this.#underWay.get(number) ?? [];
    earlier.at(-1)?.waitFor(takeover);
    this.#underWay.set(number, [...earlier, takeover]);
    takeover.look();
  }

  #onOpen(number: number, takeover: TakeoverOrder): void {
    const others = this.#underWay.get(number)?.filter((each) => each !== takeover) ?? [];
    if (others.length === 0) this.#underWay.delete(number);
    else this.#underWay.set(number, others);
  }

  #isWriteOrTransaction(command: MovedCommand, keyspace: Keyspace): boolean {
    const place = this.#placeOf(command, keyspace);
    if (place === undefined) return false;
    return command.level !== undefined || (place.partition === -1 && place.spec.routing === "transaction");
  }

  /** Undefined for a part of a command, which is cut up anew. */
  #placeOf(
    { opcode, args, level, guarantee }: MovedCommand,
    keyspace: Keyspace,
  ): { readonly spec: CommandSpec; readonly route: Route; readonly partition: number } | undefined {
    const spec = COMMANDS.byOpcode(opcode);
    const usual = this.#parts.router.route({
      keyspace: keyspace.id,
      readLevel: "default",
      writeLevel: "default",
    });
    if (spec === undefined || spec.keys.first === 0 || usual === undefined) return undefined;
    const route = { ...usual, level: level ?? usual.level, guarantee: guarantee ?? usual.guarantee };
    return { spec, route, partition: partitionFor(spec, args, route) };
  }

  /** A command that was sent to partitions that have been replaced, and that was not carried out there. */
  #goOn(command: MovedCommand, keyspace: Keyspace, onAnswered: () => void): void {
    const { coordinator, requests, router } = this.#parts;
    const { args, context, level } = command;
    const kind = kindOf(command);
    const sink = releasing(command.sink, onAnswered);
    const place = this.#placeOf(command, keyspace);
    if (place === undefined) {
      const isDropped = router.publicKeyspace(keyspace.id) === undefined;
      answer(sink, context, kind, isDropped ? keyspaceDropped() : MOVED);
      return;
    }
    const { spec, route, partition } = place;
    try {
      checkKeysInside(spec, args, route.partitionOf);
    } catch (error) {
      answer(sink, context, kind, asReply(error));
      return;
    }
    if (partition === -1) {
      coordinator.run(spec, args, route, (reply) => answer(sink, context, kind, reply));
      return;
    }
    const group = groupIn(route.keyspace, partition);
    if (level === undefined) requests.read(group, spec, args, route.guarantee, sink, context);
    else requests.write(group, spec.opcode, args, level, sink, context);
  }
}

const kindOf = ({ level }: MovedCommand): "read" | "write" => (level === undefined ? "read" : "write");
