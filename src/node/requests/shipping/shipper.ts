/**
 * Sends transactions whose keys other nodes want too to one node, where they share a round with theirs (function shipping;
 * docs/adr/0059).
 *
 * A *shipment* is a chain of transactions, committed whole or not at all, together with its *receipt*: the reply to a numbered
 * write. When no answer comes, this node *withdraws* it. Either that finds the receipt, or the shipment will never be committed,
 * and its transactions are carried out here. So the receiver's death is a pause, and no error.
 */
import { type Reply, Slice } from "../../../commands/reply.js";
import type { Scripts } from "../../../commands/script-runner.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Random } from "../../../ports/random.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { ContendedKeys } from "../../latches/contended-keys.js";
import { forgottenSecondIn } from "../../partition/numbered-write.js";
import { type LogVersions, SHIPMENTS } from "../../replication/log-versions.js";
import { groupOfKey } from "../reads/local-reads.js";
import type { CommitPace } from "../transactions/commit-pace.js";
import type { QueuedTransaction } from "../transactions/queued-transaction.js";
import type { Delivery, Shipping } from "../transactions/shipping.js";
import { unknownOutcome } from "../transactions/transaction-commits.js";
import { decodeReceipt } from "./frames.js";
import { packChain, type Shipment } from "./packing.js";
import type { Session, ShipmentCalls } from "./shipment-calls.js";
import { ShippedKeys } from "./shipped-keys.js";
import { type Fate, type WithdrawalParts, withdraw } from "./withdrawal.js";

export interface ShipperParts extends WithdrawalParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Pick<Random, "id48">;
  readonly versions: Pick<LogVersions, "haveAllConfirmed">;
  readonly pace: CommitPace;
  readonly calls: Pick<ShipmentCalls, "mayAsk" | "ask">;
  readonly scripts?: Pick<Scripts, "describe" | "adopt"> | undefined;
  readonly leaderOf: (group: GroupId) => NodeId | undefined;
}

/** It takes about as long as so many: its way, the round before it, and its own. */
const COMMITS_A_SHIPMENT = 3;

export class Shipper implements Shipping {
  /** Transactions that another node has carried out for this one. */
  deliveredCount = 0;
  readonly #parts: ShipperParts;
  readonly #shippedKeys: ShippedKeys;
  /** Of shipments that were declined lately: the next would fare no better. */
  readonly #declinedKeys: ContendedKeys;
  /** Their last shipment is settled. */
  readonly #idle: Session[] = [];
  #secondMin = 0;

  constructor(parts: ShipperParts) {
    this.#parts = parts;
    this.#shippedKeys = new ShippedKeys(parts.clock, parts.requests);
    this.#declinedKeys = new ContendedKeys(parts.clock);
  }

  ship(chain: readonly QueuedTransaction[]): Promise<Delivery> | undefined {
    const { requests, scripts, pace } = this.#parts;
    const route = requests.currentRoute(chain[0].transaction.route);
    const to = this.#receiverFor(route);
    if (to === undefined) return undefined;
    const shipment = packChain(chain, route, requests, scripts, pace.stretch);
    if (shipment === undefined || this.#declinedKeys.hasAny(shipment.keys)) return undefined;
    // Else it could not be withdrawn, and its outcome would be unknown.
    return requests.isServed(groupOfKey(shipment.keys[0], route)) ? this.#deliver(to, shipment) : undefined;
  }

  /** All nodes come to the same one, and a home leads all partitions. */
  #receiverFor({ keyspace }: Route): NodeId | undefined {
    const { self, leaderOf, calls, versions } = this.#parts;
    const leader = leaderOf(groupIn(keyspace, 0));
    if (leader === undefined || leader === self) return undefined;
    return calls.mayAsk(leader) && versions.haveAllConfirmed(SHIPMENTS) ? leader : undefined;
  }

  async #deliver(to: NodeId, shipment: Shipment): Promise<Delivery> {
    const session = this.#idle.pop() ?? this.#openSession();
    session.sequence += 1;
    const sentMs = this.#parts.clock.monotonicMs();
    const answer = await this.#parts.calls.ask(to, session, shipment);
    if (answer !== undefined)
      this.#parts.pace.note((this.#parts.clock.monotonicMs() - sentMs) / COMMITS_A_SHIPMENT);
    const told = answer === undefined ? "unknown" : fateBy(answer.reply);
    const fate = told === "unknown" ? await withdraw(this.#parts, session, shipment, sentMs) : told;
    if (fate === "unknown") return inDoubt(shipment);
    if (isSessionForgotten(answer?.reply)) this.#onForgotten(answer.reply);
    else this.#idle.push(session);
    if (fate !== "declined") return this.#accept(fate, shipment, answer?.hasRival === true);
    this.#declinedKeys.add(shipment.keys);
    return "declined";
  }

  /** The other sessions are about as old. The partition names the second that a new one must be later than. */
  #onForgotten(refusal: MinikeyError): void {
    this.#secondMin = Math.max(this.#secondMin, forgottenSecondIn(refusal) + 1);
    this.#idle.length = 0;
  }

  #openSession(): Session {
    const { self, requests, random } = this.#parts;
    const second = Math.max(this.#secondMin, Math.floor(requests.nowMs() / 1_000));
    return { name: `${second}_${self}_${random.id48().toString(36)}`, sequence: 0 };
  }

  #accept(encoded: Slice, shipment: Shipment, hasRival: boolean): Delivery {
    const receipt = decodeReceipt(encoded);
    if (receipt?.replies.length !== shipment.commands.length) return inDoubt(shipment);
    for (const number of shipment.runs.keys()) {
      const own = receipt.publications.filter(({ run }) => run === number);
      this.#parts.scripts?.adopt(number, own);
    }
    this.deliveredCount += receipt.replies.length;
    this.#shippedKeys.add(receipt.keys, shipment.route);
    return { replies: receipt.replies, hasRival };
  }
}

const inDoubt = ({ commands }: Shipment): Delivery => ({
  replies: commands.map(unknownOutcome),
  hasRival: false,
});

const isSessionForgotten = (reply: Reply | undefined): reply is MinikeyError =>
  reply instanceof MinikeyError && reply.code === "SESSION_FORGOTTEN";

/** Of the receiver's reply. A shipment is sent once: one that is refused for its session had no earlier attempt. */
function fateBy(reply: Reply): Fate {
  if (reply instanceof Slice) return reply;
  const isInDoubt =
    reply instanceof MinikeyError && reply.outcome === "unknown" && !isSessionForgotten(reply);
  return isInDoubt ? "unknown" : "declined";
}
