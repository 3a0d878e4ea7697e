import assert from "node:assert/strict";
import { renameSync, rmSync, symlinkSync } from "node:fs";
import { get } from "node:https";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import { describe, it, type TestContext } from "node:test";
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from "node:tls";
import type { ClusterAccess } from "../../../../src/server/access/cluster-access.js";
import { accessTo } from "../../../../src/server/access-to.js";
import { ClientLimit } from "../../../../src/server/client-limit.js";
import { type HttpServer, startHttpServer } from "../../../../src/server/http/server.js";
import { type RespServer, startRespServer } from "../../../../src/server/resp/server.js";
import { openClientTls } from "../../../../src/server/tls/client-tls.js";
import { AuthorityFiles, type CertificatePaths } from "../../../support/certificate-files.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { makeTempDir } from "../../../support/temp-dir.js";
import { waitFor } from "../../../support/wait.js";

const host = "127.0.0.1";
const READ_AGAIN_MS = 5_000;

interface Started {
  /** Its files are the server's, if the test names none. */
  readonly files: AuthorityFiles;
  readonly clock: HandClock;
  readonly logger: LogRecorder;
  readonly resp: RespServer;
  readonly http: HttpServer;
}

interface Settings {
  readonly pair?: CertificatePaths;
  /** Who signs the certificates of clients. */
  readonly ca?: string;
  readonly clientsMax?: number;
  readonly hasTls?: boolean;
  readonly access?: ClusterAccess;
}

async function start(
  t: TestContext,
  settings: Settings = {},
  files = new AuthorityFiles(makeTempDir(t)),
): Promise<Started> {
  const { pair = files.issue("server"), ca, clientsMax = 100, hasTls = true, access } = settings;
  const clock = new HandClock();
  clock.advance(Date.now());
  const logger = new LogRecorder();
  const own = { files: { ...pair, ca }, clock, logger };
  const tls = hasTls ? await openClientTls(own) : undefined;
  tls?.watchFiles();
  const clientLimit = new ClientLimit(clientsMax);
  const database = new MemoryDatabase({ clock });
  const given = access === undefined ? {} : { access };
  const shared = { host, port: 0, clock, logger, tls, clientLimit, database, ...given };
  const resp = await startRespServer({ ...shared, limits: { valueBytesMax: 1024 } });
  const http = await startHttpServer({ ...shared, names: [] });
  t.after(async () => {
    const stopped = Promise.all([resp.stop(), http.stop()]);
    const timer = setInterval(() => clock.advance(1_000), 5);
    await stopped;
    clearInterval(timer);
    tls?.stop();
  });
  return { files, clock, logger, resp, http };
}

function dial(
  t: TestContext,
  port: number,
  { authority }: AuthorityFiles,
  options: ConnectionOptions = {},
): TLSSocket {
  const socket = connectTls({ host, port, ca: authority.cert, ...options });
  socket.on("error", () => socket.destroy());
  t.after(() => socket.destroy());
  return socket;
}

/** All that comes until there is `length` of it, or until the end. */
function read(socket: Socket, length = Number.POSITIVE_INFINITY): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    socket.on("data", (chunk: Buffer) => {
      text += chunk.toString("latin1");
      if (text.length >= length) resolve(text);
    });
    socket.once("close", () => resolve(text));
    socket.once("error", reject);
  });
}

async function ping(t: TestContext, { resp, files }: Started, options?: ConnectionOptions): Promise<string> {
  const socket = dial(t, resp.port, files, options);
  socket.write("PING\r\n");
  return await read(socket, 7);
}

function getHealth({ http, files }: Started): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = { host, port: http.port, path: "/health", ca: files.authority.cert, agent: false };
    get(options, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).once("error", reject);
  });
}

describe("TLS for clients", () => {
  it("works on the ports of the plain protocols, beside them", async (t) => {
    const started = await start(t);
    const plain = connect(started.resp.port, host);
    t.after(() => plain.destroy());
    plain.write("PING\r\n");
    assert.equal(await read(plain, 7), "+PONG\r\n");
    assert.equal(await ping(t, started), "+PONG\r\n");
    assert.equal(await getHealth(started), 200);
    const response = await fetch(`http://${host}:${started.http.port}/health`);
    assert.equal(response.status, 200);
  });

  it("carries commands and replies larger than a record, cut anywhere", async (t) => {
    const started = await start(t);
    const value = "x".repeat(1000);
    const count = 300;
    const socket = dial(t, started.resp.port, started.files);
    const expected = `+OK\r\n$1000\r\n${value}\r\n`.repeat(count);
    const answered = read(socket, expected.length);
    const text = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000\r\n${value}\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n`.repeat(
      count,
    );
    for (let at = 0; at < text.length; at += 7_777) socket.write(text.slice(at, at + 7_777));
    assert.equal(await answered, expected);
  });

  it("keeps the order of pipelined requests of HTTP", async (t) => {
    const started = await start(t);
    const socket = dial(t, started.http.port, started.files);
    const head = "HTTP/1.1\r\nHost: localhost\r\n";
    const put = `PUT /kv/k ${head}Content-Type: application/json\r\nContent-Length: 11\r\n\r\n{"value":1}`;
    socket.write(`${put}GET /kv/k ${head}Connection: close\r\n\r\n`);
    assert.match(await read(socket), /"status":"created"[^]*"value":1/);
  });

  it("keeps no stopping server waiting for clients that say nothing", async (t) => {
    const { http } = await start(t);
    const silent = connect(http.port, host);
    t.after(() => silent.destroy());
    await new Promise((resolve) => silent.once("connect", resolve));
    // The clock stands still: this waits for no time-out.
    await http.stop();
  });

  it("answers a client that has ended its side", async (t) => {
    const started = await start(t);
    const socket = dial(t, started.resp.port, started.files);
    socket.end("PING\r\n".repeat(100));
    assert.equal(await read(socket), "+PONG\r\n".repeat(100));
  });

  it("carries out all that such a client has sent, also behind a command that holds the others up", async (t) => {
    const { resp, files } = await start(t);
    const socket = dial(t, resp.port, files);
    socket.end(`WATCH k\r\nMULTI\r\nINCR k\r\nEXEC\r\n${"WATCH k\r\n".repeat(3)}INCR k\r\n`);
    assert.equal(await read(socket), `+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n${"+OK\r\n".repeat(3)}:2\r\n`);
  });

  it("takes a handshake that comes byte by byte", async (t) => {
    const started = await start(t);
    const raw = connect({ port: started.resp.port, host, noDelay: true });
    const slow = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        for (const byte of chunk) raw.write(Uint8Array.of(byte));
        done();
      },
    });
    raw.on("data", (chunk) => slow.push(chunk));
    t.after(() => raw.destroy());
    assert.equal(await ping(t, started, { socket: slow }), "+PONG\r\n");
  });

  it("goes on beside a thousand handshakes that are never finished, and ends them", async (t) => {
    const clientsMax = 1_100;
    const started = await start(t, { clientsMax });
    const begun: Socket[] = [];
    t.after(() => begun.forEach((socket) => socket.destroy()));
    const isClosed: Promise<unknown>[] = [];
    for (let i = 0; i < 1_000; i += 1) {
      const socket = connect(i % 2 === 0 ? started.resp.port : started.http.port, host);
      socket.on("error", () => socket.destroy());
      isClosed.push(new Promise((resolve) => socket.once("close", resolve)));
      // The head of a record of 512 bytes, and none of them.
      socket.write(Uint8Array.of(22, 3, 1, 2, 0));
      begun.push(socket);
    }
    await Promise.all(begun.map((socket) => new Promise((resolve) => socket.once("connect", resolve))));
    assert.equal(await ping(t, started), "+PONG\r\n");
    assert.equal(await getHealth(started), 200);
    const timer = setInterval(() => started.clock.advance(1_000), 5);
    await Promise.all(isClosed);
    clearInterval(timer);
  });

  it("counts handshakes among the clients", async (t) => {
    const started = await start(t, { clientsMax: 2 });
    const begin = (port: number): Socket => {
      const socket = connect(port, host);
      socket.write(Uint8Array.of(22, 3, 1, 2, 0));
      t.after(() => socket.destroy());
      return socket;
    };
    const first = begin(started.resp.port);
    begin(started.http.port);
    const isRefused = async (): Promise<boolean> => {
      const socket = connect(started.resp.port, host);
      socket.write("PING\r\n");
      const reply = await read(socket, 7);
      socket.destroy();
      return reply.startsWith("-ERR max number of clients reached");
    };
    await waitFor("both are counted", isRefused);
    first.destroy();
    await waitFor("there is room again", async () => !(await isRefused()), { timeoutMs: 10_000 });
  });

  it("is refused in TLS's own words by a node without a certificate, which says so once a port", async (t) => {
    const started = await start(t, { hasTls: false });
    for (const port of [started.resp.port, started.http.port, started.resp.port]) {
      const socket = dial(t, port, started.files);
      await assert.rejects(read(socket), { code: /^ERR_SSL_SSL(V3|\/TLS)_ALERT_HANDSHAKE_FAILURE$/ });
    }
    assert.equal(started.logger.matching("this node has no certificate").length, 2);
  });
});

describe("certificates of clients", () => {
  it("are taken from those that the authority has signed, and not needed", async (t) => {
    const clients = new AuthorityFiles(makeTempDir(t), "clients");
    const started = await start(t, { ca: clients.ca });
    assert.equal(await ping(t, started), "+PONG\r\n");
    assert.equal(await ping(t, started, clients.authority.issue({ name: "ann" })), "+PONG\r\n");
  });

  it("log in the user whose name they have, by RESP and HTTP, if there is one", async (t) => {
    const clients = new AuthorityFiles(makeTempDir(t), "clients");
    const started = await start(t, { ca: clients.ca });
    const rules = ["ACL SETUSER ann on ~ann:* +@read +acl|whoami", "ACL SETUSER default >secret"];
    const admin = dial(t, started.resp.port, started.files);
    admin.write(rules.map((rule) => `${rule}\r\n`).join(""));
    assert.equal(await read(admin, 10), "+OK\r\n+OK\r\n");
    const answers = ["ann", "bob"].map(async (name) => {
      const certificate = clients.authority.issue({ name });
      const resp = dial(t, started.resp.port, started.files, certificate);
      resp.end("ACL WHOAMI\r\nGET ann:k\r\nGET k\r\n");
      const http = dial(t, started.http.port, started.files, certificate);
      http.write("GET /kv/ann:k HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
      return [await read(resp), (await read(http)).slice(9, 12)];
    });
    const [ann, bob] = await Promise.all(answers);
    assert.match(ann[0], /^\$3\r\nann\r\n\$-1\r\n-NOPERM /);
    assert.match(bob[0], /^(?:-NOAUTH .*\r\n){3}$/);
    assert.deepEqual([ann[1], bob[1]], ["404", "401"]);
  });

  it("count by RESP from when the node knows the users", async (t) => {
    const clients = new AuthorityFiles(makeTempDir(t), "clients");
    const clock = new HandClock();
    const database = new MemoryDatabase({ clock });
    const access = accessTo({ database, clock, logger: new LogRecorder() });
    const started = await start(t, { ca: clients.ca, access });
    await access.setUser("ann", ["on", "+@all", "~*"]);
    const socket = dial(t, started.resp.port, started.files, clients.authority.issue({ name: "ann" }));
    // Until then a new node lets its clients wait.
    started.clock.advance(5_000);
    socket.write("GET k\r\n");
    assert.match(await read(socket, 8), /^-LOADING /);
    await access.setUser("ann", ["-get"]);
    access.start(() => true);
    await access.whenKnown();
    socket.write("ACL WHOAMI\r\nGET k\r\n");
    assert.match(await read(socket, 20), /^\$3\r\nann\r\n-NOPERM /);
  });

  it("are refused with the reason when they are foreign or expired", async (t) => {
    const clients = new AuthorityFiles(makeTempDir(t), "clients");
    const started = await start(t, { ca: clients.ca });
    const foreign = started.files.authority.issue({ name: "eve" });
    const expired = clients.authority.issue({ name: "ann", endsInDays: -1 });
    const answers = [foreign, expired].map(async (certificate) => {
      return await read(dial(t, started.resp.port, started.files, certificate));
    });
    assert.deepEqual(await Promise.all(answers), [
      "-BADCERT the client's certificate is refused: no authority of --tls-ca has signed it (SELF_SIGNED_CERT_IN_CHAIN)\r\n",
      "-BADCERT the client's certificate is refused: it has expired\r\n",
    ]);
    const overHttp = await read(dial(t, started.http.port, started.files, foreign));
    assert.match(overHttp, /^HTTP\/1\.1 403 Forbidden\r\n[^]*"code":"BAD_CERTIFICATE"/);
  });
});

describe("the files of a certificate", () => {
  const commonName = (t: TestContext, started: Started): Promise<string> =>
    new Promise((resolve, reject) => {
      const socket = dial(t, started.resp.port, started.files, { rejectUnauthorized: false });
      socket.once("error", reject);
      socket.once("secureConnect", () => resolve(String(socket.getPeerCertificate().subject.CN)));
    });

  const untilServed = async (t: TestContext, started: Started, name: string): Promise<void> => {
    await waitFor(`the certificate of ${name} is used`, async () => {
      started.clock.advance(READ_AGAIN_MS);
      return (await commonName(t, started)) === name;
    });
  };

  it("are used anew when others are renamed into their place, and connections go on", async (t) => {
    const files = new AuthorityFiles(makeTempDir(t));
    const pair = files.issue("before");
    const started = await start(t, { pair }, files);
    const open = dial(t, started.resp.port, started.files);
    open.write("PING\r\n");
    assert.equal(await read(open, 7), "+PONG\r\n");
    const next = files.issue("after");
    renameSync(next.key, pair.key);
    renameSync(next.cert, pair.cert);
    await untilServed(t, started, "after");
    open.write("PING\r\n");
    assert.equal(await read(open, 7), "+PONG\r\n");
  });

  it("are used anew when a symbolic link to their directory turns, as in Kubernetes", async (t) => {
    const [first, second, mounted] = [makeTempDir(t), makeTempDir(t), makeTempDir(t)];
    const files = new AuthorityFiles(first);
    files.issue("tls");
    const next = files.issue("next");
    renameSync(next.cert, join(second, "tls.crt"));
    renameSync(next.key, join(second, "tls.key"));
    symlinkSync(first, join(mounted, "..data"));
    for (const name of ["tls.crt", "tls.key"]) symlinkSync(join("..data", name), join(mounted, name));
    const pair = { cert: join(mounted, "tls.crt"), key: join(mounted, "tls.key") };
    const started = await start(t, { pair }, files);
    assert.equal(await commonName(t, started), "tls");
    symlinkSync(second, join(mounted, "..new"));
    renameSync(join(mounted, "..new"), join(mounted, "..data"));
    await untilServed(t, started, "next");
  });

  it("stay as they were when the new ones do not fit, which is logged once", async (t) => {
    const files = new AuthorityFiles(makeTempDir(t));
    const pair = files.issue("before");
    const started = await start(t, { pair }, files);
    const next = files.issue("after");
    renameSync(next.cert, pair.cert);
    await waitFor("it is logged", () => {
      started.clock.advance(READ_AGAIN_MS);
      return started.logger.matching("cannot be used").length > 0;
    });
    assert.equal(await commonName(t, started), "before");
    renameSync(next.key, pair.key);
    await untilServed(t, started, "after");
    rmSync(pair.key);
    await waitFor("it is logged, too", () => {
      started.clock.advance(READ_AGAIN_MS);
      return started.logger.matching("cannot be used").length > 1;
    });
    const errors = started.logger.matching("cannot be used").map(({ fields }) => fields["error"]);
    assert.deepEqual(errors, [
      `--tls-key ${pair.key}: this is not the key of the (first) certificate in ${pair.cert}`,
      `--tls-key ${pair.key}: there is no such file`,
    ]);
    assert.equal(await commonName(t, started), "after");
  });

  it("may have expired, with a warning", async (t) => {
    const files = new AuthorityFiles(makeTempDir(t));
    const { logger } = await start(t, { pair: files.issue("server", { endsInDays: -1 }) }, files);
    assert.equal(logger.matching("the certificate is not valid now").length, 1);
  });
});
