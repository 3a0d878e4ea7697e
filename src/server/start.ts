/**
 * Starts a whole node: the database, its RESP and its HTTP server. The only place that wires them together.
 */
import { hostname } from "node:os";
import { hostAndPort } from "../core/address.js";
import { nodeId } from "../core/ids.js";
import { systemClock } from "../platform/clock.js";
import { freePort } from "../platform/free-port.js";
import { openLogger } from "../platform/logger.js";
import { availableBytes } from "../platform/memory.js";
import { openFilesMax } from "../platform/open-files.js";
import { UNGREETED_MAX } from "../platform/tcp-transport.js";
import type { Logger } from "../ports/logger.js";
import type { ClusterAccess } from "./access/cluster-access.js";
import { readFirstPassword } from "./access/first-password.js";
import { accessTo } from "./access-to.js";
import { Advertised } from "./advertised.js";
import { ClientLimit, clientsPossible } from "./client-limit.js";
import { type NodeConfig, PEER_PORT } from "./config/node-config.js";
import { countMembers } from "./data-directory.js";
import { startHttpServer } from "./http/server.js";
import { LastAnswers } from "./last-answers.js";
import { Measures } from "./metrics/measures.js";
import { ServerStats } from "./metrics/server-stats.js";
import { openNode } from "./open-node.js";
import { isLoopback, listeningAddress } from "./own-addresses.js";
import { isSecured, readSecrets } from "./peer-security/configured-secrets.js";
import { type ProgramClients, programClients } from "./program-clients.js";
import { remoteClients } from "./remote-clients.js";
import type { Connections } from "./resp/connections.js";
import { startRespServer } from "./resp/server.js";
import { type ClientTls, openClientTls } from "./tls/client-tls.js";
import { VERSION } from "./version.js";

export interface RunningServer {
  /** The node's name. */
  readonly id: string;
  /** 0 for a server that is switched off. */
  readonly respPort: number;
  readonly httpPort: number;
  /** For the program that the node runs in, where there is one. */
  readonly program: ProgramClients | undefined;
  /** Clean: leadership handed over, everything answered and durable. */
  stop(): Promise<void>;
}

/** What a program sees to for a node in a thread of it. */
export interface HostProgram {
  readonly logger: Logger;
}

const REQUEST_TIMEOUT_MS = 2_500;
/**
 * A client on a socket may ask another node after the time above. The program's own have this node alone, and it looks for
 * the leader for as long as they wait, less what its answer needs.
 */
const PROGRAM_REQUEST_TIMEOUT_MS = 9_000;

/**
 * Resolves once the node is a member of its cluster. `onFatal` is called when it cannot go on: the process should
 * end. Rejects with `MinikeyError`: what `openNode` rejects with, and `PORT_IN_USE`.
 */
export async function startServer(
  given: NodeConfig,
  onFatal: (error: unknown) => void,
  host?: HostProgram,
): Promise<RunningServer> {
  const config = await withPeerPort(given);
  const logger = host?.logger ?? (await openLogger({ level: config.logLevel }));
  const tls = await openTls(config, logger);
  const advertised = new Advertised(config);
  const secrets = await readSecrets(config);
  const firstPassword = await readFirstPassword(config);
  const peerCount = Math.max(config.cluster?.length ?? 1, await countMembers(config.data)) - 1;
  const clientLimit = limitClients(config, peerCount, logger);
  const lastAnswers = new LastAnswers(systemClock(), onFatal);
  const { node, clock, storage, ...opened } = await openNode({
    id: config.id === undefined ? undefined : nodeId(config.id),
    dataDir: config.data,
    founders: config.cluster?.map(({ id, address }) => ({ id: nodeId(id), address })),
    join: config.join ?? [],
    listen: takesPeers(config, peerCount)
      ? { host: listeningAddress(config.host), port: config.peerPort ?? PEER_PORT }
      : undefined,
    advertise: advertised.peerAddress,
    zone: config.zone,
    replicas: config.replicas,
    partitions: config.partitions,
    valueBytesMax: config.maxValueSize,
    memoryBytesMax: config.memoryKeyspacesSize,
    readMode: config.readMode,
    requestTimeoutMs: host === undefined ? REQUEST_TIMEOUT_MS : PROGRAM_REQUEST_TIMEOUT_MS,
    suspectAfterMs: 1_000 * config.suspectAfter,
    inactiveAfterMs: 1_000 * config.inactiveAfter,
    replaceAfterMs: 1_000 * config.replaceAfter,
    leaders: config.leaders,
    compression: config.compression,
    version: VERSION,
    rebuild: config.rebuild,
    secrets,
    logger,
    onFatal: lastAnswers.onFatal,
    onRemoval: lastAnswers.onRemoval,
  });
  const access = accessTo({ database: node, clock, logger, firstPassword });
  if (!isLoopback(config.host)) warnWithoutPassword(access, logger);
  const limits = { valueBytesMax: config.maxValueSize };
  const measures = new Measures(clock, storage);
  const { requests, slowLog, latency, eventLoop } = measures;
  eventLoop.start();
  const shared = {
    access,
    clientLimit,
    host: listeningAddress(config.host),
    database: node,
    logger,
    clock,
    limits: { ...limits, memoryBytes: availableBytes() },
    measures,
    tls,
    remoteClients: remoteClients(access, config.plaintext ?? (tls === undefined ? "allow" : "refuse")),
  };
  const program =
    host === undefined
      ? undefined
      : programClients({
          access,
          host: "",
          database: node,
          logger,
          clock,
          limits,
          measures: { requests, slowLog, latency, resp: new ServerStats() },
        });
  const servers: { leave?(): Promise<void>; stop(): Promise<void> }[] =
    program === undefined ? [] : [program];
  const stopServers = async () => {
    access.stop();
    eventLoop.stop();
    await Promise.all(servers.map(async (server) => await server.stop()));
    tls?.stop();
  };
  const leave = async () => {
    // Clients are answered until they have left: so what they ask for meanwhile finds its leaders elsewhere.
    await node.handOver();
    await Promise.all(servers.map(async (server) => await server.leave?.()));
  };
  const stop = () => opened.stop(() => leave().then(stopServers));
  let respConnections: Connections | undefined;
  try {
    const respPort = await listen(config.respPort, async (port) => {
      const { clusterMasters, subscriberCounts } = config;
      const server = await startRespServer({ ...shared, port, clusterMasters, subscriberCounts });
      respConnections = server.connections;
      return server;
    });
    const httpPort = await listen(
      config.httpPort,
      async (port) =>
        await startHttpServer({
          ...shared,
          port,
          names: ownNames(config, advertised),
          origins: config.httpOrigin,
          respConnections,
        }),
    );
    tls?.watchFiles();
    node.announce(advertised.respAddress(respPort), advertised.httpAddress(httpPort));
    await opened.start();
    lastAnswers.onStarted();
    access.start(() => node.status().epoch > 0);
    return {
      id: node.status().nodeId,
      respPort,
      httpPort,
      program,
      stop,
    };
  } catch (error) {
    await opened.stop(stopServers);
    throw error;
  }

  async function listen(
    port: number | "off",
    start: (port: number) => Promise<{ port: number; leave(): Promise<void>; stop(): Promise<void> }>,
  ): Promise<number> {
    if (port === "off") return 0;
    const server = await start(port);
    servers.push({ leave: () => server.leave(), stop: lastAnswers.watch(server) });
    return server.port;
  }
}

/** Before anything else is opened, so that a mistake in its files changes nothing. */
async function openTls(
  { tlsCert, tlsKey, tlsCa }: NodeConfig,
  logger: Logger,
): Promise<ClientTls | undefined> {
  if (tlsCert === undefined || tlsKey === undefined) return undefined;
  const files = { cert: tlsCert, key: tlsKey, ca: tlsCa };
  return await openClientTls({ files, clock: systemClock(), logger });
}

/** Each time that the node has no password while other machines can reach it. */
function warnWithoutPassword(access: ClusterAccess, logger: Logger): void {
  let wasOpen = false;
  access.onChange(() => {
    const isOpen = access.areKnown && !access.needsPassword;
    if (isOpen && !wasOpen) {
      logger.warn("takes no clients from other machines, as the user 'default' has no password: give it one");
    }
    wasOpen = isOpen;
  });
}

function limitClients({ maxClients }: NodeConfig, peers: number, logger: Logger): ClientLimit {
  const filesMax = openFilesMax();
  const limit = new ClientLimit(maxClients, clientsPossible(filesMax, peers, UNGREETED_MAX));
  if (limit.max < maxClients) {
    const fields = { openFilesMax: filesMax, clientsMax: limit.max, wanted: maxClients };
    logger.warn("takes fewer clients, as the limit on open files (ulimit -n) is low", fields);
  }
  return limit;
}

/** Port 0 is any free one. Which, the other nodes are told before it is opened. */
async function withPeerPort(config: NodeConfig): Promise<NodeConfig> {
  if (config.peerPort !== 0) return config;
  return { ...config, peerPort: await freePort(listeningAddress(config.host)) };
}

/**
 * A node that is alone can grow into a cluster when others can reach it: when it has a secret, or when it is told its peer
 * port and only this machine can reach that.
 */
function takesPeers(config: NodeConfig, peerCount: number): boolean {
  const { host, join, peerPort } = config;
  return (
    peerCount > 0 || join !== undefined || isSecured(config) || (peerPort !== undefined && isLoopback(host))
  );
}

/** What the machine is called, and where the cluster and its clients are told to find this node. */
function ownNames(
  { respAdvertise, httpAdvertise, httpHost, id = "n1", cluster = [] }: NodeConfig,
  { peerAddress }: Advertised,
): string[] {
  const founder = cluster.find((one) => one.id === id)?.address;
  const addresses = [peerAddress, respAdvertise, httpAdvertise, founder];
  const hosts = addresses.map((address = "") => hostAndPort(address)[0]).filter((host) => host !== "");
  return [hostname(), ...hosts, ...httpHost];
}
