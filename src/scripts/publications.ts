/** What one script has published: it is held back until the script has taken effect. */
import type { Publication } from "../commands/script-runner.js";

/** Of all scripts of a node that are not answered yet. */
export const HELD_BYTES_MAX = 256 * 1024 * 1024;
/** Of a publication, beside its channel and message. */
const PUBLICATION_BYTES = 256;

const NONE: readonly Publication[] = [];

export class HeldPublications {
  readonly #total: { sizeBytes: number };
  #held: Publication[] | undefined;
  #sizeBytes = 0;

  /** `total`: the same for all scripts of the node. */
  constructor(total: { sizeBytes: number }) {
    this.#total = total;
  }

  /** False when there is no room for it. */
  add(publication: Publication): boolean {
    const sizeBytes = PUBLICATION_BYTES + publication.channel.length + publication.message.length;
    if (this.#total.sizeBytes + sizeBytes > HELD_BYTES_MAX) return false;
    this.#total.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
    (this.#held ??= []).push(publication);
    return true;
  }

  /** With those of a script that has taken effect: they need no room, as they are handed on in this turn. */
  replace(publications: readonly Publication[]): void {
    this.take();
    if (publications.length > 0) this.#held = [...publications];
  }

  /** All of them, which are held no longer. */
  take(): readonly Publication[] {
    const held = this.#held ?? NONE;
    this.#total.sizeBytes -= this.#sizeBytes;
    this.#sizeBytes = 0;
    this.#held = undefined;
    return held;
  }
}
