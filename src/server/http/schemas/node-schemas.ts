/** What OpenAPI says of the routes about the node and its cluster; of the others: schemas.ts. */
import {
  errors,
  integer,
  json,
  object,
  ref,
  type Schema,
  status,
  text,
  withOptional,
} from "./schema-parts.js";

export const frontPageSchema: Schema = {
  operationId: "getFrontPage",
  summary: "What this is, and where to go on",
  tags: ["Node"],
  response: {
    200: {
      description: "A page for browsers, text for people at a terminal, JSON for programs",
      content: {
        "text/html": { schema: text },
        "text/plain": { schema: text },
        "application/json": {
          schema: object({
            name: text,
            version: text,
            nodeId: text,
            ready: { type: "boolean" },
            links: { type: "array", items: text },
          }),
        },
      },
    },
  },
};

export const healthSchema: Schema = {
  operationId: "getHealth",
  summary: "Is the process alive",
  tags: ["Node"],
  response: {
    200: json(
      "It is",
      object({ status: status("ok"), nodeId: text, version: text, uptimeSeconds: { type: "number" } }),
    ),
  },
};

const reasons = { type: "array", items: text } as const;

export const readySchema: Schema = {
  operationId: "getReady",
  summary: "Can the node serve",
  tags: ["Node"],
  response: {
    200: json("It can", object({ ready: { const: true } })),
    503: json("Not now", object({ ready: { const: false }, reasons, error: text, code: text })),
  },
};

const counted = (description: string): Schema => ({ ...integer, description });

const replication: Schema = {
  type: "array",
  description: "Eventual keyspaces, as this node's replicas see them",
  items: object({
    keyspace: integer,
    lag: counted("This node's writes that some other replica has not confirmed"),
    lagMax: counted("Of the partition that has most of them"),
    hints: counted("Those of them that this node remembers, to send them on"),
    tombstones: counted("Deletions and expired keys that are kept until every replica has them"),
    readRepairs: counted("Records that reads through this node have put right since it was started"),
    comparisons: counted("Comparisons with other replicas since this node was started"),
    repaired: counted("Records that those brought here"),
    lastRepair: {
      description: "The last comparison that moved anything",
      ...object({
        partition: integer,
        with: { type: ["string", "null"], description: "The other node" },
        finishedMs: counted("Milliseconds since 1970, by this node's clock"),
        durationMs: integer,
        recordsTaken: integer,
        recordsGiven: integer,
        bytes: counted("Both ways, with what it took to compare"),
      }),
      type: ["object", "null"],
    },
  }),
};

const backups = {
  ...object(
    {
      directory: text,
      everySeconds: integer,
      keep: integer,
      last: {
        ...object(
          {
            takenAtMs: counted("Milliseconds since 1970"),
            node: text,
            file: text,
            sizeBytes: integer,
            keys: integer,
            pruneFailure: {
              ...text,
              description: "Why older ones could not be removed; absent when they were",
            },
          },
          ["takenAtMs", "node", "file", "sizeBytes", "keys"],
        ),
        description: "The latest that is whole; absent before the first",
      },
      failure: {
        ...object({ atMs: counted("Milliseconds since 1970"), node: text, message: text }),
        description: "Since then; absent when all went well",
      },
    },
    ["directory", "everySeconds", "keep"],
  ),
  description: "That the cluster takes by itself; absent when it takes none",
};

const moves = {
  ...object({
    copies: {
      type: "array",
      items: object({
        keyspace: integer,
        partition: integer,
        to: text,
        state: { enum: ["copying", "waiting", "no-room"] },
        bytes: counted("About how large the replica is"),
        copiedBytes: integer,
      }),
    },
    pace: { enum: ["gentle", "fast"], description: "As `CONFIG SET rebalance-pace` has set it" },
    secondsLeft: { type: ["integer", "null"], description: "At the speed so far; null while unknown" },
  }),
  description: "Replicas that nodes are to get; absent when all are in their places",
};

const address = { ...text, description: "`host:port`; empty while unknown" };

export const clusterSchema: Schema = {
  operationId: "getCluster",
  summary: "Nodes, keyspaces, partitions and leaders, as this node knows them",
  tags: ["Node"],
  response: {
    200: json(
      "The cluster",
      withOptional(
        object({
          clusterId: text,
          nodeId: text,
          epoch: integer,
          version: text,
          uptimeSeconds: { type: "number" },
          ready: { type: "boolean", description: "As `/ready`" },
          loading: { type: "boolean", description: "It has not found its data or its cluster yet" },
          formats: {
            ...object({
              inUse: integer,
              known: integer,
              held: { type: "boolean", description: "None begin before `minikey upgrade finish`" },
              older: { type: "array", items: text, description: "Nodes that know fewer" },
            }),
            description:
              "Of logs and disks: those in use, and the latest that this node knows. Nodes can go back to versions that know those in use",
          },
          members: {
            type: "array",
            items: object({
              id: text,
              incarnation: integer,
              state: { enum: ["active", "suspect", "inactive"] },
              zone: { type: "string", description: "What `--zone` says; empty for none" },
              peerAddress: address,
              respAddress: address,
              httpAddress: address,
              self: { type: "boolean" },
              draining: { type: "boolean", description: "Its replicas are moving to other nodes" },
              replicas: counted("Replicas that it holds"),
            }),
          },
          keyspaces: { type: "array", items: ref("Keyspace") },
          partitions: {
            type: "array",
            items: object({
              keyspace: integer,
              partition: integer,
              slots: { type: "array", items: { type: "array", items: integer, minItems: 2, maxItems: 2 } },
              leader: { type: ["string", "null"] },
              replicas: {
                type: "array",
                items: object({
                  node: text,
                  role: { enum: ["leader", "follower", "learner", "replica"] },
                  lag: {
                    ...integer,
                    description:
                      "Entries behind the leader; in an eventual keyspace, this node's writes that the other has not " +
                      "confirmed; -1 when unknown",
                  },
                }),
              },
              leaving: {
                type: "array",
                items: text,
                description: "Nodes that hold it until the learners have caught up that take their place",
              },
            }),
          },
          replication,
        }),
        { backups, moves },
      ),
    ),
  },
};

export const metricsSchema: Schema = {
  operationId: "getMetrics",
  summary: "What this node measures, for Prometheus",
  tags: ["Node"],
  response: {
    200: { description: "Prometheus's text format", content: { "text/plain": { schema: text } } },
    ...errors(),
  },
};
