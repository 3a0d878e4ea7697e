/**
 * A document of the metadata group that every node follows, as it follows the map: a change holds on the node that was
 * asked when it returns, also after a crash, and on the others as soon as they have applied it.
 */
import { MinikeyError } from "../../core/errors.js";
import type { Clock } from "../../ports/clock.js";
import type { SharedDocument } from "../protocol/shared-document.js";
import type { DocumentEntry, MetadataDocument } from "./metadata-document.js";

const LOOK_AGAIN_MS = 5;

export class FollowedDocument implements SharedDocument {
  readonly #document: MetadataDocument;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #listeners: (() => void)[] = [];
  #version = 0;
  #text: string | undefined = undefined;
  /** The version that a restart would have. */
  #keptVersion = 0;

  constructor(document: MetadataDocument, clock: Clock, timeoutMs: number) {
    this.#document = document;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  get text(): string | undefined {
    return this.#text;
  }

  /** Of `text`; grows with every write, and is 0 before the first. */
  get version(): number {
    return this.#version;
  }

  follow(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** The metadata group has applied something. */
  onApplied(): void {
    const own = this.#document.own;
    if (own === undefined || own.version === this.#version) return;
    const { version } = own;
    this.#version = version;
    this.#text = textOf(own);
    this.#document.whenOwnIsKept(() => {
      this.#keptVersion = version;
    });
    for (const listener of this.#listeners) listener();
  }

  async catchUp(): Promise<void> {
    const version = await this.#document.readNewest((entry) => entry?.version ?? 0);
    await this.#until(() => this.#version >= version);
  }

  async update(make: (text: string | undefined) => Promise<string | undefined>): Promise<void> {
    for (;;) {
      const newest = await this.#document.readNewest(
        (entry) => entry && { version: entry.version, text: textOf(entry) },
      );
      const next = await make(newest?.text);
      if (next === undefined) return;
      const version = await this.#document.tryWrite(next, newest?.version ?? 0);
      if (version !== undefined) {
        await this.#until(() => this.#keptVersion >= version);
        return;
      }
    }
  }

  async #until(isReached: () => boolean): Promise<void> {
    const giveUpMs = this.#clock.monotonicMs() + this.#timeoutMs;
    while (!isReached()) {
      if (this.#clock.monotonicMs() > giveUpMs) throw notSeen();
      await new Promise<void>((resolve) => {
        this.#clock.after(LOOK_AGAIN_MS, resolve);
      });
    }
  }
}

const textOf = ({ bytes, start, end }: DocumentEntry): string => bytes.utf8Slice(start, end);

export const notSeen = (): MinikeyError =>
  new MinikeyError("OUTCOME_UNKNOWN", "the cluster has the change, but this node has not seen it in time");
