/**
 * What OpenAPI says of each route. For people and generators only: requests are checked by the code that reads
 * them, which says more precisely what is wrong than a schema can. The dashboard has the types of answers from here.
 */
import { isCollection, VALUE_TYPES } from "../../../core/value-types.js";
import { READ_LEVELS, WRITE_LEVELS } from "../../../node/protocol/database.js";
import {
  type Described,
  errors,
  integer,
  json,
  object,
  READ_ERRORS,
  ref,
  type Schema,
  status,
  text,
  WRITE_ERRORS,
} from "./schema-parts.js";

const COLLECTION_TYPES = VALUE_TYPES.filter(isCollection);
/** For the dashboard, which imports from this layer alone. */
export type CollectionType = (typeof COLLECTION_TYPES)[number];

const errorAnswer = object(
  {
    error: { ...text, description: "For people" },
    code: { ...text, description: "For programs; stable", examples: ["NOT_FOUND"] },
    outcome: { const: "unknown", description: "Present when a write may or may not have happened" },
  },
  ["error", "code"],
);
export type ErrorAnswer = Described<typeof errorAnswer>;

/** Shared by the routes; each has an `$id` that `ref` names. */
export const SHARED_SCHEMAS: readonly Schema[] = [
  { $id: "Error", ...errorAnswer },
  {
    $id: "Keyspace",
    ...object(
      {
        id: { ...integer, description: "The number" },
        number: { ...integer, description: "As `SELECT` takes it; a dropped keyspace's may be given again" },
        name: text,
        consistency: { enum: ["strong", "eventual"] },
        storage: { enum: ["disk", "memory"] },
        replicas: integer,
        partitions: integer,
        splittingInto: { ...integer, description: "Partitions that it is to have, while it is split" },
      },
      ["id", "number", "name", "consistency", "storage", "replicas", "partitions"],
    ),
  },
  {
    $id: "Value",
    ...object(
      {
        value: {
          description:
            "A string for bytes; any other JSON is a document, or with `type` a hash (an object), a list or a set " +
            "(arrays), a sorted set (an array of pairs of a member and its score), or a stream (an array of entries, " +
            "each an array of its ID and its fields' names and values)",
        },
        type: { enum: COLLECTION_TYPES, description: "Absent for bytes and documents" },
        encoding: {
          const: "base64",
          description:
            "Present when the bytes are not UTF-8; of a hash, list or set, all texts are base64 then",
        },
        version: integer,
        ttl: { type: "number", description: "Seconds until the key goes, when it will" },
      },
      ["value", "version"],
    ),
  },
];

const keyspaceParameter = { keyspace: { ...text, description: "The keyspace's name" } };
const keyParameter = {
  key: { ...text, description: "1 to 1,024 bytes of UTF-8, percent-encoded; `/` may stay as it is" },
};
const params = (named: boolean, withKey: boolean): Schema =>
  object({ ...(named ? keyspaceParameter : {}), ...(withKey ? keyParameter : {}) });
const idOf = (name: string, named: boolean): string => (named ? `${name}InKeyspace` : name);

const consistencyOfRead = {
  consistency: {
    enum: READ_LEVELS,
    description: "Default: linearizable; `one` in an eventual keyspace",
  },
};
const consistencyOfWrite = {
  consistency: {
    enum: ["linearizable", ...WRITE_LEVELS],
    description: "Default: a majority's disks; `one` in an eventual keyspace",
  },
};
const optional = (properties: Schema): Schema => object(properties, []);

const ifMatch = {
  "if-match": {
    ...text,
    description: 'Only at one of these versions, as `"3"`; `*`: at any, if the key exists',
  },
};
const ifNoneMatch = (description: string): Schema => ({ "if-none-match": { ...text, description } });
const version = {
  etag: { ...text, description: 'The version in double quotes: `"3"`, for raw bytes `"03"`' },
};

export const getKeySchema = (named: boolean): Schema => ({
  operationId: idOf("getKey", named),
  summary: "Read a key",
  tags: ["Keys"],
  params: params(named, true),
  querystring: optional(consistencyOfRead),
  headers: optional({ ...ifMatch, ...ifNoneMatch("Not when the version is one of these: 304") }),
  response: {
    200: {
      description: "The value",
      headers: version,
      content: {
        "application/json": { schema: ref("Value") },
        "application/octet-stream": { schema: { type: "string", format: "binary" } },
      },
    },
    304: { description: "The version is one that the client has" },
    ...errors(...READ_ERRORS, 412),
  },
});

const updatedAnswer = object({ status: status("updated"), version: integer });
const createdAnswer = object({ status: status("created"), version: integer });
export type PutAnswer = Described<typeof updatedAnswer | typeof createdAnswer>;

export const putKeySchema = (named: boolean): Schema => ({
  operationId: idOf("putKey", named),
  summary: "Create or replace a key",
  tags: ["Keys"],
  params: params(named, true),
  querystring: optional({
    ...consistencyOfWrite,
    ttl: { type: "number", description: "Seconds; for raw bodies, which have no place for it" },
  }),
  headers: optional({
    ...ifMatch,
    ...ifNoneMatch("`*`: only when there is no such key; else not at these versions"),
  }),
  body: {
    content: {
      "application/json": {
        schema: object(
          {
            value: {
              description:
                "A string is stored as its UTF-8 bytes; any other JSON as a document, or as `type` says",
            },
            type: { enum: VALUE_TYPES, description: "What the value is to be, as `GET` tells it" },
            ttl: { type: "number", exclusiveMinimum: 0, description: "Seconds until the key goes" },
            encoding: {
              enum: ["utf-8", "base64"],
              description:
                "`base64`: the string stands for these bytes, and so does each in a hash, list or set",
            },
          },
          ["value"],
        ),
      },
      "application/octet-stream": { schema: { type: "string", format: "binary" } },
    },
  },
  response: {
    200: json("Replaced", updatedAnswer),
    201: json("Created", createdAnswer),
    ...errors(...WRITE_ERRORS, 409, 413, 415, 507),
  },
});

export const deleteKeySchema = (named: boolean): Schema => ({
  operationId: idOf("deleteKey", named),
  summary: "Delete a key",
  tags: ["Keys"],
  params: params(named, true),
  querystring: optional(consistencyOfWrite),
  headers: optional(ifMatch),
  response: { 200: json("Deleted", object({ status: status("deleted") })), ...errors(...WRITE_ERRORS) },
});

const listAnswer = object(
  {
    keys: { type: "array", items: text },
    keysBase64: { type: "array", items: text, description: "Present when some keys are not UTF-8" },
    prefixes: { type: "array", items: text, description: "With `delimiter`: the groups, each with it" },
    prefixesBase64: {
      type: "array",
      items: text,
      description: "Present when some groups are not UTF-8",
    },
    cursor: { type: ["string", "null"], description: "For the next page; null at the end" },
  },
  ["keys", "cursor"],
);
export type ListAnswer = Described<typeof listAnswer>;

export const listKeysSchema = (named: boolean): Schema => ({
  operationId: idOf("listKeys", named),
  summary: "Keys in byte order, by page",
  tags: ["Keys"],
  ...(named ? { params: params(true, false) } : {}),
  querystring: optional({
    prefix: { ...text, description: "Only keys that start with this" },
    limit: { ...integer, minimum: 1, maximum: 1000, default: 100 },
    cursor: { ...text, description: "From the answer before" },
    delimiter: {
      ...text,
      description: "Keys that have it behind the prefix are told as groups, each once, as folders are",
      examples: [":"],
    },
    ...consistencyOfRead,
  }),
  response: {
    200: json("A page", listAnswer),
    ...errors(...READ_ERRORS),
  },
});

const path = {
  ...text,
  description:
    'A key and the way into its document, separated by dots: `person2.address.number`, `tags.0`, `"a.b".c`; ' +
    "percent-encoded, `/` may stay as it is",
};

export const querySchema = (named: boolean): Schema => ({
  operationId: idOf("query", named),
  summary: "Read one place in a document",
  tags: ["Documents"],
  params: object({ ...(named ? keyspaceParameter : {}), path }),
  querystring: optional(consistencyOfRead),
  response: {
    200: json(
      "The value at the path",
      object(
        {
          path: { ...text, description: "As it was asked for" },
          value: { description: "Any JSON; a string for a key of bytes" },
          encoding: { const: "base64", description: "Present when the bytes are not UTF-8" },
        },
        ["path", "value"],
      ),
    ),
    ...errors(...READ_ERRORS),
  },
});

export const computeSchema = (named: boolean): Schema => ({
  operationId: idOf("compute", named),
  summary: "Compute a formula over numbers at paths, all of one moment",
  tags: ["Documents"],
  ...(named ? { params: params(true, false) } : {}),
  querystring: optional(consistencyOfRead),
  body: {
    content: {
      "application/json": {
        schema: object(
          {
            expression: {
              ...text,
              description: "`+ - * / ^`, parentheses, functions such as `sqrt`, `pi`, `e`, and variables",
              examples: ["2*(x+3)"],
            },
            where: {
              type: "object",
              additionalProperties: text,
              description: "The path of each variable's value",
              examples: [{ x: "person2.address.number" }],
            },
            angle: { enum: ["radians", "degrees"], default: "radians", description: "Of sin, cos, tan …" },
          },
          ["expression"],
        ),
      },
    },
  },
  response: {
    200: json("The result", object({ result: { type: "number" } })),
    ...errors(400, 404, 413, 415, 422, 429, 503),
  },
});

const word = {
  description: 'A text, a number, or `{"base64": "…"}` for bytes that are no text',
  oneOf: [text, { type: "number" }, object({ base64: text })],
};
const command = { type: "array", items: word, minItems: 1, examples: [["INCRBY", "visits", 5]] };

export const commandSchema = (named: boolean): Schema => ({
  operationId: idOf("command", named),
  summary: "Any command, or several in their order",
  tags: ["Commands"],
  ...(named ? { params: params(true, false) } : {}),
  querystring: optional({
    consistency: { enum: [...new Set([...READ_LEVELS, ...WRITE_LEVELS])], description: "How sure" },
  }),
  body: {
    content: {
      "application/json": {
        schema: {
          oneOf: [
            object({ command }),
            object({ commands: { type: "array", items: command, maxItems: 1_000 } }),
          ],
        },
      },
    },
  },
  response: {
    200: json("The replies; of several commands, those that failed have theirs as `Error`", {
      oneOf: [object({ reply: {} }), object({ replies: { type: "array", items: {} } })],
    }),
    ...errors(400, 404, 409, 412, 413, 415, 429, 503, 504, 507),
  },
});

export const listKeyspacesSchema: Schema = {
  operationId: "listKeyspaces",
  summary: "All keyspaces",
  tags: ["Keyspaces"],
  response: {
    200: json("All keyspaces", object({ keyspaces: { type: "array", items: ref("Keyspace") } })),
  },
};

export const getKeyspaceSchema: Schema = {
  operationId: "getKeyspace",
  summary: "One keyspace",
  tags: ["Keyspaces"],
  params: params(true, false),
  response: { 200: json("The keyspace", ref("Keyspace")), ...errors(404) },
};

export const createKeyspaceSchema: Schema = {
  operationId: "createKeyspace",
  summary: "Make a keyspace",
  tags: ["Keyspaces"],
  body: {
    content: {
      "application/json": {
        schema: object(
          {
            name: text,
            consistency: { enum: ["strong", "eventual"], default: "strong" },
            storage: { enum: ["disk", "memory"], default: "disk" },
            number: { ...integer, minimum: 1, maximum: 1023, description: "The lowest free one when absent" },
            replicas: { ...integer, minimum: 1 },
            partitions: { ...integer, minimum: 1 },
          },
          ["name"],
        ),
      },
    },
  },
  response: { 201: json("Made", ref("Keyspace")), ...errors(400, 409, 413, 415, 503, 504) },
};

const countBody = (name: string, description: string): Schema => ({
  content: {
    "application/json": { schema: object({ [name]: { ...integer, minimum: 1, description } }) },
  },
});

export const alterKeyspaceSchema: Schema = {
  operationId: "alterKeyspace",
  summary: "Change how many copies a keyspace has, while it is used",
  tags: ["Keyspaces"],
  params: params(true, false),
  body: countBody("replicas", "Copies of each partition"),
  response: {
    200: json("Changed; the copies are made and deleted after that", ref("Keyspace")),
    ...errors(400, 404, 413, 415, 503, 504),
  },
};

export const splitKeyspaceSchema: Schema = {
  operationId: "splitKeyspace",
  summary: "Give a keyspace more partitions, while it is used",
  tags: ["Keyspaces"],
  params: params(true, false),
  body: countBody("partitions", "More than it has"),
  response: {
    202: json("Begun: `splittingInto` tells it until that is over", ref("Keyspace")),
    ...errors(400, 404, 409, 413, 415, 503, 504),
  },
};

export const cancelSplitSchema: Schema = {
  operationId: "cancelSplit",
  summary: "Call off a split, until the new partitions take over",
  tags: ["Keyspaces"],
  params: params(true, false),
  response: {
    200: json("Called off: the keyspace keeps the partitions that it has", ref("Keyspace")),
    ...errors(400, 404, 503, 504),
  },
};

export const dropKeyspaceSchema: Schema = {
  operationId: "dropKeyspace",
  summary: "Drop a keyspace and all its keys",
  tags: ["Keyspaces"],
  params: params(true, false),
  response: {
    200: json("Dropped", object({ status: status("deleted") })),
    ...errors(400, 404, 503, 504),
  },
};
