import assert from "node:assert/strict";
import { test } from "node:test";
import { describeUpgrade, type Formats, mergeFormats } from "../../../../src/cli/status/formats.js";

const UPGRADED: Formats = { inUse: 4, known: 4, held: false, older: [] };

test("status says until when nodes can go back to the version before", () => {
  const says = (change: Partial<Formats>): string => describeUpgrade({ ...UPGRADED, ...change }) ?? "";
  assert.equal(says({}), "", "they cannot");
  assert.match(
    says({ inUse: 1, older: ["n2"] }),
    /n2 still to come; all nodes can go back until the last one/,
  );
  assert.match(says({ inUse: 1, older: ["n2"], held: true }), /can go back until `minikey upgrade finish`/);
  assert.match(says({ inUse: 1, held: true }), /all nodes run the new version, and can go back until/);
  assert.match(says({ older: ["n3"] }), /n3 still to come.*no node can go back/);
  assert.match(says({ held: true }), /back from later versions to this one/);
  assert.match(says({ inUse: 1 }), /ends when all nodes are up/);
});

test("of what several nodes say, that of the latest version counts, and who knows of a node that writes less", () => {
  const held = { ...UPGRADED, inUse: 1, held: true };
  const earlier = { ...UPGRADED, inUse: 2, known: 2 };
  assert.equal(mergeFormats([undefined, undefined]), undefined);
  assert.equal(mergeFormats([undefined, earlier, UPGRADED, held]), held);
  const missing = { ...UPGRADED, older: ["n3"] };
  assert.equal(mergeFormats([UPGRADED, missing]), missing);
});
