/** Who belongs to the cluster, as far as this node has a say in it: it lets others in, and sees whether it still belongs. */
import type { NodeId } from "../../core/ids.js";
import type { Greeting } from "../../ports/transport.js";
import { Admission, type AdmissionParts } from "./formation/admission.js";
import { Standing, type StandingParts } from "./formation/standing.js";
import type { MapReconciler } from "./map-reconciler.js";
import { MemberChanges, type MemberChangesParts } from "./member-changes.js";
import { OwnZone, type OwnZoneParts } from "./own-zone.js";
import { Recovery, type RecoveryParts } from "./recovery/recovery.js";
import { SplitRoom, type SplitRoomParts } from "./splits/split-room.js";

export type MembershipParts = AdmissionParts &
  MemberChangesParts &
  OwnZoneParts &
  RecoveryParts &
  SplitRoomParts &
  StandingParts & { readonly reconciler: Pick<MapReconciler, "nodeOfMember"> };

export class Membership {
  /** For those who run the cluster. */
  readonly changes: MemberChanges;
  /** The same, once a majority is lost for good. */
  readonly recovery: Recovery;
  /** What members tell each other of their disks. */
  readonly splitRoom: SplitRoom;
  readonly #reconciler: Pick<MapReconciler, "nodeOfMember">;
  readonly #admission: Admission;
  readonly #standing: Standing;
  readonly #zone: OwnZone;

  constructor(parts: MembershipParts) {
    this.changes = new MemberChanges(parts);
    this.recovery = new Recovery(parts);
    this.splitRoom = new SplitRoom(parts);
    this.#reconciler = parts.reconciler;
    this.#admission = new Admission(parts);
    this.#standing = new Standing(parts);
    this.#zone = new OwnZone(parts);
  }

  /** Resolves when nothing is being written down. */
  get settled(): Promise<void> {
    return this.#standing.settled;
  }

  /** From time to time. */
  run(): void {
    this.#standing.run();
    this.recovery.run();
    this.#zone.run();
  }

  /** Whether nothing is to be taken from that node. */
  isGivenUp(node: NodeId): boolean {
    return this.recovery.orders.isGivenUp(node);
  }

  /** The node of a member, if it is to be told anything. */
  listenerOf(memberNumber: number): NodeId | undefined {
    const node = this.#reconciler.nodeOfMember(memberNumber);
    return node === undefined || this.isGivenUp(node) ? undefined : node;
  }

  async onQuestion(from: Greeting, question: string): Promise<string> {
    const answer =
      this.splitRoom.onQuestion(from, question) ?? (await this.recovery.orders.onQuestion(from, question));
    return answer ?? (await this.#admission.onQuestion(from, question));
  }
}
