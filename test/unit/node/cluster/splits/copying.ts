/** One partition and those that take over from it, with a leader that copies step by step. */
import assert from "node:assert/strict";
import { type GroupId, groupOf, nodeId, partitionId, term } from "../../../../../src/core/ids.js";
import { foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { splitsIn, withSplit } from "../../../../../src/node/cluster/map/split-map.js";
import { PartitionCopy } from "../../../../../src/node/cluster/splits/partition-copy.js";
import { SentCollections } from "../../../../../src/node/cluster/splits/sent-collections.js";
import { type PartitionMachine } from "../../../../../src/node/partition/partition-machine.js";
import { partitionOfSlot } from "../../../../../src/sharding/partitions.js";
import { slotOfKey } from "../../../../../src/sharding/slots.js";
import { apply, newMachine, type Words } from "../../partition/partition-fixture.js";

const map = withSplit(
  foundingMap({
    members: [{ id: nodeId("n1"), peerAddress: "n1:1" }],
    replicas: 1,
    partitions: 1,
    valueBytesMax: 1 << 20,
  }),
  "default",
  3,
  [],
);
export const [split] = splitsIn(map);
export const SOURCE = groupOf(split.source.id, partitionId(0));

/** One partition that is copied into three, each with one replica. */
export class Copying {
  readonly machines: Map<GroupId, PartitionMachine>;
  term = term(1);
  isTakenOver = false;
  givenUpFor: string | undefined;
  /** Called before each step that reaches a log, and before each pause. */
  beforeStep = (_name: string): void => {};
  /** A step reaches that group's log when this has resolved; never when it rejects. */
  travel = async (_group: GroupId): Promise<void> => {};
  /** The bytes of each `SPLIT.PUT`, `SPLIT.TREE` and `SPLIT.EDIT` so far, by the step that it belongs to. */
  readonly putBytes: number[][] = [[]];
  /** Called when a step that has waited has its turn. */
  onTurn = (): void => {};
  /** What the replica that copies has, when that is not what its partition has. */
  replica: PartitionMachine | undefined;
  #sequence = 0;
  /** By term. */
  readonly #sent = new Map<number, SentCollections>();

  private constructor(machines: readonly PartitionMachine[]) {
    const groups = [SOURCE, ...[0, 1, 2].map((i) => groupOf(split.target.id, partitionId(i)))];
    this.machines = new Map(groups.map((group, i) => [group, machines[i]]));
  }

  static async start(): Promise<Copying> {
    const targets = await Promise.all([0, 1, 2].map(async () => await newMachine([0])));
    return new Copying([await newMachine(), ...targets]);
  }

  get source(): PartitionMachine {
    return this.machines.get(SOURCE)!;
  }

  get targets(): PartitionMachine[] {
    return [...this.machines.values()].slice(1);
  }

  targetOf(key: string): PartitionMachine {
    return this.targets[partitionOfSlot(slotOfKey(key), 3)];
  }

  /** In a session of its own, so that a lock closes no other. */
  write(machine: PartitionMachine, ...words: Words) {
    return this.writeAll(machine, [words]);
  }

  writeAll(machine: PartitionMachine, commands: readonly Words[]) {
    this.#sequence += 1;
    const batch = { session: this.#sequence, sequence: 1, timeMs: 1_000 + this.#sequence, commands };
    return apply(machine, batch);
  }

  /** As by a leader of this term. */
  async copy(): Promise<void> {
    const ownTerm = this.term;
    const isLeader = () => this.term === ownTerm;
    const machine = () => this.replica ?? this.source;
    const group = {
      id: SOURCE,
      get machine() {
        return machine();
      },
      core: { term: ownTerm },
      get isLeader() {
        return isLeader();
      },
    };
    const sent = this.#sent.get(ownTerm) ?? new SentCollections(this.source.view.pages);
    this.#sent.set(ownTerm, sent);
    await new PartitionCopy(group, 0, split, {
      sent,
      clock: {
        after: (_, run) => {
          this.beforeStep("a pause");
          setImmediate(run);
          return () => undefined;
        },
      },
      splitNow: () =>
        this.givenUpFor === undefined ? { ...split, isTakenOver: this.isTakenOver } : undefined,
      giveUp: async (key) => {
        this.givenUpFor = key;
      },
      standAgain: () => assert.fail("no majority was lost"),
      isPressed: () => false,
      inTurn: async (_, step) => {
        this.onTurn();
        return await step();
      },
      write: async (id, command, words) => {
        this.beforeStep(command.name);
        if (["SPLIT.PUT", "SPLIT.TREE", "SPLIT.EDIT"].includes(command.name))
          this.putBytes.at(-1)?.push(words[4].length);
        if (command.name === "SPLIT.COPIED") this.putBytes.push([]);
        await this.travel(id);
        return this.write(this.machines.get(id)!, ...words).replies[0];
      },
    }).run();
  }
}

export const everything = (machines: readonly PartitionMachine[]) =>
  machines
    .flatMap(({ view }) =>
      [...view.storedKeys(undefined)].map((key) => {
        const { type, version, expiresAtMs, bytes, start, end } = view.peek(key)!;
        return { key, type, version, expiresAtMs, value: bytes.latin1Slice(start, end) };
      }),
    )
    .sort((a, b) => (a.key < b.key ? -1 : 1));

/** Adds 200 KB to each. */
export function pushToAll(copying: Copying, keys: readonly string[]): void {
  const elements = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(10_000));
  for (const key of keys) copying.write(copying.source, "RPUSH", key, ...elements);
}
