import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../../src/commands/table.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { RequestMeter, toStamp } from "../../../../src/server/metrics/request-meter.js";

const GET = COMMANDS.byName("GET")!;
const KEYS = COMMANDS.byName("KEYS")!;
const PING = COMMANDS.byName("PING")!;

function meterAt(startMs = 0) {
  const clock = { nowMs: startMs, readings: 0 };
  const meter = new RequestMeter({
    monotonicMs: () => {
      clock.readings += 1;
      return clock.nowMs;
    },
  });
  clock.readings = 0;
  return { clock, meter };
}

describe("the meter of requests", () => {
  it("takes EXEC for a write of its keyspace, and a range of a stream for what may take long", () => {
    const { meter } = meterAt();
    const of = (name: string) => meter.of(COMMANDS.byName(name)!, keyspaceId(3));
    assert.deepEqual([of("EXEC").family, of("EXEC").keyspace], ["write", 3]);
    assert.deepEqual([of("SPUBLISH").family, of("SPUBLISH").keyspace], ["other", 0]);
    assert.deepEqual([of("XRANGE").isQuick, of("XADD").isQuick], [false, true]);
  });

  it("counts a command in its keyspace, with its time and what came of it", () => {
    const { clock, meter } = meterAt(100);
    const arrivedUs = toStamp(100);
    const measure = meter.of(GET, keyspaceId(3));
    clock.nowMs = 102;
    assert.equal(meter.onAnswer(measure, arrivedUs, null), 2000);
    meter.onAnswer(measure, arrivedUs, new MinikeyError("WRONG_TYPE", "x"));
    meter.onAnswer(measure, arrivedUs, new MinikeyError("NO_QUORUM", "x"));
    meter.onRefused(measure, new MinikeyError("NO_PERMISSION", "x"));
    assert.equal(meter.of(GET, keyspaceId(3)), measure);
    assert.notEqual(meter.of(GET, keyspaceId(4)), measure);
    const { durations, clientErrors, serverErrors, refused } = measure;
    assert.deepEqual([durations.count, durations.sumUs], [3, 6000]);
    assert.deepEqual([clientErrors, serverErrors, refused], [2, 1, 1]);
  });

  it("lets go of dropped keyspaces, and keeps what is no keyspace's", () => {
    const { meter } = meterAt();
    const [kept, dropped] = [keyspaceId(0), keyspaceId(4)];
    for (const spec of [GET, PING]) meter.onAnswer(meter.of(spec, dropped), 0, null);
    meter.onAnswer(meter.of(GET, kept), 0, null);
    meter.forgetDropped((keyspace) => keyspace !== dropped);
    const left = Array.from(meter.all(), ({ spec, durations }) => [spec.name, durations.count]);
    assert.deepEqual(left, [
      ["PING", 1],
      ["GET", 1],
    ]);
    assert.equal(meter.of(GET, dropped).durations.count, 0);
  });

  it("reads the clock once for quick answers of a turn, and each time for others", () => {
    const { clock, meter } = meterAt();
    const quick = meter.of(GET, keyspaceId(0));
    for (let i = 0; i < 16; i += 1) meter.onAnswer(quick, 0, null);
    assert.equal(clock.readings, 1);
    meter.onAnswer(quick, 0, null);
    assert.equal(clock.readings, 2);
    clock.nowMs = 7;
    assert.equal(meter.onAnswer(meter.of(KEYS, keyspaceId(0)), 0, []), 7000);
    clock.nowMs = 9;
    assert.equal(meter.onAnswer(quick, 0, null), 7000, "in the same turn");
    meter.endTurn();
    assert.equal(meter.onAnswer(quick, 0, null), 9000);
  });

  it("measures over the moment at which stamps begin anew", () => {
    const wrapsMs = 2 ** 31 / 1000;
    const { clock, meter } = meterAt(wrapsMs - 1);
    const arrivedUs = toStamp(clock.nowMs);
    clock.nowMs = wrapsMs + 4;
    const tookUs = meter.onAnswer(meter.of(GET, keyspaceId(0)), arrivedUs, null);
    assert.ok(Math.abs(tookUs - 5000) <= 1, String(tookUs));
  });
});
