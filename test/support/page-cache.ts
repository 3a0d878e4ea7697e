import { spawnSync } from "node:child_process";

/** Of a file that nobody has mapped. False where `dd` cannot. A file system in memory keeps it all the same. */
export const dropFromPageCache = (file: string): boolean =>
  spawnSync("dd", [`if=${file}`, "iflag=nocache", "count=0"]).status === 0;
