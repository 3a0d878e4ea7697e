/** The commands of a server's clients that wait for an element, so that `INFO` counts them without a look at each connection. */
export class BlockedClients {
  readonly all = new Set<object>();
  readonly withTimeout = new Set<object>();
}
