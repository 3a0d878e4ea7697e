/**
 * `minikey secret --rotate`: gives a running cluster another secret. The file has the new one beside the old one until
 * all nodes have proved it: whenever this is interrupted, nodes can start with what is there, and it can be run again.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseAddress } from "../../client/address.js";
import { requestOf } from "../../client/request.js";
import { toPlain } from "../../client/values.js";
import type { Channel } from "../../client/wire.js";
import { MinikeyError } from "../../core/errors.js";
import { isThisMachine } from "../../server/own-addresses.js";
import { makeSecret, parseSecret } from "../../server/peer-security/cluster-secret.js";
import { sealSecret, secretIdOf } from "../../server/peer-security/next-secret.js";
import { type EndpointFlags, type Endpoints, readEndpoints } from "../endpoints.js";
import { ExitError, usageError } from "../failure.js";
import { openStore, type SecretStore } from "./secret-store.js";

export interface RotateFlags extends EndpointFlags {
  readonly clusterSecretFile?: string;
}

interface Status {
  readonly id: string | null;
  readonly isChanging: boolean;
  readonly missing: readonly string[];
}

const TIMEOUT_MS = 10_000;
const LOOK_AGAIN_MS = 100;
const TELL_AFTER_MS = 3_000;

const note = (line: string): void => void process.stderr.write(`${line}\n`);

export async function rotateSecret(flags: RotateFlags): Promise<void> {
  const endpoints = await readEndpoints(flags);
  requirePrivate(endpoints);
  const store = await openStore(flags.clusterSecretFile);
  try {
    await rotate(endpoints, store);
  } finally {
    await store.close();
  }
}

async function rotate(endpoints: Endpoints, store: SecretStore): Promise<void> {
  const channel = await endpoints.openReady({ timeoutMs: TIMEOUT_MS });
  try {
    const before = await readStatus(channel);
    if (before.isChanging) note("the secret is being changed already; waiting for the end of that");
    const secrets = before.isChanging ? store.secrets : await begin(channel, store, before);
    const { id } = await untilChanged(channel, before.id);
    const current = secrets.find((secret) => secretIdOf(secret) === id);
    if (current === undefined) {
      throw new ExitError(`the cluster has another secret now, and ${store.place} does not have it`);
    }
    await store.save([current]);
    note("all nodes have the new secret, and the old one is not accepted any more");
    note(`${store.place}: nodes on other machines need the same there before they lose a disk`);
  } finally {
    await channel.close();
  }
}

/** The new secret is sealed with the old one, which may be changed just because somebody else has it. */
function requirePrivate({ addresses, login }: Endpoints): void {
  const open = addresses.find((address) => !isThisMachine(parseAddress(address).host));
  if (open === undefined || (login.tls !== undefined && login.tls !== false)) return;
  throw usageError(
    `--rotate is not sent to ${open} in the clear: run it on the machine of a node, or with --tls`,
  );
}

/** Returns the secrets that the store has from now on. */
async function begin(
  channel: Channel,
  store: SecretStore,
  { id, missing }: Status,
): Promise<readonly Buffer[]> {
  if (id === null) {
    throw new ExitError(`not all nodes have the cluster's first secret yet: ${missing.join(", ")}`);
  }
  const present = store.secrets.find((secret) => secretIdOf(secret) === id);
  if (present === undefined) throw new ExitError(`${store.place} does not have the secret of this cluster`);
  const next = parseSecret(makeSecret()) as Buffer;
  await store.save([next, present]);
  try {
    await requestOf(channel, ["CLUSTER", "SECRET", sealSecret(present, next)]);
  } catch (error) {
    const isRefused = error instanceof MinikeyError && error.outcome === "not-applied";
    if (isRefused) await store.save([present]);
    throw error;
  }
  return [next, present];
}

/** A node may not have heard of the change yet. */
async function untilChanged(channel: Channel, before: string | null): Promise<Status> {
  let sinceMs = performance.now();
  for (;;) {
    const status = await readStatus(channel);
    if (!status.isChanging && status.id !== before) return status;
    if (status.missing.length > 0 && performance.now() - sinceMs >= TELL_AFTER_MS) {
      sinceMs = Number.POSITIVE_INFINITY;
      note(
        `waiting for ${status.missing.join(", ")}: the old secret stays until all nodes have the new one. ` +
          "Ctrl-C ends the waiting, not the change; run this again to wait on, or after its end for yet another secret",
      );
    }
    await delay(LOOK_AGAIN_MS);
  }
}

async function readStatus(channel: Channel): Promise<Status> {
  const reply = toPlain(await requestOf(channel, ["CLUSTER", "SECRET"]));
  if (!(reply instanceof Map))
    throw new ExitError("this cluster has no secret: its nodes were started without");
  return {
    id: reply.get("id") as string | null,
    isChanging: reply.get("changing") === 1,
    missing: reply.get("missing") as string[],
  };
}
