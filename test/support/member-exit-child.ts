/** Exits while its node has a thread, and prints last of all whether that still answers. Arguments: the directory, a port. */
import { spawnSync } from "node:child_process";
import { writeSync } from "node:fs";
import { startNode } from "./library.js";

const [dataDir = "", port = ""] = process.argv.slice(2);
const PING = `const socket = require("node:net").connect(${port}, "127.0.0.1", () => socket.write("PING\\r\\n"));
socket.on("data", () => process.exit(0)).on("error", () => process.exit(1)).on("close", () => process.exit(1));`;
const answers = (): boolean => spawnSync(process.execPath, ["-e", PING]).status === 0;

const node = await startNode({ dataDir, partitions: 2, respPort: Number(port) });
await node.client().put("key", "value");
const before = answers();
process.on("exit", () => writeSync(1, JSON.stringify([before, answers()])));
process.exit(3);
