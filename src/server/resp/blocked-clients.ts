/** What a server keeps of its clients that wait for an element. */
import { ServedConsumers } from "./served-consumers.js";

export class BlockedClients {
  /** Their commands, so that `INFO` counts them without a look at each connection. */
  readonly all = new Set<object>();
  readonly withTimeout = new Set<object>();
  readonly served = new ServedConsumers();
}
