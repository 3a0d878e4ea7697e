/** What the whole cluster shares, where that is one test. */
import type { NotificationControl } from "../../src/node/protocol/pubsub-control.js";
import type { SharedDocument } from "../../src/node/protocol/shared-document.js";

export class MemoryDocument implements SharedDocument {
  text: string | undefined = undefined;
  readonly #listeners: (() => void)[] = [];

  follow(listener: () => void): void {
    this.#listeners.push(listener);
  }

  async catchUp(): Promise<void> {}

  async update(make: (text: string | undefined) => Promise<string | undefined>): Promise<void> {
    for (;;) {
      const before = this.text;
      const next = await make(before);
      if (next === undefined) return;
      if (this.text !== before) continue;
      this.text = next;
      for (const listener of this.#listeners) listener();
      return;
    }
  }
}

/** The setting alone: no events are published. */
export class MemoryNotifications implements NotificationControl {
  classes = "";

  async set(classes: string): Promise<void> {
    this.classes = classes;
  }

  async setIfOff(classes: string): Promise<void> {
    if (this.classes === "") this.classes = classes;
  }
}
