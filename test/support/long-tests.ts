/**
 * For a test of some seconds among quick ones: `test("…", { skip: IN_SHORT_RUNS }, …)`. Plain `npm test` leaves it out; `--all`, a
 * part of its path and Node.js by itself run it. Whole files are named in tools/lib/suites.mjs.
 */
export const IN_SHORT_RUNS = process.env["MINIKEYDB_TEST_SHORT"] === "1" && "long";
