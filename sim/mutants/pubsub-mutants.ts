/** Mistakes in how messages find those who listen. */
import type { Attack, Mutant } from "./mutant.js";

const MESSAGES: Attack = { scenario: "messages", seedsMax: 40 };

export const PUBSUB_MUTANTS: readonly Mutant[] = [
  {
    name: "topics-told-once",
    mistake:
      "A node that has lost the connection to another goes on telling it what changes, and not what there was.",
    file: "src/node/pubsub/pubsub.ts",
    text: "allTopics: () => this.#table.all(),",
    replacement: "allTopics: () => [].values(),",
    attack: MESSAGES,
  },
  {
    name: "topics-of-the-dead",
    mistake: "What the clients of a node listened to is remembered when it is gone.",
    file: "src/node/pubsub/pubsub.ts",
    text: "    this.#forget(node);\n",
    replacement: "",
    attack: MESSAGES,
  },
  {
    name: "message-overtakes-a-long-one",
    mistake: "A short message does not wait for the parts of a long one that was published before it.",
    file: "src/node/pubsub/peer-link.ts",
    text: "if (!isLong && this.#queueBytes === 0 && this.#trySend(message)) return true;",
    replacement: "if (!isLong && this.#trySend(message)) return true;",
    attack: MESSAGES,
  },
];
