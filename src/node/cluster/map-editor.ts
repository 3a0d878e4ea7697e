/** The newest cluster map, and changes of it that a node works out itself. */
import { MinikeyError } from "../../core/errors.js";
import { notJoined } from "../protocol/refusal.js";
import type { Groups } from "../replication/groups.js";
import { type ClusterMap, MAP_KEY, parseMap } from "./map/cluster-map.js";
import { type DocumentEntry, MetadataDocument, type MetadataRequests } from "./metadata-document.js";

export class MapEditor {
  readonly #document: MetadataDocument;

  constructor(groups: Groups, requests: MetadataRequests) {
    this.#document = new MetadataDocument(MAP_KEY, groups, requests);
  }

  /**
   * Writes what `make` makes of the newest map; nothing when that is the same one. `make` is called again when somebody
   * else was faster, and what it throws is thrown.
   */
  async update(make: (map: ClusterMap) => ClusterMap): Promise<void> {
    for (;;) {
      const { version, map } = await this.#readNewest((entry) => ({
        version: entry.version,
        map: parseMap(entry),
      }));
      const next = make(map);
      if (next === map) return;
      const json = JSON.stringify({ ...next, epoch: map.epoch + 1 });
      if ((await this.#document.tryWrite(json, version)) !== undefined) return;
    }
  }

  /** Resolves once this node is known to follow the map as of the call, or a later one. */
  async catchUp(): Promise<void> {
    const version = await this.#readNewest((entry) => entry.version);
    if ((this.#document.own?.version ?? 0) < version) {
      throw new MinikeyError("NOT_READY", "the node is fetching the cluster map");
    }
  }

  async #readNewest<T>(take: (entry: DocumentEntry) => T): Promise<T> {
    return await this.#document.readNewest((entry) => {
      if (entry === undefined) throw notJoined();
      return take(entry);
    });
  }
}
