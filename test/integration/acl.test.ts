/**
 * Users and their rights, compared with those of redis-server reply by reply. Each line is sent on the connection that it
 * begins with; `closed` expects that both servers have ended that connection.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { besideRedis } from "../support/beside-redis.js";
import { RawConnection } from "../support/raw-replies.js";
import { asExpectedHere, withoutSanitizing } from "../support/redis-releases.js";
import { skipWithoutRedis } from "../support/redis-server.js";
import { decode, plainOf } from "../support/reply-text.js";
import { wordsOf } from "../support/words.js";

const SCRIPTS: Readonly<Record<string, string>> = {
  "rules are taken and refused alike": `
    a ACL SETUSER u
    a ACL LIST
    a ACL SETUSER u on nopass ~k* %R~r* %W~w* %RW~b* &c* +@read
    a ACL GETUSER u
    a ACL SETUSER u ~k* %R~w* %W~r* &c*
    a ACL GETUSER u
    a ACL SETUSER u reset
    a ACL GETUSER u
    a ACL SETUSER u allkeys allchannels allcommands
    a ACL LIST
    a ACL SETUSER u -set
    a ACL GETUSER u
    a ACL SETUSER u ~x
    a ACL SETUSER u &x
    a ACL SETUSER u resetkeys resetchannels nocommands
    a ACL SETUSER u +CONFIG|get
    a ACL SETUSER u (+get ~x) "(%W~y +set)"
    a ACL GETUSER u
    a ACL LIST
    a ACL SETUSER u clearselectors ( +get ~x )
    a ACL SETUSER u (+get
    a ACL SETUSER u "(+get) x"
    a ACL SETUSER u (on)
    a ACL SETUSER u )
    a ACL SETUSER u ()
    a ACL SETUSER u +nosuch
    a ACL SETUSER u -nosuch
    a ACL SETUSER u +@nosuch
    a ACL SETUSER u -@nosuch
    a ACL SETUSER u +config|nosuch
    a ACL SETUSER u -config|nosuch
    a ACL SETUSER u -get|x
    a ACL SETUSER u +get|
    a ACL SETUSER u +config|get|x
    a ACL SETUSER u %X~x
    a ACL SETUSER u "~a b"
    a ACL SETUSER u nonsense
    a ACL SETUSER u ""
    a ACL SETUSER u >pw nonsense
    a ACL SETUSER u on off nonsense >pw
    a ACL SETUSER u <nosuch
    a ACL SETUSER u #nosuch
    a ACL SETUSER u !nosuch
    a ACL SETUSER u #0123456789ABCDEF0123456789abcdef0123456789abcdef0123456789abcdef
    a ACL SETUSER u !0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
    a ACL SETUSER u skip-sanitize-payload
    a ACL GETUSER u
    a ACL SETUSER "a b" on
    a ACL SETUSER
    a ACL GETUSER nobody
    a ACL USERS
    a ACL DELUSER nobody u u
    a ACL DELUSER default
    a ACL USERS`,
  "rules may name the commands of Redis that are missing here": `
    a ACL SETUSER u on nopass ~* +@all -DEBUG
    a ACL GETUSER u
    a ACL SETUSER u -shutdown -monitor -replicaof -function -function|load -cluster|reset -set
    b AUTH u any
    b GET k
    b SET k v
    a ACL SETUSER u -@all +pfadd
    a ACL GETUSER u
    b GET k
    a ACL SETUSER u +debug|sleep (+sort +geoadd +setbit ~x)
    a ACL SETUSER u -debug|sleep
    a ACL SETUSER u +debug|
    a ACL SETUSER u +debug|a|b
    a ACL SETUSER u +function|nosuch
    a ACL SETUSER u +function|load|x
    a ACL DELUSER u`,
  "of several selectors, the one that allows the most keys or channels names what is refused": `
    a ACL SETUSER u on nopass +mget +subscribe ~a &a "(+mget +subscribe ~a ~b &a &b)" "(+mget ~c)"
    a ACL DRYRUN u MGET a b c
    a ACL DRYRUN u MGET b d
    a ACL DRYRUN u MGET d a
    a ACL DRYRUN u SUBSCRIBE a b c
    a ACL DELUSER u`,
  "passwords and logins": `
    a ACL SETUSER u on >one >two ~* +@all
    b AUTH u one
    b ACL WHOAMI
    b AUTH u three
    b ACL WHOAMI
    b AUTH u two
    a ACL SETUSER u <one
    b AUTH u one
    a ACL SETUSER u #e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    b AUTH u ""
    a ACL SETUSER u !e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    b AUTH u ""
    a ACL SETUSER u off
    b ACL WHOAMI
    c AUTH u two
    a ACL SETUSER u on resetpass
    c AUTH u two
    a ACL SETUSER u nopass
    c AUTH u whatever
    c ACL WHOAMI
    c RESET
    c ACL WHOAMI
    c AUTH x
    c AUTH default x
    c AUTH nobody x
    c AUTH a b c
    c AUTH
    a CLIENT KILL USER nobody
    a CLIENT KILL USER u
    b closed
    d AUTH u x
    a ACL DELUSER u
    d closed`,
  "what a user may do": `
    a SET k1 v
    a ACL SETUSER u on nopass ~k* %R~r* %W~w* +@read +@write +config|get +select|0 -@dangerous (~s* +set)
    b AUTH u x
    b GET k1
    b GET x
    b SET k2 v
    b SET r1 v
    b GET r1
    b SET w1 v
    b SET w1 v GET
    b GET w1
    b APPEND w1 v
    b STRLEN w1
    b EXISTS w1 r1
    b EXISTS w1 x
    b MGET k1 r1
    b MGET k1 w1
    b MSET k1 1 w1 2
    b MSET k1 1 r1 2
    b RENAME k1 w1
    b COPY r1 w2
    b COPY w1 k2
    b SET s1 v
    b GET s1
    b DEL s1
    b KEYS *
    b FLUSHDB
    b FLUSHALL
    b DBSIZE
    b CONFIG GET nosuch
    b CONFIG SET timeout 0
    b CONFIG NOSUCH
    b CONFIG
    b SELECT 0
    b SELECT 1
    b PING
    b ACL WHOAMI
    b ACL LIST
    b CLIENT ID
    b NOSUCH x
    b GET
    b OBJECT ENCODING x
    b OBJECT ENCODING k2
    b MEMORY USAGE x
    b DUMP x
    b LCS k1 x
    a ACL SETUSER u -get
    b GET k1
    a ACL SETUSER u +get resetkeys
    b GET k1
    a ACL DRYRUN u GET k1
    a ACL DRYRUN u SET s1 v
    a ACL DRYRUN u SET x v
    a ACL DRYRUN u PING
    a ACL DRYRUN u CONFIG SET a b
    a ACL DRYRUN u CONFIG NOSUCH
    a ACL DRYRUN u GET
    a ACL DRYRUN u NOSUCH
    a ACL DRYRUN nobody GET a
    a ACL DELUSER u`,
  "a password for everybody": `
    b PING
    a ACL SETUSER default >secret
    a ACL WHOAMI
    a PING
    c PING
    c GET x
    c GET
    c NOSUCH
    c COMMAND COUNT
    c MULTI
    c HELLO
    c HELLO 3
    c HELLO 9
    c HELLO 3 AUTH default wrong
    c HELLO 2 AUTH default secret SETNAME joe
    c CLIENT GETNAME
    c HELLO 3 AUTH default secret
    c GET nosuch
    c RESET
    c GET x
    c AUTH wrong
    c AUTH secret
    c GET x
    d QUIT
    a ACL SETUSER default nopass
    e PING
    a ACL SETUSER default off
    f PING
    f AUTH default x
    a ACL SETUSER default on
    f PING`,
};

/** What is kept of a password is another thing here, and `HELLO` tells another server. */
const comparable = (reply: string): string =>
  withoutSanitizing(reply)
    .replace(/^(\*14|%7)\r\n\$6\r\nserver[^]*$/, "$1 <greeting>")
    .replaceAll(/\$\d+\r\n(?:scrypt:[\w:-]+|[0-9a-f]{64})\r\n/g, "<hash>");

async function run(script: string, port: number, rewrite = (reply: string) => reply): Promise<string[]> {
  const connections = new Map<string, RawConnection>();
  const replies: string[] = [];
  for (const line of script.trim().split("\n")) {
    const [name, ...words] = wordsOf(line);
    const connection = connections.get(name) ?? (await RawConnection.open(port));
    connections.set(name, connection);
    if (words[0] === "closed") await connection.closed();
    else {
      const reply = rewrite((await connection.call(...words)).toString("latin1"));
      replies.push(`${line.trim()} → ${JSON.stringify(comparable(reply))}`);
    }
  }
  for (const connection of connections.values()) connection.close();
  return replies;
}

describe("users and rights, as redis-server has them", { skip: skipWithoutRedis() }, () => {
  const ports = besideRedis();

  for (const [name, script] of Object.entries(SCRIPTS)) {
    it(name, async () => {
      const expected = await run(script, ports.redisPort, asExpectedHere);
      assert.deepEqual(await run(script, ports.ownPort), expected);
    });
  }

  it("ACL LOG says what was refused in a script or a transaction, and where", async () => {
    const script = `
      a ACL SETUSER logged on nopass ~a* resetchannels +@all -incr
      a ACL LOG RESET
      b AUTH logged x
      b EVAL "redis.pcall('INCR', 'a') redis.pcall('INCR', 'a') redis.pcall('PUBLISH', 'c', 'm')" 0
      b EVAL "redis.acl_check_cmd('GET', 'asked') return redis.call('GET', 'called')" 0
      b INCR a
      b MULTI
      b GET queued
      b EXEC
      b MULTI
      b EVAL "return redis.call('GET', 'inner')" 0
      b EXEC
      b MULTI
      b GET a
      a ACL SETUSER logged -get
      b EXEC
      a ACL DELUSER logged`;
    const logOf = async (port: number): Promise<string[]> => {
      await run(script, port);
      const connection = await RawConnection.open(port);
      const entries = plainOf(decode(await connection.call("ACL", "LOG"))) as readonly unknown[][];
      connection.close();
      // From `count` to `username`.
      return entries.map((entry) => entry.slice(0, 10).join(" "));
    };
    const expected = await logOf(ports.redisPort);
    assert.equal(expected.length, 7);
    assert.deepEqual(await logOf(ports.ownPort), expected);
  });

  it("but a rule that adds nothing is left out, which 7.2 keeps", async () => {
    const script = `
      a ACL SETUSER u +@all +get +@string -set
      a ACL GETUSER u
      a ACL SETUSER u +set
      a ACL GETUSER u
      a ACL DELUSER u`;
    const [, without, , whole] = await run(script, ports.ownPort);
    assert.match(without, /\\n\+@all -set\\r/);
    assert.match(whole, /\\n\+@all\\r/);
  });
});
