/**
 * SLOWLOG, LATENCY: what this node's servers measure, in Redis's form. MODULE: as a Redis without modules. Source: Redis
 * 7.0, `slowlog.c`, `latency.c`, `module.c`.
 */

import { unsupported } from "../../../commands/errors.js";
import { MapReply, OK, type Reply, VerbatimReply } from "../../../commands/reply.js";
import { bytesReply } from "../../../commands/spec.js";
import { latin1ToBytes } from "../../../core/bytes.js";
import { Durations } from "../../../core/durations.js";
import { MinikeyError } from "../../../core/errors.js";
import { parseInt64 } from "../../../core/int64.js";
import { wordsOf } from "../../metrics/kept-arguments.js";
import type { LatencyEvent } from "../../metrics/latency-events.js";
import { latencyGraph } from "../../metrics/latency-graph.js";
import type { LocalHandler, LocalServices } from "./services.js";
import { ADMIN, container, MAY_DIFFER } from "./subcommands.js";

// --- SLOWLOG ---

const COUNT_DEFAULT = 10;

const slowCommands: LocalHandler = ({ slowLog }, _client, args) => {
  const given = args.count === 2 ? undefined : parseInt64(args.bytes, args.start(2), args.end(2));
  const count = args.count === 2 ? COUNT_DEFAULT : given;
  if (count === undefined || count < -1) {
    throw new MinikeyError("OUT_OF_RANGE", "count should be greater than or equal to -1");
  }
  return slowLog.newest(Number(count) === -1 ? slowLog.length : Number(count)).map((command): Reply => {
    const { id, wallMs, tookUs, args: words, client, clientName } = command;
    return [
      id,
      Math.floor(wallMs / 1000),
      tookUs,
      wordsOf(words).map((word) => bytesReply(latin1ToBytes(word))),
      client,
      clientName,
    ];
  });
};

const LOGGED = { ...ADMIN, flags: ["admin", "loading", "stale"] };

export const slowlogCommand = container("SLOWLOG", {
  GET: {
    arity: -2,
    countMax: 3,
    help: "[<count>] -- Return the newest slow commands, 10 of them by default, all for -1.",
    ...LOGGED,
    ...MAY_DIFFER,
    run: slowCommands,
  },
  LEN: {
    arity: 2,
    help: "-- Return how many slow commands are logged.",
    ...LOGGED,
    ...MAY_DIFFER,
    run: ({ slowLog }) => slowLog.length,
  },
  RESET: {
    arity: 2,
    help: "-- Forget the slow commands.",
    ...LOGGED,
    run: ({ slowLog }) => {
      slowLog.reset();
      return OK;
    },
  },
});

// --- LATENCY ---

const toSeconds = (wallMs: number): number => Math.floor(wallMs / 1000);

const latest: LocalHandler = ({ latency }) =>
  Array.from(latency.all(), ([event, { samples, maxMs }]): Reply => {
    const { wallMs, tookMs } = samples[samples.length - 1];
    return [event, toSeconds(wallMs), tookMs, maxMs];
  });

const history: LocalHandler = ({ latency }, _client, args) =>
  (latency.of(args.text(2))?.samples ?? []).map(({ wallMs, tookMs }): Reply => [toSeconds(wallMs), tookMs]);

const forget: LocalHandler = ({ latency }, _client, args) => {
  const events = Array.from({ length: args.count - 2 }, (_, i) => args.text(i + 2));
  const all = events.length === 0 ? Array.from(latency.all(), ([event]) => event) : events;
  return all.filter((event) => latency.reset(event)).length;
};

const graph: LocalHandler = ({ latency, clock }, _client, args) => {
  const event = args.text(2);
  const series = latency.of(event);
  if (series === undefined) {
    throw new MinikeyError("BAD_REQUEST", `No samples available for event '${event}'`);
  }
  return new VerbatimReply(latencyGraph(event, series, clock.wallMs()));
};

/** By command: how many took up to so many microseconds, where that is more than before. */
const histogram: LocalHandler = ({ requests }, _client, args) => {
  const wanted = new Set(Array.from({ length: args.count - 2 }, (_, i) => args.text(i + 2).toLowerCase()));
  const sums = new Map<string, Durations>();
  for (const { spec, durations } of requests.all()) {
    const name = spec.name.toLowerCase();
    if (durations.count === 0 || (wanted.size > 0 && !wanted.has(name))) continue;
    const sum = sums.get(name) ?? new Durations();
    sum.addAll(durations);
    sums.set(name, sum);
  }
  return new MapReply(
    Array.from(sums, ([name, durations]) => {
      const facts = new MapReply([
        ["calls", durations.count],
        ["histogram_usec", new MapReply(cumulative(durations))],
      ]);
      return [name, facts] as const;
    }),
  );
};

function cumulative({ counts }: Durations): [Reply, Reply][] {
  let below = 0;
  return Array.from(counts).flatMap((count, i): [Reply, Reply][] => {
    below += count;
    return count === 0 ? [] : [[2 ** i, below]];
  });
}

const ADVICE: Readonly<Record<LatencyEvent, string>> = {
  command: "commands over many keys, or large documents: SLOWLOG GET names them",
  "fast-command": "they wait for the disk or for other nodes: see log-write, event-loop, and minikey status",
  "log-write": "the disk takes long to make writes durable: a faster one, or one with less other work, helps",
  checkpoint:
    "saving what was written takes long: it happens beside commands, and only shares the disk with them",
  "event-loop":
    "the node had no time for its timers: too little processor time, or a command that takes long",
};

const doctor: LocalHandler = ({ latency }) => new VerbatimReply(`${diagnose(latency).join("\n")}\n`);

function diagnose(latency: LocalServices["latency"]): string[] {
  const found = Array.from(latency.all(), ([event, { samples, maxMs }]) => {
    const sumMs = samples.reduce((sum, { tookMs }) => sum + tookMs, 0);
    const facts = `${samples.length} in memory, ${Math.round(sumMs / samples.length)} ms in the mean, ${maxMs} ms at most`;
    return `${event}: ${facts}. ${ADVICE[event]}.`;
  });
  if (found.length > 0) return found;
  if (latency.thresholdMs > 0) return [`Nothing has taken ${latency.thresholdMs} ms or more.`];
  return ["Nothing is watched: CONFIG SET latency-monitor-threshold 100 notices what takes 100 ms or more."];
}

const MEASURED = { ...ADMIN, ...MAY_DIFFER };

export const latencyCommand = container("LATENCY", {
  LATEST: { arity: 2, help: "-- Return the latest sample of each event.", ...MEASURED, run: latest },
  HISTORY: {
    arity: 3,
    help: "<event> -- Return the times and latencies of an event.",
    ...MEASURED,
    run: history,
  },
  RESET: {
    arity: -2,
    help: "[<event> ...] -- Forget events, all of them by default; return how many.",
    ...ADMIN,
    run: forget,
  },
  GRAPH: { arity: 3, help: "<event> -- Draw the latencies of an event.", ...MEASURED, run: graph },
  HISTOGRAM: {
    arity: -2,
    help: "[<command> ...] -- Return how long commands took, in powers of two.",
    ...MEASURED,
    run: histogram,
  },
  DOCTOR: { arity: 2, help: "-- Say what took long, and what helps.", ...MEASURED, run: doctor },
});

// --- MODULE ---

const noModules: LocalHandler = (_services, _client, args) => {
  throw unsupported(`MODULE ${args.text(1).toUpperCase()}`, "there are no modules");
};

const LOADING = { ...ADMIN, flags: ["admin", "noscript", "no_async_loading"] };

export const moduleCommand = container("MODULE", {
  LIST: {
    arity: 2,
    help: "-- Return nothing: there are no modules.",
    ...ADMIN,
    flags: ["admin", "noscript"],
    tips: ["nondeterministic_output_order"],
    run: () => [],
  },
  LOAD: { arity: -3, help: "<path> [<arg> ...] -- Refused.", ...LOADING, run: noModules },
  LOADEX: { arity: -3, help: "<path> [<option> ...] -- Refused.", ...LOADING, run: noModules },
  UNLOAD: { arity: 3, help: "<name> -- Refused.", ...LOADING, run: noModules },
});
