/** The `PUBLISH` commands of one `EXEC`. They are gathered, so that many of them leave over several turns. */
import type { Publication } from "../../../commands/script-runner.js";
import type { PubSubControl } from "../../../node/protocol/pubsub-control.js";
import type { Outbox } from "../forwarded.js";
import { messageOf, publishIn } from "./pubsub-commands.js";

/** Without an outbox so many leave one by one. Their replies then count only who has got them. */
const SINGLE_MESSAGES_MAX = 1_024;

export class TransactionMessages {
  readonly #pubsub: PubSubControl;
  readonly #outbox: Outbox | undefined;
  #singlesLeft: number;
  #gathered: Publication[] = [];

  constructor(pubsub: PubSubControl, outbox: Outbox | undefined) {
    this.#pubsub = pubsub;
    this.#outbox = outbox;
    this.#singlesLeft = outbox === undefined ? SINGLE_MESSAGES_MAX : 0;
  }

  /** Returns how many clients it is for. */
  add(publication: Publication): number {
    if (this.#singlesLeft > 0) {
      this.#singlesLeft -= 1;
      return this.#pubsub.publish(messageOf(publication));
    }
    this.#gathered.push(publication);
    return this.#pubsub.receiverCount(publication.kind, publication.channel.latin1Slice());
  }

  /** To be called before a script publishes its messages, and at the end. */
  flush(): void {
    publishIn(this.#outbox, this.#pubsub, this.#gathered);
    this.#gathered = [];
  }
}
