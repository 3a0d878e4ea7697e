/** Hashes: fields with values. */
import { idOf, type KeyName } from "../key-name.js";
import { type CollectionKind, inTurns, scan, scanned } from "./collection-kind.js";

export const HASH: CollectionKind = {
  type: "hash",
  title: "A hash",
  item: ["field", "fields"],
  fields: [
    { name: "field", label: "Field", isName: true },
    { name: "value", label: "Value", isLong: true },
  ],
  size: (key) => ["HLEN", key],
  hasPatterns: true,
  page: (key, from, count, pattern) => scan("HSCAN", key, from, count, pattern),
  read(reply) {
    const { next, items } = scanned(reply);
    const rows = inTurns(items, 2).map((pair) => {
      const [field, value] = pair as readonly KeyName[];
      return { id: idOf(field), values: { field, value } };
    });
    return { rows, next };
  },
  add: (key, { field, value }) => ["HSETNX", key, field, value],
  change: (key, { values }, { value }) => ["HSET", key, values["field"], value],
  check: (key, { values }) => [["HGET", key, values["field"]], values["value"]],
  remove: (key, { values }) => ["HDEL", key, values["field"]],
};
