/** The users of a cluster of real processes: one for all nodes, kept like data. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../src/client/index.js";
import { type Cluster, withCluster } from "../support/cluster.js";
import { startNode } from "../support/library.js";
import { RawConnection } from "../support/raw-replies.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

async function open(cluster: Cluster, id: string, ...login: string[]): Promise<RawConnection> {
  const connection = await RawConnection.open(cluster.node(id).respPort);
  if (login.length > 0) assert.equal(String(await connection.call("AUTH", ...login)), "+OK\r\n");
  return connection;
}

const ask = async (connection: RawConnection, line: string): Promise<string> =>
  String(await connection.call(...line.split(" "))).trimEnd();

test("a user made on one node is one on all of them, loses rights on open connections, and outlasts a restart", async () => {
  await withCluster({ partitions: 4 }, async (cluster) => {
    const admin = await open(cluster, "n1");
    assert.equal(await ask(admin, "ACL SETUSER app on >secret ~app:* +@read +@write"), "+OK");
    for (const id of ["n2", "n3"]) assert.equal(await ask(await open(cluster, id), "ACL LOAD"), "+OK");
    const app = await open(cluster, "n2", "app", "secret");
    assert.equal(await ask(app, "SET app:1 x"), "+OK");
    assert.match(await ask(app, "SET other x"), /^-NOPERM /);
    assert.match(await ask(app, "KEYSPACE DROP default"), /^-NOPERM /);
    assert.equal(await ask(admin, "ACL SETUSER app +eval"), "+OK");
    const mayWrite = "return{redis.acl_check_cmd('set','app:1',1),redis.acl_check_cmd('set','other',1)}";
    await waitFor(
      "a script is told what its user may do",
      async () => (await ask(app, `EVAL ${mayWrite} 0`)) === "*2\r\n:1\r\n$-1",
    );

    assert.equal(await ask(admin, "ACL SETUSER app -set"), "+OK");
    await waitFor("n2 to take the right away", async () =>
      (await ask(app, "SET app:2 y")).startsWith("-NOPERM"),
    );

    await cluster.killAll();
    for (const id of cluster.ids) cluster.startNode(id);
    await cluster.waitReady();
    const again = await open(cluster, "n3", "app", "secret");
    assert.equal(await ask(again, "GET app:1"), "$1\r\nx");
    assert.match(await ask(again, "SET app:1 y"), /^-NOPERM /);

    assert.equal(await ask(await open(cluster, "n1"), "ACL DELUSER app"), ":1");
    await again.closed();
    assert.match(String(await (await open(cluster, "n2")).call("AUTH", "app", "secret")), /^-WRONGPASS /);
  });
});

test("a first password is asked for by every node, and a node that is cut off still knows it", async (t) => {
  const file = join(makeTempDir(t), "password");
  writeFileSync(file, "open sesame\n");
  await withCluster({ partitions: 4, environment: { MINIKEY_PASSWORD_FILE: file } }, async (cluster) => {
    for (const id of cluster.ids) {
      assert.equal(await ask(await open(cluster, id), "GET a"), "-NOAUTH Authentication required.");
      assert.equal(await ask(await open(cluster, id, "open sesame"), "SET a 1"), "+OK");
    }
    const http = `${cluster.http("n2")}/kv/a`;
    assert.equal((await fetch(http)).status, 401);
    const authorization = `Basic ${Buffer.from("default:open sesame").toString("base64")}`;
    assert.equal((await fetch(http, { headers: { authorization } })).status, 200);
    const library = connect(cluster.addresses, { password: "open sesame" });
    assert.equal(await library.get("a"), "1");
    await library.close();

    writeFileSync(file, "another\n");
    await cluster.killAll();
    cluster.startNode("n1");
    const port = cluster.node("n1").respPort;
    const alone = await waitFor("n1 to listen", () => RawConnection.open(port).catch(() => undefined));
    assert.equal(await ask(alone, "GET a"), "-NOAUTH Authentication required.");
    assert.equal(String(await alone.call("AUTH", "open sesame")), "+OK\r\n");
    await waitFor("n1 to say so", () => cluster.node("n1").log.includes("MINIKEY_PASSWORD has no effect"));
    assert.ok(!cluster.node("n1").log.includes("sesame"));
  });
});

test("a node that has answered a change of users goes by it after a crash, also without the others", async () => {
  await withCluster({ partitions: 1 }, async (cluster) => {
    assert.equal(await ask(await open(cluster, "n1"), "ACL SETUSER default >secret"), "+OK");
    await cluster.killAll();
    cluster.startNode("n1");
    const answer = await waitFor("n1 to know its users", async () => {
      const connection = await open(cluster, "n1").catch(() => undefined);
      const said = connection && (await ask(connection, "ACL WHOAMI"));
      return said !== undefined && !said.startsWith("-LOADING") && said;
    });
    assert.match(String(answer), /^-NOAUTH/);
  });
});

test("a program that runs the node itself needs no password, and gives another when the last one is lost", async () => {
  const environment = { MINIKEY_PASSWORD: "forgotten" };
  await withCluster({ nodes: 1, partitions: 4, environment }, async (cluster) => {
    assert.equal(await ask(await open(cluster, "n1", "forgotten"), "SET a 1"), "+OK");
    await cluster.stop("n1");
    const node = await startNode({ dataDir: cluster.node("n1").dataDir });
    const db = node.client();
    assert.equal(await db.get("a"), "1");
    await db.command("ACL", "SETUSER", "default", "resetpass", ">newer");
    await node.stop();
    await cluster.restart("n1");
    assert.equal(await ask(await open(cluster, "n1", "newer"), "GET a"), "$1\r\n1");
  });
});
