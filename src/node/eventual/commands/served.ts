/**
 * What other nodes ask of this node's replicas, for commands that were sent to them. It is checked before it is carried
 * out: the other node has done so already, so a refusal means that one of the two is wrong.
 */

import type { ByteReader } from "../../../codec/byte-reader.js";
import { checkPassedOn } from "../../../commands/check.js";
import { eventualRefusal } from "../../../commands/eventual.js";
import { commonPartition } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { runCommand } from "../../../commands/run.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { type Bytes, KEY_BYTES_MAX } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, type NodeId, partitionOf } from "../../../core/ids.js";
import { BatchReader, checkBatch } from "../../../eventual/batch.js";
import { slotOfBytes } from "../../../sharding/slots.js";
import type { Route } from "../../cluster/router.js";
import { encodeEventualFrame } from "../../protocol/peer-frames.js";
import { checkKeysInside } from "../../requests/dispatch/admission.js";
import type { CommandReplica, EventualHost } from "../parts.js";
import { ANSWER_BYTES_MAX, answerTooLarge, storedRecords } from "./answer-size.js";
import {
  answerTo,
  BUSY,
  DONE,
  encodeRan,
  FETCH,
  FETCH_IN_VIEW,
  FETCHED,
  MOVED,
  NOT_HERE,
  RAN,
  REPAIR,
  type Refused,
  RUN,
  RUN_SEVERAL,
  readKeys,
  readKind,
  readRun,
  readRunOfSeveral,
  TOO_LARGE,
} from "./frames.js";
import type { PartitionCommands } from "./partition-commands.js";
import type { PeerRequests } from "./peer-requests.js";
import { RUN_VALUE_BYTES_MAX } from "./run-on-replica.js";
import { UnsentReplies } from "./unsent-replies.js";

type Here = Pick<PartitionCommands, "runTogetherHere" | "writeHere">;

export class ServedRequests {
  readonly #host: EventualHost;
  readonly #requests: PeerRequests;
  readonly #here: Here;
  readonly #unsent: UnsentReplies;

  constructor(host: EventualHost, requests: PeerRequests, here: Here) {
    this.#host = host;
    this.#requests = requests;
    this.#here = here;
    this.#unsent = new UnsentReplies(host);
  }

  /** Throws `MinikeyError` for what cannot be meant. */
  onFrame(from: NodeId, group: GroupId, body: Bytes): void {
    const { kind, reader } = readKind(body);
    switch (kind) {
      case RUN:
        this.#onRun(from, group, reader);
        break;
      case RUN_SEVERAL:
        this.#onRunOfSeveral(from, group, reader);
        break;
      case FETCH:
        this.#onFetch(from, group, reader.u48(), 0, reader);
        break;
      case FETCH_IN_VIEW:
        this.#onFetch(from, group, reader.u48(), reader.u32(), reader);
        break;
      case RAN:
      case FETCHED:
        this.#requests.onAnswer(from, group, kind, reader);
        break;
      case REPAIR:
        this.#onRepair(group, reader);
        break;
      default:
        throw reader.error(`unknown kind ${kind}`, 0);
    }
  }

  #onRun(from: NodeId, group: GroupId, reader: ByteReader): void {
    const { request, level, leftMs, opcode, args } = readRun(reader);
    const route = this.#host.routeOf(group);
    const replica = this.#completeReplica(group);
    if (route === undefined || replica === undefined) {
      this.#send(from, group, encodeRan(request, null, this.#whyNotHere(group)));
      return;
    }
    const spec = COMMANDS.byOpcode(opcode);
    checkRun(spec, opcode, args, group, route);
    if (spec.access === "read") {
      const reply = runCommand(spec, replica.viewAt(this.#host.nowMs()), args);
      const answer = valueBytesOf(reply) > ANSWER_BYTES_MAX ? answerTooLarge() : reply;
      const isSent =
        this.#hasRoom(from, valueBytesOf(answer)) &&
        this.#send(from, group, encodeRan(request, answer, DONE));
      if (!isSent) this.#send(from, group, encodeRan(request, null, BUSY));
      return;
    }
    const terms = { level, deadlineMs: this.#host.clock.monotonicMs() + leftMs, waitsForRoom: false };
    this.#here.writeHere(group, spec, args, terms, (reply) => {
      const isBusy = reply instanceof MinikeyError && reply.code === "OVERLOADED";
      this.#answerWrite(from, group, encodeRan(request, reply, isBusy ? BUSY : DONE));
    });
  }

  #onRunOfSeveral(from: NodeId, group: GroupId, reader: ByteReader): void {
    const { request, commands } = readRunOfSeveral(reader);
    const route = this.#host.routeOf(group);
    const answer = (reply: Reply, outcome: typeof DONE | Refused) =>
      this.#answerWrite(from, group, encodeRan(request, reply, outcome));
    if (route === undefined || this.#completeReplica(group) === undefined) {
      answer(null, this.#whyNotHere(group));
      return;
    }
    const checked = commands.map(({ opcode, args }) => {
      const spec = COMMANDS.byOpcode(opcode);
      checkRun(spec, opcode, args, group, route);
      if (spec.keys.first !== 1) throw unusable(`${spec.name} does not begin with its key`);
      return { spec, args };
    });
    if (this.#hasRoom(from, RUN_VALUE_BYTES_MAX))
      this.#here.runTogetherHere(checked, group, (replies) => answer(replies, DONE));
    else answer([], DONE);
  }

  #onFetch(from: NodeId, group: GroupId, request: number, view: number, reader: ByteReader): void {
    const keys = readKeys(reader, KEY_BYTES_MAX);
    const replica = this.#completeReplica(group);
    const refuse = (outcome: Refused) => {
      this.#send(from, group, answerTo(FETCHED, request, outcome).toBytes());
    };
    if (replica === undefined || view !== this.#host.viewOf(group)) {
      refuse(replica === undefined ? this.#whyNotHere(group) : MOVED);
      return;
    }
    const stored = storedRecords(replica, keys);
    if (stored === undefined) {
      refuse(TOO_LARGE);
      return;
    }
    if (!this.#hasRoom(from, stored.sizeBytes)) {
      refuse(BUSY);
      return;
    }
    const writer = answerTo(FETCHED, request, DONE, stored.sizeBytes);
    for (const record of stored.records) {
      if (record === undefined) writer.varint(0);
      else writer.blob(record.bytes, record.start, record.end);
    }
    this.#send(from, group, writer.bytes.subarray(0, writer.length));
  }

  #onRepair(group: GroupId, reader: ByteReader): void {
    const batch = reader.raw(reader.remaining);
    const route = this.#host.routeOf(group);
    const replica = this.#host.replica(group);
    if (route === undefined || replica === undefined) return;
    checkRepair(batch, group, route);
    replica.repair(batch);
  }

  /** Whoever asks a node that is not to be asked goes by an earlier map, or by one that this node does not know yet. */
  #whyNotHere(group: GroupId): Refused {
    const { self } = this.#host;
    const isMoved = this.#host.viewOf(group) !== 0 && !this.#host.holdersOf(group).includes(self);
    const isSplit =
      this.#host.successorsOf(group).length > 0 || this.#host.replica(group)?.isFilling === true;
    return isMoved || isSplit ? MOVED : NOT_HERE;
  }

  #completeReplica(group: GroupId): CommandReplica | undefined {
    const replica = this.#host.replica(group);
    return replica?.isComplete === true ? replica : undefined;
  }

  /** False while long answers are on their way: whoever asked is told so, may ask another, and will ask again. */
  #hasRoom(to: NodeId, valueBytes: number): boolean {
    return this.#host.transport.hasRoom(to, valueBytes);
  }

  #answerWrite(to: NodeId, group: GroupId, body: Bytes): void {
    this.#unsent.send(to, encodeEventualFrame("request", group, body));
  }

  /** False when it cannot be sent: whoever waits for it has a time for that. */
  #send(to: NodeId, group: GroupId, body: Bytes): boolean {
    return this.#host.transport.send(to, encodeEventualFrame("request", group, body));
  }
}

/** Throws unless the records are of this partition, and nothing else is said. */
function checkRepair(batch: Bytes, group: GroupId, route: Route): void {
  checkBatch(batch);
  const records = new BatchReader(batch);
  if (records.advances > 0) throw unusable("a repair that says what else there is");
  while (records.next()) {
    const slot = slotOfBytes(batch, records.keyStart, records.keyEnd);
    if (route.partitionOf(slot) !== partitionOf(group)) throw unusable("a record of another partition");
  }
}

/** Throws unless the command is one that a replica of the partition can be asked for. */
function checkRun(
  spec: CommandSpec | undefined,
  opcode: number,
  args: Args,
  group: GroupId,
  route: Route,
): asserts spec is CommandSpec {
  if (spec?.run === undefined) throw unusable(`no command has the number ${opcode}`);
  const isKeyless = spec.keys.first === 0;
  if (isKeyless && spec.access !== "read") throw unusable(`${spec.name} is no command of one partition`);
  checkPassedOn(spec, args);
  const refusal = eventualRefusal(spec, args, route.keyspace.name);
  if (refusal !== undefined) throw unusable(refusal.message);
  if (isKeyless) return;
  if (commonPartition(spec, args, route.partitionOf) !== partitionOf(group)) {
    throw unusable(`keys of ${spec.name} lie in another partition`);
  }
  checkKeysInside(spec, args, route.partitionOf);
}

const unusable = (problem: string): MinikeyError =>
  new MinikeyError("PROTOCOL", `a peer passed on what cannot be carried out: ${problem}`);
