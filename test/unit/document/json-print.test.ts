import assert from "node:assert/strict";
import { test } from "node:test";
import { printedInNewProcess } from "../../support/in-new-process.js";

test("two million lines are laid out in a heap of 32 MiB", () => {
  const source = `
    const bytes = Buffer.from("[" + "[[[[1]]]],".repeat(250_000) + "1]");
    const layout = { indent: "", newline: "\\n", space: "" };
    console.log(product.layOut({ bytes, start: 0, end: bytes.length }, layout).length - bytes.length);`;
  assert.equal(
    printedInNewProcess(["--max-old-space-size=32"], "document/json-print", source),
    9 * 250_000 + 2,
  );
});
