import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { groupId } from "../../../../src/core/ids.js";
import { openDisk } from "../../../../src/platform/disk.js";
import { systemRandom } from "../../../../src/platform/random.js";
import { openLog } from "../../../../src/storage/log/open-log.js";
import { COPIED_DATA_BYTES_MAX, Unit } from "../../../../src/storage/log/unit.js";
import { makeTempDir } from "../../../support/temp-dir.js";
import { appendTo, entry, hardState } from "./log-model.js";

const LARGE = COPIED_DATA_BYTES_MAX + 1;
const OPTIONS = { random: systemRandom(), onFailure: (error: Error) => assert.fail(error) };

const entriesOf = (sizes: readonly number[]) =>
  sizes.map((size, i) => entry(i + 1, 1, "".padEnd(size, `${i}.`)));

describe("large entries of the log", () => {
  it("go to the disk from where they are", () => {
    const entries = entriesOf([10, LARGE, COPIED_DATA_BYTES_MAX]);
    const unit = new Unit(1024);
    unit.begin(1);
    unit.addEntries(groupId(1), entries);
    const parts = unit.seal({ logId: 1, sequence: 1, segment: 1, offsetBytes: 0 });
    assert.deepEqual(
      entries.map(({ data }) => parts.includes(data)),
      [false, true, false],
    );
  });

  it("are recovered among small ones, also more in one write than the system takes at once", async (t) => {
    const groups = [
      [LARGE, 0, 5, LARGE, LARGE + 70],
      [7],
      [COPIED_DATA_BYTES_MAX, LARGE, 3],
      Array.from({ length: 1_100 }, () => LARGE),
    ].map(entriesOf);
    const disk = await openDisk(makeTempDir(t));
    const { log } = await openLog(disk, "log", OPTIONS);
    await new Promise<void>((resolve) => {
      for (const [group, entries] of groups.entries())
        log.append(appendTo(group, entries, { hardState: hardState(1, group, 0) }), resolve);
      log.flush();
    });
    await log.close();

    const again = await openLog(disk, "log", OPTIONS);
    await again.log.close();
    assert.equal(again.report.tornTail, undefined);
    for (const [group, entries] of groups.entries()) {
      const recovered = again.report.groups.get(groupId(group));
      assert.deepEqual(recovered?.hardState, hardState(1, group, 0));
      assert.deepEqual(recovered.entries, entries);
    }
  });
});
