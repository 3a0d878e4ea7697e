/**
 * Tells a node that has stopped from one that is busy with a long command. Both are silent on the connection, since replies keep
 * their order. So after half of `stallMs` the node is probed: it gets a `PING` on a connection of its own, without a login. Any
 * answer within the other half, an error too, shows that it runs.
 *
 * A probe says nothing of the first connection, which the network may have dropped. So it counts only for a command that may
 * take long, and only until that call's own time is over.
 */
import type { Address } from "./address.js";
import { mayTakeLong } from "./command-kinds.js";
import type { Outgoing } from "./outgoing.js";
import type { ClientWorld, Link } from "./world.js";

const PING = Buffer.from("*1\r\n$4\r\nPING\r\n");

export class StallWatch {
  readonly #address: Address;
  readonly #world: Pick<ClientWorld, "clock" | "connect">;
  /** Kept when it is lost: there is one probe for one silence. */
  #probe: Link | undefined;
  /** When the last probe was started, or answered. */
  #probedMs = Number.NEGATIVE_INFINITY;

  constructor(address: Address, world: Pick<ClientWorld, "clock" | "connect">) {
    this.#address = address;
    this.#world = world;
  }

  /**
   * Whether the connection is to be left. Asked again and again while answers are owed.
   * @param silentMs how long the node has owed an answer without sending anything
   * @param inFlight the calls that it owes answers to, the oldest first
   */
  isStalled(silentMs: number, stallMs: number, inFlight: () => readonly Outgoing[]): boolean {
    if (silentMs <= stallMs / 2) {
      this.endProbe();
      return false;
    }
    const long = inFlight().find(({ request }) => mayTakeLong(request.args));
    if (long === undefined || long.isAnswered) return silentMs > stallMs;
    if (this.#world.clock.monotonicMs() - this.#probedMs <= stallMs / 2) return false;
    if (this.#probe !== undefined) return true;
    this.#probe = this.#startProbe();
    return false;
  }

  endProbe(): void {
    this.#probe?.destroy();
    this.#probe = undefined;
  }

  #startProbe(): Link {
    const { clock } = this.#world;
    this.#probedMs = clock.monotonicMs();
    const link: Link = this.#world.connect(this.#address, {
      onConnected: () => void link.write(PING),
      onData: () => {
        this.#probedMs = clock.monotonicMs();
        this.endProbe();
      },
      onDrain: () => undefined,
      onLost: () => undefined,
    });
    return link;
  }
}
