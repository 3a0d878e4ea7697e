/** A queue such as arq watches the key of a new job, and takes a nil of EXEC to mean that the job is there already. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";

/** In the partition of the watched key, and enough that some look like it by any short hash. */
const OTHERS = Array.from({ length: 3_000 }, (_, i) => `{jobs}:done:${i}`);

test("a watched key that is not there has changed only when it was made, also through a node without a replica", async () => {
  await withCluster({ nodes: 4 }, async (cluster) => {
    const worker = await cluster.resp("n1");
    for (const id of cluster.ids) {
      const producer = await cluster.resp(id);
      const addAfter = async (key: string, made: readonly string[]): Promise<unknown> => {
        await producer.call("WATCH", key);
        await worker.call("MSET", ...made.flatMap((other) => [other, "x"]));
        assert.equal(await worker.call("DEL", ...made), made.length);
        return (await producer.pipeline([["MULTI"], ["SET", key, "job"], ["EXEC"]])).at(-1);
      };
      assert.deepEqual(await addAfter(`{jobs}:new:${id}`, OTHERS), ["OK"], id);
      assert.equal(await addAfter(`{jobs}:brief:${id}`, [`{jobs}:brief:${id}`]), null, id);
    }
  });
});
