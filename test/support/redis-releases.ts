/** Rewrites the replies of redis-server where its release answers otherwise than MinikeyDB means to. Replies are Latin-1. */
import { latin1ToBytes } from "../../src/core/bytes.js";
import { Crc64 } from "../../src/core/crc64.js";
import { isRedis72 } from "./redis-server.js";

export const asExpectedHere = (reply: string): string => (isRedis72() ? from72(reply) : from70(reply));

/** Into the words of 7.2. The user of the tests is `u`. */
const from70 = (reply: string): string =>
  reply
    .replace(
      /this user has no permissions to access one of the (key|channel)s used as arguments/,
      "No permissions to access a $1",
    )
    .replace("-NOPERM this user has", "-NOPERM User u has")
    .replace(
      /^\$\d+\r\nThis user (.*)/,
      (_, rest: string) => `$${"User u ".length + rest.length}\r\nUser u ${rest}`,
    )
    .replace("the HELLO AUTH", "the HELLO <proto> AUTH");

/** The flag has no effect. 7.2 shows it of every user, 7.0 and MinikeyDB of those that were given it. */
export function withoutSanitizing(reply: string): string {
  if (!isRedis72()) return reply;
  return reply
    .replace(
      /([*~])(\d)(\r\n(?:\$\d\r\n\w+\r\n)+)\$16\r\nsanitize-payload\r\n/,
      (_, kind: string, count: string, flags: string) => `${kind}${Number(count) - 1}${flags}`,
    )
    .replaceAll(
      /\$\d+\r\n(user .*) sanitize-payload(.*)/g,
      (_, head: string, rest: string) => `$${head.length + rest.length}\r\n${head}${rest}`,
    );
}

/** A `DUMP` of a short text, up to the version of 7.2, and its checksum. */
const DUMPED = /(?<=\$\d+\r\n)(\0[^\r]*)\v\0[^]{8}/g;

/** docs/redis-compatibility.md has these differences. */
const from72 = (reply: string): string => reply.replaceAll(DUMPED, (_, text: string) => dumpOf70(text));

function dumpOf70(text: string): string {
  const dump = latin1ToBytes(`${text}\n${"\0".repeat(9)}`);
  const checksumAt = dump.length - 8;
  new Crc64().add(dump, 0, checksumAt).write(dump, checksumAt);
  return dump.latin1Slice(0, dump.length);
}
