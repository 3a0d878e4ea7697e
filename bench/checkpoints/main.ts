/**
 * What it costs the disk engine to save overwrites of random keys, by the size of the data. Medians of three checkpoints, after
 * two that leave free pages behind. Takes 1.5 GB of disk.
 *
 * Run: npm run bench -- checkpoints [KEYS GROUPS VALUE_BYTES]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { allocBytes } from "../../src/core/bytes.js";
import { groupId, logIndex, term } from "../../src/core/ids.js";
import { listOf } from "../../src/core/lists.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import { silentLogger } from "../../src/platform/logger.js";
import type { StorageEngine } from "../../src/ports/storage-engine.js";
import { median } from "../compare/report.js";

const SHAPES = [
  [1_000_000, 12, 64],
  [10_000_000, 12, 64],
  [2_000_000, 1, 300],
];
/** When a node would checkpoint. */
const CHECKPOINT_BYTES = 32 * 1024 * 1024;
const ROUNDS = 5;
const COUNTED_ROUNDS = 3;

async function measure(
  engine: StorageEngine,
  [keys, groups, valueBytes]: readonly number[],
): Promise<string> {
  const stores = await Promise.all(listOf(groups, (i) => engine.openGroup(groupId(i))));
  const applied = { index: logIndex(1), term: term(1), state: allocBytes(100) };
  for (const store of stores) store.onCheckpoint(() => applied);
  const value = { bytes: allocBytes(valueBytes), start: 0, end: valueBytes };
  const put = (i: number): void =>
    stores[i % groups].put("data", `key:${String(i).padStart(12, "0")}`, value);
  const isDue = (writes: number): boolean =>
    writes % 64 === 0 && engine.uncheckpointedBytes() > CHECKPOINT_BYTES;
  for (let i = 0; i < keys; i += 1) {
    put(i);
    if (isDue(i) || i === keys - 1) await engine.checkpoint();
  }
  const processorUs: number[] = [];
  const tookUs: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    let writes = 0;
    for (; writes < keys && !isDue(writes); writes += 1) put(Math.floor(Math.random() * keys));
    const [before, startMs] = [process.cpuUsage(), performance.now()];
    await engine.checkpoint();
    const { user, system } = process.cpuUsage(before);
    processorUs.push((user + system) / writes);
    tookUs.push((1000 * (performance.now() - startMs)) / writes);
  }
  const [processor, took] = [processorUs, tookUs].map((all) => median(all.slice(-COUNTED_ROUNDS)).toFixed(1));
  return `${keys} keys of ${valueBytes} bytes in ${groups}: a write takes ${took} µs, and ${processor} µs of processor time`;
}

const asked = process.argv.slice(2).map(Number);
if (
  asked.length > 0 &&
  (asked.length !== 3 || !asked.every((count) => Number.isInteger(count) && count > 0))
) {
  console.error("Run: npm run bench -- checkpoints [KEYS GROUPS VALUE_BYTES]");
  process.exit(2);
}
for (const shape of asked.length > 0 ? [asked] : SHAPES) {
  const directory = mkdtempSync(join(tmpdir(), "minikey-bench-"));
  try {
    const engine = await openLmdbEngine({
      path: join(directory, "disk"),
      clock: systemClock(),
      logger: silentLogger,
    });
    engine.slices?.allow(true);
    console.log(await measure(engine, shape));
    await engine.close();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
