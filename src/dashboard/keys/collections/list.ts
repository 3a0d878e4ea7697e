/** Lists: elements by their positions. */
import type { KeyName } from "../key-name.js";
import { behind, between, type CollectionKind, nextPosition } from "./collection-kind.js";

const AT_START = "the start";
const ELEMENT = { name: "element", label: "Element", isLong: true };

export const LIST: CollectionKind = {
  type: "list",
  title: "A list",
  item: ["element", "elements"],
  fields: [ELEMENT],
  formFields: [ELEMENT, { name: "end", label: "Add it at", choices: ["the end", AT_START] }],
  size: (key) => ["LLEN", key],
  hasPatterns: false,
  page: (key, from, count) => ["LRANGE", key, ...between(from, count)],
  read(reply, from, count) {
    const rows = (reply as readonly KeyName[]).map((element, i) => {
      const position = Number(from) + i;
      return { id: String(position), position, values: { element } };
    });
    return { rows, next: behind(rows, from, count) };
  },
  skip: nextPosition,
  add: (key, { end, element }) => [end === AT_START ? "LPUSH" : "RPUSH", key, element],
  change: (key, { position = 0 }, { element }) => ["LSET", key, position, element],
  check: (key, { position = 0, values }) => [["LINDEX", key, position], values["element"]],
  remove: (key, { values }) => ["LREM", key, 1, values["element"]],
  removal: "Of several elements that are the same, the first one goes.",
};
