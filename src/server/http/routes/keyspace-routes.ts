/** `/keyspaces`: what there is, make one, change it, drop it. */
import type { IncomingMessage } from "node:http";
import { MinikeyError } from "../../../core/errors.js";
import { listKeyspaces } from "../../list-keyspaces.js";
import { type PublicKeyspace, publicKeyspace } from "../../public-keyspaces.js";
import { readJsonRequest } from "../bodies/body-values.js";
import { Exchange } from "../exchange.js";
import {
  alterKeyspaceSchema,
  cancelSplitSchema,
  createKeyspaceSchema,
  dropKeyspaceSchema,
  getKeyspaceSchema,
  listKeyspacesSchema,
  splitKeyspaceSchema,
} from "../schemas/schemas.js";
import { type App, demandRight, type HttpServices, keyspaceOf, queryOf } from "../services.js";

/** The keyspace that is named, as of now. */
function describe(services: HttpServices, request: IncomingMessage): PublicKeyspace {
  const info = keyspaceOf(services, request, true);
  // Only the status tells that it is being split.
  return publicKeyspace(services.database.status().keyspaces.find(({ id }) => id === info.id) ?? info);
}

/** For all routes whose path names one: it may have just been made through another node. */
export function awaitNewKeyspaces(app: App, { database }: HttpServices): void {
  app.addHook("preHandler", ({ params }, _reply, done) => {
    const { keyspace } = params as { readonly keyspace?: string };
    if (keyspace === undefined || database.keyspaceByName(keyspace) !== undefined) done();
    else database.catchUpWithMap().then(() => done(), done);
  });
}

export function registerKeyspaceRoutes(app: App, services: HttpServices): void {
  const { database } = services;

  app.get("/keyspaces", { schema: listKeyspacesSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    demandRight(services, request.raw, ["KEYSPACE", "LIST"]);
    const keyspaces = await listKeyspaces(database, services.clock);
    return reply.send({ keyspaces: keyspaces.map(publicKeyspace) });
  });

  app.get("/keyspaces/:keyspace", { schema: getKeyspaceSchema }, (request, reply) => {
    queryOf(request.raw, []);
    demandRight(services, request.raw, ["KEYSPACE", "LIST"]);
    return reply.send(describe(services, request.raw));
  });

  app.post("/keyspaces", { schema: createKeyspaceSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    const body = await readJsonRequest(new Exchange(request.raw, reply.raw), services, [
      "name",
      "consistency",
      "storage",
      "number",
      "replicas",
      "partitions",
    ]);
    const name = body.string("name");
    if (name === undefined) throw new MinikeyError("BAD_REQUEST", "Name is required");
    demandRight(services, request.raw, ["KEYSPACE", "CREATE", name]);
    const number = body.count("number");
    const replicas = body.count("replicas");
    const partitions = body.count("partitions");
    const created = await database.createKeyspace({
      name,
      consistency: body.choice("consistency", ["strong", "eventual"]) ?? "strong",
      storage: body.choice("storage", ["disk", "memory"]) ?? "disk",
      ...(number === undefined ? {} : { number }),
      ...(replicas === undefined ? {} : { replicas }),
      ...(partitions === undefined ? {} : { partitions }),
    });
    return reply.code(201).send(publicKeyspace(created));
  });

  app.patch("/keyspaces/:keyspace", { schema: alterKeyspaceSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    const { name } = keyspaceOf(services, request.raw, true);
    demandRight(services, request.raw, ["KEYSPACE", "ALTER", name, "REPLICAS", "1"]);
    const body = await readJsonRequest(new Exchange(request.raw, reply.raw), services, ["replicas"]);
    const replicas = body.count("replicas");
    if (replicas === undefined) throw new MinikeyError("BAD_REQUEST", "Replicas is required");
    await database.alterKeyspace(name, { replicas });
    return reply.send(describe(services, request.raw));
  });

  app.post("/keyspaces/:keyspace/split", { schema: splitKeyspaceSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    const { name } = keyspaceOf(services, request.raw, true);
    demandRight(services, request.raw, ["KEYSPACE", "SPLIT", name, "PARTITIONS", "1"]);
    const body = await readJsonRequest(new Exchange(request.raw, reply.raw), services, ["partitions"]);
    const partitions = body.count("partitions");
    if (partitions === undefined) throw new MinikeyError("BAD_REQUEST", "Partitions is required");
    await database.splitKeyspace(name, partitions);
    return reply.code(202).send(describe(services, request.raw));
  });

  app.delete("/keyspaces/:keyspace/split", { schema: cancelSplitSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    const { name } = keyspaceOf(services, request.raw, true);
    demandRight(services, request.raw, ["KEYSPACE", "SPLIT", name, "CANCEL"]);
    await database.cancelSplit(name);
    return reply.send(describe(services, request.raw));
  });

  app.delete("/keyspaces/:keyspace", { schema: dropKeyspaceSchema }, async (request, reply) => {
    queryOf(request.raw, []);
    const { name } = keyspaceOf(services, request.raw, true);
    demandRight(services, request.raw, ["KEYSPACE", "DROP", name]);
    await database.dropKeyspace(name);
    return reply.send({ status: "deleted" });
  });
}
