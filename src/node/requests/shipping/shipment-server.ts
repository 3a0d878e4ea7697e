/**
 * Takes what other nodes say about shipments (docs/adr/0059). Each that they send here is carried out as one numbered transaction,
 * among this node's own. Answers to those that this node has sent go to their calls.
 */
import { checkPassedOn } from "../../../commands/check.js";
import { namedKeys } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import type { CommandSpec } from "../../../commands/types.js";
import type { Bytes } from "../../../core/bytes.js";
import { keyspaceId, type NodeId } from "../../../core/ids.js";
import type { Transport } from "../../../ports/transport.js";
import { isPublic } from "../../cluster/map/split-map.js";
import type { Route, Router } from "../../cluster/router.js";
import type { EventSink } from "../../protocol/event-sink.js";
import { encodeShipmentFrame } from "../../protocol/peer-frames.js";
import { asReply } from "../../protocol/refusal.js";
import { TransactionPlace } from "../../protocol/transaction-place.js";
import type { Homes } from "../../replication/homes.js";
import type { Coordinator } from "../coordinator.js";
import { decodeShipmentFrame, encodeAnswer, type Request } from "./frames.js";
import type { ShipmentCalls } from "./shipment-calls.js";
import { declined, type ShippedCommandParts, shippedCommand } from "./shipped-command.js";

export interface ShipmentServerParts extends ShippedCommandParts {
  readonly transport: Pick<Transport, "send">;
  readonly router: Pick<Router, "route">;
  readonly coordinator: Pick<Coordinator, "transact" | "transactions">;
  readonly calls: Pick<ShipmentCalls, "onAnswer" | "onDown">;
  readonly homes: Pick<Homes, "countInTurn">;
  readonly notifications: Pick<EventSink, "isOn">;
  readonly isStopping: () => boolean;
}

export class ShipmentServer {
  readonly #parts: ShipmentServerParts;
  readonly #spec: CommandSpec;

  constructor(parts: ShipmentServerParts) {
    this.#parts = parts;
    this.#spec = shippedCommand(parts);
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(from: NodeId, body: Bytes): void {
    const frame = decodeShipmentFrame(body);
    if (frame.type === "request") this.#onRequest(from, frame);
    else this.#parts.calls.onAnswer(from, frame);
  }

  onDown(peer: NodeId): void {
    this.#parts.calls.onDown(peer);
  }

  #onRequest(from: NodeId, request: Request): void {
    checkPassedOn(this.#spec, request.args);
    const { scripts } = this.#parts;
    for (const { name, source } of request.scripts) scripts?.keep(name, source);
    if (request.scripts.length === 0 || scripts?.isReady !== false) this.#carryOut(from, request);
    else {
      scripts.prepare().then(
        () => this.#carryOut(from, request),
        (error: unknown) => this.#answer(from, request, false, asReply(error)),
      );
    }
  }

  #carryOut(from: NodeId, request: Request): void {
    const { coordinator, homes } = this.#parts;
    const { args, session, sequence } = request;
    const route = this.#routeOf(request);
    const keys = namedKeys(this.#spec, args);
    // Of keys that are overrun the sender has to learn by its own losses, to keep plain commands on them out of its chains.
    if (route === undefined || coordinator.transactions.overrunIn(route).among(keys).length > 0) {
      this.#answer(from, request, false, declined());
      return;
    }
    const hasRival = coordinator.transactions.findRivalOf(keys, from, route);
    if (hasRival) homes.countInTurn(route.keyspace.id, request.commandCount);
    coordinator.transact({
      spec: this.#spec,
      args,
      route,
      place: new TransactionPlace(undefined, true),
      numbered: { key: keys[0], session, sequence, replacesEarlier: true },
      origin: { node: from, connections: request.connections },
      onCommitted: () => {},
      onReply: (reply) => this.#answer(from, request, hasRival, reply),
    });
  }

  /** Undefined when it is not to be carried out here. */
  #routeOf({ keyspace }: Request): Route | undefined {
    const { router, notifications, isStopping } = this.#parts;
    if (notifications.isOn || isStopping()) return undefined;
    const route = router.route({
      keyspace: keyspaceId(keyspace),
      readLevel: "default",
      writeLevel: "default",
    });
    return route !== undefined && route.eventual === undefined && isPublic(route.keyspace)
      ? route
      : undefined;
  }

  /** An answer that is lost has the sender withdraw its shipment. */
  #answer(to: NodeId, { session, sequence }: Request, hasRival: boolean, reply: Reply): void {
    const body = encodeAnswer({ session, sequence, hasRival, reply });
    this.#parts.transport.send(to, encodeShipmentFrame(body));
  }
}
