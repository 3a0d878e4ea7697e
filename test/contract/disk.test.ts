import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { SimDisk, seededChance } from "../../sim/disk/sim-disk.js";
import { openDisk } from "../../src/platform/disk.js";
import { testDisk } from "./disk.js";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "minikey-disk-"));
after(() => fs.rmSync(root, { recursive: true }));

testDisk("the system's", () => openDisk(fs.mkdtempSync(path.join(root, "disk-"))));
testDisk("simulated", () => Promise.resolve(new SimDisk(seededChance(1))));

test("simulated: what `removeTree` has removed is not back after a power loss", async () => {
  const disk = new SimDisk(seededChance(1));
  for (let count = 0; count < 50; count += 1) {
    disk.setContents(`memory/${count}.snapshot`, Buffer.from("damaged"));
    disk.setContents(`memory/inner/${count}.snapshot`, Buffer.from("damaged"));
  }
  disk.setContents("memory-of-another/kept", Buffer.from("whole"));
  await disk.removeTree("memory");
  assert.deepEqual(disk.restart("power loss").paths(), ["memory-of-another/kept"]);
});
