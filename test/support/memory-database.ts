/**
 * A `Database` without Raft, disk or peers, for tests of the commands and servers above it. Everything that is
 * product code in a real node is the product's here too: the table, the checks, the encoding of writes, the split
 * over partitions, plans and fan-outs. Only the partitions are maps.
 */

import { ByteWriter } from "../../src/codec/byte-writer.js";
import { checkCommand, DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { decodeCommand, encodeCommand } from "../../src/commands/encoding.js";
import { fanOut } from "../../src/commands/listing/fan-out.js";
import { ScanCursors } from "../../src/commands/listing/scan-cursor.js";
import { lookIn, lookupsOf, resolveAll } from "../../src/commands/look.js";
import { commonPartition, planQuery, splitByPartition } from "../../src/commands/plan.js";
import type { Reply } from "../../src/commands/reply.js";
import { runCommand } from "../../src/commands/run.js";
import { COMMANDS } from "../../src/commands/table.js";
import { Draft } from "../../src/commands/transactions/draft.js";
import { StagedView } from "../../src/commands/transactions/staged-view.js";
import { Args, type CommandSpec } from "../../src/commands/types.js";
import { allocOwnBytes, type Bytes, EMPTY_BYTES, type Key } from "../../src/core/bytes.js";
import { MinikeyError } from "../../src/core/errors.js";
import { type KeyspaceId, keyspaceId, type NodeId, nodeId } from "../../src/core/ids.js";
import { PathList } from "../../src/document/path-list.js";
import { innerArgs } from "../../src/node/partition/node-commands.js";
import type { BackupControl } from "../../src/node/protocol/backup-control.js";
import type {
  ClusterStatus,
  Database,
  ExpiryInfo,
  KeyspaceInfo,
  NodeMeasures,
  PartitionInfo,
  RecoveryControl,
  ReplicationInfo,
  ReplySink,
  RequestContext,
} from "../../src/node/protocol/database.js";
import { PubSub } from "../../src/node/pubsub/pubsub.js";
import { carriedOutAs } from "../../src/node/requests/dispatch/admission.js";
import { silentLogger } from "../../src/platform/logger.js";
import { noTransport } from "../../src/platform/no-transport.js";
import { systemRandom } from "../../src/platform/random.js";
import type { Clock } from "../../src/ports/clock.js";
import { SLOT_COUNT, slotOfKey } from "../../src/sharding/slots.js";
import { MemoryDocument, MemoryNotifications } from "./memory-document.js";
import { MemoryView } from "./memory-view.js";
import { MemoryWaits } from "./memory-waits.js";
import { UnpausedScripts } from "./unpaused-scripts.js";

const LOG_PIECE_BYTES = 256 * 1024;

export interface MemoryDatabaseOptions {
  readonly clock: Clock;
  readonly partitions?: number;
  readonly valueBytesMax?: number;
  /** When a reply is given: at once, unless this keeps `reply` for later. */
  readonly defer?: (reply: () => void) => void;
}

export class MemoryDatabase implements Database {
  readonly users = new MemoryDocument();
  readonly notifications = new MemoryNotifications();
  readonly scripts = new UnpausedScripts({ seed: 1, nowMs: () => performance.now() });
  readonly waits = new MemoryWaits((key, keyspace) => {
    const views = this.#views.get(keyspace)!;
    return views[this.#partitionOf(slotOfKey(key))].get(key);
  });
  pendingRequests = 0;
  expiredKeys = 0;
  readonly compressionSavedBytes = 0;
  readonly shippedTransactions = 0;
  /** Of the nodes `n1`, `n2` … that `status` shows, the first being this one; they lead the partitions by turns, or come first in them. */
  respAddresses = [""];
  /** Of those, the places of nodes that have not been heard for long. */
  readonly gone = new Set<number>();
  /** What `status` shows of eventual keyspaces. */
  replication: readonly ReplicationInfo[] = [];
  readonly #clock: Clock;
  readonly #partitionCount: number;
  readonly #valueBytesMax: number;
  readonly #defer: ((reply: () => void) => void) | undefined;
  readonly #keyspaces: KeyspaceInfo[] = [];
  readonly #views = new Map<KeyspaceId, MemoryView[]>();
  readonly #cursors = new Map<KeyspaceId, ScanCursors>();
  readonly #partitionOf: (slot: number) => number;
  /** By session and number. */
  readonly #answered = new Map<string, Reply>();
  readonly #writer = new ByteWriter();
  #log: Bytes = EMPTY_BYTES;
  #logEnd = 0;
  readonly #decoded = new Args(EMPTY_BYTES);

  constructor({
    clock,
    partitions = 1,
    valueBytesMax = DEFAULT_VALUE_BYTES_MAX,
    defer,
  }: MemoryDatabaseOptions) {
    this.#clock = clock;
    this.pubsub = new PubSub({
      clock,
      logger: silentLogger,
      random: systemRandom(),
      transport: noTransport(),
    });
    this.#partitionCount = partitions;
    this.#valueBytesMax = valueBytesMax;
    this.#defer = defer;
    this.#partitionOf = (slot) => Math.floor((slot * partitions) / SLOT_COUNT);
    for (const name of ["default", "k1", "k2", "k3"]) this.#addKeyspace(name, "strong", "disk");
  }

  /** Of the only node. */
  get respAddress(): string {
    return this.respAddresses[0];
  }

  set respAddress(address: string) {
    this.respAddresses = [address];
  }

  submit(args: Args, context: RequestContext, sink: ReplySink): void {
    const reply = this.execute(args, context.keyspace);
    this.waits.look();
    if (this.#defer === undefined) {
      sink.onReply(reply);
      return;
    }
    this.pendingRequests += 1;
    this.#defer(() => {
      this.pendingRequests -= 1;
      sink.onReply(reply);
    });
  }

  nowMs(): number {
    return this.#clock.wallMs();
  }

  measures(): NodeMeasures {
    return { replicas: [], metadata: undefined, keys: new Map(), elections: new Map() };
  }

  /** The reply to a command, at once. */
  execute(args: Args, keyspace = keyspaceId(0)): Reply {
    try {
      const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
      if (spec === undefined) throw new MinikeyError("UNKNOWN_COMMAND", `unknown command '${args.text(0)}'`);
      const checked = checkCommand(spec, args, {
        valueBytesMax: this.#valueBytesMax,
        nowMs: () => this.nowMs(),
      });
      if (spec.name === "ONCE") return this.#once(args, keyspace);
      const nowMs = this.nowMs();
      const views = this.#views.get(keyspace)!;
      for (const view of views) view.nowMs = nowMs;
      return this.#dispatch(carriedOutAs(spec, args, checked), checked, views, this.#cursors.get(keyspace)!);
    } catch (error) {
      if (error instanceof MinikeyError) return error;
      throw error;
    }
  }

  /** Replies are remembered for good. */
  #once(args: Args, keyspace: KeyspaceId): Reply {
    const id = `${args.key(1)} ${args.key(2)}`;
    const remembered = this.#answered.get(id);
    if (remembered !== undefined) return remembered;
    const reply = this.execute(innerArgs(args), keyspace);
    this.#answered.set(id, reply);
    return reply;
  }

  view(partition = 0, keyspace = keyspaceId(0)): MemoryView {
    return this.#views.get(keyspace)![partition];
  }

  #dispatch(spec: CommandSpec, args: Args, views: readonly MemoryView[], cursors: ScanCursors): Reply {
    if (spec.routing === "all") return this.#runFanOut(spec, args, views, cursors);
    if (spec.routing === "all-sum") return sum(views.map((view) => runCommand(spec, view, args)));
    if (spec.routing === "query") return this.#runQuery(spec, args, views);
    const partition = spec.isStaged ? -1 : commonPartition(spec, args, this.#partitionOf);
    if (partition !== -1) return this.#run(spec, views[partition], args);
    if (spec.routing === "transaction") return this.#runTransaction(spec, args, views);
    const shares = splitByPartition(spec, args, this.#partitionOf);
    const replies = shares.map((share) => this.#run(spec, views[share.partition], share.args));
    if (spec.routing === "sum") return sum(replies);
    const gathered: Reply[] = [];
    for (const [i, { positions }] of shares.entries()) {
      const reply = replies[i] as readonly Reply[];
      for (const [j, position] of positions.entries()) gathered[position] = reply[j];
    }
    return gathered;
  }

  /** A write goes through its log form, in memory that values may keep. */
  #run(spec: CommandSpec, view: MemoryView, args: Args): Reply {
    if (spec.access !== "write") return runCommand(spec, view, args);
    this.#writer.clear();
    encodeCommand(this.#writer, spec.opcode, args);
    const start = this.#appendToLog(this.#writer);
    const opcode = decodeCommand(this.#log, start, this.#logEnd, this.#decoded);
    return runCommand(COMMANDS.byOpcode(opcode)!, view, this.#decoded);
  }

  /** Copies an entry into memory that is never written again; returns where it starts. */
  #appendToLog(entry: ByteWriter): number {
    if (this.#logEnd + entry.length > this.#log.length) {
      this.#log = allocOwnBytes(Math.max(LOG_PIECE_BYTES, entry.length));
      this.#logEnd = 0;
    }
    const start = this.#logEnd;
    entry.bytes.copy(this.#log, start, 0, entry.length);
    this.#logEnd += entry.length;
    return start;
  }

  #runTransaction(spec: CommandSpec, args: Args, views: readonly MemoryView[]): Reply {
    const viewOf = (key: Key): MemoryView => views[this.#partitionOf(slotOfKey(key))];
    const draft = new Draft({
      entry: (key) => viewOf(key).get(key),
      page: (key, page) => viewOf(key).pages.read(page),
    });
    const [{ nowMs, valueBytesMax }] = views;
    const staged = new StagedView({ nowMs, valueBytesMax, scripts: this.scripts }, draft);
    const reply = staged.run((view) => runCommand(spec, view, args));
    staged.apply();
    for (const key of staged.touchedKeys) draft.writesOf(key).forEach((write) => viewOf(key).make(write));
    return reply;
  }

  #runQuery(spec: CommandSpec, args: Args, views: readonly MemoryView[]): Reply {
    const list = new PathList();
    const plan = planQuery(spec, args, list);
    const paths = Array.from({ length: list.count }, (_, i) => list.candidatesAt(i));
    const looked = lookupsOf(paths).map((lookup) =>
      lookIn(views[this.#partitionOf(slotOfKey(lookup.key))].get(lookup.key), lookup),
    );
    return plan.answer(resolveAll(paths, looked), list);
  }

  #runFanOut(spec: CommandSpec, args: Args, views: readonly MemoryView[], cursors: ScanCursors): Reply {
    const context = { partitions: views.length, cursors, random: Math.random, isEventual: false };
    const dialogue = fanOut(spec, args, context);
    let step = dialogue.next([]);
    while (step.kind === "ask") {
      step = dialogue.next(
        step.questions.map((question) => {
          const piece = question.args;
          const pieceSpec = COMMANDS.lookup(piece.bytes, piece.start(0), piece.end(0))!;
          return this.#run(pieceSpec, views[question.partition], piece);
        }),
      );
    }
    return step.reply;
  }

  // --- The rest of a database ---

  readonly moves = () => undefined;
  readonly members = {
    drain: async (): Promise<void> => await hasNoMembers(),
    remove: async (): Promise<void> => await hasNoMembers(),
    holdFormats: async (): Promise<void> => await hasNoMembers(),
    rebalancePace: "gentle" as const,
    setRebalancePace: async (): Promise<void> => await hasNoMembers(),
    finishUpgrade: async (): Promise<void> => await hasNoMembers(),
  };

  readonly recovery: RecoveryControl = {
    plan: async (): Promise<never> => await hasNoMembers(),
    recover: async (): Promise<void> => await hasNoMembers(),
  };

  readonly pubsub: PubSub;
  readonly backups: BackupControl = {
    schedule: new MemoryDocument(),
    isKeeper: false,
    requireKnown: () => undefined,
    take: async (): Promise<never> => await hasNoMembers(),
    restore: async (): Promise<never> => await hasNoMembers(),
  };

  secretStatus(): undefined {
    return undefined;
  }

  async changeSecret(): Promise<void> {
    throw new MinikeyError("UNSUPPORTED", "this database has no secret");
  }

  status(): ClusterStatus {
    return {
      clusterId: "test",
      nodeId: nodeId("n1"),
      epoch: 1,
      version: "0.0.0",
      uptimeSeconds: 1,
      ready: true,
      loading: false,
      formats: { inUse: 1, known: 1, held: false, older: [] },
      members: this.respAddresses.map((respAddress, i) => ({
        id: nodeId(`n${i + 1}`),
        incarnation: 1,
        state: this.gone.has(i) ? "inactive" : "active",
        zone: "",
        peerAddress: "",
        respAddress,
        httpAddress: "",
        self: i === 0,
        draining: false,
        replicas: 1,
      })),
      keyspaces: this.#keyspaces,
      partitions: this.#keyspaces.flatMap((keyspace) => this.#partitionInfos(keyspace)),
      replication: this.replication,
    };
  }

  *sampleKeys(keyspace: KeyspaceId): ReturnType<Database["sampleKeys"]> {
    for (const view of this.#views.get(keyspace)!) {
      const keys = Array.from(view.keys({}), (key) => {
        const { start, end } = view.get(key)!;
        return { key, sizeBytes: key.length + end - start, standsFor: 1 };
      });
      yield { keys, total: keys.length };
    }
  }

  expiryInfo(keyspace: KeyspaceId): ExpiryInfo {
    const nowMs = this.#clock.wallMs();
    const times = this.#views.get(keyspace)!.flatMap((view) => view.timesToLive(nowMs));
    const sumMs = times.reduce((sum, timeMs) => sum + timeMs, 0);
    return { keys: times.length, averageTtlMs: times.length === 0 ? 0 : Math.round(sumMs / times.length) };
  }

  #partitionInfos({ id: keyspace, consistency }: KeyspaceInfo): PartitionInfo[] {
    const nodes = this.respAddresses.map((_, i) => nodeId(`n${i + 1}`));
    const firstSlotOf = (partition: number) => Math.ceil((partition * SLOT_COUNT) / this.#partitionCount);
    return Array.from({ length: this.#partitionCount }, (_, partition) => {
      const first = nodes[partition % nodes.length];
      const leader = consistency === "strong" ? first : undefined;
      const others = nodes.filter((node) => node !== first);
      const role = (node: NodeId) => (node === leader ? "leader" : "follower");
      return {
        keyspace,
        partition,
        slots: [[firstSlotOf(partition), firstSlotOf(partition + 1) - 1]],
        leader,
        leaving: [],
        replicas: [first, ...others].map((node) => ({
          node,
          role: consistency === "strong" ? role(node) : "replica",
          lag: 0,
        })),
      };
    });
  }

  keyspaceByName(name: string): KeyspaceInfo | undefined {
    return this.#keyspaces.find((keyspace) => keyspace.name === name);
  }

  keyspaceById(id: KeyspaceId): KeyspaceInfo | undefined {
    return this.#keyspaces.find((keyspace) => keyspace.id === id);
  }

  keyspaceByNumber(number: number): KeyspaceInfo | undefined {
    return this.#keyspaces.find((keyspace) => keyspace.number === number);
  }

  /** Takes as long as other replies do. */
  async createKeyspace({
    name,
    consistency,
    storage,
  }: Parameters<Database["createKeyspace"]>[0]): Promise<KeyspaceInfo> {
    const defer = this.#defer;
    if (defer !== undefined) await new Promise<void>((resolve) => defer(resolve));
    if (this.keyspaceByName(name) === undefined) return this.#addKeyspace(name, consistency, storage);
    throw new MinikeyError("KEYSPACE_EXISTS", `keyspace '${name}' exists`);
  }

  alterKeyspace(name: string, { replicas }: { readonly replicas: number }): Promise<void> {
    const index = this.#keyspaces.findIndex((keyspace) => keyspace.name === name);
    if (index === -1) {
      return Promise.reject(new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace '${name}'`));
    }
    this.#keyspaces[index] = { ...this.#keyspaces[index], replicas };
    return Promise.resolve();
  }

  catchUpWithMap(): Promise<void> {
    return Promise.resolve();
  }

  dropKeyspace(name: string): Promise<void> {
    const index = this.#keyspaces.findIndex((keyspace) => keyspace.name === name);
    if (index === -1) {
      return Promise.reject(new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace '${name}'`));
    }
    this.#views.delete(this.#keyspaces[index].id);
    this.#keyspaces.splice(index, 1);
    return Promise.resolve();
  }

  /** Begun, and never over. */
  splitKeyspace(name: string, partitions: number): Promise<void> {
    const index = this.#keyspaces.findIndex((keyspace) => keyspace.name === name);
    const keyspace = this.#keyspaces[index];
    if (partitions <= keyspace.partitions) {
      return Promise.reject(
        new MinikeyError("BAD_REQUEST", `'${name}' has ${keyspace.partitions} partitions`),
      );
    }
    this.#keyspaces[index] = { ...keyspace, splittingInto: partitions };
    return Promise.resolve();
  }

  cancelSplit(name: string): Promise<void> {
    const index = this.#keyspaces.findIndex((keyspace) => keyspace.name === name);
    const { splittingInto, ...keyspace } = this.#keyspaces[index];
    if (splittingInto === undefined) {
      return Promise.reject(new MinikeyError("BAD_REQUEST", `'${name}' is not being split`));
    }
    this.#keyspaces[index] = keyspace;
    return Promise.resolve();
  }

  #addKeyspace(
    name: string,
    consistency: KeyspaceInfo["consistency"],
    storage: KeyspaceInfo["storage"],
  ): KeyspaceInfo {
    const id = keyspaceId(this.#keyspaces.length === 0 ? 0 : this.#keyspaces.at(-1)!.id + 1);
    const partitions = this.#partitionCount;
    const info: KeyspaceInfo = { id, number: id, name, consistency, storage, replicas: 1, partitions };
    this.#keyspaces.push(info);
    this.#views.set(
      id,
      Array.from({ length: partitions }, () => new MemoryView(this.#valueBytesMax)),
    );
    this.#cursors.set(id, new ScanCursors());
    return info;
  }
}

function sum(replies: readonly Reply[]): Reply {
  let total = 0;
  for (const reply of replies) {
    if (typeof reply !== "number") return reply;
    total += reply;
  }
  return total;
}

async function hasNoMembers(): Promise<never> {
  throw await Promise.resolve(new MinikeyError("UNSUPPORTED", "this database has no other nodes"));
}
