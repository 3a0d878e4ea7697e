/** Tests that watch, or disturb, the system calls of a process: with strace, which Linux has and may forbid. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { skipWithout } from "./requirement.js";
import { makeTempDir } from "./temp-dir.js";

/** For `skip` of a test; `purpose` says what it would show. */
export function skipWithoutStrace(purpose: string): string | false {
  // Not only installed: a container may not let it look at other processes.
  const { status, error, stderr } = spawnSync("strace", ["-f", "true"], { encoding: "utf8" });
  const why = status === 0 ? undefined : (error?.message ?? stderr.trim().split("\n")[0]);
  return skipWithout("strace", why === undefined ? undefined : `strace cannot be used (${why}): ${purpose}`);
}

/**
 * The syncs and renames, in order, of a process that runs `code` with the exports of `module` as `it`, in an empty directory.
 * Each is told as `sync <path>` or `rename <new path>`, with `.` for that directory.
 */
export function traceSyncs(t: TestContext, module: string, code: string): string[] {
  const cwd = realpathSync(makeTempDir(t));
  const trace = join(makeTempDir(t), "trace");
  const program = `const it = await import(${JSON.stringify(module)}); ${code}`;
  const options = ["-f", "-y", "-e", "trace=fsync,fdatasync,/^rename", "-o", trace];
  execFileSync("strace", [...options, process.execPath, "--input-type=module", "-e", program], { cwd });
  const calls = readFileSync(trace, "utf8").matchAll(/(sync)\(\d+<([^>]*)>|(rename).*"(.*)"/g);
  return Array.from(calls, (call) => `${call[1] ?? call[3]} ${(call[2] ?? call[4]).replace(cwd, ".")}`);
}

/** The calls by which a node writes its log and its data. */
const WRITES = "pwrite64,pwritev,pwritev2,fdatasync,fsync";

/**
 * From each thread's `nth` on, every write and every sync of `file` by a running process is refused with EIO. Resolves
 * when that is so. The process goes on being watched until it ends.
 */
export async function refuseWrites(t: TestContext, pid: number, nth: number, file: string): Promise<void> {
  const inject = `inject=${WRITES}:error=EIO:when=${nth}+`;
  const args = ["-f", "-p", `${pid}`, "-P", file, "-e", `trace=${WRITES}`, "-e", inject];
  const child = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  await new Promise<void>((resolve, reject) => {
    let said = "";
    child.once("error", reject);
    child.once("close", () => reject(new Error(`strace ended: ${said}`)));
    child.stderr.on("data", (chunk: Buffer) => {
      said += chunk.toString();
      if (/attached/.test(said)) resolve();
    });
  });
}
