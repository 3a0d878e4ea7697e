/** When all wall clocks of a cluster were ahead at once: nobody in it can know, and keys written then live longer. */

/** Nodes believe of each other that a clock went back once they have heard it for two seconds. */
const BELIEVED_AFTER_MS = 5_000;

interface Clocks {
  readonly world: { readonly nowMs: number };
  readonly nodes: readonly { readonly process: { skewMs: number } | undefined }[];
}

export class WallClocks {
  readonly #cluster: Clocks;
  readonly #ahead: { readonly fromMs: number; untilMs: number }[] = [];
  /** The furthest that they ever were. */
  furthestAheadMs = 0;

  constructor(cluster: Clocks) {
    this.#cluster = cluster;
  }

  get areAhead(): boolean {
    return this.#ahead.at(-1)?.untilMs === Number.POSITIVE_INFINITY;
  }

  /** Returns what puts them right again. A node that is started meanwhile has a right one. */
  setAhead(aheadMs: number): () => void {
    const span = { fromMs: this.#cluster.world.nowMs, untilMs: Number.POSITIVE_INFINITY };
    this.#ahead.push(span);
    this.furthestAheadMs = Math.max(this.furthestAheadMs, aheadMs);
    this.#set(aheadMs);
    return () => {
      this.#set(0);
      span.untilMs = this.#cluster.world.nowMs;
    };
  }

  /** Whether some node may have gone by such a time between the two moments. */
  wereAhead(fromMs: number, untilMs: number): boolean {
    return this.#ahead.some((span) => span.fromMs <= untilMs && fromMs <= span.untilMs + BELIEVED_AFTER_MS);
  }

  #set(aheadMs: number): void {
    for (const { process } of this.#cluster.nodes) if (process !== undefined) process.skewMs = aheadMs;
  }
}
