/** News about waiting clients that is yet to be sent. Each node gets its own in the order in which it was added. */
import type { NodeId } from "../../core/ids.js";
import type { Transport } from "../../ports/transport.js";
import { encodeWaitingFrame } from "../protocol/peer-frames.js";
import { encodeWaitingNews, type WaitingNews } from "./frames.js";

/** In one frame, with a key and a group's name of a kilobyte at most each. */
const NEWS_MAX = 128;
/** To one node in one `send`. */
const FRAMES_MAX = 4;

export class Outbox {
  readonly #transport: Pick<Transport, "send" | "isUp">;
  /** Cut into frames. */
  readonly #queues = new Map<NodeId, WaitingNews[][]>();

  constructor(transport: Pick<Transport, "send" | "isUp">) {
    this.#transport = transport;
  }

  add(node: NodeId, news: WaitingNews): void {
    let frames = this.#queues.get(node);
    if (frames === undefined) this.#queues.set(node, (frames = []));
    const last = frames.at(-1);
    if (last !== undefined && last.length < NEWS_MAX) last.push(news);
    else frames.push([news]);
  }

  /** All that there is for the node, which is not sent then. */
  take(node: NodeId): readonly (readonly WaitingNews[])[] {
    const frames = this.#queues.get(node) ?? [];
    this.#queues.delete(node);
    return frames;
  }

  /** Some frames to each node but `self`. `more`: further ones can follow at once. `full`: they wait for room in a connection. */
  send(self: NodeId): "done" | "more" | "full" {
    let outcome: "done" | "more" | "full" = "done";
    for (const [node, frames] of this.#queues) {
      if (node === self) continue;
      const hadRoom = this.#sendTo(node, frames);
      // When one that is down is back, each tells the other anew.
      if (frames.length === 0 || !this.#transport.isUp(node)) this.#queues.delete(node);
      else if (hadRoom) outcome = "more";
      else if (outcome === "done") outcome = "full";
    }
    return outcome;
  }

  /** False when the connection has refused a frame. */
  #sendTo(node: NodeId, frames: WaitingNews[][]): boolean {
    for (let sent = 0; sent < FRAMES_MAX && frames.length > 0 && this.#transport.isUp(node); sent += 1) {
      if (!this.#transport.send(node, encodeWaitingFrame(encodeWaitingNews(frames[0])))) return false;
      frames.shift();
    }
    return true;
  }
}
