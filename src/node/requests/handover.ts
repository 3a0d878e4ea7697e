/** What was asked of partitions from which others have taken over (takeover-order.ts): its end, and what is left of it. */
import { type GroupId, type KeyspaceId, keyspaceOf, META_GROUP } from "../../core/ids.js";
import { refusalError } from "../protocol/refusal.js";
import type { MovedCommand } from "./moved-commands.js";
import type { OpenPartitions } from "./open-partitions.js";

export class Handover {
  readonly #writers: OpenPartitions["writers"];
  readonly #readers: OpenPartitions["readers"];
  readonly #lanes: OpenPartitions["lanes"];

  /** Every partition with a writer has a reader. */
  constructor({ writers, readers, lanes }: OpenPartitions) {
    this.#writers = writers;
    this.#readers = readers;
    this.#lanes = lanes;
  }

  /** Nothing new is asked of the keyspace's partitions. Returns those of which something was. */
  begin(keyspace: KeyspaceId): readonly GroupId[] {
    const groups = [...this.#readers.keys()].filter(
      (group) => group !== META_GROUP && keyspaceOf(group) === keyspace,
    );
    for (const group of groups) {
      this.#writers.get(group)?.beginHandover();
      this.#readers.get(group)?.beginHandover();
      this.#lanes.get(group)?.beginHandover();
    }
    return groups;
  }

  /** Of all that was sent to them it is known what has become, or nobody waits for it. */
  hasLeft(groups: readonly GroupId[]): boolean {
    return groups.every((group) => {
      const writer = this.#writers.get(group);
      return (
        writer === undefined ||
        (writer.hasLeft && this.#readers.get(group)?.hasLeft(writer.firstLeft) !== false)
      );
    });
  }

  /** What they have not carried out, in its order. */
  takeRest(groups: readonly GroupId[]): readonly MovedCommand[] {
    return groups.flatMap((group) => {
      const writes = this.#writers.get(group)?.takeRest() ?? [];
      const reads = this.#readers.get(group)?.takeRest() ?? [];
      const rest = [...writes, ...reads].sort((a, b) => a.place - b.place);
      return this.#lanes.get(group)?.takeRest(rest) ?? rest;
    });
  }

  /** All of that is answered, or refused: whoever waits for it goes on. */
  end(groups: readonly GroupId[]): void {
    for (const group of groups) {
      const [writer, reader, lanes] = [
        this.#writers.get(group),
        this.#readers.get(group),
        this.#lanes.get(group),
      ];
      this.#writers.delete(group);
      this.#readers.delete(group);
      this.#lanes.delete(group);
      writer?.close(refusalError("unreachable"));
      reader?.close(refusalError("unreachable"));
      lanes?.close(refusalError("unreachable"));
      reader?.end();
    }
  }
}
