/** What a user may not do, as it is answered and as `ACL LOG` keeps it. Texts: Redis 7.2, `acl.c` and `server.c`. */
import type { CommandSpec } from "../commands/types.js";
import { keyToText } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { Denial } from "./selector.js";

export class DeniedError extends MinikeyError {
  readonly reason: Denial["reason"];
  /** The command, key or database that was refused. */
  readonly object: string;

  constructor(denial: Denial, spec: CommandSpec, user: string) {
    super("NO_PERMISSION", describeDenial(denial, spec, user, false));
    this.reason = denial.reason;
    this.object = objectOf(denial, spec);
  }
}

/** `namesKey`, or the channel: as `ACL DRYRUN` tells it, who may know. */
export function describeDenial(denial: Denial, spec: CommandSpec, user: string, namesKey: boolean): string {
  const { reason } = denial;
  if (!namesKey && (reason === "key" || reason === "channel")) return `No permissions to access a ${reason}`;
  return `User ${user} has no permissions to ${actionOf(denial, spec)}`;
}

function actionOf(denial: Denial, spec: CommandSpec): string {
  switch (denial.reason) {
    case "command":
      return `run the '${spec.name.toLowerCase()}' command`;
    case "database":
      return denial.database === undefined ? "access all databases" : `access database ${denial.database}`;
    case "key":
    case "channel":
      return `access the '${objectOf(denial, spec)}' ${denial.reason}`;
  }
}

function objectOf(denial: Denial, spec: CommandSpec): string {
  switch (denial.reason) {
    case "command":
      return spec.name.toLowerCase();
    case "database":
      return `${denial.database ?? "*"}`;
    case "key":
      return keyToText(denial.key);
    case "channel":
      return keyToText(denial.channel);
  }
}

export const noAuth = (): MinikeyError => new MinikeyError("NO_AUTH", "Authentication required.");
