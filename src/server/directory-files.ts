/** What tells the data directory of one node from that of `minikey cluster`, which has a directory for each of its own. */
export { IDENTITY_FILE } from "../node/cluster/identity.js";

/** One process at a time in a directory: a node in its own, `minikey cluster` in that around its nodes'. */
export { lockDirectory } from "../platform/directory-lock.js";

/** For what lies around the nodes, and must survive a power loss as their data does. */
export { makeDirectory, syncDirectoryAt } from "../platform/disk.js";

/** What `minikey cluster` writes down of its nodes. */
export const CLUSTER_FILE = "cluster.json";

/** What `minikey cluster` has its nodes know each other by. */
export const SECRET_FILE = "cluster.secret";
