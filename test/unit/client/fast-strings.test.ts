import assert from "node:assert/strict";
import { test } from "node:test";
import { printedInNewProcess } from "../../support/in-new-process.js";

test("a client has fast strings in a program that has subclassed String, as ioredis does", () => {
  const source = `
    class VerbatimString extends String {}
    new product.Client({});
    const isFast = %HasFastProperties(String.prototype);
    console.log(isFast);`;
  assert.equal(printedInNewProcess(["--allow-natives-syntax"], "client/client", source), true);
});
