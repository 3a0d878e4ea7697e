/**
 * One random life of an eventual partition: writes, deletions and counts while everything happens to its nodes that may,
 * and in the end all replicas are to be equal, and nothing is lost that was answered.
 */
import assert from "node:assert/strict";
import { World } from "../../../../sim/world/world.js";
import { EventualPartition, type PartitionNode } from "./eventual-partition.js";

export interface LifeOptions {
  /** The partition goes from some nodes to others meanwhile. */
  readonly mayMove: boolean;
}

export class Life {
  readonly partition: EventualPartition;
  readonly world: World;
  readonly mayWipe: boolean;
  /** The later of the answered writes to a key, by its stamp, and additions asked for and answered. */
  readonly asked = new Map<string, number>();
  readonly answered = new Map<string, number>();
  readonly failures: unknown[] = [];
  writes = 0;
  moves = 0;
  readonly #options: LifeOptions;

  constructor(seed: number, options: LifeOptions) {
    this.world = new World(seed);
    this.#options = options;
    const { random } = this.world;
    this.mayWipe = random.chance(0.5);
    const skews = [0, random.pick([0, 0, 7_200_000]), random.pick([0, 0, -3_600_000]), 0];
    this.partition = new EventualPartition(this.world, {
      ...(options.mayMove
        ? { nodes: 5, replicas: random.pick([1, 2, 3, 3]) }
        : { nodes: random.pick([2, 3, 3, 3, 4]) }),
      hintsMax: random.pick([3, 20, 100_000]),
      turnMs: seed % 2 === 0 ? 0 : 10,
      limits: {
        repairIntervalMs: random.pick([2_000, 600_000]),
        hintsMax: random.pick([10, 1_000_000]),
        calmWritesMax: random.pick([0, 5, 500]),
      },
      aheadMs: (number) => skews[number - 1],
    });
  }

  async run(): Promise<void> {
    const { partition, world } = this;
    const { random } = world;
    await partition.start();
    let events = 0;
    world.afterEvent = () => {
      events += 1;
      if (events % 7 === 0) partition.check();
    };
    for (let step = 0; step < 150; step += 1) {
      await this.#step();
      await partition.pass(random.pick([0, 1, 5, 20, 100, 400]));
    }
    await this.#heal();
    world.afterEvent = undefined;
    assert.deepEqual(this.failures, []);
  }

  async #step(): Promise<void> {
    const { partition } = this;
    const { random } = this.world;
    const node = random.pick(partition.nodes);
    if (this.#options.mayMove && random.chance(0.04)) this.#move();
    const what = random.below(100);
    if (what < 60) this.#write(node);
    else if (what < 68) {
      const other = random.pick(partition.nodes);
      if (other !== node && node.isHolding) {
        partition.repairLate(node, other, `k${random.below(6)}`, random.below(8_000));
      }
    } else if (what < 74)
      partition.weather = { lost: random.below(200), twice: random.below(200), late: random.below(200) };
    else if (what < 79) partition.weather = { lost: 0, twice: 0, late: 0 };
    else if (what < 84) partition.cut(node, random.pick(partition.nodes.filter((other) => other !== node)));
    else if (what < 88) partition.heal();
    else if (what < 91) {
      if (node.isAlive) partition.crash(node);
    } else if (what < 96) {
      for (const dead of partition.nodes) if (!dead.isAlive) await partition.restart(dead);
    } else if (what < 98) {
      // Goes on as time passes, unless the node dies.
      if (node.isHolding) node.checkpoint().catch((error: unknown) => this.failures.push(error));
    } else if (this.mayWipe && partition.alive.length === partition.nodes.length) await partition.wipe(node);
  }

  /** Nodes that have not deleted their last replica yet are not given another. */
  #move(): void {
    const { partition } = this;
    const { random } = this.world;
    const { left = [] } = partition.map.keyspaces[0].moved?.[0] ?? {};
    const free = random.shuffled(partition.nodes.filter(({ id }) => !left.includes(id)));
    partition.place(...free.slice(0, random.pick([1, 2, 3, 3])));
    this.moves += 1;
  }

  #write(any: PartitionNode): void {
    const { holders } = this.partition;
    const node = this.#options.mayMove && holders.length > 0 ? this.world.random.pick(holders) : any;
    if (!node.isHolding || !node.replica.isComplete) return;
    const { random } = this.world;
    const key = `k${random.below(6)}`;
    this.writes += 1;
    if (random.chance(0.2)) {
      const counter = `c${random.below(2)}`;
      this.asked.set(counter, (this.asked.get(counter) ?? 0) + 1);
      node.write(["INCR", counter], () => this.answered.set(counter, (this.answered.get(counter) ?? 0) + 1));
    } else if (random.chance(0.4)) node.write(["DEL", key], () => undefined);
    else node.write(["SET", key, `v${this.writes}`], () => undefined);
  }

  /** In the end all is well again, and all are equal. */
  async #heal(): Promise<void> {
    const { partition } = this;
    partition.weather = { lost: 0, twice: 0, late: 0 };
    for (const dead of partition.nodes) if (!dead.isAlive) await partition.restart(dead);
    partition.heal();
    await partition.pass(8_000);
    await partition.until(() => partition.isEqual, 60_000, "equal");
    assert.deepEqual(partition.failures, []);
    const [first, ...others] = partition.holders;
    for (const other of others) assert.deepEqual(other.content, first.content);
    if (this.mayWipe) return;
    for (const [counter, asked] of this.asked) {
      const count = Number(first.content.get(counter) ?? 0);
      const answered = this.answered.get(counter) ?? 0;
      assert.ok(
        count >= answered && count <= asked,
        `${counter} is ${count}: ${answered} answered of ${asked}`,
      );
    }
  }
}

/** Lives of `count` seeds, or as the environment says; what came of them. */
export async function runLives(options: LifeOptions, count: number, test: string): Promise<string> {
  const first = Number(process.env["SEED"] ?? 1);
  const lives = Number(process.env["SEEDS"] ?? count);
  let dropped = 0;
  let writes = 0;
  let moves = 0;
  for (let seed = first; seed < first + lives; seed += 1) {
    const life = new Life(seed, options);
    try {
      await life.run();
    } catch (error) {
      throw new Error(`SEED=${seed} SEEDS=1 npm test -- ${test}: ${String(error)}`, { cause: error });
    }
    dropped += life.partition.droppedKeys;
    writes += life.writes;
    moves += life.moves;
  }
  return `${lives} lives: ${writes} writes, ${dropped} keys dropped, ${moves} moves`;
}
