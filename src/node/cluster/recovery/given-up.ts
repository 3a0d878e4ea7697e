/**
 * Members that were given up with a majority (recovery.ts), until the cluster map says that they are none any more. Nothing
 * that they say is heard: should they come back before that, they could still elect each other, and this node would follow
 * both them and those who went on without them.
 *
 * A small file keeps it over a restart, `given-up.json`:
 * ```
 * { "format": 1, "clusterId": …, "members": [{ "id", "number" }, …], "checksum": as in identity.json }
 * ```
 */
import { utf8ToBytes } from "../../../core/bytes.js";
import { crc32c } from "../../../core/crc32c.js";
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { Disk } from "../../../ports/disk.js";
import { readTextFile, replaceTextFile } from "../../../storage/text-file.js";
import type { KnownMember } from "../known-members.js";
import type { ClusterMap } from "../map/cluster-map.js";

const FILE = "given-up.json";
const FORMAT = 1;

type GivenUpMember = Pick<KnownMember, "id" | "number">;

export class GivenUp {
  readonly #disk: Disk;
  #members: readonly GivenUpMember[] = [];
  #isLifting = false;
  /** One after the other: all go through the same temporary file. */
  #writing: Promise<void> = Promise.resolve();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  get names(): ReadonlySet<NodeId> {
    return new Set(this.#members.map(({ id }) => id));
  }

  has(node: NodeId): boolean {
    return this.#members.length > 0 && this.#members.some(({ id }) => id === node);
  }

  /** Rejects with `DATA_CORRUPT`. */
  async load(clusterId: string): Promise<void> {
    const text = await readTextFile(this.#disk, FILE);
    if (text === undefined) return;
    const saved = parse(text);
    // One of an earlier cluster says nothing of this one.
    if (saved.clusterId === clusterId) this.#members = saved.members;
  }

  /** Resolves when a restart knows it, too. */
  async add(clusterId: string, members: readonly GivenUpMember[]): Promise<void> {
    const known = this.names;
    const all = [...this.#members, ...members.filter(({ id }) => !known.has(id))];
    // From now on: what is said while it is being written down must not count either.
    this.#members = all;
    const checked = { format: FORMAT, clusterId, members: all };
    const text = JSON.stringify({ ...checked, checksum: checksumOf(checked) }, undefined, 2);
    await this.#write(async () => await replaceTextFile(this.#disk, FILE, `${text}\n`));
  }

  async #write(change: () => Promise<void>): Promise<void> {
    const written = this.#writing.then(change);
    // Whoever asked for it hears of a failure; the next change is another matter.
    this.#writing = written.catch(() => undefined);
    await written;
  }

  /** Forgets them once `map` does without them; `record` resolves when a restart goes by no earlier map. */
  async lift(map: ClusterMap, record: () => Promise<void>): Promise<void> {
    const isMember = ({ number }: GivenUpMember) => map.members.some((member) => member.number === number);
    if (this.#members.length === 0 || this.#isLifting || map.epoch === 0 || this.#members.some(isMember))
      return;
    const lifted = this.#members;
    this.#isLifting = true;
    try {
      await record();
      // Others have been given up since.
      if (this.#members !== lifted) return;
      this.#members = [];
      await this.#write(async () => {
        await this.#disk.remove(FILE);
        await this.#disk.syncDirectory("");
      });
    } finally {
      this.#isLifting = false;
    }
  }
}

function parse(text: string): { readonly clusterId: unknown; readonly members: readonly GivenUpMember[] } {
  try {
    const { checksum, ...checked } = JSON.parse(text) as Record<string, unknown>;
    const { format, clusterId, members } = checked;
    if (format === FORMAT && checksum === checksumOf(checked) && Array.isArray(members)) {
      return { clusterId, members: members as GivenUpMember[] };
    }
  } catch {
    // Said below.
  }
  throw new MinikeyError(
    "DATA_CORRUPT",
    `${FILE} is damaged: it names the nodes that \`minikey node recover\` gave up; remove it if they are gone for good, ` +
      "and run that command again",
  );
}

const checksumOf = (checked: object): number => crc32c(utf8ToBytes(JSON.stringify(checked)));
