/** Commands that a local command asks of the data: in the connection's order, behind what it was asked before. */

import type { Derive } from "../../../commands/derived/derivation.js";
import type { Reply } from "../../../commands/reply.js";
import { type Args, makeArgs } from "../../../commands/types.js";
import type { Bytes } from "../../../core/bytes.js";
import { retainReply } from "../../../node/partition/retain-reply.js";
import type { RequestContext } from "../../../node/protocol/database.js";
import type { LocalHandler, LocalServices } from "./services.js";

/** Errors are replies too. Text is Latin-1, as keys are. */
export function ask(
  services: LocalServices,
  context: RequestContext,
  ...words: readonly (string | Bytes)[]
): Promise<Reply> {
  return askThis(services, context, makeArgs(words));
}

/** The handler of a command that is derived from others. */
export const derived =
  (derive: Derive): LocalHandler =>
  (services, client, args) => {
    const derivation = derive(args, services);
    const asked = derivation.asks.map((words) => ask(services, client.session.context, ...words));
    return Promise.all(asked).then((replies) => derivation.answer(replies));
  };

export function askThis({ database }: LocalServices, context: RequestContext, args: Args): Promise<Reply> {
  return new Promise((resolve) => {
    database.submit(args, context, { onReply: (reply) => resolve(retainReply(reply)) });
  });
}
