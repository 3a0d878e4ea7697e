/**
 * `notify-keyspace-events`: a document of the metadata group, `{ "classes": "g$K" }`, which every node follows. Any node may
 * be the one that publishes a write's events. So each reports the version that it has applied, and a change is answered when
 * all connected nodes have it.
 */
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import { pauseUntil } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { FollowedDocument } from "../cluster/followed-document.js";
import type { ClusterMap } from "../cluster/map/cluster-map.js";
import { MetadataDocument, type MetadataRequests } from "../cluster/metadata-document.js";
import { upgradeFirst } from "../cluster/upgrade.js";
import type { NotificationControl } from "../protocol/pubsub-control.js";
import type { Groups } from "../replication/groups.js";
import { type LogVersions, NOTIFICATIONS } from "../replication/log-versions.js";
import type { EventPublisher } from "./event-publisher.js";

/** Where the setting is in the metadata group. */
export const NOTIFICATIONS_KEY = "notifications";
/** A connected node that does not confirm a change by then counts as unreachable. */
const CONFIRM_MS = 2_500;
const LOOK_AGAIN_MS = 5;

export interface NotificationSettingParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly transport: Pick<Transport, "isUp">;
  readonly groups: Pick<Groups, "get">;
  readonly requests: MetadataRequests;
  readonly versions: Pick<LogVersions, "mayClientsUse" | "olderThan">;
  readonly publisher: Pick<EventPublisher, "classes">;
  readonly requestTimeoutMs: number;
  map(): ClusterMap;
}

export class NotificationSetting implements NotificationControl {
  readonly #parts: NotificationSettingParts;
  readonly #document: FollowedDocument;
  /** The version that each other node has reported last. */
  readonly #told = new Map<NodeId, number>();

  constructor(parts: NotificationSettingParts) {
    this.#parts = parts;
    const stored = new MetadataDocument(NOTIFICATIONS_KEY, parts.groups, parts.requests);
    this.#document = new FollowedDocument(stored, parts.clock, parts.requestTimeoutMs);
    this.#document.follow(() => {
      parts.publisher.classes = classesIn(this.#document.text);
    });
  }

  get classes(): string {
    return this.#parts.publisher.classes;
  }

  /** That this node has applied; 0 while the setting was never written. */
  get version(): number {
    return this.#document.version;
  }

  /** `listener` is called when this node has applied a change. */
  follow(listener: () => void): void {
    this.#document.follow(listener);
  }

  /** The metadata group has applied something. */
  onApplied(): void {
    this.#document.onApplied();
  }

  onTold(node: NodeId, version: number): void {
    this.#told.set(node, version);
  }

  async set(classes: string): Promise<void> {
    await this.#change(classes, (present) => present === classes);
  }

  async setIfOff(classes: string): Promise<void> {
    await this.#change(classes, (present) => present !== "");
  }

  async #change(classes: string, stays: (present: string) => boolean): Promise<void> {
    await this.#document.update(async (text) => {
      if (stays(classesIn(text))) return undefined;
      this.#checkVersions();
      return JSON.stringify({ classes });
    });
    // Another client may have just set the same, and nodes may still lack it.
    await this.#document.catchUp();
    const { version } = this;
    await pauseUntil(this.#parts.clock, () => this.#isEverywhere(version), LOOK_AGAIN_MS, CONFIRM_MS);
  }

  #isEverywhere(version: number): boolean {
    const { self, transport } = this.#parts;
    const hasIt = (id: NodeId) => id === self || !transport.isUp(id) || (this.#told.get(id) ?? 0) >= version;
    return this.#parts.map().members.every(({ id }) => hasIt(id));
  }

  #checkVersions(): void {
    const { versions } = this.#parts;
    if (versions.mayClientsUse(NOTIFICATIONS)) return;
    const older = versions.olderThan(NOTIFICATIONS) ?? [];
    if (older.length === 0)
      throw new MinikeyError("NOT_READY", "a node has yet to say which version it runs");
    const advice = upgradeFirst(this.#parts.map(), older);
    throw new MinikeyError("UNSUPPORTED", `not all nodes know keyspace notifications: ${advice}`);
  }
}

/** Of the document; empty when there is none. */
export const classesIn = (text: string | undefined): string =>
  text === undefined ? "" : (JSON.parse(text) as { readonly classes: string }).classes;
