/** Mistakes in the library's client and in the RESP server's connections. */
import type { Attack, Mutant } from "./mutant.js";

const LIBRARY: Attack = { scenario: "library", seedsMax: 100 };

export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    name: "new-number-for-a-retry",
    mistake: "What a lost connection leaves unanswered is sent on the next like anything new.",
    file: "src/client/failover-channel.ts",
    text: "if (outgoing.mayRetry && !refused && !holdsUp) again.push(outgoing);",
    replacement: `if (outgoing.mayRetry && !refused && !holdsUp) {
        outgoing.forgetNumber();
        again.push(outgoing);
      }`,
    attack: LIBRARY,
  },
  {
    name: "retry-without-a-number",
    mistake: "Whatever was lost is sent again, numbered or not.",
    file: "src/client/outgoing.ts",
    text: `return kind === "read" || kind === "repeatable" || this.sequence !== 0;`,
    replacement: "return true;",
    attack: LIBRARY,
  },
  {
    name: "last-refusal-counts",
    mistake:
      "A write is not applied when its last attempt was refused; what became of those before is forgotten.",
    file: "src/client/failover-channel.ts",
    text: "      outgoing.isUncertain ||= outgoing.wasSent;\n",
    replacement: "",
    attack: LIBRARY,
  },
  {
    name: "writer-given-back-early",
    mistake: "What is written to a socket has left, so that its memory can be used again.",
    file: "src/server/resp/replies/reply-stream.ts",
    text: "if (socket.writableLength === 0) this.#host.writers.give(output);",
    replacement: "this.#host.writers.give(output);",
    attack: LIBRARY,
  },
  {
    name: "reply-before-its-turn",
    mistake: "A reply that is there is sent, also before those of commands that came earlier.",
    file: "src/server/resp/connection.ts",
    text: `    if (this.pendingCount > 0) {
      this.#enqueue().onReply(reply);
      return;
    }
`,
    replacement: "",
    attack: LIBRARY,
  },
];
