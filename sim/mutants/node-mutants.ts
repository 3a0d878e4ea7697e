/** Mistakes in the node: sessions and retries, expiry, versions, membership, write levels. */
import { ANY, type Attack, type Mutant } from "./mutant.js";

/** What lies on which disk when a write is answered, while disks are lost. */
const LEVELS: Attack = {
  scenario: "any",
  options: { storage: "model", nodes: 3, replicas: 3, workloads: ["levels"], faults: ["lose-disk", "crash"] },
  seedsMax: 200,
};

const BUDGETS: Attack = { scenario: "budgets", seedsMax: 300 };
const STOPS: Attack = { scenario: "stops", seedsMax: 200 };
const COMPRESSED: Attack = { scenario: "compressed", seedsMax: 300 };

const SESSIONS: readonly Mutant[] = [
  {
    name: "session-lost-on-leader-change",
    mistake: "When a new leader is found, what is under way is sent to it in a new session.",
    file: "src/node/requests/writes/partition-writer.ts",
    text: `    this.#isPressed = false;
    this.#resend();
  }`,
    replacement: `    this.#isPressed = false;
    this.#goOnAnew(this.#inFlight.filter((batch) => !batch.isDone));
    this.#host.wakeWriter(this);
  }`,
    attack: ANY,
  },
  {
    name: "sessions-left-out-of-state",
    mistake: "Checkpoints and snapshots carry the data, and not who wrote what already.",
    file: "src/node/partition/partition-machine.ts",
    text: "    this.sessions.encode(writer);\n",
    replacement: "    new Sessions().encode(writer);\n",
    attack: ANY,
  },
  {
    name: "once-remembers-nothing",
    mistake: "A client's reply is remembered for repeats on the connection's node, not in the partition.",
    file: "src/node/partition/node-commands.ts",
    text: "    state.sessions.remember(write.session, write.sequence, reply);\n",
    replacement: "",
    attack: ANY,
  },
  {
    name: "stopping-node-sends-on",
    mistake: "A node that stops answers what waits, and forgets to take it out of the line.",
    file: "src/node/requests/writes/partition-writer.ts",
    text: `    // A flush may be due yet: what was refused must not be sent by it.
    this.#cut.takeAll();
`,
    replacement: "",
    attack: STOPS,
  },
];

const WRITES: readonly Mutant[] = [
  {
    name: "timeout-is-refusal",
    mistake: "A write that was not confirmed in time is told as not applied.",
    file: "src/node/requests/writes/partition-writer.ts",
    text: "const reply = batch.uncertain > 0 ? unconfirmed() : refusal;",
    replacement: "const reply = refusal;",
    attack: ANY,
  },
  {
    name: "one-refusal-for-all",
    mistake: "One leader that has not taken a write is believed for those that it was sent to before.",
    file: "src/node/requests/writes/partition-writer.ts",
    text: "    if (batch.uncertain > 0) batch.uncertain -= 1;\n",
    replacement: "    batch.data = copyBytes(batch.data);\n    batch.uncertain = 0;\n",
    attack: { scenario: "far", options: { nodes: 5 }, seedsMax: 200 },
  },
  {
    name: "locked-session-goes-on",
    mistake: "What comes after a batch that met a lock is applied, and so overtakes it.",
    file: "src/node/partition/partition-machine.ts",
    text: "    if (!complete) this.sessions.closeOrigin(id, session);\n",
    replacement: "",
    attack: ANY,
  },
  {
    name: "stopped-session-goes-on",
    mistake: "What comes after a batch that spent its budget is applied, and so overtakes the rest of it.",
    file: "src/node/partition/partition-machine.ts",
    text: "    if (!complete) this.sessions.closeOrigin(id, session);\n",
    replacement: '    if (status === "blocked") this.sessions.closeOrigin(id, session);\n',
    attack: BUDGETS,
  },
  {
    name: "closed-session-forgets-early",
    mistake: "Any later batch of a closed session is taken to acknowledge all of its replies.",
    file: "src/node/partition/partition-machine.ts",
    text: "header.budgetBytes !== undefined) forgetReplies(session, acked);",
    replacement: "header.budgetBytes !== undefined) forgetReplies(session, sequence);",
    attack: { ...BUDGETS, options: { nodes: 5, replicas: 3 } },
  },
  {
    name: "compressed-batch-overtaken",
    mistake: "A batch that is ready leaves before an earlier one that is still being compressed.",
    file: "src/node/requests/writes/waiting-batches.ts",
    text: "    const batch = this.#batches.at(0);\n",
    replacement:
      "    this.#batches.sort((a, b) => Number(a.isCompressing) - Number(b.isCompressing));\n    const batch = this.#batches.at(0);\n",
    attack: COMPRESSED,
  },
  {
    name: "refused-batch-sent-compressed",
    mistake: "A batch whose commands were refused is still sent with them, in their compressed form.",
    file: "src/node/requests/writes/write-batch.ts",
    text: "  batch.compressedBody = undefined;\n",
    replacement: "",
    attack: COMPRESSED,
  },
  {
    name: "reply-points-into-store",
    mistake: "A reply is remembered as a place in the engine's memory, which later writes change.",
    file: "src/node/partition/partition-machine.ts",
    text: "kept.retain(runCommand(spec, this.view, args, precomputed))",
    replacement: "runCommand(spec, this.view, args, precomputed)",
    attack: ANY,
  },
  {
    name: "json-edit-stored-as-text",
    mistake: "A document that was edited in place is stored as the text that it is, without its type.",
    file: "src/commands/json/documents.ts",
    text: 'view.set(key, "json", bytes, start, end, old?.expiresAtMs ?? 0);',
    replacement:
      'view.set(key, old === undefined ? "json" : "string", bytes, start, end, old?.expiresAtMs ?? 0);',
    attack: { scenario: "documents", seedsMax: 200 },
  },
];

const EXPIRY: readonly Mutant[] = [
  {
    name: "expiry-decided-by-replica",
    mistake:
      "A read takes a key for gone when its own node's clock says so, without having it removed for all.",
    file: "src/node/requests/reads/read-runner.ts",
    text: "isPurging = mayMeetDueKey && this",
    replacement: "isPurging = batch.isPurged && mayMeetDueKey && this",
    attack: ANY,
  },
  {
    name: "time-never-back",
    mistake: "A partition's time stands still after clocks were ahead, until they have caught up with it.",
    file: "src/node/replication/group-replica.ts",
    text: "if (isUnderWay || !this.#host.mayCorrectTime()) return;",
    replacement: "if (isUnderWay || this.#host.mayCorrectTime()) return;",
    attack: { scenario: "clocks-ahead", seedsMax: 200 },
  },
  {
    name: "correction-without-purge",
    mistake: "A partition's time is set back while keys are left that a write was told are gone.",
    file: "src/node/partition/partition-machine.ts",
    text: "for (const key of due.slice(0, CORRECTION_PURGES_MAX)) this.view.purge(key);",
    replacement: "if (due.length > CORRECTION_PURGES_MAX) return;",
    attack: { scenario: "clocks-ahead", options: { workloads: ["fleeting"] }, seedsMax: 100 },
  },
  {
    name: "expiry-left-behind",
    mistake: "A key that is written anew keeps its old time in the table of what expires.",
    file: "src/node/partition/expiry-table.ts",
    text: 'if (fromMs !== 0) store.deleteExisting("expiry"',
    replacement: 'if (fromMs !== 0 && toMs === 0) store.deleteExisting("expiry"',
    attack: ANY,
  },
  {
    name: "query-by-own-clock",
    mistake: "QUERY takes a key for gone when its own node's clock says so, and others still show it.",
    file: "src/node/requests/reads/local-reads.ts",
    text: "if (view.isDue(entry)) return NOT_HERE;",
    replacement: "if (view.isDue(entry)) return undefined;",
    attack: { scenario: "clocks", seedsMax: 200 },
  },
];

const OTHERS: readonly Mutant[] = [
  {
    name: "read-passed-on-is-stale",
    mistake: "A read that another node asks for is answered from what is here, as it is asked for often.",
    file: "src/node/requests/peer-request-server.ts",
    text: "this.#host.read(group, spec, args, frame.guarantee, new ReadSink(owner, answer, i));",
    replacement: 'this.#host.read(group, spec, args, "stale", new ReadSink(owner, answer, i));',
    attack: ANY,
  },
  {
    name: "back-as-the-same-replica",
    mistake: "A node that has lost its disk comes back as the replica that it was, and may vote again.",
    file: "src/node/cluster/map/cluster-map.ts",
    text: "return { ...member, incarnation: member.incarnation + 1, disk, lostDisks };",
    replacement: "return { ...member, disk, lostDisks };",
    attack: { scenario: "disks", seedsMax: 200 },
  },
  {
    name: "versions-from-the-start",
    mistake: "A restarted partition counts its versions from the number of its keys on.",
    file: "src/node/partition/partition-machine.ts",
    text: "this.view.resumeAt(reader.u48());",
    replacement: "this.view.resumeAt(Math.min(reader.u48(), this.view.count()));",
    attack: ANY,
  },
  {
    name: "level-all-without-learners",
    mistake:
      "A write to all replicas waits for the voters, and not for a replica that is being filled again.",
    file: "src/node/requests/writes/all-replica-acks.ts",
    text: "const replicas = [...voters, ...votersOutgoing, ...(group.isFull ? [] : learners)];",
    replacement: "const replicas = [...voters, ...votersOutgoing];",
    attack: LEVELS,
  },
];

/** Connections that send without waiting, on few partitions. */
const PIPELINES: Attack = {
  scenario: "any",
  options: { workloads: ["pipelines", "registers"], partitions: 2 },
  seedsMax: 1_000,
};

const PLACES: readonly Mutant[] = [
  {
    name: "write-overtakes-read",
    mistake:
      "A read behind a write is carried out when it can be, also after the next write of its connection.",
    file: "src/node/requests/reads/partition-reader.ts",
    text: "    if (this.#entered !== undefined) this.#readBefore(this.#entered.first + i);\n",
    replacement: "    if (this.#entered !== undefined && i < 0) this.#readBefore(i);\n",
    attack: PIPELINES,
  },
  {
    name: "read-overtakes-write",
    mistake:
      "A read is carried out as soon as a ReadIndex allows, also before the writes of its own connection.",
    file: "src/node/requests/reads/partition-reader.ts",
    text: "if (batch.reads[i].sink === undefined || !this.writes.isSettled(batch.reads[i].behind)) continue;",
    replacement: "if (batch.reads[i].sink === undefined) continue;",
    attack: PIPELINES,
  },
  {
    name: "read-joins-what-was-sent",
    mistake:
      "A read takes its place behind a write that has left already: it misses what others were told since.",
    file: "src/node/requests/reads/read-batch.ts",
    text: "const isJoined = behind > writes.sent;",
    replacement: "const isJoined = behind > 0;",
    attack: PIPELINES,
  },
  {
    name: "read-after-a-snapshot",
    mistake: "Reads that wait are carried out on a snapshot that holds later writes of their connection.",
    file: "src/node/replication/group-replica.ts",
    text: `    this.#host.onInstalled(this);
    this.#releaseReads();
`,
    replacement: `    this.#releaseReads();
    this.#host.onInstalled(this);
`,
    attack: { scenario: "catching-up", seedsMax: 200 },
  },
  {
    name: "repeat-sees-the-future",
    mistake: "When writes are sent again, the reads among them give up their places and are asked for anew.",
    file: "src/node/requests/reads/partition-reader.ts",
    text: "  onLeaderFound(): void {\n",
    replacement: `  onLeaderFound(): void {
    for (const batch of this.#asked) batch.next = batch.reads.length;
`,
    attack: PIPELINES,
  },
  {
    name: "mget-before-own-writes",
    mistake: "A read of several partitions does not wait for the writes sent before it.",
    file: "src/node/requests/earlier-commands.ts",
    text: "if (writes === undefined || (",
    replacement: "if (writes === undefined || writes.given >= write || (",
    attack: PIPELINES,
  },
  {
    name: "write-overtakes-mget",
    mistake:
      "A write does not wait for a read of several partitions that was sent before it and shows its key.",
    file: "src/node/protocol/context-order.ts",
    text: "return this.#wideReads + this.#holdingWrites === 0 && !this.#isTaken(slots);",
    replacement: "return this.#wideReads + this.#slotsWrites === 0;",
    attack: PIPELINES,
  },
];

/** Members that join lose their disks as well. */
const NEWCOMERS: Attack = {
  scenario: "joins",
  options: { faults: ["lose-disk"], storage: "model", nodes: 3, replicas: 3 },
  seedsMax: 100,
};

const MEMBERS: readonly Mutant[] = [
  {
    name: "member-number-given-again",
    mistake: "A new member gets the number after the highest that there is, though one above it has left.",
    file: "src/node/cluster/map/members.ts",
    text: "return nextMember ?? Math.max(",
    replacement: "return nextMember === 0 ? 0 : Math.max(",
    attack: { scenario: "moves", options: { faults: ["leave"] }, seedsMax: 100 },
  },
  {
    name: "joined-again-as-the-same-replica",
    mistake: "A member that has lost its disk joins again as who it was.",
    file: "src/node/cluster/formation/admission.ts",
    text: "return this.#place({ ...member, incarnation: next });",
    replacement: "return this.#place(member);",
    attack: NEWCOMERS,
  },
  {
    name: "newcomer-passes-for-the-member",
    mistake: "A node that waits to join is taken for the member whose name it comes with.",
    file: "src/node/cluster/formation/join.ts",
    text: "    isGuest: true,\n",
    replacement: "",
    attack: NEWCOMERS,
  },
];

export const NODE_MUTANTS: readonly Mutant[] = [
  ...SESSIONS,
  ...WRITES,
  ...PLACES,
  ...EXPIRY,
  ...OTHERS,
  ...MEMBERS,
];
