/**
 * Many commands of an append-only file in one script: one commit for all, in their order, whatever their keys.
 *
 * `ONCE` takes no script, so the scripts of a load are numbered here. Each commits its number, and how many commands it has
 * carried out, to the load's *progress key*. A script whose number is not above the stored one does nothing. When an
 * answer is lost, the same number is sent without commands. That either finds the first one's count, or fences it off.
 *
 * A script ends before a command that fails. The caller sends that one by itself, and so gets the error that any client
 * would.
 */
import { randomUUID } from "node:crypto";
import { requestOf } from "../../client/request.js";
import type { Argument, Channel } from "../../client/wire.js";
import { namedKeys } from "../../commands/plan.js";
import { makeArgs } from "../../commands/types.js";
import { KEY_BYTES_MAX, latin1ToBytes } from "../../core/bytes.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
import { requestRepeatable } from "./command-channel.js";
import { type DueCommand, sizeBytesOf } from "./command-waves.js";

/** A load that is killed leaves its progress key for so long. */
const PROGRESS_TTL_MS = 24 * 60 * 60 * 1000;
const SCRIPT_BYTES_MAX = 1024 * 1024;
/** Lua's `unpack` takes 8,000 values at most. */
const COMMAND_WORDS_MAX = 4_096;

/**
 * `ARGV`: the number, then each command behind its count of words. Answers how many were carried out; nil when the progress
 * key does not tell. What a script has written before an error stays, so the count is struck out while it runs.
 *
 * A full keyspace refuses a script's first write, unless that removes. So it takes no commands, but can be fenced.
 */
const SCRIPT = `local last, done = string.match(redis.call('GET', KEYS[1]) or '', '^(%d+) (%d+)$')
if not last then return false end
if tonumber(ARGV[1]) <= tonumber(last) then return tonumber(done) end
if #ARGV == 1 then redis.pcall('DEL', KEYS[1])
elseif redis.pcall('SET', KEYS[1], ARGV[1], 'KEEPTTL').err then return 0 end
local count, at = 0, 2
while at <= #ARGV do
  local final = at + tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, final))
  if type(reply) == 'table' and reply.err then break end
  count, at = count + 1, final + 1
end
redis.call('SET', KEYS[1], ARGV[1] .. ' ' .. count, 'PX', ${PROGRESS_TTL_MS})
return count`;

/** The first commands, as many as one script takes; none when the very first is too large. */
export function firstScriptOf(commands: readonly DueCommand[]): readonly DueCommand[] {
  let sizeBytes = 0;
  const end = commands.findIndex((command) => {
    sizeBytes += sizeBytesOf(command);
    return sizeBytes > SCRIPT_BYTES_MAX || command.words.length > COMMAND_WORDS_MAX;
  });
  return end < 0 ? commands : commands.slice(0, end);
}

export class CommandScripts {
  readonly #channel: Channel;
  readonly #timeoutMs: number;
  readonly #progressKey = `minikey:load:${randomUUID()}`;
  #state: "new" | "open" | "unsupported" = "new";
  #number = 0;

  constructor(channel: Channel, timeoutMs: number) {
    this.#channel = channel;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Resolves with how many of the first commands have taken effect; the others have not, and never will. Rejects with
   * `MinikeyError` when nobody can tell. One call at a time.
   */
  async run(commands: readonly DueCommand[]): Promise<number> {
    if (this.#state === "new") await this.#open();
    if (this.#state !== "open") return 0;
    this.#number += 1;
    try {
      const count = await requestOf(this.#channel, this.#scriptOf(commands));
      // The progress key has expired, or somebody has removed it.
      if (count === null) this.#state = "new";
      return Number(count ?? 0);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      return error.outcome === "unknown" ? await this.#settle(error) : 0;
    }
  }

  /** Removes the progress key, which expires otherwise. A script that comes later does nothing without it. */
  async close(timeoutMs: number): Promise<void> {
    if (this.#state !== "open") return;
    try {
      await requestRepeatable(this.#channel, ["DEL", this.#progressKey], timeoutMs);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
    }
  }

  /** Writes nothing where no script can run: in an eventual keyspace, and for a user without the rights. */
  async #open(): Promise<void> {
    try {
      await requestOf(this.#channel, this.#scriptOf([]));
      await requestOf(this.#channel, [
        "SET",
        this.#progressKey,
        `${this.#number} 0`,
        "NX",
        "PX",
        PROGRESS_TTL_MS,
      ]);
      this.#state = "open";
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      if (error.code === "SCRIPT_ERROR" || !mayPass(error)) this.#state = "unsupported";
    }
  }

  /** What has become of the last script, whose answer was `lost`. */
  async #settle(lost: MinikeyError): Promise<number> {
    const count = await requestRepeatable(this.#channel, this.#scriptOf([]), this.#timeoutMs);
    if (count === null) throw lost;
    return Number(count);
  }

  /** Declared keys are fetched together by a node that has no replica of them. One that is too long would fail the script. */
  #scriptOf(commands: readonly DueCommand[]): Argument[] {
    const keys = new Set(commands.flatMap(({ spec, words }) => namedKeys(spec, makeArgs(words))));
    const valid = [...keys].filter(({ length }) => length <= KEY_BYTES_MAX);
    const declared = [this.#progressKey, ...valid.map((key) => latin1ToBytes(key))];
    const counted = commands.flatMap(({ words }) => [words.length, ...words]);
    return ["EVAL", SCRIPT, declared.length, ...declared, this.#number, ...counted];
  }
}
