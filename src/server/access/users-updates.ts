/**
 * The changes of users that this node was asked for. One write of the document is under way at a time, and takes all
 * changes that have come meanwhile. Each by itself, all but one of them would lose the race and begin again.
 */
import type { CommandCatalog } from "../../access/command-catalog.js";
import { firstDocument, parseDocument, type UsersDocument } from "../../access/users-document.js";
import type { SharedDocument } from "../../node/protocol/shared-document.js";
import { UsersSize } from "./users-size.js";

/** Resolves with its argument when there is nothing to change. It is called again when another node was faster. */
export type UsersChange = (document: UsersDocument) => Promise<UsersDocument>;

interface Update {
  readonly change: UsersChange;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class UsersUpdates {
  readonly #document: SharedDocument;
  readonly #catalog: CommandCatalog;
  readonly #waiting: Update[] = [];
  #isWriting = false;

  constructor(document: SharedDocument, catalog: CommandCatalog) {
    this.#document = document;
    this.#catalog = catalog;
  }

  /** Resolves when this node goes by the change. A mistake in it keeps no other from being made; a write that fails rejects all. */
  make(change: UsersChange): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ change, resolve, reject });
      this.#writeNext();
    });
  }

  #writeNext(): void {
    if (this.#isWriting || this.#waiting.length === 0) return;
    this.#isWriting = true;
    const updates = this.#waiting.splice(0);
    this.#write(updates)
      .finally(() => {
        this.#isWriting = false;
        this.#writeNext();
      })
      .catch((error: unknown) => {
        for (const { reject } of updates) reject(error);
      });
  }

  async #write(updates: readonly Update[]): Promise<void> {
    const errors = new Map<Update, unknown>();
    await this.#document.update(async (text) => {
      errors.clear();
      const before = text === undefined ? firstDocument(this.#catalog) : parseDocument(text);
      const size = new UsersSize(before, text);
      let after = before;
      for (const update of updates) {
        try {
          after = size.admit(await update.change(after));
        } catch (error) {
          errors.set(update, error);
        }
      }
      return after === before ? undefined : JSON.stringify(after);
    });
    for (const update of updates) {
      if (errors.has(update)) update.reject(errors.get(update));
      else update.resolve();
    }
  }
}
