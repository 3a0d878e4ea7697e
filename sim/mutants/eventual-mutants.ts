/** Mistakes in eventual keyspaces: what replicas tell, take, merge, number, drop and count. */
import type { Attack, Mutant } from "./mutant.js";

const EVENTUAL: Attack = { scenario: "eventual", seedsMax: 100 };
const AWAY: Attack = { scenario: "eventual-away", seedsMax: 100 };
const FAR: Attack = { scenario: "eventual-far", seedsMax: 100 };
const MOVES: Attack = { scenario: "eventual-moves", seedsMax: 30 };
const RACES: Attack = { scenario: "eventual-races", seedsMax: 5_000 };
const REPAIRS: Attack = { scenario: "eventual-repairs", seedsMax: 100 };
const CLOCKS: Attack = { scenario: "eventual-clocks", seedsMax: 100 };
const BEHIND: Attack = {
  scenario: "eventual-behind",
  options: { storage: "model", workloads: ["eventual-trickle"], faults: ["disk-behind"] },
  seedsMax: 400,
};

const REPLICAS: readonly Mutant[] = [
  {
    name: "eventual-told-before-disk",
    mistake:
      "What a replica writes and takes is merged, told and answered while it is on its way to the disk.",
    file: "src/node/eventual/replicas/replica.ts",
    text: `      () => this.#onDurable(added.length),
    );
`,
    replacement: `      () => undefined,
    );
    this.#onDurable(added.length);
`,
    attack: EVENTUAL,
  },
  {
    name: "eventual-quorum-read-overtaken",
    mistake: "A read that asks other replicas is taken to have its place at once, as one at level one has.",
    file: "src/node/eventual/commands/coordinator.ts",
    text: "if (!isAtOne({ spec, route }) || spec",
    replacement: 'if ((spec.access !== "read" && !isAtOne({ spec, route })) || spec',
    attack: { scenario: "eventual-own-writes", seedsMax: 100 },
  },
  {
    name: "eventual-no-turns",
    mistake: "Reads and writes of one partition that need several replicas do not wait for each other.",
    file: "src/node/eventual/commands/partition-turns.ts",
    text: ".spec.access) return false;",
    replacement: ".spec.access) return true;",
    attack: { scenario: "eventual-runs", options: { storage: "model" }, seedsMax: 100 },
  },
  {
    name: "eventual-waiting-write-has-place",
    mistake:
      "A write that waits for the disk has its place among the commands of its connection all the same.",
    file: "src/node/eventual/commands/coordinator.ts",
    text: 'kind === "write" ? "wide-write" : kind;',
    replacement: "kind;",
    attack: BEHIND,
  },
  {
    name: "eventual-waiting-write-overtaken",
    mistake: "A replica that has room again takes a new write before those that wait.",
    file: "src/node/eventual/commands/partition-commands.ts",
    text: "return isReady && !this.#parts.retryQueue.isWaiting(group) ? replica : undefined;",
    replacement: "return isReady ? replica : undefined;",
    attack: BEHIND,
  },
  {
    name: "eventual-numbers-again",
    mistake: "A replica numbers its writes from 1 on when it starts.",
    file: "src/node/eventual/replicas/view.ts",
    text: "new StagedBatch(state.vector.get(state.self), state.othersMerged)",
    replacement: "new StagedBatch(0, state.othersMerged)",
    attack: EVENTUAL,
  },
  {
    name: "eventual-clock-alone",
    mistake: "A write is stamped by the clock, whatever the stamp of what it writes over.",
    file: "src/node/eventual/replicas/view.ts",
    text: "this.#stamps.next(this.nowMs, laterStamp(stamp, this.#state.floor))",
    replacement: "this.#stamps.next(this.nowMs, this.#state.floor)",
    attack: CLOCKS,
  },
  {
    name: "eventual-no-floor",
    mistake: "A write is later than what is there, and not than a deletion that was there and is dropped.",
    file: "src/node/eventual/replicas/view.ts",
    text: "this.#stamps.next(this.nowMs, laterStamp(stamp, this.#state.floor))",
    replacement: "this.#stamps.next(this.nowMs, stamp)",
    attack: CLOCKS,
  },
  {
    name: "eventual-empty-disk-answers",
    mistake: "A replica that has lost its disk answers, and counts, before it has anything.",
    file: "src/node/eventual/replicas/state.ts",
    text: "this.#isComplete = isFounder;",
    replacement: "this.#isComplete = isFounder || true;",
    // It is filled soon: of much that is read, little is read before.
    attack: { ...AWAY, options: { workloads: ["eventual-writes"], faults: ["lose-disk"], pauseMs: 5 } },
  },
  {
    name: "eventual-blind-beside-counters",
    mistake: "A value is written without a look at what is there, which may be a counter.",
    file: "src/node/eventual/replicas/state.ts",
    text: "return this.#composed === 0 && this.#latestPlain <= stamp;",
    replacement: "return this.#latestPlain <= stamp;",
    attack: EVENTUAL,
  },
  {
    name: "eventual-deleted-is-listed",
    mistake: "Whoever lists keys forgets that deletions are records, too.",
    file: "src/node/eventual/replicas/view.ts",
    text: "if (isThere) yield key;",
    replacement: "if (record.end > 0) yield key;",
    attack: EVENTUAL,
  },
];

const MERGING: readonly Mutant[] = [
  {
    name: "eventual-tie-by-arrival",
    mistake: "Of two writes of one stamp the one stays that came first.",
    file: "src/eventual/record.ts",
    text: "return stampA > stampB || (stampA === stampB && originOf(a) > originOf(b));",
    replacement: "return stampA > stampB;",
    attack: EVENTUAL,
  },
  {
    name: "eventual-expiry-of-arrival",
    mistake:
      "A record from elsewhere with the same value brings nothing: a later change of its expiry is lost.",
    file: "src/eventual/merge.ts",
    text: "const expiring = bases === 0 ? laterExpiry(a, b) : based;",
    replacement: "const expiring = based;",
    attack: EVENTUAL,
  },
  {
    name: "eventual-larger-sum-wins",
    mistake: "Of what a replica has added the larger sum is taken for the later.",
    file: "src/eventual/merge.ts",
    text: "const compareSlots = (a: CounterSlot, b: CounterSlot): number => a.number - b.number;",
    replacement: "const compareSlots = (a: CounterSlot, b: CounterSlot): number => Number(a.sum - b.sum);",
    attack: EVENTUAL,
  },
  {
    name: "eventual-seen-of-the-winner",
    mistake: "What was written over of a counter goes with the value that loses.",
    file: "src/eventual/merge.ts",
    text: "const seen = mergeSeen(a.seen, b.seen);",
    replacement: "const seen = based.seen;",
    attack: FAR,
  },
  {
    name: "eventual-deletion-forgets-slots",
    mistake: "A deletion does not say which additions it knew of.",
    file: "src/eventual/change.ts",
    text: `    seen: writtenOver(here.slots, here.seen, write),
    ...NO_VALUE,`,
    replacement: `    seen: here.seen,
    ...NO_VALUE,`,
    attack: EVENTUAL,
  },
  {
    name: "eventual-expiry-sets-the-sum",
    mistake: "To expire, a counter is set to what it comes to: an expiry takes away what is added elsewhere.",
    file: "src/eventual/change.ts",
    text: "const counting = here.slots.filter((slot) => counts(slot, here, nowMs));",
    replacement: `const counting = here.slots.filter((slot) => counts(slot, here, nowMs));
  const sum = latin1ToBytes(counting.reduce((all, slot) => all + slot.sum, 0n).toString());
  if (counting.length > 0) return setTo(here, write, "string", expiresAtMs, sum, 0, sum.length);`,
    attack: EVENTUAL,
  },
  {
    name: "eventual-slot-without-beginning",
    mistake: "A slot that begins anew goes on where the one began that was written over.",
    file: "src/eventual/counter.ts",
    text: "return { origin, number, stamp, born: number, bornAtMs, endsAtMs, sum: BigInt(by) };",
    replacement: "return { origin, number, stamp, born: 1, bornAtMs, endsAtMs, sum: BigInt(by) };",
    attack: EVENTUAL,
  },
];

const TELLING: readonly Mutant[] = [
  {
    name: "eventual-sent-is-had",
    mistake: "What has been sent to a replica counts for a level as if it had said that it has it.",
    file: "src/node/eventual/links/partition-links.ts",
    text: "if (this.#counts(peer)) acked.push(peer.progress.acked);",
    replacement: "if (this.#counts(peer)) acked.push(peer.progress.sent);",
    attack: EVENTUAL,
  },
  {
    name: "eventual-half-is-a-quorum",
    mistake: "Half of the replicas are taken for a majority.",
    file: "src/node/protocol/levels.ts",
    text: "Math.floor(replicas / 2) + 1",
    replacement: "Math.ceil(replicas / 2)",
    attack: EVENTUAL,
  },
];

const DELETIONS: readonly Mutant[] = [
  {
    name: "eventual-own-given-not-awaited",
    mistake: "A round does not wait for what this replica has numbered, and not on its disk yet.",
    file: "src/eventual/drop-round.ts",
    text: "if (this.#noted === undefined || !vector.has(this.#own)) return false;",
    replacement: "if (this.#noted === undefined) return false;",
    attack: { scenario: "eventual-stalls", seedsMax: 100 },
  },
  {
    name: "eventual-late-record-merged",
    mistake: "A record that comes late is merged, also when its write was here and is gone.",
    file: "src/node/eventual/replicas/state.ts",
    text: "if (numberOf(incoming) <= this.vector.get(originOf(incoming))) return;",
    replacement: "",
    attack: REPAIRS,
  },
  {
    name: "eventual-dropped-beside-vector",
    mistake:
      "A round drops every deletion from before it, also one that only the repair of a read has brought.",
    file: "src/node/eventual/replicas/state.ts",
    text: "if (upTo > laterStamp(now, this.#floor) || !isSettled(record, noted)) return;",
    replacement: "if (upTo > laterStamp(now, this.#floor)) return;",
    attack: REPAIRS,
  },
  {
    name: "eventual-given-not-awaited",
    mistake: "A round waits for what others have on disk, and not for what they had numbered by then.",
    file: "src/eventual/drop-round.ts",
    text: "return told !== undefined && vector.covers(told.vector) && vector.get(other) >= told.given;",
    replacement: "return told !== undefined && vector.covers(told.vector);",
    attack: RACES,
  },
  {
    name: "eventual-dropped-unasked",
    mistake: "A round does not wait for replicas that have said nothing.",
    file: "src/eventual/drop-round.ts",
    text: "return told !== undefined && vector.covers(told.vector) && vector.get(other) >= told.given;",
    replacement: "return told === undefined || vector.covers(told.vector);",
    attack: AWAY,
  },
];

const MOVING: readonly Mutant[] = [
  {
    name: "eventual-newcomer-answers",
    mistake: "A replica that comes new answers, and counts, before it has been filled.",
    file: "src/node/cluster/group-manager.ts",
    text: "isFounder: before === undefined && founders.includes(replica),",
    replacement: "isFounder: founders.includes(replica) || true,",
    attack: MOVES,
  },
  {
    name: "eventual-leaves-with-writes",
    mistake: "A replica leaves when the others are complete, though they lack what it took last.",
    file: "src/node/eventual/links/departure.ts",
    text: "return standing?.members === membership.mark && standing.vector.covers(vector);",
    replacement: "return standing?.members === membership.mark && vector !== undefined;",
    attack: { ...MOVES, options: { faults: ["move", "late"], pauseMs: 10 } },
  },
  {
    name: "eventual-written-over-not-compared",
    mistake: "Records count as equal though one lacks what was written over, and the vector is taken over.",
    file: "src/eventual/fingerprints.ts",
    text: "for (const over of seen) {",
    replacement: "for (const over of seen.slice(0, 0)) {",
    attack: AWAY,
  },
  {
    name: "eventual-dropped-beside-newcomers",
    mistake: "A round does not wait for replicas that are still being filled, and may have the value.",
    file: "src/node/eventual/links/tombstone-rounds.ts",
    text: "this.#round.begin(state.vector, { origin: self, number: given }, members, others);",
    replacement: `const links = this.#links as RoundLinks & { standingOf(other: ReplicaId): Standing | undefined };
    const filled = others.filter((other) => links.standingOf(other)?.isComplete === true);
    this.#round.begin(state.vector, { origin: self, number: given }, members, filled);`,
    attack: {
      ...MOVES,
      options: {
        faults: ["move", "partition", "late", "one-way"],
        workloads: ["eventual-deletes"],
        pauseMs: 10,
      },
    },
  },
  {
    name: "eventual-id-again",
    mistake:
      "A node that gets a partition anew is the replica that it was, and numbers its writes as that did.",
    file: "src/node/cluster/map/moved-partitions.ts",
    text: "[node]: (moved.again[node] ?? 0) + 1",
    replacement: "[node]: moved.again[node] ?? 0",
    attack: MOVES,
  },
];

export const EVENTUAL_MUTANTS: readonly Mutant[] = [
  ...REPLICAS,
  ...MERGING,
  ...TELLING,
  ...DELETIONS,
  ...MOVING,
];
