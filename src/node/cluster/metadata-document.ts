/**
 * A JSON document in the metadata group, under a key of its own. Who changes it reads it, works out the next one, and
 * writes that on condition that nobody else has written meanwhile. So the replicas need not know what a change means, and
 * those of release 0.1.0 carry it out as well.
 */
import { type Reply, Slice } from "../../commands/reply.js";
import { COMMANDS } from "../../commands/table.js";
import { type Args, type CommandSpec, type Entry, makeArgs } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import { type Key, utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, META_GROUP } from "../../core/ids.js";
import type { BatchLevel } from "../partition/batch.js";
import type { ReplySink } from "../protocol/database.js";
import type { Groups } from "../replication/groups.js";

export interface MetadataRequests {
  write(
    group: GroupId,
    opcode: number,
    args: Args,
    level: BatchLevel,
    sink: ReplySink,
    context: undefined,
  ): void;
  read(
    group: GroupId,
    spec: CommandSpec,
    args: Args,
    guarantee: "linearizable",
    sink: ReplySink,
    context: undefined,
  ): void;
}

function commandNamed(name: string): CommandSpec {
  const spec = COMMANDS.byName(name);
  assert(spec !== undefined, "% is in the table", name);
  return spec;
}

const PUT = commandNamed("KV.PUT");
const GET = commandNamed("KV.GET");

/** The document's JSON is `bytes[start, end)`. */
export type DocumentEntry = Pick<Entry, "version" | "bytes" | "start" | "end">;

export class MetadataDocument {
  readonly #key: Key;
  readonly #groups: Pick<Groups, "get">;
  readonly #requests: MetadataRequests;

  constructor(key: Key, groups: Pick<Groups, "get">, requests: MetadataRequests) {
    this.#key = key;
    this.#groups = groups;
    this.#requests = requests;
  }

  /** As of what this node has applied. */
  get own(): DocumentEntry | undefined {
    return this.#groups.get(META_GROUP)?.machine.view.get(this.#key);
  }

  /** Calls `run` once a restart of this node would have `own` again, also without the others. */
  whenOwnIsKept(run: () => void): void {
    this.#groups.get(META_GROUP)?.whenCommitIsRecorded(run);
  }

  /** What `take` makes of the newest one, whose bytes are valid during its call; undefined when there is none. */
  async readNewest<T>(take: (entry: DocumentEntry | undefined) => T): Promise<T> {
    return await new Promise<T>((resolve, reject) => {
      const onReply = (reply: Reply): void => {
        if (reply instanceof MinikeyError) {
          reject(reply);
          return;
        }
        const [, version, , value] = Array.isArray(reply) ? (reply as readonly Reply[]) : [];
        const isThere = typeof version === "number" && value instanceof Slice;
        resolve(
          take(isThere ? { version, bytes: value.bytes, start: value.start, end: value.end } : undefined),
        );
      };
      const args = makeArgs([GET.name, this.#key]);
      this.#requests.read(META_GROUP, GET, args, "linearizable", { onReply }, undefined);
    });
  }

  /** Writes it in place of `version`, 0 for none. Resolves with its own; undefined when somebody else was faster. */
  async tryWrite(json: string, version: number): Promise<number | undefined> {
    const condition = version === 0 ? "nx" : "match";
    const args = makeArgs([PUT.name, this.#key, "json", condition, `${version}`, "0", utf8ToBytes(json)]);
    const reply = await new Promise<Reply>((resolve) => {
      this.#requests.write(META_GROUP, PUT.opcode, args, "majority", { onReply: resolve }, undefined);
    });
    if (!(reply instanceof MinikeyError)) return (reply as readonly number[])[1];
    if (reply.code === "VERSION_MISMATCH" || reply.code === "KEY_EXISTS") return undefined;
    throw reply;
  }
}
