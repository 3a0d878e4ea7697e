/** What every node does between its start and its stop, whether it has servers or runs in a program's own thread. */
import type { MinikeyNode } from "../node/node.js";
import type { Clock } from "../ports/clock.js";
import type { Logger } from "../ports/logger.js";
import { ScheduledBackups } from "./backup/scheduled-backups.js";

export interface NodeLifeParts {
  readonly node: MinikeyNode;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Stops the node, and gives up its directory. */
  readonly close: () => Promise<void>;
}

/** For so long after a node was told to stop, slow scripts may come to their end: as long as other clients have to leave. */
const LAST_SCRIPTS_MS = 2_000;

export class NodeLife {
  readonly #parts: NodeLifeParts;
  readonly #backups: ScheduledBackups;
  #stopped: Promise<void> | undefined;

  constructor(parts: NodeLifeParts) {
    const { node, clock, logger } = parts;
    this.#parts = parts;
    this.#backups = new ScheduledBackups({ database: node, clock, logger });
  }

  async start(): Promise<void> {
    await this.#parts.node.start();
    this.#backups.start();
  }

  /** A node that cannot note a backup as taken would take the next one at once. */
  onFatal(): void {
    this.#backups.stop().catch(() => undefined);
  }

  /** `endClients` is called at once, and the node answers until it has resolved. Later calls wait for the first. */
  stop(endClients?: () => Promise<void>): Promise<void> {
    this.#stopped ??= this.#shutDown(endClients);
    return this.#stopped;
  }

  async #shutDown(endClients: (() => Promise<void>) | undefined): Promise<void> {
    const { node, clock, close } = this.#parts;
    const cancel = clock.after(LAST_SCRIPTS_MS, () => node.scripts?.stopSlowRuns());
    try {
      await Promise.all([endClients?.(), this.#backups.stop()]);
    } finally {
      await close().finally(cancel);
    }
  }
}
