/** Backups of the cluster, as this node takes them and takes part in them (docs/adr/0026), and restores. */
import type { BackedUpKeyspace } from "../../codec/backup-file.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, META_GROUP, type NodeId } from "../../core/ids.js";
import type { Logger } from "../../ports/logger.js";
import type { Random } from "../../ports/random.js";
import type { Transport } from "../../ports/transport.js";
import { FollowedDocument } from "../cluster/followed-document.js";
import { withoutRestores } from "../cluster/map/restore-map.js";
import type { MapReconciler } from "../cluster/map-reconciler.js";
import { MetadataDocument } from "../cluster/metadata-document.js";
import { upgradeOrRemove } from "../cluster/upgrade.js";
import type { BackupControl } from "../protocol/backup-control.js";
import type { StorageLag } from "../replication/checkpoints.js";
import type { Groups } from "../replication/groups.js";
import { BACKUPS, COLLECTIONS, type LogVersions } from "../replication/log-versions.js";
import type { CommandDispatch } from "../requests/dispatch/command-dispatch.js";
import type { Requests } from "../requests/requests.js";
import { BackupSource } from "./backup-source.js";
import { Calls } from "./calls.js";
import { Captures, type CapturesHost } from "./captures.js";
import { type HeldWritesParts, holdWrites } from "./held-writes.js";
import { type MomentHost, takeMoment } from "./moment.js";
import { Restore, type RestoreHost } from "./restore.js";

/** Where the schedule is in the metadata group. */
const SCHEDULE_KEY = "backups";

/** The parts of the node that take part. */
export interface BackupsParts extends HeldWritesParts {
  readonly self: NodeId;
  /** Of MinikeyDB. */
  readonly version: string;
  readonly logger: Logger;
  readonly random: Random;
  readonly transport: Pick<Transport, "send" | "isUp">;
  readonly versions: Pick<LogVersions, "olderThan" | "unawareOf">;
  /** Members that are inactive. */
  readonly awayNodes: () => readonly NodeId[];
  readonly groups: Pick<Groups, "serving" | "get" | "preloads">;
  readonly eventual: CapturesHost["eventual"];
  readonly requests: Pick<Requests, "writeOwn" | "write" | "read" | "paused">;
  readonly dispatch: Pick<CommandDispatch, "submit">;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
  readonly bootstrap: { readonly identity: { readonly clusterId: string } };
  readonly memoryLimit: RestoreHost["memoryLimit"];
  readonly checkpoints: { readonly lag: StorageLag };
  leaderOf(group: GroupId): NodeId | undefined;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
}

export class Backups implements BackupControl {
  readonly #parts: BackupsParts;
  readonly #momentHost: MomentHost;
  readonly #restoreHost: RestoreHost;
  readonly #calls: Calls;
  readonly #captures: Captures;
  /** By their names in the cluster map. */
  readonly #restores = new Set<string>();
  readonly schedule: FollowedDocument;
  #isTidying = false;

  constructor(parts: BackupsParts) {
    this.#parts = parts;
    const document = new MetadataDocument(SCHEDULE_KEY, parts.groups, parts.requests);
    this.schedule = new FollowedDocument(document, parts.clock, parts.requestTimeoutMs);
    const { requests, reconciler, versions, dispatch, checkpoints } = parts;
    this.#captures = new Captures({ ...parts, paused: requests.paused });
    this.#calls = new Calls({ ...parts, answer: async (question) => await this.#captures.answer(question) });
    const map = () => reconciler.map;
    this.#momentHost = { ...parts, map, calls: this.#calls };
    this.#restoreHost = {
      ...parts,
      map,
      changeMap: async (make) => await reconciler.editor.update(make),
      // A file does not say beforehand which types it holds, and every replica must be able to apply them.
      olderNodes: () => versions.olderThan(COLLECTIONS),
      writeOwn: (...write) => requests.writeOwn(...write),
      submit: (...command) => dispatch.submit(...command),
      holdWrites: async (keyspace) => await holdWrites(parts, keyspace),
      isPressed: () => checkpoints.lag !== "none",
    };
  }

  get isKeeper(): boolean {
    const meta = this.#parts.groups.get(META_GROUP);
    return meta?.isLeader === true && meta.core.canServe;
  }

  async take(keyspace: string | undefined): Promise<BackupSource> {
    const { version, bootstrap } = this.#parts;
    this.requireKnown();
    const moment = await takeMoment(this.#momentHost, keyspace);
    const { clusterId } = bootstrap.identity;
    return new BackupSource(this.#momentHost, moment, {
      clusterId,
      version,
      isWhole: keyspace === undefined,
    });
  }

  /** Nodes of earlier versions do not answer. A held upgrade is no hindrance: a backup writes nothing to the logs. */
  requireKnown(): void {
    const older = this.#parts.versions.unawareOf(BACKUPS);
    if (older.length === 0) return;
    throw new MinikeyError(
      "UNSUPPORTED",
      `no backup can be taken while nodes run an earlier version: ${upgradeOrRemove(older)}`,
    );
  }

  async restore(keyspaces: readonly BackedUpKeyspace[]): Promise<Restore> {
    const restore: Restore = new Restore(this.#restoreHost, () => this.#restores.delete(restore.id));
    this.#restores.add(restore.id);
    try {
      await restore.begin(keyspaces);
      return restore;
    } catch (error) {
      await restore.abort();
      throw error;
    }
  }

  onFrame(from: NodeId, body: Bytes): void {
    this.#calls.onFrame(from, body);
  }

  onDown(node: NodeId): void {
    this.#calls.onDown(node);
  }

  /** From time to time: lets go of what nobody needs any more. */
  run(): void {
    this.#captures.sweep();
    const { self, logger, reconciler, groups } = this.#parts;
    const { members, keyspaces } = reconciler.map;
    if (this.#isTidying || keyspaces.every(({ restoring }) => restoring === undefined)) return;
    const leadsMap = groups.get(META_GROUP)?.isLeader === true;
    const isOver = ({ restore, node }: { readonly restore: string; readonly node: NodeId }) =>
      node === self ? !this.#restores.has(restore) : leadsMap && !members.some(({ id }) => id === node);
    if (!keyspaces.some(({ restoring }) => restoring !== undefined && isOver(restoring))) return;
    this.#isTidying = true;
    reconciler.editor
      .update((now) => withoutRestores(now, isOver))
      .catch((error: unknown) =>
        logger.debug("what a restore has left stays for now", { error: String(error) }),
      )
      .finally(() => {
        this.#isTidying = false;
      });
  }

  close(): void {
    this.#captures.close();
  }
}
