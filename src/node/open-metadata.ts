/** The first step of opening a node's groups: the metadata group, whose map then says which others there are. */
import { replicaOf } from "../core/ids.js";
import { type EventualGroups, GroupManager } from "./cluster/group-manager.js";
import type { Identity } from "./cluster/identity.js";
import { loggedCommand } from "./logged-commands.js";
import type { NodeOptions, NodeParts } from "./node-options.js";
import type { Groups } from "./replication/groups.js";
import { raftOptions } from "./replication/raft-options.js";

/** Resolves with the manager that opens the other groups. */
export async function openMetadata(
  identity: Identity,
  options: NodeOptions,
  parts: NodeParts,
  groups: Groups,
  eventual: { readonly replicas: EventualGroups },
): Promise<GroupManager> {
  const groupManager = new GroupManager(
    {
      ...parts,
      self: replicaOf(identity.memberNumber, identity.incarnation),
      raft: raftOptions(parts.clock, parts.random, options.readMode),
      recovered: parts.recovery.groups,
      lookup: loggedCommand,
    },
    groups,
    eventual.replicas,
  );
  const founders = Array.from({ length: options.known.founders }, (_, i) => replicaOf(i + 1, 1));
  await groupManager.openMeta(founders, options.valueBytesMax);
  return groupManager;
}
