/** A replica that notes which pages are loaded, and which are read before they are. */
import { listOf } from "../../../../src/core/lists.js";
import type { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { roundsOfEntry } from "../../../../src/node/preloading/entry-rounds.js";
import { NOTHING_TO_PRELOAD, type Preloader } from "../../../../src/ports/preloader.js";
import {
  apply,
  batchOf,
  commandEntry,
  GROUP,
  machineOn,
  newStore,
  type Words,
} from "../partition/partition-fixture.js";

export const ITEMS = 2_000;
export const item = (i: number): string => String(i).padEnd(100, ".");
/** `#7` stands for item 7. */
export const wordsOf = (text: string): string[] =>
  text.split(" ").map((word) => (word.startsWith("#") ? item(Number(word.slice(1))) : word));
export const run = (machine: PartitionMachine, commands: readonly Words[]) =>
  apply(machine, { session: machine.appliedIndex + 1, sequence: 1, commands }).replies;

/** With a collection of three levels of each type. */
export async function coldReplica(more: readonly Words[] = []) {
  const store = await newStore();
  const machine = machineOn(store);
  for (const text of [
    "HSET hash #N v",
    "SADD set #N",
    "ZADD zset N #N",
    "RPUSH list #N",
    "XADD stream N-1 f #N",
  ]) {
    run(
      machine,
      listOf(ITEMS, (i) => wordsOf(text.replaceAll("N", String(i)))),
    );
  }
  run(machine, [wordsOf("XGROUP CREATE stream g 500"), ...more]);
  let onDisk = new Set<string>();
  const loaded: string[] = [];
  const read = new Set<string>();
  const missed = new Set<string>();
  const coolDown = (): void => {
    machine.restore(machine.capture());
    onDisk.clear();
    onDisk = new Set(Array.from(store.range("meta"), ([key]) => key));
    loaded.length = 0;
  };
  coolDown();
  const preloader: Preloader = {
    isCold: true,
    holds: () => true,
    lacks: ({ key }) => onDisk.has(key),
    preload(keys) {
      for (const { key } of keys) if (onDisk.delete(key)) loaded.push(key);
      return NOTHING_TO_PRELOAD;
    },
  };
  for (const name of ["get", "peek"] as const) {
    const lookUp = store[name].bind(store);
    store[name] = ((table, key) => {
      if (onDisk.has(key)) missed.add(key);
      read.add(key);
      return lookUp(table, key);
    }) satisfies typeof lookUp;
  }
  const replica = { id: GROUP, machine, readable: machine as PartitionMachine | undefined };
  /** Returns how many rounds had keys. */
  const preload = (commands: readonly Words[], afterRound?: (round: number) => void): number => {
    // One entry may come before it.
    const index = machine.appliedIndex + 2;
    let rounds = 0;
    for (const keys of roundsOfEntry(
      commandEntry(index, batchOf({ session: 1, sequence: 1, commands })),
      replica,
      preloader,
    )) {
      if (keys.length === 0) continue;
      preloader.preload(keys, GROUP, () => undefined);
      rounds += 1;
      afterRound?.(rounds);
    }
    return rounds;
  };
  return { store, machine, replica, preloader, preload, coolDown, loaded, read, missed };
}
