import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { checkCommand, DEFAULT_VALUE_BYTES_MAX } from "../../../src/commands/check.js";
import { COMMANDS } from "../../../src/commands/table.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { argsOf } from "../../support/commands.js";

const LIMITS = { valueBytesMax: DEFAULT_VALUE_BYTES_MAX };

/** Opcodes are in logs on users' disks: a line may be added here, never changed or removed. */
const OPCODES: Readonly<Record<string, number>> = {
  SET: 1,
  PUT: 2,
  GET: 3,
  SETNX: 4,
  SETEX: 5,
  PSETEX: 6,
  GETSET: 7,
  GETDEL: 8,
  GETEX: 9,
  APPEND: 10,
  STRLEN: 11,
  GETRANGE: 12,
  SETRANGE: 13,
  INCR: 20,
  DECR: 21,
  INCRBY: 22,
  DECRBY: 23,
  INCRBYFLOAT: 24,
  DEL: 30,
  UNLINK: 31,
  DELETE: 32,
  EXISTS: 33,
  TOUCH: 34,
  TYPE: 35,
  EXPIRE: 36,
  PEXPIRE: 37,
  EXPIREAT: 38,
  PEXPIREAT: 39,
  TTL: 40,
  PTTL: 41,
  EXPIRETIME: 42,
  PEXPIRETIME: 43,
  PERSIST: 44,
  MGET: 50,
  MSET: 51,
  MSETNX: 52,
  RENAME: 53,
  RENAMENX: 54,
  COPY: 55,
  SCAN: 60,
  KEYS: 61,
  RANDOMKEY: 62,
  DBSIZE: 63,
  FLUSHDB: 64,
  "KV.GET": 100,
  "KV.PUT": 101,
  "KV.DELETE": 102,
  "KV.LIST": 103,
  "KV.ITEMS": 180,
  "KV.FILL": 181,
  "KV.SIZE": 182,
  QUERY: 160,
  "KV.QUERY": 161,
  COMPUTE: 170,
  "KV.COMPUTE": 171,
  SCANPART: 104,
  SCANFIND: 105,
  RANDOMPART: 106,
  FLUSHPART: 107,
  COUNT: 108,
  ENDKEY: 110,
  "KV.LOAD": 109,
  "JSON.GET": 120,
  "JSON.TYPE": 121,
  "JSON.SET": 122,
  "JSON.MERGE": 123,
  "JSON.DEL": 124,
  "JSON.FORGET": 125,
  "JSON.CLEAR": 126,
  "JSON.NUMINCRBY": 127,
  "JSON.NUMMULTBY": 128,
  "JSON.TOGGLE": 129,
  "JSON.STRAPPEND": 130,
  "JSON.STRLEN": 131,
  "JSON.ARRAPPEND": 132,
  "JSON.ARRINSERT": 133,
  "JSON.ARRPOP": 134,
  "JSON.ARRTRIM": 135,
  "JSON.ARRINDEX": 136,
  "JSON.ARRLEN": 137,
  "JSON.OBJKEYS": 138,
  "JSON.OBJLEN": 139,
  "JSON.MGET": 140,
  "JSON.MSET": 141,
  ONCE: 201,
  HSET: 300,
  HMSET: 301,
  HSETNX: 302,
  HDEL: 303,
  HINCRBY: 304,
  HINCRBYFLOAT: 305,
  HGET: 306,
  HMGET: 307,
  HEXISTS: 308,
  HSTRLEN: 309,
  HLEN: 310,
  HGETALL: 311,
  HKEYS: 312,
  HVALS: 313,
  HSCAN: 314,
  "HRANDFIELD.SEED": 315,
  LPUSH: 330,
  RPUSH: 331,
  LPUSHX: 332,
  RPUSHX: 333,
  LPOP: 334,
  RPOP: 335,
  LMPOP: 336,
  LMOVE: 337,
  RPOPLPUSH: 338,
  BLPOP: 347,
  BRPOP: 348,
  BLMOVE: 349,
  BRPOPLPUSH: 350,
  BLMPOP: 351,
  BZPOPMIN: 432,
  BZPOPMAX: 433,
  BZMPOP: 434,
  LLEN: 339,
  LINDEX: 340,
  LSET: 341,
  LRANGE: 342,
  LTRIM: 343,
  LINSERT: 344,
  LREM: 345,
  LPOS: 346,
  SADD: 360,
  SREM: 361,
  SMOVE: 362,
  "SPOP.SEED": 363,
  SISMEMBER: 364,
  SMISMEMBER: 365,
  SCARD: 366,
  SMEMBERS: 367,
  SSCAN: 368,
  "SRANDMEMBER.SEED": 369,
  SINTER: 370,
  SINTERCARD: 371,
  SINTERSTORE: 372,
  SUNION: 373,
  SUNIONSTORE: 374,
  SDIFF: 375,
  SDIFFSTORE: 376,
  XADD: 450,
  XLEN: 451,
  XRANGE: 452,
  XREVRANGE: 453,
  XDEL: 454,
  XTRIM: 455,
  XSETID: 456,
  XREAD: 457,
  XGROUP: 460,
  "XGROUP.HELP": 461,
  XACK: 462,
  XREADGROUP: 463,
  XPENDING: 464,
  XCLAIM: 465,
  XAUTOCLAIM: 466,
  XINFO: 470,
  "XINFO.HELP": 471,
  ZADD: 400,
  ZINCRBY: 401,
  ZREM: 402,
  ZREMRANGEBYRANK: 403,
  ZREMRANGEBYSCORE: 404,
  ZREMRANGEBYLEX: 405,
  ZPOPMIN: 406,
  ZPOPMAX: 407,
  ZCARD: 408,
  ZSCORE: 409,
  ZMSCORE: 410,
  ZRANK: 411,
  ZREVRANK: 412,
  ZCOUNT: 413,
  ZLEXCOUNT: 414,
  ZRANGE: 415,
  ZREVRANGE: 416,
  ZRANGEBYSCORE: 417,
  ZREVRANGEBYSCORE: 418,
  ZRANGEBYLEX: 419,
  ZREVRANGEBYLEX: 420,
  ZRANGESTORE: 421,
  ZSCAN: 422,
  "ZRANDMEMBER.SEED": 423,
  ZUNION: 424,
  ZINTER: 425,
  ZDIFF: 426,
  ZUNIONSTORE: 427,
  ZINTERSTORE: 428,
  ZDIFFSTORE: 429,
  ZINTERCARD: 430,
  ZMPOP: 431,
  "SCRIPT.RUN": 225,
  TRANSACT: 223,
  KEYVERSION: 224,
};

const LISTED =
  "SET GET SETNX SETEX PSETEX GETSET GETDEL GETEX MGET MSET MSETNX APPEND STRLEN GETRANGE SETRANGE INCR DECR INCRBY " +
  "DECRBY INCRBYFLOAT DEL UNLINK EXISTS TYPE EXPIRE PEXPIRE EXPIREAT PEXPIREAT TTL PTTL EXPIRETIME PEXPIRETIME " +
  "PERSIST RENAME RENAMENX COPY KEYS SCAN RANDOMKEY DBSIZE FLUSHDB TOUCH PING ECHO HELLO AUTH SELECT QUIT RESET " +
  "MULTI EXEC DISCARD WATCH UNWATCH " +
  "CLIENT COMMAND INFO CONFIG TIME CLUSTER PUT DELETE CONSISTENCY KEYSPACE KV.GET KV.PUT KV.DELETE KV.LIST KV.LOAD ONCE " +
  "QUERY KV.QUERY COMPUTE KV.COMPUTE " +
  "JSON.GET JSON.TYPE JSON.SET JSON.MERGE JSON.DEL JSON.FORGET JSON.CLEAR JSON.NUMINCRBY JSON.NUMMULTBY JSON.TOGGLE " +
  "JSON.STRAPPEND JSON.STRLEN JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP JSON.ARRTRIM JSON.ARRINDEX JSON.ARRLEN " +
  "JSON.OBJKEYS JSON.OBJLEN JSON.MGET JSON.MSET";

/** Local, with keys that are read or written by other commands. */
const READ_OTHERWISE = new Set([
  ...["EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"],
  ...["WATCH", "LCS", "DUMP", "RESTORE", "RESTORE-ASKING"],
]);
/** Local, with keys that are channels. */
const OF_CHANNELS = new Set(["SSUBSCRIBE", "SUNSUBSCRIBE", "SPUBLISH"]);

describe("the command table", () => {
  it("has every command of the interface, and hides the node's own", () => {
    for (const name of LISTED.split(" ")) assert.equal(COMMANDS.byName(name)?.internal, false, name);
    for (const name of ["SCANPART", "FLUSHPART", "COUNT", "ENDKEY", "TRANSACT", "KEYVERSION"])
      assert.equal(COMMANDS.byName(name)?.internal, true);
  });

  it("gives every command that reaches a log or another node the opcode it has always had", () => {
    // SUBSTR travels as GETRANGE, and what chooses at random with a seed, under a name of its own.
    const travelsOtherwise = (name: string): boolean =>
      name === "SUBSTR" || name.startsWith("TRANSACT.") || COMMANDS.byName(`${name}.SEED`) !== undefined;
    for (const spec of COMMANDS.specs) {
      assert.equal(spec.opcode, OPCODES[spec.name] ?? 0, spec.name);
      if (spec.opcode !== 0) assert.equal(COMMANDS.byOpcode(spec.opcode), spec);
      assert.equal(spec.opcode === 0, spec.routing === "local" || travelsOtherwise(spec.name), spec.name);
    }
  });

  it("finds a command in any case, anywhere in a buffer, and nothing else", () => {
    const names = new Set(COMMANDS.specs.map((spec) => spec.name));
    const mixedCase = fc
      .tuple(fc.constantFrom(...names), fc.infiniteStream(fc.boolean()))
      .map(([name, lower]) =>
        Array.from(name, (letter) => (lower.next().value ? letter.toLowerCase() : letter)).join(""),
      );
    const nearly = fc.tuple(mixedCase, fc.constantFrom("", "X", " ", "\0")).map(([a, b]) => a + b);
    fc.assert(
      fc.property(fc.oneof(mixedCase, nearly, fc.string()), (word) => {
        const bytes = latin1ToBytes(`SET${word}GET`);
        const expected = names.has(word.toUpperCase()) ? COMMANDS.byName(word) : undefined;
        assert.equal(COMMANDS.lookup(bytes, 3, bytes.length - 3), expected);
        assert.equal(expected?.name, expected && word.toUpperCase());
      }),
      { numRuns: 2_000 },
    );
  });

  it("says how each command is carried out, without contradiction", () => {
    for (const spec of COMMANDS.specs) {
      const { name, routing, access, keys } = spec;
      const isScatterGather = routing === "all" && !spec.internal && name !== "KV.LIST";
      // Carried out by the node, which remembers sessions.
      const hasRun = routing !== "local" && routing !== "query" && !isScatterGather && name !== "ONCE";
      assert.equal(spec.run !== undefined, hasRun, name);
      assert.equal(spec.query !== undefined, routing === "query", name);
      if (routing === "query") assert.equal(access, "read", name);
      assert.equal(access === "none", routing === "local", name);
      // Those of a query may lie inside of its arguments. LCS reads its own by another command.
      if (routing !== "query" && !READ_OTHERWISE.has(name) && !OF_CHANNELS.has(name)) {
        assert.equal(keys.first > 0, !["all", "all-sum", "local"].includes(routing), name);
      }
      if (routing === "single" && name !== "ONCE") {
        // Behind the word that says which of its commands is meant.
        const at = ["XGROUP", "XINFO"].includes(name) ? 2 : 1;
        assert.deepEqual(keys, { first: at, last: at, step: 1, countAt: undefined, behind: undefined }, name);
      }
    }
  });
});

function refusal(...words: string[]): string | undefined {
  const args = argsOf(...words);
  try {
    checkCommand(COMMANDS.lookup(args.bytes, args.start(0), args.end(0))!, args, LIMITS);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

describe("the check before a command goes anywhere", () => {
  it("counts arguments", () => {
    const message = "wrong number of arguments for 'get' command";
    assert.equal(refusal("GET"), message);
    assert.equal(refusal("get", "a", "b"), message);
    assert.equal(refusal("GET", "a"), undefined);
    assert.equal(refusal("MSET", "a", "1", "b"), "wrong number of arguments for 'mset' command");
  });

  it("refuses an empty key and one over 1,024 bytes, in every place where a key can be", () => {
    const long = "x".repeat(1025);
    const tooLong = "key of 1025 bytes is larger than the limit of 1024 bytes";
    for (const before of [["GET"], ["RENAME", "a"], ["MGET", "a", "b"], ["MSET", "a", "1"], ["KV.GET"]]) {
      const rest = before[0] === "MSET" ? ["1"] : [];
      assert.match(refusal(...before, "", ...rest)!, /^key is empty/);
      assert.equal(refusal(...before, long, ...rest), tooLong);
      assert.equal(refusal(...before, "x".repeat(1024), ...rest), undefined);
    }
    assert.equal(refusal("SET", "a", long), undefined);
    assert.equal(refusal("MSET", "a", ""), undefined);
    assert.equal(refusal("GET", "ä".repeat(513)), "key of 1026 bytes is larger than the limit of 1024 bytes");
  });

  it("refuses a value over the limit and says both sizes", () => {
    const message = "value of 8388609 bytes is larger than the limit of 8388608 bytes";
    assert.equal(refusal("SET", "a", "x".repeat(8_388_609)), message);
    assert.equal(refusal("SET", "a", "x".repeat(8_388_608)), undefined);
    assert.equal(refusal("KV.PUT", "a", "json", "any", "0", "0", "x".repeat(8_388_609)), message);
  });

  it("refuses what is wrong in itself, before anything is replicated", () => {
    assert.equal(refusal("SET", "a", "1", "EX", "0"), "invalid expire time in 'set' command");
    assert.equal(refusal("SET", "a", "1", "NX", "XX"), "syntax error");
    assert.equal(refusal("INCRBY", "a", "x"), "value is not an integer or out of range");
    assert.equal(refusal("INCRBYFLOAT", "a", "x"), "value is not a valid float");
    assert.equal(refusal("SETRANGE", "a", "-1", "x"), "offset is out of range");
    assert.equal(
      refusal("EXPIRE", "a", "1", "NX", "GT"),
      "NX and XX, GT or LT options at the same time are not compatible",
    );
    assert.equal(refusal("PEXPIREAT", "a", "9007199254740992"), "invalid expire time in 'pexpireat' command");
    assert.equal(
      refusal("COPY", "a", "b", "DB", "1"),
      "COPY to another keyspace (the option DB) is not supported",
    );
    assert.equal(refusal("SCAN", "18446744073709551615"), "invalid cursor");
  });
});
