/**
 * What a test process of `npm test` does: it reads the files that it is given, each as a suite named after its source,
 * and runs their tests one after the other.
 *
 * - Property tests draw their values from one seed, so that the same tree gives the same result.
 *   `MINIKEYDB_TEST_SEED=7 npm test` takes another; `MINIKEYDB_TEST_SEED=random` a new one each time.
 * - The runner of Node.js follows every promise to the test that made it, which takes tests of whole simulated
 *   clusters a third of their time. It needs that to know which suite a test is written in, so it may do so until the
 *   files have been read, and no longer.
 * - An error that nobody catches could then be laid to no test, and what waits for it would wait for ever. So it ends
 *   the process, and the test that runs has failed.
 * - Whatever ends it early, it ends what it has started first.
 */
import asyncHooks from "node:async_hooks";
import { configureGlobal, readConfigureGlobal } from "fast-check";
import { startedProcesses } from "./started-processes.mjs";

/** @param {{ url: string, source: string }[]} files where each is, compiled, and what it is called */
export async function runFiles(files) {
  // The flags of this process are not for those that tests fork.
  process.execArgv.length = 0;
  const wanted = process.env.MINIKEYDB_TEST_SEED ?? "1";
  if (wanted !== "random") configureGlobal({ ...readConfigureGlobal(), seed: Number(wanted) });
  for (const event of ["uncaughtException", "unhandledRejection"]) {
    process.on(event, (error) => {
      console.error(error);
      process.exit(1);
    });
  }

  process.once("SIGTERM", () => process.exit(1));
  process.once("exit", () => {
    for (const child of startedProcesses) child.kill("SIGKILL");
  });

  const following = catchNextHook();
  // Not above: it makes its hook as soon as it has a test.
  const { describe } = await import("node:test");
  let onAllRead;
  const allRead = new Promise((resolve) => {
    onAllRead = resolve;
  });
  for (const { url, source } of files) {
    await new Promise((onRead) => {
      describe(source, async () => {
        try {
          await import(url);
        } finally {
          onRead();
        }
        // Reading a file holds up the event loop, for seconds on a slow machine: no test is to run meanwhile.
        await allRead;
      });
    });
  }
  following()?.disable();
  onAllRead();
}

/** Returns what tells the next hook that anybody makes. */
function catchNextHook() {
  const { createHook } = asyncHooks;
  let caught;
  asyncHooks.createHook = (callbacks) => {
    asyncHooks.createHook = createHook;
    caught = createHook(callbacks);
    return caught;
  };
  return () => caught;
}
