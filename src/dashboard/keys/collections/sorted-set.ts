/** Sorted sets: members by their scores. */
import { idOf, type KeyName } from "../key-name.js";
import { behind, between, type CollectionKind, nextPosition } from "./collection-kind.js";

export const SORTED_SET: CollectionKind = {
  type: "zset",
  title: "A sorted set",
  item: ["member", "members"],
  fields: [
    { name: "member", label: "Member", isName: true },
    { name: "score", label: "Score" },
  ],
  size: (key) => ["ZCARD", key],
  hasPatterns: false,
  page: (key, from, count) => ["ZRANGE", key, ...between(from, count), "WITHSCORES"],
  read(reply, from, count) {
    const pairs = reply as readonly (readonly [KeyName, number | string])[];
    const rows = pairs.map(([member, score], i) => ({
      id: idOf(member),
      position: Number(from) + i,
      values: { member, score: String(score) },
    }));
    return { rows, next: behind(rows, from, count) };
  },
  skip: nextPosition,
  add: (key, { member, score }) => ["ZADD", key, "NX", score, member],
  change: (key, { values }, { score }) => ["ZADD", key, "XX", score, values["member"]],
  check: (key, { values }) => [["ZSCORE", key, values["member"]], values["score"]],
  remove: (key, { values }) => ["ZREM", key, values["member"]],
};
