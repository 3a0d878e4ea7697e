/**
 * The cluster map as this node follows it: asks for changes, and when the metadata group has applied one, has
 * the transport, the router and the groups follow.
 */

import type { Reply } from "../../commands/reply.js";
import { makeArgs } from "../../commands/types.js";
import { utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import {
  type GroupId,
  keyspaceOf,
  META_GROUP,
  memberNumberOf,
  type NodeId,
  partitionOf,
  type ReplicaId,
} from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Transport } from "../../ports/transport.js";
import type { Groups } from "../replication/groups.js";
import type { GroupListener, GroupManager } from "./group-manager.js";
import type { KnownMember } from "./known-members.js";
import {
  type ClusterMap,
  type Keyspace,
  MAP_CHANGE,
  type MapChange,
  type Member,
  memberReplica,
  newMember,
  partitionReplica,
  readMap,
} from "./map/cluster-map.js";
import { hasLeft } from "./map/members.js";
import { holdersIn } from "./map/moved-partitions.js";
import { MapEditor } from "./map-editor.js";
import type { MetadataRequests } from "./metadata-document.js";
import type { PeerRegistry } from "./peer-registry.js";
import type { Router } from "./router.js";

/** What following the map needs of requests. */
export interface MapRequests extends MetadataRequests {
  /** Nothing more is asked of groups whose keyspace is gone. */
  onNewMap(): void;
}

export interface MapReconcilerOptions {
  readonly self: NodeId;
  readonly peerAddress: string;
  /** The map that a new cluster starts with. */
  readonly founding: ClusterMap;
  /** The members that this node knows before it has read the map. */
  readonly known: readonly KnownMember[];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transport: Transport;
  readonly peers: Pick<PeerRegistry, "addressOf" | "incarnationOf" | "isOwn" | "isReturning">;
  readonly groups: Groups;
  readonly requests: MapRequests;
  readonly router: Router;
  readonly listener: GroupListener;
  readonly onFatal: (error: unknown) => void;
  /** As `NodeParts` has it. */
  readonly onRemoval?: (() => void) | undefined;
}

const ANNOUNCE_AGAIN_MS = 1_000;
const DIAL_ELSEWHERE_MS = 1_000;
/** What a replica's id has room for. */
const MEMBER_NUMBER_MAX = 65_535;
const NO_MAP: ClusterMap = { epoch: 0, nextKeyspace: 1, valueBytesMax: 0, members: [], keyspaces: [] };

export class MapReconciler {
  readonly editor: MapEditor;
  readonly #options: MapReconcilerOptions;
  #map: ClusterMap = NO_MAP;
  #memberByNumber: (Member | undefined)[];
  #groupManager: GroupManager | undefined;
  /** The groups have been opened and closed as the map says. */
  #following: Promise<void> | undefined;
  /** Of the map that they have been opened and closed by last. */
  #followedEpoch = 0;
  #isStopped = false;
  #incarnation = 0;
  #addresses = { respAddress: "", httpAddress: "" };
  #askedMs = Number.NEGATIVE_INFINITY;
  /** Where this node was told that its peers are. */
  readonly #told: ReadonlyMap<NodeId, string>;
  /** Where each peer is looked for now. */
  #dialled: Map<NodeId, string>;
  #dialledMs = Number.NEGATIVE_INFINITY;

  constructor(options: MapReconcilerOptions) {
    this.#options = options;
    this.editor = new MapEditor(options.groups, options.requests);
    const { known } = options;
    this.#memberByNumber = byNumber(
      known.map(({ id, number, address }) => newMember({ id, number, peerAddress: address })),
    );
    this.#told = new Map(known.map((member) => [member.id, member.address]));
    this.#dialled = new Map([...this.#told].filter(([id]) => id !== options.self));
  }

  /** The replicas here are those of the map, and what this node has left is deleted. */
  get hasFollowed(): boolean {
    return this.#followedEpoch === this.#map.epoch;
  }

  /** Epoch 0 until the node has read one. */
  get map(): ClusterMap {
    return this.#map;
  }

  /** From now on the groups follow the map; `incarnation` is this node's own. */
  async start(groupManager: GroupManager, incarnation: number): Promise<void> {
    this.#incarnation = incarnation;
    // The map as of all that is known to be committed: one on the way there may name keyspaces whose data are gone.
    this.#options.groups.get(META_GROUP)?.advance();
    this.#groupManager = groupManager;
    await this.#follow();
    await this.#following;
  }

  /** Follows the map no more. Resolves when what it has begun is done. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    // Whoever began it hears of what went wrong.
    await this.#following?.catch(() => undefined);
  }

  /** Where clients reach this node; the map is to say so. */
  announce(respAddress: string, httpAddress: string): void {
    this.#addresses = { respAddress, httpAddress };
  }

  /** True once the map says where this node is: before, others cannot send clients here. */
  get isAnnounced(): boolean {
    return this.#map.epoch > 0 && this.#neededChange(false) === undefined;
  }

  /** Resolves with the change's reply. Rejects with the `MinikeyError` that it answers. */
  async change(change: MapChange): Promise<Reply> {
    const args = makeArgs([MAP_CHANGE.name, utf8ToBytes(JSON.stringify(change))]);
    const { requests } = this.#options;
    const reply = await new Promise<Reply>((resolve) => {
      requests.write(META_GROUP, MAP_CHANGE.opcode, args, "majority", { onReply: resolve }, undefined);
    });
    if (reply instanceof MinikeyError) throw reply;
    return reply;
  }

  /** The metadata group has applied something. */
  onApplied(): void {
    this.#follow().catch((error: unknown) => this.#options.onFatal(error));
  }

  /** From time to time: founds the map where there is none, and puts addresses right. */
  run(): void {
    const { clock, groups, logger } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#dialElsewhere(nowMs);
    if (nowMs - this.#askedMs < ANNOUNCE_AGAIN_MS) return;
    const change = this.#neededChange(groups.get(META_GROUP)?.isLeader === true) ?? this.#foundElsewhere();
    if (change === undefined) return;
    this.#askedMs = nowMs;
    this.change(change).catch((error: unknown) => {
      logger.debug("the map could not be changed yet", { error: String(error) });
    });
  }

  /**
   * A node of this cluster speaks as a member that this node's map does not have. It may have entered while this one was away,
   * and lead the group that would say so: it is answered until then.
   */
  onUnknownMember(id: NodeId, number: number, address: string): void {
    const { transport } = this.#options;
    if (address === "" || number > MEMBER_NUMBER_MAX || hasLeft(this.#map, number)) return;
    this.#memberByNumber[number] = newMember({ id, number, peerAddress: address });
    this.#dialled.set(id, address);
    transport.setPeers(this.#dialled);
  }

  member(memberNumber: number): Member | undefined {
    return this.#memberByNumber[memberNumber];
  }

  nodeOfMember(memberNumber: number): NodeId | undefined {
    return this.#memberByNumber[memberNumber]?.id;
  }

  /** Undefined for the metadata group, and for one that the map does not know. */
  placeOf(group: GroupId): { readonly keyspace: Keyspace; readonly partition: number } | undefined {
    const keyspace = group === META_GROUP ? undefined : this.#options.router.keyspaceById(keyspaceOf(group));
    return keyspace && { keyspace, partition: partitionOf(group) };
  }

  /** Who a node is, or would be, in a group; undefined for a stranger, and where the map does not know the group. */
  replicaOn(node: NodeId, group: GroupId): ReplicaId | undefined {
    const member = this.#map.members.find((candidate) => candidate.id === node);
    if (member === undefined || group === META_GROUP) return member && memberReplica(member);
    const keyspace = this.#options.router.keyspaceById(keyspaceOf(group));
    return keyspace && partitionReplica(member, keyspace, partitionOf(group));
  }

  /** The nodes that are to hold a group. */
  wantedOn(group: GroupId): readonly NodeId[] {
    const place = this.placeOf(group);
    return place === undefined ? this.holdersOf(group) : place.keyspace.placement[place.partition];
  }

  /** The nodes whose replicas of a group count. */
  holdersOf(group: GroupId): readonly NodeId[] {
    if (group === META_GROUP) return this.#map.members.map((member) => member.id);
    const keyspace = this.#options.router.keyspaceById(keyspaceOf(group));
    return keyspace === undefined ? [] : holdersIn(keyspace, partitionOf(group));
  }

  #neededChange(leadsMap: boolean): MapChange | undefined {
    const { self, peerAddress, founding } = this.#options;
    if (this.#map.epoch === 0) return leadsMap ? { do: "found", map: founding } : undefined;
    const member = this.#map.members.find((candidate) => candidate.id === self);
    if (member === undefined) return undefined;
    const respAddress = this.#addresses.respAddress || member.respAddress;
    const httpAddress = this.#addresses.httpAddress || member.httpAddress;
    const isRight =
      member.respAddress === respAddress &&
      member.httpAddress === httpAddress &&
      member.peerAddress === peerAddress;
    if (isRight) return undefined;
    const incarnation = this.#incarnation;
    return { do: "announce", id: self, incarnation, peerAddress, respAddress, httpAddress };
  }

  /** Of a member that was reached where it says to be. It cannot tell the map itself while the leader has moved, too. */
  #foundElsewhere(): MapChange | undefined {
    const { peers, transport } = this.#options;
    for (const { id, incarnation, peerAddress: before, respAddress, httpAddress } of this.#map.members) {
      const peerAddress = peers.addressOf(id);
      if (peerAddress === before || peerAddress !== this.#dialled.get(id) || !transport.isUp(id)) continue;
      if (!peers.isOwn(id) || peers.incarnationOf(id) !== incarnation) continue;
      return { do: "announce", id, incarnation, peerAddress, respAddress, httpAddress };
    }
    return undefined;
  }

  async #follow(): Promise<void> {
    const { self, groups, requests, router, listener } = this.#options;
    const meta = groups.get(META_GROUP);
    const map = meta && readMap(meta.machine.view);
    if (meta === undefined || map === undefined || map.epoch <= this.#map.epoch) return;
    // A newcomer reads earlier maps in the log, too: a member that was removed may have had its name.
    if (map.members.some(({ id, number }) => id === self && number !== memberNumberOf(meta.replica))) return;
    if (this.#groupManager === undefined || this.#isStopped || this.#isReplaced(map)) return;
    if (this.#map.epoch > 0 && hasNewKeyspace(map, this.#map)) {
      // Without a majority, a node that has been started again would take its number for an unused one, and find it empty.
      meta.core.recordCommit();
      groups.wake(meta);
    }
    this.#map = map;
    this.#memberByNumber = byNumber(map.members);
    this.#dialMembers();
    router.follow(map);
    requests.onNewMap();
    if (hasLeft(map, memberNumberOf(meta.replica))) this.#options.onRemoval?.();
    const member = map.members.find(({ id }) => id === self);
    // A map from before this disk: what it says this node holds was on another one.
    if (member?.incarnation !== this.#incarnation) return;
    this.#following = this.#groupManager.follow(map, member, listener).then(() => {
      this.#followedEpoch = map.epoch;
    });
    await this.#following;
  }

  /** Peers are where the map says; one that was reached elsewhere is left there: it will say so in the map. */
  #dialMembers(): void {
    const { self, transport } = this.#options;
    const before = this.#dialled;
    this.#dialled = new Map();
    for (const { id, peerAddress } of this.#map.members) {
      if (id === self) continue;
      const reached = transport.isUp(id) ? (before.get(id) ?? this.#told.get(id)) : undefined;
      this.#dialled.set(id, reached ?? peerAddress);
    }
    transport.setPeers(this.#dialled);
  }

  /**
   * A peer that is not up where the map has it is looked for, by turns, where it says to be and where this node was told
   * (`--cluster`): no map can say where one has moved to before it has been found.
   */
  #dialElsewhere(nowMs: number): void {
    if (nowMs - this.#dialledMs < DIAL_ELSEWHERE_MS) return;
    this.#dialledMs = nowMs;
    const { transport } = this.#options;
    let isElsewhere = false;
    for (const member of this.#map.members) {
      const dialled = this.#dialled.get(member.id);
      if (dialled === undefined || transport.isUp(member.id)) continue;
      const places = this.#placesOf(member);
      const next = places[(places.indexOf(dialled) + 1) % places.length];
      if (next === dialled) continue;
      this.#dialled.set(member.id, next);
      isElsewhere = true;
    }
    if (isElsewhere) transport.setPeers(this.#dialled);
  }

  /** Where a member may be, the map's address first. */
  #placesOf({ id, peerAddress }: Member): string[] {
    const { peers } = this.#options;
    // One without data has to hear whether it is let in again.
    const said = peers.isOwn(id) || peers.isReturning(id) ? peers.addressOf(id) : "";
    const others = [said, this.#told.get(id) ?? ""].filter((address) => address !== "");
    return [...new Set([peerAddress, ...others])];
  }

  #isReplaced(map: ClusterMap): boolean {
    const member = map.members.find((candidate) => candidate.id === this.#options.self);
    return member !== undefined && this.onReplaced(member.incarnation);
  }

  /** If the cluster goes on with another disk of this node, what is here no longer counts: the node ends. */
  onReplaced(current: number): boolean {
    if (this.#incarnation === 0 || current <= this.#incarnation) return false;
    this.#options.onFatal(
      new MinikeyError(
        "WRONG_CLUSTER",
        `the cluster has replaced ${this.#options.self}: this data directory is of incarnation ` +
          `${this.#incarnation}, and ${current} is current; start it with an empty directory`,
      ),
    );
    return true;
  }
}

function hasNewKeyspace({ keyspaces }: ClusterMap, before: ClusterMap): boolean {
  return keyspaces.some(({ id }) => before.keyspaces.every((known) => known.id !== id));
}

function byNumber(members: readonly Member[]): (Member | undefined)[] {
  const result: (Member | undefined)[] = [];
  for (const member of members) result[member.number] = member;
  return result;
}
