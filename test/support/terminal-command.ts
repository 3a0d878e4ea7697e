/** `minikey` on a terminal of its own, which util-linux's `script` makes. */
import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { minikeyPath } from "./repository.js";
import { skipWithout } from "./requirement.js";
import { makeTempDir } from "./temp-dir.js";
import { waitFor } from "./wait.js";

export class TerminalCommand {
  readonly #child;
  readonly ended: Promise<number | null>;
  #shown = "";
  /** All that the terminal has shown. */
  shownSoFar = "";

  constructor(t: TestContext, args: readonly string[], env: Record<string, string> = {}) {
    const command = [process.execPath, minikeyPath, ...args].map((word) => `'${word}'`).join(" ");
    this.#child = spawn("script", ["--quiet", "--return", "--command", command, "/dev/null"], {
      stdio: ["pipe", "pipe", "inherit"],
      env: { ...process.env, ...env, MINIKEY_HISTORY: join(makeTempDir(t), "history"), TERM: "xterm" },
    });
    this.#child.stdout.on("data", (chunk: Buffer) => {
      this.#shown += chunk.toString();
      this.shownSoFar += chunk.toString();
    });
    this.ended = new Promise((resolve) => {
      this.#child.once("close", resolve);
    });
    t.after(() => this.#child.kill("SIGKILL"));
  }

  type(text: string): void {
    this.#child.stdin.write(text);
  }

  /** Types, presses Tab, and waits until the rest has been filled in. A Tab in pasted text is only a character. */
  async completes(typed: string, rest: string): Promise<void> {
    this.type(typed);
    await this.sees(typed);
    this.type("\t");
    await this.sees(rest);
  }

  /** Waits until this has been shown since the last call, and forgets it. */
  async sees(text: string): Promise<void> {
    await waitFor(`the terminal shows ${JSON.stringify(text)}`, () => this.#shown.includes(text));
    this.#shown = this.#shown.slice(this.#shown.indexOf(text) + text.length);
  }
}

/** For `skip` of a test that needs a terminal. */
export function skipWithoutScript(): string | false {
  const { stdout } = spawnSync("script", ["--version"], { encoding: "utf8" });
  const isThere = typeof stdout === "string" && stdout.includes("util-linux");
  return skipWithout(
    "script",
    isThere ? undefined : "util-linux's script is missing: nothing is tested on a terminal",
  );
}
