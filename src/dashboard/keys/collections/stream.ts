/** Streams: entries by their ids, the oldest first. */
import { type KeyName, labelOf } from "../key-name.js";
import { type CollectionKind, inTurns } from "./collection-kind.js";

const fieldsText = (texts: readonly KeyName[]): string =>
  (inTurns(texts, 2) as readonly (readonly KeyName[])[])
    .map((pair) => pair.map(labelOf).join("="))
    .join(", ");

function fieldIn(line: string): readonly [name: string, value: string] {
  const at = line.indexOf("=");
  if (at === -1) throw new Error("Each line is a field, as name=value.");
  return [line.slice(0, at), line.slice(at + 1)];
}

export const STREAM: CollectionKind = {
  type: "stream",
  title: "A stream",
  item: ["entry", "entries"],
  fields: [
    { name: "id", label: "ID", isName: true },
    { name: "fields", label: "Fields" },
  ],
  formFields: [{ name: "lines", label: "Fields, one a line, as name=value", isLong: true }],
  size: (key) => ["XLEN", key],
  hasPatterns: false,
  page: (key, from, count) => ["XRANGE", key, from, "+", "COUNT", count],
  read(reply, _from, count) {
    const entries = reply as readonly (readonly [string, readonly KeyName[]])[];
    const rows = entries.map(([id, texts]) => ({ id, values: { id, fields: fieldsText(texts) } }));
    return { rows, next: rows.length < count ? undefined : `(${rows[count - 1].id}` };
  },
  add: (key, { lines }) => [
    "XADD",
    key,
    "*",
    ...lines
      .replace(/[\r\n]+$/, "")
      .split(/\r?\n/)
      .flatMap(fieldIn),
  ],
  remove: (key, { id }) => ["XDEL", key, id],
};
