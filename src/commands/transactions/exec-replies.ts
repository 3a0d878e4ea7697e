/** The replies to the commands of one transaction: their limit, and the form in which many of them are kept (docs/adr/0055). */
import { GATHERED_BYTES_MAX } from "../../collections/byte-strings.js";
import { MinikeyError } from "../../core/errors.js";
import { COLLECTION_GROUPS } from "../collections/command.js";
import { SHORT_ITEMS_MAX } from "../collections/item-replies.js";
import { packed } from "../packed-list.js";
import { ReadTooLarge } from "../read-size.js";
import { PairsReply, type Reply } from "../reply.js";
import { replyBytesOf } from "../reply-encoding.js";
import { isSentInParts } from "../sent-in-parts.js";
import type { CommandSpec } from "../types.js";

/** Of all together: they are remembered until the origin has them. */
const SIZE_BYTES_MAX = 64 * 1024 * 1024;
/** Of each item in a list, beside its value. */
const ITEM_BYTES = 64;
/** So much is sent in one turn. The lists and values behind it are packed, and sent in parts. */
const UNPACKED_BYTES_MAX = SHORT_ITEMS_MAX * ITEM_BYTES;
/** So much is read and copied in some 3 ms. */
export const TURN_BYTES_MAX = 4 * 1024 * 1024;

/** What it counts towards the limit. */
export const sizeOfReply = (reply: Reply): number =>
  reply instanceof ReadTooLarge ? Number.POSITIVE_INFINITY : replyBytesOf(reply, ITEM_BYTES);

/** Of the commands whose replies may be long. A derived command looks into no list of theirs that would be packed. */
const PACKED_GROUPS: ReadonlySet<string> = new Set(["string", "json", "scripting", ...COLLECTION_GROUPS]);

export class ExecReplies {
  readonly list: Reply[] = [];
  readonly #earlierBytes: number;
  #sizeBytes: number;

  /** `earlierBytes`: of those in the slices before, as `sizeOfReply` has them. */
  constructor(earlierBytes: number) {
    this.#earlierBytes = earlierBytes;
    this.#sizeBytes = earlierBytes;
  }

  /** Further ones had better be made in another turn of the event loop. */
  get haveFilledTurn(): boolean {
    return this.#sizeBytes - this.#earlierBytes > TURN_BYTES_MAX;
  }

  /** False when they are too long with it. */
  tryAdd({ group }: CommandSpec, reply: Reply): boolean {
    const isPacked = this.#sizeBytes > UNPACKED_BYTES_MAX && PACKED_GROUPS.has(group);
    this.#sizeBytes += sizeOfReply(reply);
    if (this.#sizeBytes > SIZE_BYTES_MAX) return false;
    this.list.push(isPacked && !isSentInParts(reply) ? packed(reply) : reply);
    return true;
  }
}

export const tooLongReplies = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    `nothing is carried out: the replies would take more than ${SIZE_BYTES_MAX / 1024 / 1024} MiB, with ${ITEM_BYTES} bytes more for each item`,
  );

/**
 * Only so large a range may be refused when it is gathered at once, and not in steps. The two forms of an `XREAD`'s reply have
 * the same entries, which are gathered once.
 */
export const mayBeRefusedAtOnce = (reply: Reply): boolean =>
  sizeOfReply(reply instanceof PairsReply ? reply.pairs : reply) > GATHERED_BYTES_MAX;
