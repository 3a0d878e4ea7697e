/**
 * Money that is moved between accounts in several partitions, as programs do it with MULTI: at once, or between WATCH and
 * EXEC, from what was read there. All of it is linearizable as operations on all accounts, so no sum is ever wrong.
 *
 * The commands are those that a connection makes of WATCH and EXEC (`server/resp/local/transaction-commands.ts`).
 */

import { COMMANDS } from "../../src/commands/table.js";
import {
  areLong,
  Bundle,
  isSameKey,
  type KeyVersion,
  keyVersionOf,
} from "../../src/commands/transactions/bundle.js";
import { makeArgs } from "../../src/commands/types.js";
import { History, type Model } from "../checks/linearizability.js";
import { type Answer, isKnown, isRefused } from "../cluster/client.js";
import { recordFinalRead } from "./final-read.js";
import { type Load, type LoadClient, repeatAsync, type Workload } from "./workload.js";

/** By account, as text; none where nothing was ever moved, or all was taken away. */
type Balances = Readonly<Record<string, string | null>>;

type Call =
  | { readonly do: "look" }
  | { readonly do: "move"; readonly from: string; readonly to: string; readonly by: number }
  /** Done when nobody has changed what was seen: then these are the balances. */
  | { readonly do: "settle"; readonly seen: Balances; readonly after: Balances };

const ACCOUNTS = ["account-a", "account-b", "account-c", "account-d"];
const CHANGED = "changed";
const DONE = "done";

function execute(call: Call, balances: Map<string, string>): unknown {
  if (call.do === "look") return ACCOUNTS.map((account) => balances.get(account) ?? null);
  if (call.do === "move") {
    // Twice from the same account: a command sees what the one before it has written.
    for (const [account, by] of [
      [call.from, -call.by],
      [call.from, -call.by],
      [call.to, 2 * call.by],
    ] as const) {
      balances.set(account, String(Number(balances.get(account) ?? 0) + by));
    }
    return [call.from, call.to].map((account) => balances.get(account));
  }
  const isAsSeen = Object.entries(call.seen).every(
    ([account, seen]) => (balances.get(account) ?? null) === seen,
  );
  if (!isAsSeen) return CHANGED;
  for (const [account, value] of Object.entries(call.after)) {
    if (value === null) balances.delete(account);
    else balances.set(account, value);
  }
  return DONE;
}

const MODEL: Model<Call> = {
  initial: "[]",
  step(state, call, answer) {
    // An EXEC may always say that something has changed, and does nothing then.
    if (answer === CHANGED) return [state];
    const balances = new Map(JSON.parse(state) as [string, string][]);
    const reply = execute(call, balances);
    if (answer !== undefined && JSON.stringify(answer) !== JSON.stringify(reply)) return [];
    return [JSON.stringify([...balances].sort(([a], [b]) => (a < b ? -1 : 1)))];
  },
};

/** A transaction of these commands as the words of one. */
export function transactionWords(
  commands: readonly (readonly string[])[],
  watched: ReadonlyMap<string, KeyVersion>,
): string[] {
  const bundled = commands.flatMap((words) => {
    const args = makeArgs(words);
    const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
    return spec === undefined ? [] : [{ spec, args }];
  });
  const bundle = new Bundle(areLong(bundled));
  for (const [key, version] of watched) bundle.expect(key, version);
  for (const { spec, args } of bundled) bundle.add(spec, args);
  return bundle.words.map((word) => (typeof word === "string" ? word : word.latin1Slice()));
}

export const NOTHING_WATCHED: ReadonlyMap<string, KeyVersion> = new Map();

/** With these among its commands a transaction is long, and has slices before them and behind them. */
const FILLER = Array.from({ length: 18 }, () => ["EXISTS", ...Array.from({ length: 120 }, () => "nothing")]);
const fillerFor = (by: number) => (by % 5 === 0 ? FILLER : []);

const LOOK = transactionWords(
  ACCOUNTS.map((account) => ["GET", account]),
  NOTHING_WATCHED,
);

export class Transfers implements Workload {
  readonly name = "transfers";
  readonly property = "linearizability";
  readonly #history = new History<Call>();

  start(load: Load): void {
    for (let i = 0; i < 3; i += 1) {
      const client = load.newClient();
      repeatAsync(load, () => this.#act(load, client));
    }
  }

  async #act(load: Load, client: LoadClient): Promise<void> {
    const { random } = load.world;
    const [from, to] = [...ACCOUNTS].sort(() => random.unit() - 0.5);
    const by = 1 + random.below(1_000);
    const choice = random.unit();
    if (choice < 0.3) await this.#record(load, client, { do: "look" }, LOOK);
    else if (choice < 0.6) {
      const commands = [
        ["DECRBY", from, `${by}`],
        ...fillerFor(by),
        ["DECRBY", from, `${by}`],
        ["INCRBY", to, `${2 * by}`],
      ];
      const words = transactionWords([...commands, ["GET", from], ["GET", to]], NOTHING_WATCHED);
      await this.#record(load, client, { do: "move", from, to, by }, words, (reply) =>
        (reply as unknown[]).slice(-2),
      );
    } else await this.#settle(load, client, from, to, by);
  }

  /** All of one account goes to the other, which may take some back later: so accounts come and go. */
  async #settle(load: Load, client: LoadClient, from: string, to: string, by: number): Promise<void> {
    const watched = new Map<string, KeyVersion>();
    for (const account of [from, to]) {
      const version = keyVersionOf((await send(client, ["KEYVERSION", account])) as never);
      if (version === undefined) return;
      watched.set(account, version);
    }
    const seen: Record<string, string | null> = {};
    for (const account of [from, to]) {
      const value = await send(client, ["GET", account]);
      if (!isKnown(value)) return;
      seen[account] = value as string | null;
    }
    const sum = Number(seen[from]) + Number(seen[to]);
    const after =
      seen[from] === null ? { [from]: `${by}`, [to]: `${sum - by}` } : { [from]: null, [to]: `${sum}` };
    for (const [account, version] of watched) {
      if ("version" in version) continue;
      const now = keyVersionOf((await send(client, ["KEYVERSION", account])) as never);
      if (now === undefined || !isSameKey(version, now)) return;
    }
    const [first, second] = Object.entries(after).map(([account, value]) =>
      value === null ? ["DEL", account] : ["SET", account, value],
    );
    const understand = (reply: Answer): Answer => (reply === null ? CHANGED : DONE);
    await this.#record(
      load,
      client,
      { do: "settle", seen, after },
      transactionWords([first, ...fillerFor(by), second], watched),
      understand,
    );
  }

  async #record(
    load: Load,
    client: LoadClient,
    call: Call,
    words: readonly string[],
    understand = (reply: Answer): Answer => reply,
  ): Promise<void> {
    const { world } = load;
    const invokedMs = world.nowMs;
    const reply = await send(client, words);
    if (isKnown(reply)) this.#history.record(call, understand(reply), invokedMs, world.nowMs);
    else if (!isRefused(reply) && call.do !== "look")
      this.#history.record(call, undefined, invokedMs, world.nowMs);
  }

  async check(load: Load): Promise<void> {
    await recordFinalRead(load, this.#history, { do: "look" }, LOOK);
    load.judge.expect(MODEL, this.#history.operations, this.name);
  }
}

const send = async (client: LoadClient, words: readonly string[]): Promise<Answer> =>
  await new Promise((resolve) => {
    client.send(words, resolve);
  });
