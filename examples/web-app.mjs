/**
 * An Express application of which three instances run, and share sessions, a cache and a lock. The database is inside of them:
 * there is no server beside.
 *
 * Run, each in a terminal: node examples/web-app.mjs 1, … 2, … 3 (after npm install express; in a clone: after npm run build)
 * Then open http://127.0.0.1:3001, …:3002 and …:3003, and end one of the three. npx minikey status --http 127.0.0.1:8011
 * shows the cluster.
 */
import { randomUUID } from "node:crypto";
import express from "express";
import { startNode } from "minikeydb";

const instance = Number(process.argv[2] ?? 1);
const webPort = Number(process.env.WEB_PORT ?? 3000);
const peerPort = Number(process.env.PEER_PORT ?? 7390);
const httpPort = Number(process.env.HTTP_PORT ?? 8010);

const node = await startNode({
  dataDir: `${process.env.DATA_DIR ?? "./data-web-app"}/${instance}`,
  id: `app${instance}`,
  // Here on one machine. On three, each has its own address, `host` says where to listen, and `clusterSecret` who may join.
  cluster: {
    app1: `127.0.0.1:${peerPort + 1}`,
    app2: `127.0.0.1:${peerPort + 2}`,
    app3: `127.0.0.1:${peerPort + 3}`,
  },
  // Not needed: a node listens for clients only when it is told to.
  httpPort: httpPort + instance,
});
const db = node.client();

const SESSION_MS = 30 * 60_000;
const REPORT_MS = 10_000;

/** The visitor's session, whichever instance he comes to. */
async function openSession(request, response) {
  const known = /\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1];
  const id = known ?? randomUUID();
  if (known === undefined) response.setHeader("set-cookie", `session=${id}; HttpOnly; Path=/`);
  const visits = await db.incr(`session:${id}:visits`);
  await db.expire(`session:${id}:visits`, SESSION_MS);
  return { id, visits };
}

/** Runs `work` unless another instance is at it. Who dies with the lock holds it no longer than `ttlMs`. */
async function withLock(name, ttlMs, work) {
  const key = `lock:${name}`;
  const owner = randomUUID();
  if (!(await db.put(key, owner, { ttlMs, onlyIf: "absent" }))) return undefined;
  try {
    return await work();
  } finally {
    // Only what is still ours is given back: it may have expired, and be another's now.
    const held = await db.getEntry(key);
    if (held?.value === owner) await db.put(key, owner, { ttlMs: 1, onlyIf: { version: held.version } });
  }
}

/** Made by one instance, and served by all. */
async function readReport(blockMs) {
  const cached = await db.get("cache:report");
  if (cached !== null) return cached;
  const made = await withLock("report", 30_000, async () => {
    const report = { by: instance, number: makeReport(blockMs) };
    await db.put("cache:report", report, { ttlMs: REPORT_MS });
    return report;
  });
  return made ?? { wait: "another instance is making it" };
}

/** Work that blocks the event loop. The node does not mind: it has a thread of its own. */
function makeReport(blockMs) {
  let number = 0;
  for (const end = Date.now() + blockMs; Date.now() < end; ) number += 1;
  return number;
}

const app = express();
app.use(async (request, response, next) => {
  response.locals.session = await openSession(request, response);
  next();
});
app.get("/", (_request, response) => response.json({ instance, visits: response.locals.session.visits }));
app.get("/report", async (request, response) =>
  response.json(await readReport(Number(request.query.ms ?? 200))),
);
app.use((error, _request, response, _next) =>
  response.status(503).type("text").send(`${error.code}: ${error.message}`),
);

const server = app.listen(webPort + instance, "127.0.0.1", (error) => {
  if (error !== undefined) throw error;
  console.log(`instance ${instance} is at http://127.0.0.1:${webPort + instance}`);
});

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => {
    server.close(() => void node.stop());
    server.closeIdleConnections();
  });
}
