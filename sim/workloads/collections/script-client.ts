/** A client that has several commands carried out by one script, at one moment. */
import type { Answer } from "../../cluster/client.js";
import type { RedisConnection } from "../../library/redis-connection.js";
import { slowedAtTimes } from "../scripts/slowed.js";
import type { SimLoad } from "../workload.js";

/** Each command comes as the number of its words, and these. `RENAME` of a key that is not there counts as 0. */
const RUN_ALL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + ARGV[at]
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  if type(reply) == 'table' and reply.err == 'ERR no such key' then reply = 0 end
  replies[#replies + 1] = reply
  at = last + 1
end
return replies`;

export class ScriptClient {
  readonly #load: SimLoad;
  #connection: RedisConnection | undefined;
  #sent = 0;

  constructor(load: SimLoad) {
    this.#load = load;
  }

  /** A known answer is the list of the replies. The script declares the first key, or none. */
  async send(commands: readonly (readonly string[])[]): Promise<Answer> {
    if (this.#connection?.isClosed !== false) this.#connection = this.#load.connect();
    const keys = this.#load.world.random.chance(0.5) ? [commands[0][1]] : [];
    const args = commands.flatMap((words) => [`${words.length}`, ...words]);
    this.#sent += 1;
    return await this.#connection.send([
      "EVAL",
      slowedAtTimes(RUN_ALL, this.#sent),
      `${keys.length}`,
      ...keys,
      ...args,
    ]);
  }
}
