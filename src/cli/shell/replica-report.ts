/**
 * What each replica of a key has, for the shell's `-v`: one line a replica.
 *
 *     > PUT mykey myvalue        > GET mykey
 *     [n1] OK                    [n1] VALUE myvalue
 *     [n2] OK                    [n2] VALUE myvalue
 *     [n3] DOWN                  [n3] DOWN
 *
 * Each replica is read on a connection of its own at level `stale`, so what it says is what it has itself. A
 * replica of a strong keyspace may lag behind its leader for a moment; it is given a second to show a write.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { FailoverChannel } from "../../client/failover-channel.js";
import { requestOf } from "../../client/request.js";
import { expectArray, expectBytes, expectNumber, expectText } from "../../client/values.js";
import type { Argument, Channel, WireReply } from "../../client/wire.js";
import { holdsCollection } from "../../commands/collections/collection-types.js";
import { asBytes } from "../../core/bytes.js";
import { type ErrorCode, MinikeyError } from "../../core/errors.js";
import { isCollection, type ValueType } from "../../core/value-types.js";
import { printDocument } from "../../document/record-printer.js";
import { slotOfBytes } from "../../sharding/slots.js";
import type { Endpoints } from "../endpoints.js";
import { findPartitions, type Holder } from "../partitions.js";
import { formatHuman, formatJson } from "./format.js";

const REPLICA_WAIT_MS = 1_000;
const POLL_EVERY_MS = 20;

/** What one replica has, or says. */
export interface ReplicaState {
  readonly node: string;
  readonly state: "ok" | "behind" | "down" | "missing" | "error";
  /** For people, behind the node's name. */
  readonly text: string;
  /** JSON text of the answer to a read, or of an error. */
  readonly json?: string;
}

export class ReplicaReport {
  readonly #endpoints: Endpoints;
  readonly #keyspace: string | number | undefined;
  readonly #channels = new Map<string, FailoverChannel>();

  constructor(endpoints: Endpoints, keyspace: string | number | undefined) {
    this.#endpoints = endpoints;
    this.#keyspace = keyspace;
  }

  /** After a write of `key` that was answered: which replicas show it. */
  async afterWrite(channel: Channel, key: Buffer): Promise<readonly ReplicaState[]> {
    const wanted = await askVersion((args) => requestOf(channel, args).catch(asReply), key);
    if (wanted instanceof MinikeyError) throw wanted;
    const replicas = await findReplicas(channel, key);
    return Promise.all(replicas.map(async (replica) => await this.#awaitVersion(replica, key, wanted)));
  }

  /** The answer of each replica of `key` to a read. */
  async ofRead(channel: Channel, key: Buffer, args: readonly Argument[]): Promise<readonly ReplicaState[]> {
    const replicas = await findReplicas(channel, key);
    const isGet = String(args[0]).toUpperCase() === "GET";
    return Promise.all(
      replicas.map(async (replica) => {
        const reply = await this.#ask(replica, isGet ? ["KV.GET", key] : args);
        return describeRead(replica.name, reply, isGet);
      }),
    );
  }

  async close(): Promise<void> {
    await Promise.all([...this.#channels.values()].map((channel) => channel.close()));
  }

  async #awaitVersion(replica: Holder, key: Buffer, wanted: number): Promise<ReplicaState> {
    const node = replica.name;
    const deadlineMs = performance.now() + REPLICA_WAIT_MS;
    for (;;) {
      const version = await askVersion((args) => this.#ask(replica, args), key);
      if (version instanceof MinikeyError) return describeError(node, version);
      if (wanted === 0 ? version === 0 : version >= wanted) return { node, state: "ok", text: "OK" };
      if (performance.now() >= deadlineMs) return { node, state: "behind", text: "BEHIND" };
      await sleep(POLL_EVERY_MS);
    }
  }

  /** One stale read; an error is a reply. */
  async #ask(replica: Holder, args: readonly Argument[]): Promise<WireReply> {
    let channel = this.#channels.get(replica.address);
    if (channel === undefined) {
      const keyspace = this.#keyspace === undefined ? {} : { keyspace: this.#keyspace };
      channel = this.#endpoints.open(
        { ...keyspace, timeoutMs: REPLICA_WAIT_MS, connectTimeoutMs: REPLICA_WAIT_MS },
        [replica.address],
      );
      this.#channels.set(replica.address, channel);
    }
    try {
      await channel.ready();
      return await requestOf(channel, args, { readLevel: "stale" });
    } catch (error) {
      return asReply(error);
    }
  }
}

function describeRead(node: string, reply: WireReply, isGet: boolean): ReplicaState {
  if (reply instanceof MinikeyError) return describeError(node, reply);
  if (reply === null) return { node, state: "missing", text: "NOT FOUND", json: "null" };
  if (!isGet) return { node, state: "ok", text: formatHuman(reply), json: formatJson(reply) };
  const [typeReply, , , value] = expectArray(reply);
  const type = expectText(typeReply) as ValueType;
  if (isCollection(type)) return describeError(node, holdsCollection(type));
  const buffer = expectBytes(value) ?? Buffer.alloc(0);
  const bytes = asBytes(buffer);
  return type === "json"
    ? {
        node,
        state: "ok",
        text: `VALUE ${printDocument(bytes, 0, bytes.length, "display")}`,
        json: bytes.utf8Slice(),
      }
    : { node, state: "ok", text: `VALUE ${bytes.utf8Slice()}`, json: formatJson(buffer) };
}

function describeError(node: string, error: MinikeyError): ReplicaState {
  return error.code === "CONNECTION_LOST"
    ? { node, state: "down", text: "DOWN" }
    : { node, state: "error", text: `(error) ${error.toRespText()}`, json: formatJson(error) };
}

function asReply(error: unknown): MinikeyError {
  if (error instanceof MinikeyError) return error;
  throw error;
}

/** Nodes of version 0.1.0 do not know `KV.ITEMS`, and a user may have no right to it. */
const ITEMS_REFUSALS: ReadonlySet<ErrorCode> = new Set(["UNKNOWN_COMMAND", "UNSUPPORTED", "NO_PERMISSION"]);

/** 0 when there is no such key. The value is not fetched, where the node can tell the version without it. */
async function askVersion(
  ask: (args: readonly Argument[]) => Promise<WireReply>,
  key: Buffer,
): Promise<number | MinikeyError> {
  let reply = await ask(["KV.ITEMS", key, 0, 1, "STRICT"]);
  if (reply instanceof MinikeyError && ITEMS_REFUSALS.has(reply.code)) reply = await ask(["KV.GET", key]);
  if (reply instanceof MinikeyError) return reply;
  return reply === null ? 0 : expectNumber(expectArray(reply)[1]);
}

/** The nodes that hold `key`, by name; none when the node asked does not know them in time. */
async function findReplicas(channel: Channel, key: Buffer): Promise<readonly Holder[]> {
  const slot = slotOfBytes(asBytes(key), 0, key.length);
  const deadlineMs = performance.now() + REPLICA_WAIT_MS;
  for (;;) {
    const rows = await findPartitions(channel);
    const row = rows.find(({ first, last }) => first <= slot && slot <= last);
    if (row !== undefined) return row.holders.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    // A cluster that has just started, or is electing a leader.
    if (performance.now() >= deadlineMs) return [];
    await sleep(POLL_EVERY_MS);
  }
}
