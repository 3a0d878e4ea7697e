/** Shipments on their way to the receiver, and its answers. Each is sent once. */
import { Slice } from "../../../commands/reply.js";
import type { PortableRun } from "../../../commands/script-runner.js";
import type { NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Transport } from "../../../ports/transport.js";
import { LATCH_MS } from "../../latches/latch-table.js";
import { encodeShipmentFrame } from "../../protocol/peer-frames.js";
import { refusalError } from "../../protocol/refusal.js";
import { type Answer, encodeRequest, packCargo } from "./frames.js";
import type { Shipment } from "./packing.js";

export interface ShipmentCallsParts {
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "send" | "isUp">;
}

/** Numbers shipments, of which it has one under way at most. */
export interface Session {
  readonly name: string;
  sequence: number;
}

type Outcome = Pick<Answer, "reply" | "hasRival">;

interface Call {
  readonly to: NodeId;
  readonly sequence: number;
  readonly end: (outcome: Outcome | undefined) => void;
}

const CALLS_MAX = 256;
/** A receiver that hangs holds the others up for as long as one that has a latch, unless this is stretched. */
const ANSWER_MS_MAX = LATCH_MS;
/** Beyond so many, all are sent anew. */
const SENT_SCRIPTS_MAX = 1_024;

export class ShipmentCalls {
  readonly #parts: ShipmentCallsParts;
  /** By session. */
  readonly #calls = new Map<string, Call>();
  /** The names of those that each receiver is taken to have, until a shipment to it fails. */
  readonly #sentScripts = new Map<NodeId, Set<string>>();
  #isClosed = false;

  constructor(parts: ShipmentCallsParts) {
    this.#parts = parts;
  }

  mayAsk(node: NodeId): boolean {
    return !this.#isClosed && this.#calls.size < CALLS_MAX && this.#parts.transport.isUp(node);
  }

  /** Undefined when no answer has come in time, or the connection has ended. */
  ask(to: NodeId, session: Session, shipment: Shipment): Promise<Outcome | undefined> {
    const { clock, transport } = this.#parts;
    const { name, sequence } = session;
    return new Promise((resolve) => {
      const end = (outcome: Outcome | undefined): void => {
        cancel();
        this.#calls.delete(name);
        if (!(outcome?.reply instanceof Slice)) this.#sentScripts.delete(to);
        resolve(outcome);
      };
      const cancel = clock.after(shipment.stretch * ANSWER_MS_MAX, () => end(undefined));
      this.#calls.set(name, { to, sequence, end });
      if (!transport.send(to, this.#frameOf(to, session, shipment)))
        end({ reply: refusalError("overloaded"), hasRival: false });
    });
  }

  #frameOf(to: NodeId, { name, sequence }: Session, shipment: Shipment): readonly Uint8Array[] {
    const { route, commands, connections, keys } = shipment;
    const body = encodeRequest({
      session: name,
      sequence,
      keyspace: route.keyspace.id,
      commandCount: commands.length,
      connections,
      scripts: this.#takeUnsentScripts(to, shipment),
      args: packCargo(shipment, keys),
    });
    return encodeShipmentFrame(body);
  }

  #takeUnsentScripts(to: NodeId, { runs }: Shipment): PortableRun[] {
    let sent = this.#sentScripts.get(to);
    if (sent === undefined || sent.size > SENT_SCRIPTS_MAX) this.#sentScripts.set(to, (sent = new Set()));
    const unsent: PortableRun[] = [];
    for (const run of runs.values()) {
      if (!sent.has(run.name)) unsent.push(run);
      sent.add(run.name);
    }
    return unsent;
  }

  onAnswer(from: NodeId, answer: Answer): void {
    const call = this.#calls.get(answer.session);
    if (call?.to === from && call.sequence === answer.sequence) call.end(answer);
  }

  /** The node stops, and waits for no answer. */
  close(): void {
    this.#isClosed = true;
    for (const { end } of this.#calls.values()) end(undefined);
  }

  onDown(peer: NodeId): void {
    this.#sentScripts.delete(peer);
    for (const { to, end } of this.#calls.values()) if (to === peer) end(undefined);
  }
}
