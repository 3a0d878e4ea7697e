/**
 * Backups that are taken while everything else goes on. Each shows one moment: accounts between which money is moved have
 * the same sum in it, nothing is in it without what was answered before, and it has all that was answered before it was asked
 * for. Some are restored beside, and have all that was in them.
 */
import assert from "node:assert/strict";
import { readBackupRecords } from "../../src/codec/backup-records.js";
import type { Bytes } from "../../src/core/bytes.js";
import type { MinikeyNode } from "../../src/node/node.js";
import type { BackupReading } from "../../src/node/protocol/backup-control.js";
import { isKnown, SimClient } from "../cluster/client.js";
import { finalValue } from "./final-read.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const ACCOUNTS = 6;
const START = 100;
const LIMIT_MS = 30_000;

/** Between its accounts money is moved by one client, as long as that knows what is where. */
class Bank {
  readonly name: string;
  readonly balances = Array.from({ length: ACCOUNTS }, () => START);

  constructor(name: string) {
    this.name = name;
  }

  key(i: number): string {
    return `${this.name}-${i}`;
  }
}

interface Owner {
  readonly client: SimClient;
  bank: Bank | undefined;
}

/** Counts in one partition, and says so in another once that is answered. */
class Counter {
  sent = 0;
  answered = 0;
}

interface Read {
  readonly values: ReadonlyMap<string, string>;
  /** Of those that expire. */
  readonly dueTimesMs: readonly number[];
  readonly pieces: readonly Bytes[];
}

export class Backups implements SimWorkload {
  readonly name = "backups";
  readonly property = "a backup shows one moment";
  readonly #counter = new Counter();
  readonly #kept = new Map<string, Omit<Read, "pieces">>();
  #banks = 0;
  #taken = 0;
  #restored = 0;

  start(load: SimLoad): void {
    for (let i = 0; i < 3; i += 1) {
      const owner: Owner = { client: new SimClient(load.cluster), bank: undefined };
      repeat(load, (next) => this.#move(load, owner, next));
    }
    const counting = new SimClient(load.cluster);
    repeat(load, (next) => this.#count(counting, next));
    repeat(load, (next) => this.#backUp(load, next));
  }

  #move(load: SimLoad, owner: Owner, next: () => void): void {
    const { random } = load.cluster.world;
    const known = owner.bank;
    if (known === undefined) {
      this.#banks += 1;
      const bank = new Bank(`bank${this.#banks}`);
      const words = bank.balances.flatMap((balance, i) => [bank.key(i), `${balance}`]);
      owner.client.send(["MSET", ...words], (answer) => {
        if (isKnown(answer)) owner.bank = bank;
        next();
      });
      return;
    }
    const from = random.below(ACCOUNTS);
    const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
    const amount = 1 + random.below(10);
    const balances = [known.balances[from] - amount, known.balances[to] + amount];
    const words = [known.key(from), `${balances[0]}`, known.key(to), `${balances[1]}`];
    owner.client.send(["MSET", ...words], (answer) => {
      if (isKnown(answer)) [known.balances[from], known.balances[to]] = balances;
      // It may be done or not: nobody knows what is where.
      else owner.bank = undefined;
      next();
    });
  }

  #count(client: SimClient, next: () => void): void {
    const counter = this.#counter;
    counter.sent += 1;
    const number = counter.sent;
    client.send(["SET", "first", `${number}`], (answer) => {
      if (!isKnown(answer)) {
        next();
        return;
      }
      counter.answered = number;
      client.send(["SET", "second", `${number}`], () => next());
    });
  }

  #backUp(load: SimLoad, next: () => void): void {
    const { cluster } = load;
    const { node, process } = cluster.world.random.pick(cluster.nodes);
    if (node === undefined || process === undefined) {
      next();
      return;
    }
    // A node that dies answers no more.
    let isOver = false;
    const goOn = () => {
      if (!isOver) next();
      isOver = true;
    };
    cluster.world.schedule(LIMIT_MS, goOn);
    const floor = this.#counter.answered;
    process.deliver(() => {
      this.#take(load, node, floor).then(goOn, (error: unknown) => {
        // It may be refused, or lose a part with a node: then nobody has a backup.
        cluster.world.trace.tell("backups", `none: ${String(error)}`);
        if (error instanceof assert.AssertionError) load.expect(false, error.message);
        goOn();
      });
    });
  }

  async #take(load: SimLoad, node: MinikeyNode, floor: number): Promise<void> {
    const reading = await node.backups.take(undefined);
    const ceiling = this.#counter.sent;
    try {
      const read = await readAll(reading);
      this.#taken += 1;
      this.#judge(read.values, floor, ceiling);
      if (load.cluster.world.random.chance(0.3)) await this.#restore(node, reading, read);
    } finally {
      reading.close();
    }
  }

  #judge(values: ReadonlyMap<string, string>, floor: number, ceiling: number): void {
    for (let i = 1; i <= this.#banks; i += 1) {
      const bank = new Bank(`bank${i}`);
      const found = bank.balances.flatMap((_, account) => values.get(bank.key(account)) ?? []);
      if (found.length === 0) continue;
      const sum = found.reduce((total, balance) => total + Number(balance), 0);
      assert(
        found.length === ACCOUNTS,
        `${bank.name} has ${found.length} of ${ACCOUNTS} accounts in a backup`,
      );
      assert(sum === ACCOUNTS * START, `${bank.name} has ${sum} in a backup, and not ${ACCOUNTS * START}`);
    }
    const [first, second] = ["first", "second"].map((key) => Number(values.get(key) ?? 0));
    assert(
      second <= first,
      `${second} was written after ${second} elsewhere, which was ${first} in a backup`,
    );
    assert(first >= floor, `${floor} was answered before a backup, which has ${first}`);
    assert(first <= ceiling, `${first} is in a backup, and ${ceiling} was sent by then`);
  }

  async #restore(node: MinikeyNode, reading: BackupReading, { pieces, ...kept }: Read): Promise<void> {
    this.#restored += 1;
    const name = `restored${this.#restored}`;
    const place = reading.manifest.keyspaces.findIndex((keyspace) => keyspace.number === 0);
    const restore = await node.backups.restore([
      { ...reading.manifest.keyspaces[place], name, partitions: 2 },
    ]);
    try {
      for (const records of pieces) await restore.put(0, records);
      await restore.finish();
      this.#kept.set(name, kept);
    } catch (error) {
      await restore.abort();
      throw error;
    }
  }

  /** Now that nothing is in the way, there must be one. */
  async #takeLast(load: SimLoad): Promise<void> {
    const before = this.#taken;
    let error: unknown;
    const takeAgain = () => {
      const { node, process } = load.cluster.world.random.pick(load.cluster.nodes);
      process?.deliver(() => {
        if (node === undefined) return;
        this.#take(load, node, this.#counter.answered).catch((thrown: unknown) => {
          error = thrown;
          if (!(thrown instanceof assert.AssertionError)) load.cluster.world.schedule(100, takeAgain);
        });
      });
    };
    takeAgain();
    const isTaken = await load.cluster.world.run(2 * LIMIT_MS, () => this.#taken > before);
    assert(isTaken, `no backup can be taken of a cluster that is whole: ${String(error)}`);
    if (error instanceof assert.AssertionError) throw error;
  }

  async check(load: SimLoad): Promise<void> {
    const { cluster } = load;
    await this.#takeLast(load);
    load.cluster.world.trace.tell(
      "backups",
      `${this.#taken} backups, ${this.#kept.size} of ${this.#restored} restored`,
    );
    for (const [name, { values, dueTimesMs }] of this.#kept) {
      const keyspace = cluster.newestMap?.keyspaces.find((one) => one.name === name);
      assert(keyspace !== undefined, `${name} was restored, and is not there`);
      const client = new SimClient(cluster, { keyspace: keyspace.id });
      const size = await finalAnswer(load, client, ["DBSIZE"]);
      const latestMs = Math.max(...cluster.nodes.map(({ process }) => process?.clock.wallMs() ?? 0));
      const due = dueTimesMs.filter((dueMs) => dueMs <= latestMs).length;
      const isWhole = Number(size) <= values.size && Number(size) >= values.size - due;
      assert(isWhole, `${name} has ${String(size)} keys, and its backup ${values.size}`);
      for (const key of ["first", "second", "bank1-0", "bank1-1"]) {
        const found = await finalValue(load, client, key);
        assert(
          (found ?? undefined) === values.get(key),
          `${name}: ${key} is ${String(found)}, not ${values.get(key)}`,
        );
      }
    }
    const left = () => cluster.newestMap?.keyspaces.filter(({ restoring }) => restoring !== undefined) ?? [];
    const isClean = await cluster.world.run(LIMIT_MS, () => left().length === 0);
    assert(
      isClean,
      `restores have left ${left()
        .map(({ name }) => name)
        .join(" ")}`,
    );
  }
}

/** The keys of the keyspace that clients use. */
async function readAll(reading: BackupReading): Promise<Read> {
  const place = reading.manifest.keyspaces.findIndex(({ number }) => number === 0);
  const values = new Map<string, string>();
  const pieces: Bytes[] = [];
  const dueTimesMs: number[] = [];
  for (;;) {
    const piece = await reading.next();
    if (piece === undefined) return { values, dueTimesMs, pieces };
    if (piece.keyspace !== place) continue;
    pieces.push(piece.records);
    for (const { key, bytes, start, end, expiresAtMs } of readBackupRecords(piece.records)) {
      if (expiresAtMs !== 0) dueTimesMs.push(expiresAtMs);
      assert(!values.has(key), `${key} is in a backup twice`);
      values.set(key, bytes.latin1Slice(start, end));
    }
  }
}

async function finalAnswer(load: SimLoad, client: SimClient, words: readonly string[]): Promise<unknown> {
  let answer: unknown;
  const ask = () => {
    client.send(words, (given) => {
      answer = given;
      if (!isKnown(given)) load.cluster.world.schedule(100, ask);
    });
  };
  ask();
  await load.cluster.world.run(LIMIT_MS, () => isKnown(answer));
  return answer;
}
