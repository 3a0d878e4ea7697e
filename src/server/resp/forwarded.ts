/** A local command, such as `EVAL` or `EXEC`, that hands its work to the data. */
import type { Reply } from "../../commands/reply.js";
import type { Args } from "../../commands/types.js";

/** Each sends messages that a script or transaction has published. */
export type Outbox = (() => void)[];

/** A command of the data that is carried out in place of the local one: later commands of the connection go on. */
export abstract class Forwarded {
  abstract readonly args: Args;
  /** Makes the reply of what the data has answered. Without an `outbox`, messages leave at once. */
  abstract finish(reply: Reply, outbox?: Outbox): Reply;
  /** In the place of `finish`, when it is not carried out after all. */
  abstract abandon(): void;
}
