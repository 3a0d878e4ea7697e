/**
 * Commands that wait, beside redis-server: each story is played on both, in RESP2 and RESP3, and every byte of every reply
 * is compared. Each of its three clients is on another node of a cluster. What docs/redis-compatibility.md lists under
 * "Waiting for an element" as different is left out.
 */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DEFAULT_VALUE_BYTES_MAX } from "../../src/commands/check.js";
import { clusterOfFile } from "../support/cluster.js";
import { RawConnection } from "../support/raw-replies.js";
import { isRedis72, type RedisServer, skipWithoutRedis, startRedis } from "../support/redis-server.js";
import { waitFor } from "../support/wait.js";

/**
 * A story has a step a line. `@` stands for a prefix of keys that no other story has.
 *
 *     a LLEN @k              client a sends it, and has its reply before the next step
 *     a waits BLPOP @k 0     the next step follows when the server shows a as blocked
 *     a hears                the reply that a has waited for
 */
type Stories = Readonly<Record<string, string>>;

interface Family {
  readonly commands: readonly string[];
  /** Before there is anything to take. */
  readonly prepare: string;
  /** Gives `@k` three items. */
  readonly fill: string;
  /** Shows what has been taken. */
  readonly inspect: string;
  /** What `TIMEOUT` stands for when it is to end. */
  readonly shortTimeout: string;
}

const LISTS: Family = {
  commands: [
    "BLPOP @empty @k TIMEOUT",
    "BRPOP @empty @k TIMEOUT",
    "BLMOVE @k @to RIGHT RIGHT TIMEOUT",
    "BRPOPLPUSH @k @to TIMEOUT",
    "BLMPOP TIMEOUT 2 @empty @k RIGHT COUNT 2",
  ],
  prepare: "b RPUSH @to old",
  fill: "b RPUSH @k x y z",
  inspect: "c LRANGE @k 0 -1\nc LRANGE @to 0 -1",
  shortTimeout: "0.01",
};

const SORTED_SETS: Family = {
  commands: [
    "BZPOPMIN @empty @k TIMEOUT",
    "BZPOPMAX @empty @k TIMEOUT",
    "BZMPOP TIMEOUT 2 @empty @k MAX COUNT 2",
  ],
  prepare: "",
  fill: "b ZADD @k 1.5 x 2 y inf z",
  inspect: "c ZRANGE @k 0 -1 WITHSCORES",
  shortTimeout: "0.01",
};

const GROUP = "b XGROUP CREATE @k g $ MKSTREAM";
const CONSUME = "XREADGROUP GROUP g one BLOCK 0 STREAMS @k >";

const STREAMS: Family = {
  commands: [
    "XREAD COUNT 2 BLOCK TIMEOUT STREAMS @empty @k 0 0",
    "XREADGROUP GROUP g one COUNT 2 BLOCK TIMEOUT STREAMS @empty @k > >",
    "XREADGROUP GROUP g one BLOCK TIMEOUT NOACK STREAMS @k >",
  ],
  prepare: `${GROUP}\nb XGROUP CREATE @empty g $ MKSTREAM`,
  fill: "b MULTI\nb XADD @k 1-1 f x\nb XADD @k 2-1 f y g y\nb XADD @k 3-1 f z\nb EXEC",
  inspect: "c XPENDING @k g",
  shortTimeout: "10",
};

function storiesOf(command: string, { prepare, fill, inspect, shortTimeout }: Family): Stories {
  const [endless, short] = ["0", shortTimeout].map((timeout) => command.replace("TIMEOUT", timeout));
  const story = (...steps: string[]): string => [prepare, ...steps, inspect].join("\n");
  return {
    "is served at once": story(fill, `a ${endless}`),
    "is served later": story(`a waits ${endless}`, fill, "a hears"),
    "times out": story(`a ${short}`),
    "does not wait inside MULTI": story("a MULTI", `a ${endless}`, "a EXEC"),
    "refuses a key of another type": story("b SET @k text", `a ${endless}`),
    // No consumer does: see ENDED.
    ...(!command.startsWith("XREADGROUP") && {
      "waits on when its key is deleted": story(
        `a waits ${endless}`,
        `b MULTI\n${fill.replaceAll(/b (MULTI|EXEC)/g, "")}\nb DEL @k\nb EXEC`,
        fill.replaceAll(" x", " later"),
        "a hears",
      ),
    }),
  };
}

const OTHERS: Stories = {
  "of two keys with elements the first counts": `
    b RPUSH @second y
    b RPUSH @first x
    a BLPOP @first @second 0
    b ZADD @z2 1 y
    b ZADD @z1 2 x
    a BZPOPMIN @z1 @z2 0`,
  "what BLMOVE moves serves the next client": `
    a waits BLMOVE @k @to LEFT LEFT 0
    c waits BLPOP @to 0
    b RPUSH @k x
    a hears
    c hears
    b EXISTS @k @to`,
  "BLMOVE takes nothing for a destination of another type": `
    b SET @to text
    a waits BLMOVE @k @to LEFT LEFT 0
    b RPUSH @k x
    a hears
    c LRANGE @k 0 -1`,
  "a key that is renamed serves a client": `
    b RPUSH @other x y
    a waits BRPOP @k 0
    b RENAME @other @k
    a hears`,
  "$ passes over what is there, and all readers get what comes": `
    b XADD @k 1-1 f old
    a XREAD BLOCK 10 STREAMS @k $
    a waits XREAD BLOCK 0 STREAMS @k $
    c waits XREAD BLOCK 0 STREAMS @missing @k $ $
    b XADD @k 2-1 f new
    a hears
    c hears`,
  "$ waits for a stream that is not there yet": `
    a waits XREAD BLOCK 0 STREAMS @k $
    b XADD @k 1-1 f x
    a hears`,
  "$ keeps its id when the stream is deleted": `
    b XADD @k 5-1 f old
    a waits XREAD BLOCK 0 STREAMS @k $
    b DEL @k
    b XADD @k 1-1 f lower
    b XADD @k 6-1 f higher
    a hears`,
  "an id beyond the last entry waits for a later one": `
    a waits XREAD BLOCK 0 STREAMS @k 5
    b XADD @k 5-0 f same
    b XADD @k 5-1 f later
    a hears`,
  "> serves each group": `
    ${GROUP}
    b XGROUP CREATE @k h $
    a waits ${CONSUME}
    c waits XREADGROUP GROUP h two BLOCK 0 STREAMS @k >
    b XADD @k 1-1 f x
    a hears
    c hears
    b XPENDING @k g
    b XPENDING @k h`,
  "> passes over what the group has had, and an id does not wait": `
    ${GROUP}
    a XREADGROUP GROUP g one BLOCK 0 STREAMS @k 0
    b XADD @k 1-1 f x
    c XREADGROUP GROUP g two BLOCK 0 STREAMS @k >
    a waits ${CONSUME}
    b XADD @k 2-1 f y
    a hears
    a XREADGROUP GROUP g one BLOCK 0 STREAMS @k 0
    b XPENDING @k g`,
  "a consumer waits on when another group is destroyed": `
    ${GROUP}
    b XGROUP CREATE @k h $
    a waits ${CONSUME}
    b XGROUP DESTROY @k h
    b XADD @k 1-1 f x
    a hears`,
  "of several BLOCKs the last counts, and each is checked": `
    ${GROUP}
    a waits XREAD BLOCK 1 COUNT 1 BLOCK 0 STREAMS @k $
    c waits XREADGROUP BLOCK 1 GROUP g one BLOCK 0 STREAMS @k >
    b XREAD BLOCK 0 BLOCK 50 STREAMS @k $
    b XREADGROUP BLOCK 0 GROUP g BLOCK BLOCK 50 STREAMS @k >
    b XADD @k 1-1 f x
    a hears
    c hears
    a XREAD BLOCK -1 BLOCK 1 STREAMS @k 0
    a XREAD BLOCK 1 BLOCK x STREAMS @k 0
    a XREAD BLOCK 1 BLOCK STREAMS @k 0`,
  "so does the last COUNT and the last GROUP, and NOACK may be repeated": `
    ${GROUP}
    b XGROUP CREATE @k h $
    a waits XREADGROUP GROUP missing one COUNT 5 NOACK BLOCK 0 GROUP h two NOACK COUNT 1 STREAMS @k >
    b XADD @k 1-1 f x
    a hears
    b XADD @k 2-1 f y
    b XADD @k 3-1 f z
    b XPENDING @k h
    a XREADGROUP GROUP h two GROUP g STREAMS COUNT 1 BLOCK 0 COUNT 2 STREAMS @k >
    b XPENDING @k g
    a XREAD COUNT 1 BLOCK 0 COUNT 0 STREAMS @k 0
    a XREAD COUNT 1 BLOCK 0 COUNT -1 STREAMS @k 0
    a XREAD COUNT x BLOCK 0 COUNT 1 STREAMS @k 0
    a XREAD BLOCK 10 STREAMS @k BLOCK 3-1 0`,
  "what cannot be waited for is refused": `
    a ${CONSUME}
    ${GROUP}
    a XREAD BLOCK 0 STREAMS @k >
    a XREADGROUP GROUP g one BLOCK 0 STREAMS @k $
    a XREAD BLOCK -1 STREAMS @k $
    a XREAD BLOCK 0.5 STREAMS @k $`,
};

const NO_GROUP = "-NOGROUP No such key '@k' or consumer group 'g' in XREADGROUP with GROUP option\r\n";

/** What ends a consumer's wait, and the reply of 7.2. That of 7.0 has other words. */
const ENDED: Readonly<Record<string, string>> = {
  "XGROUP DESTROY @k g": NO_GROUP,
  "DEL @k": NO_GROUP,
  "SET @k text": "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n",
};

const CLIENTS = ["a", "b", "c"];

class Client {
  readonly #connection: RawConnection;
  readonly #port: number;
  #awaited: Promise<string> | undefined;

  constructor(connection: RawConnection, port: number) {
    this.#connection = connection;
    this.#port = port;
  }

  async call(words: readonly string[]): Promise<string> {
    return (await this.#connection.call(...words)).toString("latin1");
  }

  /** Resolves when the server shows it as blocked. */
  async wait(words: readonly string[]): Promise<string> {
    const id = (await this.call(["CLIENT", "ID"])).slice(1).trimEnd();
    let early: string | undefined;
    this.#awaited = this.call(words)
      .catch(String)
      .then((reply) => (early = reply));
    const observer = await RawConnection.open(this.#port);
    const isBlocked = async () => /flags=b/.test(String(await observer.call("CLIENT", "LIST", "ID", id)));
    try {
      await waitFor(`${words[0]} waits`, async () => early !== undefined || (await isBlocked()), {
        everyMs: 2,
      });
      assert.equal(early, undefined, `${words.join(" ")} is to wait`);
    } finally {
      observer.close();
    }
    return "blocked";
  }

  async hear(): Promise<string> {
    assert.ok(this.#awaited !== undefined, "only a client that waits hears");
    return await this.#awaited;
  }

  close(): void {
    this.#connection.close();
  }
}

/** Each step with its reply. `ports`: one for each client. */
async function play(
  story: string,
  ports: readonly number[],
  protocol: string,
  prefix: string,
): Promise<string[]> {
  const clients: Client[] = [];
  const transcript: string[] = [];
  try {
    for (const port of ports) clients.push(new Client(await RawConnection.open(port), port));
    for (const client of clients) await client.call(["HELLO", protocol]);
    for (const step of story.match(/\S.*/g) ?? []) {
      const [name, verb, ...rest] = step.replaceAll("@", prefix).split(" ");
      const client = clients[CLIENTS.indexOf(name)];
      let reply: string;
      if (verb === "waits") reply = await client.wait(rest);
      else if (verb === "hears") reply = await client.hear();
      else reply = await client.call([verb, ...rest]);
      transcript.push(`${step} → ${reply.replaceAll(prefix, "@")}`);
    }
    return transcript;
  } finally {
    for (const client of clients) client.close();
  }
}

describe("as on redis-server", { skip: skipWithoutRedis() }, () => {
  const inCluster = clusterOfFile();
  let redis: RedisServer;
  let played = 0;
  before(async () => {
    // It looks for timeouts so many times a second.
    redis = await startRedis(DEFAULT_VALUE_BYTES_MAX, ["--hz", "100"]);
  });
  after(() => redis.stop());

  /** @param lastReply stands in for the last one of redis-server */
  async function compare(story: string, lastReply?: string): Promise<void> {
    await inCluster(async ({ nodes }) => {
      for (const protocol of ["2", "3"]) {
        played += 1;
        const prefix = `story${played}:`;
        const ports = CLIENTS.map((_, i) => nodes[(played + i) % nodes.length].respPort);
        const theirs = await play(story, Array(CLIENTS.length).fill(redis.port), protocol, prefix);
        if (lastReply !== undefined) theirs.splice(-1, 1, `a hears → ${lastReply}`);
        const ours = await play(story, ports, protocol, prefix);
        assert.deepEqual({ protocol, replies: ours }, { protocol, replies: theirs });
      }
    });
  }

  for (const family of [LISTS, SORTED_SETS, STREAMS])
    for (const command of family.commands)
      for (const [what, story] of Object.entries(storiesOf(command, family)))
        it(`${command} ${what}`, () => compare(story));

  for (const [what, story] of Object.entries(OTHERS)) it(what, () => compare(story));

  for (const [command, reply] of Object.entries(ENDED))
    it(`${command} ends a consumer's wait`, () =>
      compare(`${GROUP}\na waits ${CONSUME}\nb ${command}\na hears`, isRedis72() ? undefined : reply));
});
