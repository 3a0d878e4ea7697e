/** Rewrites the replies of redis-server where its release answers otherwise than MinikeyDB means to. Replies are Latin-1. */
import { latin1ToBytes } from "../../src/core/bytes.js";
import { Crc64 } from "../../src/core/crc64.js";
import { isRedis72 } from "./redis-server.js";

export const asExpectedHere = (reply: string): string => (isRedis72() ? from72(reply) : reply);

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
