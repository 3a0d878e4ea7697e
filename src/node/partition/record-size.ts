/** What a key takes in a partition's store: its record, and, of a large collection, the pages that this leads to. */
import { isLeaf, spanOf } from "../../collections/node.js";
import { rootsOf } from "../../collections/record.js";
import { estimateBytes } from "../../collections/size.js";
import type { PageReader } from "../../collections/tree.js";
import { copyBytes } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";
import type { Measure } from "./key-sample.js";
import { readRecord } from "./record.js";

export function measureIn(pages: PageReader): Measure {
  return (stored, onRead) => {
    const recordBytes = stored.end - stored.start;
    const entry = readRecord(stored);
    if (!isCollection(entry.type) || isLeaf(rootsOf(entry)[0])) return recordBytes;
    const read = (page: number) => {
      const node = pages.read(page);
      onRead(node.end - node.start);
      return node;
    };
    // Reading pages may move what the engine has given before.
    return estimateBytes(entry.type, spanOf(copyBytes(entry.bytes, entry.start, entry.end)), { read });
  };
}
