/**
 * Publish and subscribe, compared with redis-server frame by frame. Each line is sent on the connection that it begins with,
 * which then reads one frame; `next` reads one more; `closed` expects that both servers have ended the connection.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { besideRedis } from "../support/beside-redis.js";
import { encodeRequest, RawConnection } from "../support/raw-replies.js";
import { asExpectedHere } from "../support/redis-releases.js";
import { skipWithoutRedis } from "../support/redis-server.js";
import { wordsOf } from "../support/words.js";

const SCRIPTS: Readonly<Record<string, string>> = {
  "subscriptions are counted and confirmed one by one": `
    a SUBSCRIBE x
    a SUBSCRIBE x y x
    a next
    a next
    a PSUBSCRIBE x*
    a SSUBSCRIBE x z
    a next
    a UNSUBSCRIBE nosuch x
    a next
    a UNSUBSCRIBE
    a UNSUBSCRIBE
    a SUNSUBSCRIBE x
    a SUNSUBSCRIBE
    a PUNSUBSCRIBE
    a PUNSUBSCRIBE
    a SUNSUBSCRIBE
    a GET nokey
    a SUBSCRIBE ""`,
  "what a subscriber may do": `
    a SUBSCRIBE x
    a GET nokey
    a GET
    a PUBLISH y 1
    a CLIENT GETNAME
    a CLIENT NOSUCH
    a CLIENT
    a NOSUCH
    a PING
    a PING hello
    a PING hello you
    a PUBSUB NUMSUB x
    a RESET
    a GET nokey
    a PSUBSCRIBE x
    a QUIT
    a closed
    b SSUBSCRIBE x
    b GET nokey
    b QUIT
    b closed`,
  "messages come by each way of listening": `
    a SUBSCRIBE news
    a PSUBSCRIBE n*
    b PSUBSCRIBE *s
    c SSUBSCRIBE news
    p PUBLISH news hello
    a next
    a next
    b next
    p SPUBLISH news shard
    c next
    p PUBLISH News hello
    p PUBLISH n ""
    a next
    p PUBSUB NUMPAT
    p PUBSUB NUMSUB news n
    p PUBSUB SHARDNUMSUB news
    p PUBSUB CHANNELS
    p PUBSUB CHANNELS x*
    p PUBSUB SHARDCHANNELS n?ws
    a UNSUBSCRIBE news
    p PUBLISH news again
    a next
    b next`,
  "a publisher hears itself before it is answered": `
    a HELLO 3
    a SUBSCRIBE x
    a PUBLISH x 1
    a next
    a GET nokey
    a CLIENT REPLY OFF
    p PUBLISH x 2
    a SUBSCRIBE y
    a PUBLISH x 3
    a CLIENT REPLY ON
    a CLIENT REPLY SKIP
    a PUBLISH x 4
    a PING
    a HELLO 2
    a GET nokey
    a next`,
  "rights to channels": `
    p ACL SETUSER u on nopass ~* +@all
    a AUTH u x
    a SUBSCRIBE x
    a PUBLISH x 1
    a UNSUBSCRIBE x
    a PUBSUB CHANNELS
    p ACL SETUSER u &x* &y
    a PUBLISH x1 1
    a PUBLISH z 1
    a SPUBLISH x1 1
    a PSUBSCRIBE x1
    a PSUBSCRIBE x* y
    a next
    a PSUBSCRIBE *
    a SUBSCRIBE x1 z
    a SSUBSCRIBE z
    a SUBSCRIBE x1 y
    a next
    p ACL DRYRUN u PUBLISH z 1
    p ACL DRYRUN u PSUBSCRIBE x1
    p ACL SETUSER u &z
    a PING
    p ACL SETUSER u resetchannels &x*
    a closed
    b AUTH u x
    b SUBSCRIBE x1
    p ACL SETUSER u allchannels
    b PING
    p ACL SETUSER u -@pubsub
    b PING
    b SUBSCRIBE y
    p ACL SETUSER u reset on nopass +@pubsub (&z)
    b closed
    c AUTH u x
    c PUBLISH z 1
    p ACL SETUSER u (&z +publish)
    c PUBLISH z 1
    c PUBLISH y 1
    p ACL DELUSER u
    c closed`,
};

/** After `CLIENT REPLY OFF` and `SKIP` nothing may come: a `next` behind it would wait for ever. */
const SILENT = /^CLIENT REPLY (?:OFF|SKIP)$/;

async function run(
  script: string,
  port: number,
  protocol: string,
  rewrite = (frame: string) => frame,
): Promise<string[]> {
  const connections = new Map<string, RawConnection>();
  const frames: string[] = [];
  for (const line of script.trim().split("\n")) {
    const [name, ...words] = wordsOf(line);
    const connection = connections.get(name) ?? (await RawConnection.open(port));
    if (!connections.has(name)) await connection.call("HELLO", protocol);
    connections.set(name, connection);
    const [word] = words;
    if (word === "closed") await connection.closed();
    else if (SILENT.test(words.join(" "))) connection.send(encodeRequest(words));
    else {
      const frame = word === "next" ? connection.reply() : connection.call(...words);
      const shown = (await frame)
        .toString("latin1")
        .replace(/^(\*14|%7)\r\n\$6\r\nserver[^]*$/, "$1 <greeting>");
      frames.push(`${line.trim()} → ${JSON.stringify(rewrite(shown))}`);
    }
  }
  for (const connection of connections.values()) connection.close();
  return frames;
}

/** Redis 7.2 answers a publisher before it sends it its own message; 7.0 and MinikeyDB send the message first. */
function withOwnMessageFirst(frames: readonly string[]): string[] {
  const answerFirst = /^((\w) PUBLISH .* → )(":.*)\n(\2 next → )(">.*)$/gm;
  return frames.join("\n").replaceAll(answerFirst, "$1$5\n$4$3").split("\n");
}

describe("publish and subscribe, as redis-server has it", { skip: skipWithoutRedis() }, () => {
  const ports = besideRedis();

  for (const [name, script] of Object.entries(SCRIPTS)) {
    for (const protocol of ["2", "3"]) {
      it(`${name}, in RESP${protocol}`, async () => {
        const expected = withOwnMessageFirst(await run(script, ports.redisPort, protocol, asExpectedHere));
        assert.deepEqual(await run(script, ports.ownPort, protocol), expected);
      });
    }
  }
});
