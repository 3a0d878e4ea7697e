/** What kind of work a command is: the label `family` of `/metrics`. */
import type { CommandSpec } from "../../commands/types.js";

/** `other`: about the node or the connection, and so no keyspace's. */
export type Family = "read" | "write" | "query" | "scan" | "other";

export function familyOf(spec: CommandSpec): Family {
  const { routing, access } = spec;
  if (routing === "local") return familyOfLocal(spec);
  if (access === "write") return "write";
  if (routing === "query") return "query";
  return routing === "all" || routing === "all-sum" ? "scan" : "read";
}

/** Some ask the data by steps of their own. A script or a transaction that may write counts as a write. */
function familyOfLocal({ name, group, keys, keyAccess }: CommandSpec): Family {
  if (name === "EXEC") return "write";
  // A sharded channel stands where a key would.
  if (keys.first === 0 || group === "pubsub") return "other";
  return keyAccess.every((access) => access.startsWith("RO")) ? "read" : "write";
}
