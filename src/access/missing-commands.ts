/**
 * The commands of Redis 7.2 that MinikeyDB has not, by the names that rules have for them. Rules written for Redis name
 * them, as `+@all -debug` does. Such a rule is kept, so that it counts in a version that has the command.
 * docs/redis-compatibility.md lists them.
 */

const subcommands = (command: string, words: string): string[] =>
  words.split(" ").map((word) => `${command}|${word}`);

const MISSING: ReadonlySet<string> = new Set([
  ...["bitcount", "bitfield", "bitfield_ro", "bitop", "bitpos", "getbit", "setbit"],
  ...["pfadd", "pfcount", "pfdebug", "pfmerge", "pfselftest"],
  ...["geoadd", "geodist", "geohash", "geopos", "geosearch", "geosearchstore"],
  ...["georadius", "georadius_ro", "georadiusbymember", "georadiusbymember_ro"],
  ...["fcall", "fcall_ro", "function"],
  ...subcommands("function", "delete dump flush help kill list load restore stats"),
  ...["sort", "sort_ro", "migrate", "move", "swapdb", "shutdown", "debug", "monitor"],
  ...["replicaof", "slaveof", "failover", "sync", "psync", "replconf"],
  ...subcommands("cluster", "addslots addslotsrange delslots delslotsrange flushslots setslot"),
  ...subcommands("cluster", "set-config-epoch bumpepoch meet forget replicate failover reset"),
  ...subcommands("cluster", "saveconfig count-failure-reports"),
]);

/** `name` in lower case: `debug`, `cluster|meet`. */
export const isMissingCommand = (name: string): boolean => MISSING.has(name);

/** `command` in lower case. */
export const hasMissingSubcommands = (command: string): boolean =>
  [...MISSING].some((name) => name.startsWith(`${command}|`));
