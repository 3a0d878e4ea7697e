/** `minikey node list|drain|remove`, by the command `NODE` of any node. */
import { setTimeout as delay } from "node:timers/promises";
import Table from "cli-table3";
import { requestOf } from "../../client/request.js";
import { expectArray, type PlainReply, toPlain } from "../../client/values.js";
import type { Channel } from "../../client/wire.js";
import { type EndpointFlags, readEndpoints } from "../endpoints.js";
import { ExitError } from "../failure.js";
import { onStopSignals } from "../stop-signals.js";

export interface NodeFlags extends EndpointFlags {
  readonly json?: boolean;
}

export interface DrainFlags extends NodeFlags {
  readonly cancel?: boolean;
  readonly force?: boolean;
}

export interface RemoveFlags extends NodeFlags {
  readonly force?: boolean;
}

/** The vote of a member may have to go to another first. */
const TIMEOUT_MS = 30_000;
const LOOK_AGAIN_MS = 500;
/** Without any progress. */
const TELL_AFTER_MS = 30_000;

const note = (line: string): void => void process.stderr.write(`${line}\n`);

export async function listNodes(flags: NodeFlags): Promise<void> {
  const nodes = await withChannel(flags, readNodes);
  if (flags.json === true) {
    process.stdout.write(`${JSON.stringify(nodes)}\n`);
    return;
  }
  const table = new Table({
    head: ["node", "state", "zone", "replicas", "RESP", "HTTP", "peers"],
    style: { head: [], border: [] },
  });
  for (const { id, state, draining, zone, replicas, ...addresses } of nodes) {
    table.push([
      id,
      draining ? `${state}, draining` : state,
      zone,
      replicas,
      ...[addresses.respAddress, addresses.httpAddress, addresses.peerAddress],
    ]);
  }
  process.stdout.write(`${table.toString()}\n`);
}

/** Ends when the node holds nothing any more. */
export async function drainNode(id: string, flags: DrainFlags): Promise<void> {
  if (flags.cancel === true && flags.force === true) throw new ExitError("--cancel takes no --force", 2);
  const words = [...(flags.cancel === true ? ["CANCEL"] : []), ...(flags.force === true ? ["FORCE"] : [])];
  await withChannel(flags, async (channel) => {
    await requestOf(channel, ["NODE", "DRAIN", id, ...words]);
    if (flags.cancel !== true) await untilEmpty(channel, id);
  });
  const result = flags.cancel === true ? `${id} takes part again` : `${id} holds nothing any more`;
  process.stdout.write(flags.json === true ? `${JSON.stringify({ id })}\n` : `${result}\n`);
  if (flags.cancel !== true) note(`\`minikey node remove ${id}\` ends its membership`);
}

export async function removeNode(id: string, flags: RemoveFlags): Promise<void> {
  const words = flags.force === true ? ["FORCE"] : [];
  await withChannel(flags, (channel) => requestOf(channel, ["NODE", "REMOVE", id, ...words]));
  process.stdout.write(flags.json === true ? `${JSON.stringify({ id })}\n` : `removed ${id}\n`);
}

interface NodeRow {
  readonly id: string;
  readonly state: string;
  readonly draining: boolean;
  /** Empty for none. */
  readonly zone: string;
  readonly replicas: number;
  readonly peerAddress: string;
  readonly respAddress: string;
  readonly httpAddress: string;
}

async function readNodes(channel: Channel): Promise<NodeRow[]> {
  return expectArray(await requestOf(channel, ["NODE", "LIST"])).map((reply) => {
    const fields = toPlain(reply) as Map<string, PlainReply>;
    const text = (name: string): string => fields.get(name) as string;
    return {
      id: text("id"),
      state: text("state"),
      draining: fields.get("draining") === 1,
      // Earlier versions have none.
      zone: (fields.get("zone") ?? "") as string,
      replicas: Number(fields.get("replicas")),
      peerAddress: text("peer-address"),
      respAddress: text("resp-address"),
      httpAddress: text("http-address"),
    };
  });
}

async function untilEmpty(channel: Channel, id: string): Promise<void> {
  const stopListening = onStopSignals({
    signals: ["SIGINT", "SIGTERM"],
    stop: () => leave(id),
    stopAtOnce: () => leave(id),
  });
  let shown: number | undefined;
  let shownMs = performance.now();
  let wasDraining = false;
  for (;;) {
    const node = (await readNodes(channel)).find((one) => one.id === id);
    // The node that was asked may follow the map a moment later.
    if (node === undefined || (node.draining && node.replicas === 0)) break;
    if (wasDraining && !node.draining)
      throw new ExitError(`${id} is no longer being drained: that was cancelled`);
    wasDraining = node.draining;
    const nowMs = performance.now();
    if (node.replicas !== shown) {
      note(`${id}: ${node.replicas} ${node.replicas === 1 ? "replica" : "replicas"} to move`);
      shown = node.replicas;
      shownMs = nowMs;
    } else if (nowMs - shownMs >= TELL_AFTER_MS) {
      note(`${id}: none has moved for a while; \`minikey status\` shows what holds them up`);
      shownMs = nowMs;
    }
    await delay(LOOK_AGAIN_MS);
  }
  stopListening();
}

function leave(id: string): never {
  note(
    `\n${id} goes on being drained; \`minikey node drain ${id}\` shows how far it is, and --cancel stops it`,
  );
  process.exit(130);
}

export async function withChannel<T>(flags: NodeFlags, use: (channel: Channel) => Promise<T>): Promise<T> {
  const channel = await (await readEndpoints(flags)).openReady({
    timeoutMs: TIMEOUT_MS,
    stallMs: TIMEOUT_MS,
  });
  try {
    return await use(channel);
  } finally {
    await channel.close();
  }
}
