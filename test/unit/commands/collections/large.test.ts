/** Lists and sets of thousands of items, in pages, against arrays and sets: the comparison with redis-server has small ones. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { systemClock } from "../../../../src/platform/clock.js";
import { argsOf, type Plain, plain } from "../../../support/commands.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { Seeded, testSeed } from "../../../support/seeded.js";

const STEPS = 150;

/** What there is to do, by name, so that a failure says it. */
interface Step {
  readonly words: readonly string[];
  /** Does the same to the model. */
  readonly expected: () => Plain;
}

function play(partitions: number, makers: readonly ((random: Seeded) => Step)[]): void {
  const seed = testSeed();
  const random = new Seeded(seed);
  const database = new MemoryDatabase({ clock: systemClock(), partitions });
  for (let i = 0; i < STEPS; i += 1) {
    const { words, expected } = random.pick(makers)(random);
    const reply = plain(database.execute(argsOf(...words)));
    const shown = `seed ${seed}, step ${i}: ${words.slice(0, 6).join(" ")}`;
    assert.deepEqual(reply, expected(), shown);
  }
}

describe("large lists", () => {
  for (const partitions of [1, 7]) {
    it(`are what was pushed, moved and removed (${partitions} partitions)`, () => {
      const lists = new Map<string, string[]>([
        ["a", []],
        ["b", []],
      ]);
      let made = 0;
      const elements = (random: Seeded): string[] =>
        Array.from({ length: 1 + random.below(700) }, () => {
          made += 1;
          return `${made % 50}`.padEnd(random.below(40), ".");
        });
      const makers = [
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          const pushed = elements(random);
          const isFirst = random.chance(0.5);
          return {
            words: [isFirst ? "LPUSH" : "RPUSH", key, ...pushed],
            expected: () => (isFirst ? list.unshift(...pushed.toReversed()) : list.push(...pushed)),
          };
        },
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          const count = random.below(500);
          const isFirst = random.chance(0.5);
          const popped = () => (isFirst ? list.splice(0, count) : list.splice(-count, count).toReversed());
          return {
            words: [isFirst ? "LPOP" : "RPOP", key, `${count}`],
            expected: () => (list.length === 0 ? null : count === 0 ? [] : popped()),
          };
        },
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          const from = random.below(60);
          const to = random.below(60);
          return {
            words: ["LTRIM", key, `${from}`, `${-1 - to}`],
            expected: () => {
              list.splice(Math.max(from, list.length - to));
              list.splice(0, from);
              return "+OK";
            },
          };
        },
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          const element = list[random.below(list.length)] ?? "none";
          const position = list.indexOf(element);
          return {
            words: ["LINSERT", key, "BEFORE", element, "new"],
            expected: () => {
              if (position >= 0) list.splice(position, 0, "new");
              return list.length;
            },
          };
        },
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          const element = list[random.below(list.length)] ?? "none";
          return {
            words: ["LREM", key, "0", element],
            expected: () => {
              const { length } = list;
              list.splice(0, length, ...list.filter((each) => each !== element));
              return length - list.length;
            },
          };
        },
        (random: Seeded): Step => {
          const [[from, source], [to, target]] = [random.pick([...lists]), random.pick([...lists])];
          return {
            words: ["LMOVE", from, to, "LEFT", "RIGHT"],
            expected: () => {
              const moved = source.shift();
              if (moved !== undefined) target.push(moved);
              return moved ?? null;
            },
          };
        },
        (random: Seeded): Step => {
          const [key, list] = random.pick([...lists]);
          return { words: ["LRANGE", key, "0", "-1"], expected: () => [...list] };
        },
      ];
      play(partitions, makers);
    });
  }
});

describe("large sets", () => {
  for (const partitions of [1, 7]) {
    it(`are what was added, removed and combined (${partitions} partitions)`, () => {
      const sets = new Map<string, Set<string>>([
        ["a", new Set()],
        ["b", new Set()],
        ["c", new Set()],
      ]);
      const members = (random: Seeded): string[] => {
        const first = random.below(4_000);
        return Array.from({ length: 1 + random.below(700) }, (_, i) => `member:${first + i}`);
      };
      const change =
        (name: string, act: (set: Set<string>, member: string) => unknown) =>
        (random: Seeded): Step => {
          const [key, set] = random.pick([...sets]);
          const changed = members(random);
          return {
            words: [name, key, ...changed],
            expected: () => {
              const { size } = set;
              for (const member of changed) act(set, member);
              return Math.abs(set.size - size);
            },
          };
        };
      const combine =
        (name: string, act: (a: ReadonlySet<string>, b: ReadonlySet<string>) => string[]) =>
        (random: Seeded): Step => {
          const [target, [a, left], [b, right]] = [
            random.pick([...sets.keys()]),
            random.pick([...sets]),
            random.pick([...sets]),
          ];
          return {
            words: [name, target, a, b],
            expected: () => {
              const made = new Set(act(left, right));
              sets.set(target, made);
              return made.size;
            },
          };
        };
      const makers = [
        change("SADD", (set, member) => set.add(member)),
        change("SADD", (set, member) => set.add(member)),
        change("SREM", (set, member) => set.delete(member)),
        combine("SUNIONSTORE", (a, b) => [...a, ...b]),
        combine("SINTERSTORE", (a, b) => [...a].filter((member) => b.has(member))),
        combine("SDIFFSTORE", (a, b) => [...a].filter((member) => !b.has(member))),
        (random: Seeded): Step => {
          const [key, set] = random.pick([...sets]);
          const asked = members(random);
          return {
            words: ["SMISMEMBER", key, ...asked],
            expected: () => asked.map((member) => (set.has(member) ? 1 : 0)),
          };
        },
      ];
      play(partitions, makers);
    });
  }

  it("give each member once, popped or scanned", () => {
    const database = new MemoryDatabase({ clock: systemClock() });
    const members = Array.from({ length: 5_000 }, (_, i) => `member:${i}`);
    database.execute(argsOf("SADD", "s", ...members));
    const scanned: string[] = [];
    let cursor = "0";
    do {
      const [next, page] = plain(database.execute(argsOf("SSCAN", "s", cursor, "COUNT", "100"))) as Plain[];
      scanned.push(...(page as string[]));
      cursor = String(next);
    } while (cursor !== "0");
    assert.deepEqual(scanned.toSorted(), members.toSorted());
    const popped: string[] = [];
    for (const count of [1, 3_000, 1_000, 5_000]) {
      popped.push(...(plain(database.execute(argsOf("SPOP", "s", `${count}`))) as string[]));
    }
    assert.deepEqual(popped.toSorted(), members.toSorted());
    assert.equal(plain(database.execute(argsOf("EXISTS", "s"))), 0);
  });
});

describe("large sorted sets", () => {
  for (const [scores, membersAScore] of [
    ["are the same", Number.POSITIVE_INFINITY],
    ["keep them in order", 3],
  ] as const) {
    it(`have ranges of members whose scores ${scores}`, () => {
      const nameOf = (i: number): string => `${i}`.padStart(5, "0");
      // Every other name, so that half of the bounds are no members.
      const members = Array.from({ length: 3000 }, (_, i) => nameOf(2 * i + 1));
      const pairs = members.flatMap((member, i) => [`${Math.floor(i / membersAScore)}`, member]);
      const database = new MemoryDatabase({ clock: systemClock(), partitions: 1 });
      database.execute(argsOf("ZADD", "names", ...pairs));
      const seed = testSeed();
      const random = new Seeded(seed);
      for (let i = 0; i < STEPS; i += 1) {
        const from = random.below(6000);
        const [min, max] = [nameOf(from), nameOf(from + random.below(200))];
        const range = (...bounds: string[]) =>
          plain(database.execute(argsOf("ZRANGEBYLEX", "names", ...bounds)));
        const within = members.filter((member) => member >= min && member <= max);
        const between = within.filter((member) => member !== min && member !== max);
        assert.deepEqual(range(`[${min}`, `[${max}`), within, `seed ${seed}`);
        assert.deepEqual(range(`(${min}`, `(${max}`), between, `seed ${seed}`);
      }
    });
  }

  it("show and lose no member outside the bounds where scores leave the members in no order", () => {
    const seed = testSeed();
    const random = new Seeded(seed);
    const database = new MemoryDatabase({ clock: systemClock(), partitions: 1 });
    const run = (...words: string[]) => plain(database.execute(argsOf(...words)));
    const name = () => `${100 + random.below(900)}`;
    for (let i = 0; i < STEPS; i += 1) {
      run("ZADD", "names", ...Array.from({ length: 10 }, () => [`${random.below(5)}`, name()]).flat());
      const [min, max] = [name(), name()].toSorted();
      const outside = (...words: string[]) =>
        (run(...words) as string[]).filter((member) => member < min || member > max);
      assert.deepEqual(outside("ZRANGEBYLEX", "names", `[${min}`, `[${max}`), [], `seed ${seed}`);
      const limited = outside("ZREVRANGEBYLEX", "names", `[${max}`, `[${min}`, "LIMIT", "1", "50");
      assert.deepEqual(limited, [], `seed ${seed}`);
      const before = outside("ZRANGE", "names", "0", "-1");
      run("ZREMRANGEBYLEX", "names", `[${min}`, `[${max}`);
      assert.deepEqual(outside("ZRANGE", "names", "0", "-1"), before, `seed ${seed}`);
    }
  });
});

describe("streams that are trimmed roughly", () => {
  /** The length after each `XADD … MAXLEN ~ 10` of a value of that size. */
  function lengthsAfter(sizes: readonly number[]): number[] {
    const database = new MemoryDatabase({ clock: systemClock(), partitions: 1 });
    return sizes.map((size) => {
      database.execute(argsOf("XADD", "events", "MAXLEN", "~", "10", "*", "f", "v".repeat(size)));
      return Number(plain(database.execute(argsOf("XLEN", "events"))));
    });
  }

  for (const [size, longest] of [
    [1, 109],
    [1000, 13],
    [3000, 10],
    [100_000, 10],
  ]) {
    it(`keep 10 to ${longest} entries of ${size} bytes`, () => {
      const lengths = lengthsAfter(Array.from({ length: 250 }, () => size)).slice(10);
      assert.deepEqual([Math.min(...lengths), Math.max(...lengths)], [10, longest]);
    });
  }

  it("lose all that are too many when a large entry comes", () => {
    assert.deepEqual(lengthsAfter([...Array.from({ length: 50 }, () => 1), 5000]).slice(-2), [50, 10]);
  });
});
