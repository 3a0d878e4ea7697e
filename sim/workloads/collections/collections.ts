/**
 * Hashes, lists, sets and sorted sets: for each type, clients share two keys, mostly of different partitions. They change
 * items, move them from key to key, and rename, copy, delete and expire whole keys. All of it is linearizable.
 */
import { SimClient } from "../../cluster/client.js";
import { repeat, repeatAsync, type SimLoad, type SimWorkload } from "../workload.js";
import { CollectionBackups } from "./collection-backups.js";
import { KeyPair, type Size } from "./key-pair.js";
import type { Rules } from "./rules.js";
import { ScriptClient } from "./script-client.js";

/** One leaf; a leaf or a few pages, by turns; pages; three levels, where items are ordered by their long names. */
const SIZES: readonly Size[] = [
  { items: 4, paddingBytes: 0, wholeShare: 0.15 },
  { items: 30, paddingBytes: 30, wholeShare: 0.15 },
  { items: 200, paddingBytes: 20, wholeShare: 0.1 },
  { items: 120, paddingBytes: 450, wholeShare: 0.05 },
];
/** More than one step of a split, or one piece of a backup, has room for. */
const HUGE: Size = { items: 100, paddingBytes: 7_000, wholeShare: 0.01 };
/** Huge collections are slow to simulate: their clients skip so many of their turns. */
const HUGE_IDLE_SHARE = 0.6;
const CLIENTS = 2;
/** Of pairs: both keys are in one partition. */
const TAG_SHARE = 0.3;

export interface CollectionsSettings {
  readonly name: string;
  readonly types: readonly Rules[];
  /** Of so many types, drawn from the seed; of all when absent. */
  readonly typesMax?: number;
  readonly isHuge?: boolean;
  /** Most clients send several commands at a time, as a script. */
  readonly hasScripts?: boolean;
  readonly takesBackups?: boolean;
}

export class Collections implements SimWorkload {
  readonly name: string;
  readonly property = "collections keep their items";
  readonly #settings: CollectionsSettings;
  readonly #pairs: KeyPair[] = [];
  #backups: CollectionBackups | undefined;

  constructor(settings: CollectionsSettings) {
    this.name = settings.name;
    this.#settings = settings;
  }

  start(load: SimLoad): void {
    const { types, typesMax, takesBackups } = this.#settings;
    for (const rules of load.cluster.world.random.shuffled(types).slice(0, typesMax))
      this.#startType(load, rules);
    if (takesBackups !== true) return;
    this.#backups = new CollectionBackups(load, (backup, invokedMs) => {
      for (const pair of this.#pairs) pair.onBackup(backup, invokedMs, load.world.nowMs);
    });
    this.#backups.start();
  }

  #startType(load: SimLoad, rules: Rules): void {
    const { random } = load.world;
    const { isHuge = false, hasScripts = false } = this.#settings;
    let pair: KeyPair | undefined;
    const currentPair = (): KeyPair => {
      if (pair === undefined || pair.isSpent)
        pair = this.#newPair(load, rules, isHuge ? HUGE : random.pick(SIZES));
      return pair;
    };
    for (let i = 0; i < (hasScripts ? 1 : CLIENTS); i += 1) {
      const client = isHuge ? new SimClient(load.cluster) : load.newClient();
      repeat(load, (next) => {
        if (isHuge && random.chance(HUGE_IDLE_SHARE)) next();
        else currentPair().act(client, next);
      });
    }
    for (let i = 0; i < (hasScripts ? CLIENTS : 0); i += 1) {
      const client = new ScriptClient(load);
      repeatAsync(load, () => currentPair().actInScript(client));
    }
  }

  #newPair(load: SimLoad, rules: Rules, size: Size): KeyPair {
    const name = `${this.name}-${this.#pairs.length + 1}`;
    const pair = new KeyPair(load, rules, size, load.world.random.chance(TAG_SHARE) ? `{${name}}` : name);
    this.#pairs.push(pair);
    return pair;
  }

  async check(): Promise<void> {
    await this.#backups?.check();
    for (const pair of this.#pairs) await pair.check();
  }
}
