/** All mutants, by what they change. */
import { BACKUP_MUTANTS } from "./backup-mutants.js";
import { BLOCKED_MUTANTS } from "./blocked-mutants.js";
import { CLIENT_MUTANTS } from "./client-mutants.js";
import { COLLECTION_MUTANTS } from "./collection-mutants.js";
import { EVENTUAL_MUTANTS } from "./eventual-mutants.js";
import { LANE_MUTANTS } from "./lane-mutants.js";
import { MOVE_MUTANTS } from "./move-mutants.js";
import type { Mutant } from "./mutant.js";
import { NODE_MUTANTS } from "./node-mutants.js";
import { OPERATOR_MUTANTS } from "./operator-mutants.js";
import { OVERLAP_MUTANTS } from "./overlap-mutants.js";
import { PUBSUB_MUTANTS } from "./pubsub-mutants.js";
import { RAFT_MUTANTS } from "./raft-mutants.js";
import { SCRIPT_MUTANTS } from "./script-mutants.js";
import { SPLIT_MUTANTS } from "./split-mutants.js";
import { STALE_READ_MUTANTS } from "./stale-read-mutants.js";
import { STORAGE_MUTANTS } from "./storage-mutants.js";
import { TRANSACTION_MUTANTS } from "./transaction-mutants.js";

export const MUTANTS: readonly Mutant[] = [
  ...PUBSUB_MUTANTS,
  ...RAFT_MUTANTS,
  ...STORAGE_MUTANTS,
  ...NODE_MUTANTS,
  ...MOVE_MUTANTS,
  ...SPLIT_MUTANTS,
  ...BACKUP_MUTANTS,
  ...OPERATOR_MUTANTS,
  ...TRANSACTION_MUTANTS,
  ...STALE_READ_MUTANTS,
  ...LANE_MUTANTS,
  ...OVERLAP_MUTANTS,
  ...SCRIPT_MUTANTS,
  ...COLLECTION_MUTANTS,
  ...BLOCKED_MUTANTS,
  ...CLIENT_MUTANTS,
  ...EVENTUAL_MUTANTS,
];
