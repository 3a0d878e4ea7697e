/** A group whose ticks, disks and messages take time, counted in milliseconds of its own: how long a fail-over takes. */
import { Host } from "../../../sim/group/host.js";
import type { Message } from "../../../src/codec/raft-types.js";
import { logIndex, replicaId, term } from "../../../src/core/ids.js";
import type { RestoredState } from "../../../src/raft/types.js";
import { Seeded } from "../../support/seeded.js";
import { OPTIONS } from "./first-of-three.js";

/** As in a node. */
const TICK_MS = 50;
const ELECTION_TICKS = 12;
const GIVE_UP_MS = 30_000;
const LEADER = replicaId(1);

export interface Pace {
  /** By follower. A write of the log takes between half of this and all of it. */
  readonly diskMs: readonly number[];
  /** One way. */
  readonly networkMs: number;
}

interface Member {
  readonly host: Host;
  readonly diskMs: number;
  readonly tickPhaseMs: number;
  /** The appends that are being written together, and when they are durable. */
  writing: { readonly count: number; readonly untilMs: number } | undefined;
}

/** The leader dies and its connections break: the time until there is another. */
export function failOverMs(pace: Pace, seed: number): number {
  return new TimedGroup(pace, new Seeded(seed)).failOver();
}

class TimedGroup {
  readonly #random: Seeded;
  readonly #members: Member[];
  readonly #network: { readonly message: Message; readonly atMs: number }[] = [];
  #nowMs = 0;

  constructor({ diskMs, networkMs }: Pace, random: Seeded) {
    this.#random = random;
    const voters = [LEADER, ...diskMs.map((_, i) => replicaId(i + 2))];
    const state: RestoredState = {
      hardState: { term: term(1), vote: LEADER, commit: logIndex(0) },
      snapshot: {
        index: logIndex(0),
        term: term(0),
        configuration: { voters, votersOutgoing: [], learners: [] },
      },
      entries: [],
      appliedIndex: logIndex(0),
    };
    const events = {
      onMessage: (message: Message) => this.#network.push({ message, atMs: this.#nowMs + networkMs }),
      onReadState: () => {},
      onApplied: () => {},
      onRole: () => {},
    };
    this.#members = diskMs.map((ms, i) => {
      const id = voters[i + 1];
      const raft = {
        ...OPTIONS,
        id,
        electionTicks: ELECTION_TICKS,
        preVote: true,
        random: () => random.unit(),
      };
      const host = new Host({ raft, chunkBytes: 100, isDiskInstant: false }, state, events);
      return { host, diskMs: ms, tickPhaseMs: random.below(TICK_MS), writing: undefined };
    });
  }

  failOver(): number {
    for (const { host } of this.#members) {
      host.raft.step({
        type: "heartbeat",
        from: LEADER,
        to: host.id,
        term: term(1),
        commit: logIndex(0),
        readRound: 0,
      });
      host.raft.reportUnreachable(LEADER);
    }
    while (this.#nowMs < GIVE_UP_MS && !this.#members.some(({ host }) => host.raft.role === "leader")) {
      this.#nowMs += 1;
      this.#deliver();
      for (const member of this.#members) this.#advance(member);
    }
    return this.#nowMs;
  }

  #deliver(): void {
    while (this.#network.length > 0 && this.#network[0].atMs <= this.#nowMs) {
      const { message } = this.#network.shift()!;
      this.#members.find(({ host }) => host.id === message.to)?.host.raft.step(message);
    }
  }

  #advance(member: Member): void {
    const { host, diskMs, writing } = member;
    if (this.#nowMs % TICK_MS === member.tickPhaseMs) host.raft.tick();
    if (writing !== undefined && writing.untilMs <= this.#nowMs) {
      for (let i = 0; i < writing.count; i += 1) host.writeNext();
      member.writing = undefined;
    }
    host.turn();
    if (member.writing === undefined && host.appends.length > 0) {
      const untilMs = this.#nowMs + (diskMs * (1 + this.#random.unit())) / 2;
      member.writing = { count: host.appends.length, untilMs };
    }
  }
}
