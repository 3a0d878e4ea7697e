/**
 * Reads that are worked out here from the records of their keys, which several replicas may have to be asked for (level-read.ts):
 * commands above level `one`, and queries.
 */

import { namedKeys, planQuery } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import { runCommand } from "../../../commands/run.js";
import type { Args, CommandSpec, QueryPlan } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Route } from "../../cluster/router.js";
import { asReply } from "../../protocol/refusal.js";
import type { Done } from "../../requests/gather.js";
import { type EntryHere, groupOfKey, lookThrough, NOT_HERE } from "../../requests/reads/local-reads.js";
import { LocalRead, ReadTurn } from "../../requests/reads/read-turn.js";
import type { EventualHost } from "../parts.js";
import { entryOf } from "../replicas/view.js";
import { type CommandParts, levelsOf, newDeadlineMs, tooManyWait } from "./command-parts.js";
import { KeysView } from "./key-views.js";
import { LevelRead, type LevelReading, type OnFetched, type Records } from "./level-read.js";

/** For paths that are looked through at once. */
const NOBODY = { onResolved: (): void => undefined };

export class RecordReads {
  readonly #parts: CommandParts;
  readonly #host: EventualHost;

  constructor(parts: CommandParts) {
    this.#parts = parts;
    this.#host = parts.host;
  }

  /** `args` stay as they are until `done` is called. */
  readAtLevel(spec: CommandSpec, args: Args, route: Route, done: Done, onFetched: OnFetched): void {
    const keys = new Set(namedKeys(spec, args));
    this.#readRecords([...keys], route, onFetched, (records) => {
      if (records instanceof MinikeyError) done(records);
      else done(runCommand(spec, this.#viewOf(records), args));
    });
  }

  /** `args` may be reused as soon as this returns. */
  query(spec: CommandSpec, args: Args, route: Route, done: Done, onFetched: OnFetched): void {
    const turn = new ReadTurn(args.bytesUsed);
    let plan: QueryPlan;
    try {
      plan = planQuery(spec, args, turn.paths);
    } catch (error) {
      done(asReply(error));
      return;
    }
    const read = new LocalRead(turn, 0, route, NOBODY);
    const finish = (entryHere: (key: Key) => EntryHere): boolean => {
      const results = lookThrough(read, entryHere);
      if (results === undefined) return false;
      done(results instanceof MinikeyError ? results : answerOf(plan, results, read));
      return true;
    };
    const nowMs = this.#host.nowMs();
    if (levelsOf(route).read === "one" && finish((key) => this.#entryHere(key, route, nowMs))) return;
    const keys = new Set<Key>();
    for (const path of read.allCandidates()) for (let i = 0; i < path.count; i += 1) keys.add(path.keyAt(i));
    this.#readRecords([...keys], route, onFetched, (records) => {
      if (records instanceof MinikeyError) {
        done(records);
        return;
      }
      const view = this.#viewOf(records);
      finish((key) => view.get(key));
    });
  }

  #readRecords(keys: readonly Key[], route: Route, onFetched: OnFetched, done: LevelReading["done"]): void {
    const { read } = levelsOf(route);
    assert(read !== "linearizable", "there are no such reads here");
    if (this.#parts.open.isFull) {
      done(tooManyWait());
      return;
    }
    const deadlineMs = newDeadlineMs(this.#host);
    const reading = { keys, route, level: read, deadlineMs, onFetched, done: this.#parts.open.track(done) };
    new LevelRead(this.#parts, reading).start();
  }

  #viewOf(records: Records): KeysView {
    const nowMs = this.#host.nowMs();
    return new KeysView(nowMs, (key) => {
      const record = records.get(key);
      return record && entryOf(record, nowMs);
    });
  }

  /** What this node's replicas have of a key. */
  #entryHere(key: Key, route: Route, nowMs: number): EntryHere {
    const replica = this.#host.replica(groupOfKey(key, route));
    return replica?.isComplete === true ? replica.viewAt(nowMs).get(key) : NOT_HERE;
  }
}

function answerOf(plan: QueryPlan, results: Parameters<QueryPlan["answer"]>[0], read: LocalRead): Reply {
  try {
    return plan.answer(results, read);
  } catch (error) {
    return asReply(error);
  }
}
