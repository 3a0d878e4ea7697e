/**
 * The clients that wait for the same thing of one key, and what the key has for them.
 *
 * - Those that pop a list or a sorted set are called in order, as many as there are elements for.
 * - So are the consumers of one group, for the entries that it has yet to get. All are called when the group is gone.
 * - The readers of a stream are all called when it has another last entry.
 */
import { spanOf } from "../../collections/node.js";
import { itemTree } from "../../collections/record.js";
import { Stream } from "../../collections/stream.js";
import { idText } from "../../collections/stream-id.js";
import { type Key, latin1ToBytes } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import { isCollection } from "../../core/value-types.js";
import type { StoreView } from "../partition/store-view.js";
import type { WaitNews } from "./frames.js";
import { type HandOver, Line, type Waiter } from "./line.js";

export type Awaited = Pick<WaitNews, "key" | "type" | "consumerGroup">;

/** Tells the lines of one key apart: `BLPOP`, `BZPOPMIN`, `XREAD` and several groups may wait for the same. */
export const lineName = ({ type, consumerGroup }: Awaited): string =>
  consumerGroup === undefined ? type : `${type} ${consumerGroup}`;

export class KeyLine extends Line {
  readonly awaited: Awaited;
  /** Its clients take nothing from each other. */
  readonly isOfReaders: boolean;
  readonly #view: StoreView;
  /** For readers: the id of the stream's last entry, when it was looked at last. */
  #topId: string | undefined;

  constructor(view: StoreView, awaited: Awaited, handOver: HandOver, isSilent: (node: NodeId) => boolean) {
    super(handOver, isSilent);
    this.#view = view;
    this.awaited = awaited;
    this.isOfReaders = awaited.type === "stream" && awaited.consumerGroup === undefined;
    if (this.isOfReaders) this.#hasAdvanced();
  }

  /** Whose turn it is, by what the key has now. */
  callDue(nowMs: number): readonly Waiter[] {
    if (this.isOfReaders) return this.#hasAdvanced() ? this.callAll(nowMs) : [];
    return this.call(this.countAvailable(), nowMs);
  }

  /** Elements that its clients may take. Infinite where the command of each of them would fail. */
  countAvailable(): number {
    const { key, type, consumerGroup } = this.awaited;
    if (consumerGroup === undefined) {
      const entry = this.#view.get(key);
      return entry?.type === type && isCollection(type) ? itemTree(type, entry, this.#view.pages).size : 0;
    }
    const stream = streamAt(this.#view, key);
    const group = stream?.group(spanOf(latin1ToBytes(consumerGroup)));
    return stream && group ? stream.countAfter(group.lastId) : Number.POSITIVE_INFINITY;
  }

  /** Whether readers may find something that they did not when this was asked last. */
  #hasAdvanced(): boolean {
    const before = this.#topId;
    const topId = streamAt(this.#view, this.awaited.key)?.topId;
    this.#topId = topId && idText(topId);
    return this.#topId !== undefined && this.#topId !== before;
  }
}

export function streamAt(view: StoreView, key: Key): Stream | undefined {
  const entry = view.get(key);
  return entry?.type === "stream" ? new Stream(itemTree("stream", entry, view.pages)) : undefined;
}
