/** Commands by the numbers that they have in logs: those of the table, and the nodes' own. */
import { COMMANDS } from "../commands/table.js";
import type { CommandSpec } from "../commands/types.js";
import { MAP_CHANGE } from "./cluster/map/cluster-map.js";
import { LOGGED_READ } from "./partition/logged-read.js";
import { NODE_COMMANDS, type NodeCommandSpec } from "./partition/node-commands.js";
import { RESTORE_PUT } from "./partition/restore-command.js";
import { SPLIT_COMMANDS } from "./partition/split-commands.js";
import { TXN_WITHDRAW } from "./partition/withdraw-command.js";

const OWN: ReadonlyMap<number, NodeCommandSpec> = new Map(
  [...NODE_COMMANDS, ...SPLIT_COMMANDS, LOGGED_READ, RESTORE_PUT, TXN_WITHDRAW, MAP_CHANGE].map((spec) => [
    spec.opcode,
    spec,
  ]),
);

export function loggedCommand(opcode: number): CommandSpec | NodeCommandSpec | undefined {
  return OWN.get(opcode) ?? COMMANDS.byOpcode(opcode);
}
