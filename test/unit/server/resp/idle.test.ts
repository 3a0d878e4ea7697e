/** `CONFIG SET timeout`: which connections are idle. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

test("a client is idle from the end of its wait on, not from its command", async (t) => {
  const clock = new HandClock();
  const server = await startMemoryServer(0, new MemoryDatabase({ clock, partitions: 1 }), clock);
  t.after(async () => await server.stop());
  /** On a connection of its own, which is never idle. */
  const ask = async (...words: string[]): Promise<string> => {
    const connection = await RawConnection.open(port);
    const reply = (await connection.call(...words)).toString();
    connection.close();
    return reply;
  };
  const port = Number(server.address.split(":")[1]);
  const worker = await RawConnection.open(port);
  t.after(() => worker.close());
  await worker.call("CONFIG", "SET", "timeout", "4");
  worker.send(encodeRequest(["BLPOP", "q", "0"]));
  await waitFor("it waits", async () => (await ask("CLIENT", "LIST")).includes("flags=b"));
  clock.advance(6_000);
  await ask("RPUSH", "q", "job");
  assert.match((await worker.reply()).toString(), /job/);
  clock.advance(3_000);
  assert.match(await ask("CLIENT", "LIST"), /cmd=blpop/);
  clock.advance(2_000);
  await waitFor("it is closed", async () => !(await ask("CLIENT", "LIST")).includes("cmd=blpop"));
});
