/** What the server counts, for `INFO` and for metrics. */
import { ERROR_CLASSES, type MinikeyError } from "../../core/errors.js";

export class ServerStats {
  commands = 0;
  /** Open now. */
  connections = 0;
  connectionsReceived = 0;
  rejectedConnections = 0;
  /** Disconnected, as all clients together had too much unread. */
  evictedClients = 0;
  inputBytes = 0;
  outputBytes = 0;
  /** Errors answered, by their first word. */
  readonly errors = new Map<string, number>();
  /** Keys that reads looked for, and that were there or not. */
  keyspaceHits = 0;
  keyspaceMisses = 0;
  /** The database counts these since its start: so many it had at the last `reset`. */
  expiredKeysAtReset = 0;
  /** As of the last `sample`. */
  commandsPerSecond = 0;
  inputBytesPerSecond = 0;
  outputBytesPerSecond = 0;
  #sampled = { commands: 0, inputBytes: 0, outputBytes: 0 };

  countError({ code }: MinikeyError): void {
    const word = ERROR_CLASSES[code].resp;
    this.errors.set(word, (this.errors.get(word) ?? 0) + 1);
  }

  /** Everything that is counted begins at 0, as `CONFIG RESETSTAT` wants it. */
  reset(expiredKeys: number): void {
    this.expiredKeysAtReset = expiredKeys;
    this.commands = 0;
    this.connectionsReceived = 0;
    this.rejectedConnections = 0;
    this.evictedClients = 0;
    this.inputBytes = 0;
    this.outputBytes = 0;
    this.errors.clear();
    this.keyspaceHits = 0;
    this.keyspaceMisses = 0;
    this.#sampled = { commands: 0, inputBytes: 0, outputBytes: 0 };
  }

  /** To be called every `periodMs`. */
  sample(periodMs: number): void {
    const { commands, inputBytes, outputBytes } = this;
    const perSecond = (now: number, before: number): number => Math.round(((now - before) * 1000) / periodMs);
    this.commandsPerSecond = perSecond(commands, this.#sampled.commands);
    this.inputBytesPerSecond = perSecond(inputBytes, this.#sampled.inputBytes);
    this.outputBytesPerSecond = perSecond(outputBytes, this.#sampled.outputBytes);
    this.#sampled = { commands, inputBytes, outputBytes };
  }
}
