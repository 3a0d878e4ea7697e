/**
 * Read your writes: a Redis connection alone writes some keys, by every kind of command, and reads them, at any level. Each reply
 * is what one server would give that takes the commands in their order. The keys are given up after a write of unknown outcome,
 * and where reads may miss writes (docs/consistency.md).
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { MinikeyError } from "../../src/core/errors.js";
import { awaitConvergence } from "../checks/eventual-convergence.js";
import { FollowerReads } from "../checks/follower-reads.js";
import { type Answer, isKnown, isRefused } from "../cluster/client.js";
import type { RedisConnection } from "../library/redis-connection.js";
import {
  EVENTUAL_OPERATIONS,
  MISSING,
  type Operation,
  type Operations,
  STRONG_OPERATIONS,
  type Values,
} from "./own-operations.js";
import { repeatConnected, type SimLoad, type SimWorkload } from "./workload.js";

const CLIENTS = 3;
const KEYS = 3;
const BURST_MAX = 5;
/** Between the commands of a burst that trickles: they meet those before them at every stage. */
const GAP_MS_MAX = 40;
/** Connections whose keys are all in one partition. */
const TAGGED_SHARE = 0.25;
const SHOWN_MAX = 12;

/** Of what is sent to each node after the faults. */
const LAST_BURSTS = 5;
const LAST_LIMIT_MS = 30_000;
/** Of the error for a listing of an eventual keyspace at another level. */
const ONLY_AT_ONE = "looks at one replica";

/** No answer, or an error that faults explain. */
const isFailure = (answer: Answer): boolean =>
  answer instanceof MinikeyError ? answer.retryable || answer.outcome === "unknown" : !isKnown(answer);

/** What differs by the kind of keyspace. */
interface Terms extends Operations {
  readonly database: number;
  /** The commands of a burst are sent one by one, and still without waiting for answers. */
  readonly trickles?: boolean;
  /** To be drawn from. */
  readonly readLevels: readonly string[];
  readonly writeLevels: readonly string[];
  /** Whether anything is promised of commands that were sent then, and are answered now. */
  isPromised(own: OwnValues, sentMs: number): boolean;
}

/** A stale read may miss writes when its node has asked a follower, or its replica is far behind: slow answers are the sign. */
function strongTerms({ cluster, world }: SimLoad): Terms {
  const followerReads = new FollowerReads(cluster);
  return {
    ...STRONG_OPERATIONS,
    database: 0,
    readLevels: ["stale", "stale", "stale", "default"],
    writeLevels: ["default", "default", "default", "default", "all"],
    isPromised({ readLevel, connection }, sentMs) {
      const mayLag = world.nowMs - sentMs > cluster.requestTimeoutMs / 2;
      return readLevel !== "stale" || !(mayLag || followerReads.hasAskedSince(connection.sim.id, sentMs));
    },
  };
}

/** For lives in which every node has every replica, and keeps it. One that is starting asks others. */
function eventualTerms(): Terms {
  const levels = ["one", "one", "quorum", "all"];
  return {
    ...EVENTUAL_OPERATIONS,
    database: 1,
    readLevels: levels,
    writeLevels: levels,
    isPromised: ({ wasNodeReady }) => wasNodeReady,
  };
}

/** Only commands at level `one` go on beside each other. */
const trickleTerms = (): Terms => ({
  ...eventualTerms(),
  readLevels: ["one"],
  writeLevels: ["one"],
  trickles: true,
});

const TERMS = {
  "own-writes": strongTerms,
  "eventual-own-writes": eventualTerms,
  "eventual-trickle": trickleTerms,
} satisfies Record<string, (load: SimLoad) => Terms>;

/** The keys of one connection, and what it knows of them. */
class OwnValues {
  readonly connection: RedisConnection;
  readonly readLevel: string;
  readonly wasNodeReady: boolean;
  isCertain = true;
  failures = 0;
  readonly #load: SimLoad;
  readonly #terms: Terms;
  readonly #keys: readonly string[];
  readonly #values: Values = new Map();
  readonly #history: string[] = [];
  #drawn = 0;

  constructor(load: SimLoad, terms: Terms, connection: RedisConnection, name: string) {
    const { random } = load.world;
    this.#load = load;
    this.#terms = terms;
    this.connection = connection;
    this.readLevel = random.pick(terms.readLevels);
    this.wasNodeReady = connection.sim.node?.hasCaughtUp === true;
    const prefix = random.chance(TAGGED_SHARE) ? `{${name}}` : name;
    this.#keys = Array.from({ length: KEYS }, (_, i) => `${prefix}k${i}`);
  }

  async prepare(): Promise<void> {
    const commands = [
      ["SELECT", `${this.#terms.database}`],
      ["CONSISTENCY", "READ", this.readLevel],
      ["CONSISTENCY", "WRITE", this.#load.world.random.pick(this.#terms.writeLevels)],
    ];
    for (const words of commands) this.#history.push(`\n  ${words.join(" ")}`);
    this.isCertain = (await this.#sendAll(commands)).every(isKnown);
  }

  async sendBurst(): Promise<void> {
    const { world } = this.#load;
    const sentMs = world.nowMs;
    const operations = Array.from({ length: 1 + world.random.below(BURST_MAX) }, () => this.#draw());
    const sent: Promise<Answer>[] = [];
    for (const operation of operations) {
      if (this.#terms.trickles === true) await this.#awaitGap();
      sent.push(this.#send(operation));
    }
    const answers = await Promise.all(sent);
    this.isCertain &&= this.#terms.isPromised(this, sentMs);
    operations.forEach((operation, i) => this.#check(operation, answers[i]));
  }

  #awaitGap(): Promise<void> {
    const { world } = this.#load;
    return new Promise((resolve) => {
      world.schedule(world.random.below(GAP_MS_MAX), resolve);
    });
  }

  #draw(): Operation {
    const { random } = this.#load.world;
    const first = random.below(KEYS);
    const keys = Array.from({ length: 1 + random.below(KEYS) }, (_, i) => this.#keys[(first + i) % KEYS]);
    this.#drawn += 1;
    return random.pick(random.chance(0.5) ? this.#terms.writes : this.#terms.reads)(keys, `${this.#drawn}`);
  }

  async #sendAll(commands: Operation["commands"]): Promise<Answer[]> {
    const answers = await Promise.all(commands.map(async (words) => await this.connection.send(words)));
    this.failures += answers.filter(isFailure).length;
    return answers;
  }

  async #send({ commands }: Operation): Promise<Answer> {
    const answers = await this.#sendAll(commands);
    const answer = answers.at(-1);
    // Behind a `WATCH` that has failed, that is what became of the transaction.
    if (answer instanceof MinikeyError && answer.code === "TRANSACTION_ABORTED")
      return answers.find(isFailure) ?? answer;
    return answer instanceof Error && answer.message.includes("no such key") ? MISSING : answer;
  }

  #check(operation: Operation, answer: Answer): void {
    if (!this.isCertain) return;
    const told = answer instanceof Error ? answer.message : JSON.stringify(answer);
    this.#history.push(`\n  ${operation.commands.map((words) => words.join(" ")).join("; ")} → ${told}`);
    if (isFailure(answer)) {
      const isUnchanged = operation.writes === "none" || (operation.writes === "atomic" && isRefused(answer));
      this.isCertain = isUnchanged && this.readLevel !== "stale";
      return;
    }
    if (answer instanceof MinikeyError && answer.message.includes(ONLY_AT_ONE)) return;
    const expected = operation.run(this.#values, answer);
    if (isDeepStrictEqual(answer, expected)) return;
    const heading = `${this.connection.sim.id} should have said ${JSON.stringify(expected)}:`;
    this.#load.expect(false, heading + this.#history.filter(isShown).join(""));
  }
}

/** The commands that set the levels, and the last ones. */
const isShown = (_line: string, i: number, all: readonly string[]): boolean =>
  i < 3 || i >= all.length - SHOWN_MAX;

export class OwnWrites implements SimWorkload {
  readonly name: keyof typeof TERMS;
  readonly property = "order of a connection";
  #terms: Terms | undefined;
  #names = 0;

  constructor(name: OwnWrites["name"]) {
    this.name = name;
  }

  start(load: SimLoad): void {
    for (let i = 0; i < CLIENTS; i += 1) {
      let own: OwnValues | undefined;
      repeatConnected(load, async (connection) => {
        if (own?.connection === connection && own.isCertain) await own.sendBurst();
        else own = await this.#prepared(load, connection);
      });
    }
  }

  async #prepared(load: SimLoad, connection: RedisConnection): Promise<OwnValues> {
    this.#terms ??= TERMS[this.name](load);
    this.#names += 1;
    const own = new OwnValues(
      load,
      this.#terms,
      connection,
      `${this.#terms.trickles === true ? "t" : "w"}${this.#names}`,
    );
    await own.prepare();
    return own;
  }

  /** Without faults no command fails. */
  async check(load: SimLoad): Promise<void> {
    let failures: number | undefined;
    const running = this.#sendLast(load).then((count) => (failures = count));
    assert(await load.world.run(LAST_LIMIT_MS, () => failures !== undefined), "commands are not answered");
    assert.equal(await running, 0, "commands fail after the faults");
    // The checks that follow expect replicas that have all writes.
    if (this.name !== "own-writes") await awaitConvergence(load.cluster, load.world.nowMs);
  }

  async #sendLast(load: SimLoad): Promise<number> {
    let failures = 0;
    for (const sim of load.cluster.nodes.filter(({ server }) => server !== undefined)) {
      const own = await this.#prepared(load, load.connect(sim));
      for (let i = 0; i < LAST_BURSTS; i += 1) await own.sendBurst();
      own.connection.close();
      failures += own.failures;
    }
    return failures;
  }
}
