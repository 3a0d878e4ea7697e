/**
 * Clients that wait for elements, at the nodes' real RESP servers. Each command has a busy key, where clients come and go, and
 * a calm one, whose clients wait through all faults.
 *
 * No element is given twice. One is lost only with a reply, and none that `BLMOVE` or `XREADGROUP` took. Nobody gets nil before
 * the time is over, or is sent away by a node that starts. After the heal nobody waits while there are elements, and clients are served in order (healed-waits.ts).
 */
import { repeatConnected, type SimLoad, type SimWorkload } from "../workload.js";
import { AwaitedKey } from "./awaited-key.js";
import { BLOCKING_COMMANDS } from "./blocking-commands.js";
import { checkOrder, checkTimeouts, serveAll } from "./healed-waits.js";

const COMMANDS_AT_ONCE = 2;
const CONSUMERS = 3;
/** 0: without a limit. */
const TIMEOUTS_MS = [0, 0, 10, 200, 1_500];
/** Of waits: the client leaves within `LEAVES_AFTER_MS`, whether or not it is being served. */
const LEAVING_SHARE = 0.1;
const LEAVES_AFTER_MS = 100;
/** Of a producer's turns. Consumers are faster, so that mostly some wait. */
const PUSH_SHARE = { busy: 0.4, calm: 0.02 } as const;

export class BlockedClients implements SimWorkload {
  readonly name = "blocked";
  readonly property = "clients that wait are served";
  readonly #keys: AwaitedKey[] = [];

  start(load: SimLoad): void {
    const { random } = load.cluster.world;
    for (const command of random.shuffled(BLOCKING_COMMANDS).slice(0, COMMANDS_AT_ONCE)) {
      for (const pace of ["busy", "calm"] as const) {
        const key = new AwaitedKey(load, command, pace);
        this.#keys.push(key);
        repeatConnected(load, async (connection) => {
          if (random.chance(PUSH_SHARE[pace])) await key.push(connection, 1 + random.below(3));
        });
        for (let i = 0; i < CONSUMERS; i += 1) this.#consume(load, key, pace === "busy");
      }
    }
  }

  #consume(load: SimLoad, key: AwaitedKey, isBusy: boolean): void {
    const { world } = load;
    const { random } = world;
    repeatConnected(load, async (connection) => {
      if (isBusy && random.chance(LEAVING_SHARE)) {
        world.schedule(LEAVES_AFTER_MS * random.unit(), () => connection.close());
      }
      await key.wait(connection, isBusy ? random.pick(TIMEOUTS_MS) : 0);
    });
  }

  async check(load: SimLoad): Promise<void> {
    for (const key of this.#keys) {
      await serveAll(load, key);
      await key.check();
    }
    for (const command of new Set(this.#keys.map((key) => key.command))) {
      const key = new AwaitedKey(load, command, "quiet");
      await checkOrder(load, key);
      await checkTimeouts(load, key);
      await key.check();
    }
  }
}
