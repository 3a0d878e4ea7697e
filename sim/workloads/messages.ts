/**
 * Messages: clients on all nodes publish numbers and listen. Whatever happens, a listener hears the numbers of one publisher in their
 * order and none twice. Once the cluster is whole, each node counts all listeners, and all of them hear everything.
 * When a node dies after that, the others stop counting its listeners.
 */
import assert from "node:assert/strict";
import { latin1ToBytes } from "../../src/core/bytes.js";
import type { PublishedMessage, Subscriber } from "../../src/node/protocol/pubsub-control.js";
import type { SimNode } from "../cluster/cluster.js";
import type { SimProcess } from "../world/world.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

const CHANNEL = "messages";
/** That also match it. */
const PATTERNS = ["m*", "*s"];
const LISTENERS_MAX = 8;
/** Sent in parts, of which the last have to wait for the first. */
const LONG_BYTES = 1_500_000;
/** From when the cluster is whole until every node knows all listeners. */
const KNOWN_LIMIT_MS = 5_000;
const HEARD_LIMIT_MS = 2_000;
const CONFIRMED_LIMIT_MS = 100;
const READY_LIMIT_MS = 20_000;

/** A client that listens; it goes with the process that it is connected to. */
class Listener implements Subscriber {
  readonly #onBroken: (message: string) => void;
  readonly process: SimProcess;
  readonly sim: SimNode;
  /** The last number heard of each publisher. */
  readonly heard = new Map<string, number>();
  isConfirmed = false;

  constructor(sim: SimNode, process: SimProcess, onBroken: (message: string) => void) {
    this.sim = sim;
    this.process = process;
    this.#onBroken = onBroken;
  }

  onMessage({ bytes, start, end }: PublishedMessage): boolean {
    const [publisher, number] = bytes.latin1Slice(start, end).split(" ");
    const last = this.heard.get(publisher) ?? 0;
    if (Number(number) <= last) this.#onBroken(`${publisher}'s ${number} was heard behind its ${last}`);
    this.heard.set(publisher, Number(number));
    return true;
  }
}

interface Publisher {
  readonly name: string;
  readonly process: SimProcess;
  sent: number;
}

export class Messages implements SimWorkload {
  readonly name = "messages";
  readonly property = "messages reach those who listen";
  #listeners: Listener[] = [];
  /** By node, as long as its process lives. */
  readonly #publishers = new Map<SimNode, Publisher>();
  #names = 0;

  start(load: SimLoad): void {
    repeat(load, (next) => {
      this.#changeListeners(load);
      next();
    });
    for (const sim of load.cluster.nodes) {
      repeat(load, (next) => {
        this.#publish(load, sim);
        next();
      });
    }
  }

  #changeListeners(load: SimLoad): void {
    const { random } = load.world;
    this.#listeners = this.#listeners.filter(({ process }) => process.isAlive);
    const { length } = this.#listeners;
    if (length > 0 && (length >= LISTENERS_MAX || random.chance(0.3))) {
      const [listener] = this.#listeners.splice(random.below(length), 1);
      const { sim, process } = listener;
      process.deliver(() => {
        sim.node?.pubsub.unsubscribe("channel", [CHANNEL], listener);
        sim.node?.pubsub.unsubscribe("pattern", PATTERNS, listener);
      });
    } else this.#listen(load, random.pick(load.cluster.nodes));
  }

  #listen(load: SimLoad, sim: SimNode): void {
    const { process, node } = sim;
    if (process?.isAlive !== true || node === undefined) return;
    const listener = new Listener(sim, process, (message) => load.expect(false, message));
    this.#listeners.push(listener);
    // By one of the ways: who listens by two hears everything twice.
    const pattern = load.world.random.chance(0.3) ? load.world.random.pick(PATTERNS) : undefined;
    const confirm = (): void => {
      listener.isConfirmed = true;
    };
    process.deliver(() => {
      const kind = pattern === undefined ? "channel" : "pattern";
      const confirmed = node.pubsub.subscribe(kind, [pattern ?? CHANNEL], listener);
      if (confirmed === undefined) confirm();
      else confirmed.then(confirm, assert.fail);
    });
  }

  /** Returns the message, and how many get it. */
  #publish(load: SimLoad, sim: SimNode): void {
    const { process, node } = sim;
    if (process?.isAlive !== true || node === undefined) return;
    const isLong = load.world.random.chance(0.02);
    process.deliver(() => this.#send(sim, process, isLong));
  }

  #send(sim: SimNode, process: SimProcess, isLong: boolean): number {
    let publisher = this.#publishers.get(sim);
    if (publisher?.process !== process) {
      this.#names += 1;
      publisher = { name: `p${this.#names}`, process, sent: 0 };
      this.#publishers.set(sim, publisher);
    }
    publisher.sent += 1;
    const text = `${publisher.name} ${publisher.sent} `;
    const bytes = latin1ToBytes(isLong ? text.padEnd(LONG_BYTES, "x") : text);
    const message = { kind: "channel", channel: CHANNEL, bytes, start: 0, end: bytes.length } as const;
    return sim.node?.pubsub.publish(message) ?? 0;
  }

  async check(load: SimLoad): Promise<void> {
    const { cluster } = load;
    await this.#checkListeners(load);
    const leaving = this.#listeners.find(({ process }) => process.isAlive)?.sim;
    if (leaving === undefined) return;
    cluster.crash(leaving);
    await this.#checkListeners(load);
    cluster.startSoon(leaving);
    assert(await cluster.world.run(READY_LIMIT_MS, () => cluster.isReady), `${leaving.id} did not come back`);
  }

  /** Each node that runs counts those who listen, and no others; they hear all. */
  async #checkListeners(load: SimLoad): Promise<void> {
    const { nodes, world } = load.cluster;
    const alive = this.#listeners.filter(({ process }) => process.isAlive);
    const counts = (): number[] =>
      nodes.flatMap((sim) => (sim.process?.isAlive === true ? [this.#send(sim, sim.process, false)] : []));
    let last = counts();
    for (
      const endMs = world.nowMs + KNOWN_LIMIT_MS;
      last.some((count) => count !== alive.length);
      last = counts()
    ) {
      assert(world.nowMs < endMs, `${alive.length} listen, and the nodes know of ${last.join(", ")}`);
      await world.run(100, () => false);
    }
    const isHeard = () =>
      alive.every(({ heard }) =>
        nodes.every((sim) => {
          const publisher = this.#publishers.get(sim);
          return publisher?.process.isAlive !== true || heard.get(publisher.name) === publisher.sent;
        }),
      );
    assert(await world.run(HEARD_LIMIT_MS, isHeard), "somebody who listens has not heard the last messages");
    // The last word of it may be on its way when the messages have come.
    const areConfirmed = () => alive.every(({ isConfirmed }) => isConfirmed);
    assert(await world.run(CONFIRMED_LIMIT_MS, areConfirmed), "a subscription was never confirmed");
  }
}
