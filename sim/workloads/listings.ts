/**
 * Scripts and transactions that list keys, beside plain commands that make, move and delete such keys. All of it is
 * linearizable as operations on one set of seats and a note, so no listing misses a key or shows a phantom (docs/adr/0042).
 */
import { History, type Model } from "../checks/linearizability.js";
import { type Answer, isKnown, isRefused } from "../cluster/client.js";
import type { RedisConnection } from "../library/redis-connection.js";
import { recordFinalRead } from "./final-read.js";
import { NOTHING_WATCHED, transactionWords } from "./transfers.js";
import { repeatConnected, type SimLoad, type SimWorkload } from "./workload.js";

type Call =
  | { readonly do: "look" }
  | { readonly do: "take" | "leave"; readonly seat: string }
  | { readonly do: "move"; readonly seat: string; readonly to: string }
  | { readonly do: "note"; readonly text: string }
  /** Takes the seat while there is room, and notes who was there. */
  | { readonly do: "admit"; readonly seat: string }
  /** Deletes all seats, and notes which. */
  | { readonly do: "clear" };

interface Room {
  readonly seats: Set<string>;
  note: string;
}

const SEATS = ["a", "b", "c", "d", "e", "f"].map((letter) => `seat:${letter}`);
const SEATS_MAX = 3;
/** Outside of what is listed. */
const NOTE = "seating-note";
const CLIENTS = 4;

const ADMIT = `local seats = redis.call('KEYS', 'seat:*')
table.sort(seats)
if #seats < ${SEATS_MAX} then redis.call('SET', ARGV[1], 1) end
redis.call('SET', '${NOTE}', table.concat(seats, ' '))
return #redis.call('KEYS', 'seat:*')`;

const CLEAR = `local cursor, seats = '0', {}
repeat
  local page = redis.call('SCAN', cursor, 'MATCH', 'seat:*', 'COUNT', 2)
  cursor = page[1]
  for _, seat in ipairs(page[2]) do
    if redis.call('DEL', seat) == 1 then seats[#seats + 1] = seat end
  end
until cursor == '0'
table.sort(seats)
redis.call('SET', '${NOTE}', table.concat(seats, ' '))
return #seats`;

const MOVE = `if redis.call('EXISTS', KEYS[1]) == 0 then return 0 end
redis.call('RENAME', KEYS[1], KEYS[2])
return 1`;

const LOOK = [
  ["KEYS", "seat:*"],
  ["GET", NOTE],
];

function commandsOf(call: Call): readonly (readonly string[])[] {
  switch (call.do) {
    case "look":
      return [["MULTI"], ...LOOK, ["EXEC"]];
    case "take":
      return [["SET", call.seat, "1"]];
    case "leave":
      return [["DEL", call.seat]];
    case "move":
      return [["EVAL", MOVE, "2", call.seat, call.to]];
    case "note":
      return [["SET", NOTE, call.text]];
    case "admit":
      return [["EVAL", ADMIT, "0", call.seat]];
    case "clear":
      return [["EVAL", CLEAR, "0"]];
  }
}

const textOf = (seats: Iterable<string>): string => [...seats].sort().join(" ");

function execute(call: Call, room: Room): string | number {
  const { seats } = room;
  switch (call.do) {
    case "look":
      return `${textOf(seats)}|${room.note}`;
    case "take":
      seats.add(call.seat);
      return "OK";
    case "leave":
      return Number(seats.delete(call.seat));
    case "move":
      if (!seats.delete(call.seat)) return 0;
      seats.add(call.to);
      return 1;
    case "note":
      room.note = call.text;
      return "OK";
    case "admit":
      room.note = textOf(seats);
      if (seats.size < SEATS_MAX) seats.add(call.seat);
      return seats.size;
    case "clear": {
      const count = seats.size;
      room.note = textOf(seats);
      seats.clear();
      return count;
    }
  }
}

const MODEL: Model<Call> = {
  initial: "|",
  step(state, call, answer) {
    const [seats, note] = state.split("|");
    const room = { seats: new Set(seats === "" ? [] : seats.split(" ")), note };
    const reply = execute(call, room);
    return answer === undefined || answer === reply ? [`${textOf(room.seats)}|${room.note}`] : [];
  },
};

/** Of the reply to a look, as the model has it. */
function seenIn(reply: Answer): Answer {
  if (!Array.isArray(reply)) return reply;
  const [seats, note] = reply as [string[], string | null];
  return `${textOf(seats)}|${note ?? ""}`;
}

export class Listings implements SimWorkload {
  readonly name = "listings";
  readonly property = "linearizability";
  readonly #history = new History<Call>();
  #notes = 0;

  start(load: SimLoad): void {
    for (let i = 0; i < CLIENTS; i += 1) repeatConnected(load, (connection) => this.#act(load, connection));
  }

  #choose({ world: { random } }: SimLoad): Call {
    const [seat, to] = [random.pick(SEATS), random.pick(SEATS)];
    this.#notes += 1;
    return random.pick<Call>([
      { do: "look" },
      { do: "look" },
      { do: "take", seat },
      { do: "take", seat },
      { do: "leave", seat },
      { do: "move", seat, to },
      { do: "note", text: `${this.#notes}` },
      { do: "admit", seat },
      { do: "admit", seat },
      { do: "clear" },
    ]);
  }

  async #act(load: SimLoad, connection: RedisConnection): Promise<void> {
    const { world } = load;
    const call = this.#choose(load);
    const invokedMs = world.nowMs;
    const replies = await Promise.all(commandsOf(call).map((words) => connection.send(words)));
    const answer = seenIn(replies.at(-1));
    if (isKnown(answer)) this.#history.record(call, answer, invokedMs, world.nowMs);
    else if (!isRefused(answer) && call.do !== "look") {
      this.#history.record(call, undefined, invokedMs, world.nowMs);
    }
  }

  async check(load: SimLoad): Promise<void> {
    const words = transactionWords(LOOK, NOTHING_WATCHED);
    await recordFinalRead(load, this.#history, { do: "look" }, words, seenIn);
    load.judge.expect(MODEL, this.#history.operations, this.name);
  }
}
