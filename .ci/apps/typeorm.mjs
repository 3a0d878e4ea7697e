/** typeorm's query cache in Redis, over a database in memory. It clears nothing: clear() would be FLUSHDB. */
import assert from "node:assert/strict";
import { DataSource, EntitySchema } from "typeorm";
import { addressOf, name } from "../../dist/test/apps/support/program.js";

const User = new EntitySchema({
  name: "User",
  columns: { id: { type: Number, primary: true, generated: true }, name: { type: String } },
});
const CLIENTS = { ioredis: addressOf(1), redis: { socket: addressOf(2) } };
for (const [type, options] of Object.entries(CLIENTS)) {
  const source = await new DataSource({
    type: "sqljs",
    synchronize: true,
    entities: [User],
    cache: { type, options },
  }).initialize();
  const users = source.getRepository(User);
  await users.save({ name: "Ann" });
  const count = async () =>
    (await users.find({ cache: { id: `${name}-${type}`, milliseconds: 60_000 } })).length;
  assert.equal(await count(), 1);
  await users.save({ name: "Bob" });
  assert.equal(await count(), 1); // still the cached answer
  await source.queryResultCache.remove([`${name}-${type}`]);
  assert.equal(await count(), 2);
  await source.queryResultCache.remove([`${name}-${type}`]);
  await source.destroy();
}
