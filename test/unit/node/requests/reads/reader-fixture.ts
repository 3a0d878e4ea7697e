/** A partition's reader with a host that tests steer, and a follower whose reads they confirm. */
import assert from "node:assert/strict";
import { plain } from "../../../../../sim/cluster/client.js";
import { ByteReader } from "../../../../../src/codec/byte-reader.js";
import { decodeCommandFrom } from "../../../../../src/commands/encoding.js";
import { type Reply, Slice } from "../../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { Args } from "../../../../../src/commands/types.js";
import { type Bytes, EMPTY_BYTES, latin1ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import type { GroupId, NodeId } from "../../../../../src/core/ids.js";
import { logIndex, nodeId, term } from "../../../../../src/core/ids.js";
import type { RequestContext } from "../../../../../src/node/protocol/database.js";
import type { ReadGuarantee } from "../../../../../src/node/protocol/levels.js";
import type { Sending } from "../../../../../src/node/protocol/refusal.js";
import type { GroupReplica } from "../../../../../src/node/replication/group-replica.js";
import type { WantedReply } from "../../../../../src/node/requests/long-replies/long-reply-fetcher.js";
import { MOVED } from "../../../../../src/node/requests/moved-commands.js";
import { LaggingReplicas } from "../../../../../src/node/requests/reads/lagging-replicas.js";
import { PartitionReader } from "../../../../../src/node/requests/reads/partition-reader.js";
import type { ReaderHost } from "../../../../../src/node/requests/reads/reader-host.js";
import { ReplyBudget } from "../../../../../src/node/requests/reads/reply-budget.js";
import { SteppedReads } from "../../../../../src/node/requests/reads/stepped-reads.js";
import {
  batchOf,
  commandEntry,
  encodePreparePart,
  GROUP,
  readOf,
} from "../../partition/partition-fixture.js";
import { LEADER, LoneReplica, OTHER, SELF } from "../../replication/lone-replica.js";

export const TIMEOUT_MS = 1_000;

interface Asked {
  readonly request: number;
  readonly guarantee: ReadGuarantee;
  readonly keys: readonly string[];
}

export class ScriptedHost implements ReaderHost<PartitionReader> {
  readonly refusalOf = () => MOVED;
  readonly requestTimeoutMs = TIMEOUT_MS;
  readonly deadlines = { isOver: () => true };
  readonly lulls = { onLockMet: () => undefined };
  readonly reader: PartitionReader;
  readonly replyBudget = new ReplyBudget({
    after: (_, run) => this.#turns.push(run),
    monotonicMs: () => this.timeMs,
  });
  /** A step a turn. */
  readonly steppedReads = new SteppedReads(
    {
      clock: { after: (_, run) => this.#turns.push(run) },
      background: { add: (step) => (this.#step = step) },
    },
    this.replyBudget,
  );
  readonly laggingReplicas = new LaggingReplicas(
    () => this.local,
    () => this.reader.onCaughtUp(),
  );
  readonly fetched: WantedReply[] = [];
  readonly longReplies = { add: (_node: NodeId, wanted: WantedReply) => this.fetched.push(wanted) };
  readonly asked: Asked[] = [];
  readonly purged: { key: string; done: (reply: Reply) => void }[] = [];
  local: GroupReplica | undefined;
  canSend = true;
  refusal: "unreachable" | "overloaded" = "unreachable";
  lost = false;
  timeMs = 0;
  clockMs = 0;
  #requests = 0;
  #turns: (() => void)[] = [];
  #step: (() => void) | undefined;

  constructor(local?: GroupReplica) {
    this.local = local;
    this.reader = new PartitionReader(GROUP, this);
  }

  monotonicMs(): number {
    return this.timeMs;
  }

  nowMs(): number {
    return this.clockMs;
  }

  replica(): GroupReplica | undefined {
    return this.local;
  }

  applyingReplica(): GroupReplica | undefined {
    return this.local;
  }

  isCongested(): boolean {
    return false;
  }

  isElecting(): boolean {
    return false;
  }

  isLost(): boolean {
    return this.lost;
  }

  onRead(): void {
    // The tests flush by themselves.
  }

  wakeReaderAfter(): void {
    // As above.
  }

  sendReads(_group: GroupId, request: number, guarantee: ReadGuarantee, commands: Bytes): Sending {
    if (!this.canSend) return this.refusal;
    const keys: string[] = [];
    const args = new Args(EMPTY_BYTES);
    const reader = new ByteReader(commands, "reads");
    while (reader.remaining > 0) {
      assert.equal(decodeCommandFrom(reader, args), COMMANDS.byName("GET")?.opcode);
      keys.push(args.key(1));
    }
    this.asked.push({ request, guarantee, keys });
    return "sent";
  }

  onRemoteResult(request: number, replies: readonly Reply[] | undefined): void {
    this.reader.onRemoteResult(nodeId("n2"), request, replies);
  }

  newRequest(): number {
    this.#requests += 1;
    return this.#requests;
  }

  purgeKey(_group: GroupId, key: string, done: (reply: Reply) => void): void {
    this.purged.push({ key, done });
  }

  /** Where the answer to a `GET` will be. */
  get(key: string, guarantee: ReadGuarantee = "linearizable", context?: RequestContext): unknown[] {
    return this.read(["GET", key], guarantee, context);
  }

  read(
    words: readonly string[],
    guarantee: ReadGuarantee = "linearizable",
    context?: RequestContext,
  ): unknown[] {
    const { spec, args } = readOf(...words);
    const answers: unknown[] = [];
    const onReply = (reply: Reply) => answers.push(plain(reply));
    this.reader.submit(spec, args, guarantee, { onReply }, context);
    return answers;
  }

  nextTurn(): void {
    for (const run of this.#turns.splice(0)) run();
    const step = this.#step;
    this.#step = undefined;
    step?.();
  }

  at(timeMs: number): void {
    this.timeMs = timeMs;
    this.reader.sweep();
  }
}

export function bytesReply(text: string): Reply {
  const bytes = latin1ToBytes(text);
  return new Slice(bytes, 0, bytes.length);
}

export function codeOf(answers: readonly unknown[]): unknown {
  const [answer] = answers;
  return answer instanceof MinikeyError ? answer.code : answer;
}

/** Answers what the replica asks its leader for: everything up to `index` is committed. */
export async function confirmReads(replica: LoneReplica, index: number, leaderTerm = 1): Promise<void> {
  await replica.pass();
  for (const message of replica.sent.splice(0)) {
    if (message.type !== "read-index") continue;
    replica.group.step({
      type: "read-index-response",
      from: leaderTerm % 2 === 0 ? OTHER : LEADER,
      to: SELF,
      term: term(leaderTerm),
      context: message.context,
      index: logIndex(index),
    });
  }
  await replica.pass();
}

/** A follower that has applied these commands, one entry each. */
export async function followerWith(
  ...commands: readonly Parameters<typeof batchOf>[0]["commands"][number][]
): Promise<LoneReplica> {
  const replica = await new LoneReplica().start();
  const entries = commands.map((words, i) =>
    commandEntry(i + 1, batchOf({ session: 5, sequence: i + 1, commands: [words] })),
  );
  replica.append(1, { index: 0, term: 0 }, entries, entries.length);
  await replica.pass();
  replica.sent.length = 0;
  return replica;
}

export const lockOf = (key: string) => {
  const checks = [{ key, version: -1 }];
  return [
    "TXN.PREPARE",
    "t",
    encodePreparePart({ participants: [GROUP], checks, writes: [], wantsValues: false }),
  ];
};
