/** graphql-redis-subscriptions: GraphQL subscriptions to a channel and a pattern hear what another node is sent. */
import assert from "node:assert/strict";
import { buildSchema, parse, subscribe } from "graphql";
import { RedisPubSub } from "graphql-redis-subscriptions";
import { addressOf, fail, name, until } from "../../dist/test/apps/support/program.js";

const connectionListener = (error) => error && fail(error);
const [here, there] = [0, 1].map(
  (node) => new RedisPubSub({ connection: addressOf(node), connectionListener }),
);
const schema = buildSchema(
  "type Query { a: Int } type Subscription { added: Message } type Message { id: String }",
);
const document = parse("subscription { added { id } }");

for (const topic of [`${name}.1`, `${name}.2*`]) {
  const options = { pattern: topic.endsWith("*") };
  const rootValue = { added: () => here.asyncIterator(topic, options) };
  const messages = await subscribe({ schema, document, rootValue });
  // next() subscribes, and does not say when that is done.
  let heard;
  messages.next().then(({ value }) => (heard = value), fail);
  await until(`${topic} is heard`, async () => {
    await there.publish(topic.replace("*", "x"), { added: { id: topic } });
    return heard !== undefined;
  });
  assert.equal(heard.data.added.id, topic);
  await messages.return();
}
await Promise.all([here.close(), there.close()]);
