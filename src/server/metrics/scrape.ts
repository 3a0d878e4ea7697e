/** What one request for `/metrics` shows: everything as of one moment, put together once for all metrics. */
import { Durations } from "../../core/durations.js";
import type { KeyspaceId } from "../../core/ids.js";
import type { ClusterStatus, Database, NodeMeasures } from "../../node/protocol/database.js";
import type { Family } from "./family.js";
import type { Measures } from "./measures.js";
import type { CommandMeasure } from "./request-meter.js";
import type { StorageSizes } from "./storage-measures.js";

export interface RequestSums {
  /** Empty for `other`. */
  readonly keyspace: string;
  readonly family: Family;
  readonly durations: Durations;
  clientErrors: number;
  serverErrors: number;
  refused: number;
}

export interface Scrape {
  readonly database: Database;
  readonly status: ClusterStatus;
  readonly node: NodeMeasures;
  readonly measures: Measures;
  readonly sizes: StorageSizes | undefined;
  readonly requests: readonly RequestSums[];
  /** Undefined for a keyspace that clients do not know of. */
  nameOf(keyspace: KeyspaceId): string | undefined;
}

export async function scrape(database: Database, measures: Measures): Promise<Scrape> {
  const sizes = await measures.storage?.sizes();
  const status = database.status();
  const names = namesIn(status);
  const nameOf = (keyspace: KeyspaceId) => names.get(keyspace);
  const requests = sumRequests(measures.requests.all(), nameOf);
  return { database, status, node: database.measures(), measures, sizes, requests, nameOf };
}

/** Also by former ids. A keyspace that a split or a restore fills is not in the status until it takes over. */
function namesIn({ keyspaces }: ClusterStatus): ReadonlyMap<KeyspaceId, string> {
  return new Map(
    keyspaces.flatMap(({ id, formerIds = [], name }) =>
      [id, ...formerIds].map((one) => [one, name] as const),
    ),
  );
}

type NameOf = Scrape["nameOf"];

/** A keyspace that was split has had several ids, and one name. */
function sumRequests(all: Iterable<CommandMeasure>, nameOf: NameOf): RequestSums[] {
  const sums = new Map<string, RequestSums>();
  for (const { family, keyspace, durations, clientErrors, serverErrors, refused } of all) {
    const name = family === "other" ? "" : nameOf(keyspace);
    if (name === undefined) continue;
    const key = `${family} ${name}`;
    let sum = sums.get(key);
    if (sum === undefined) {
      const none = { clientErrors: 0, serverErrors: 0, refused: 0 };
      sum = { keyspace: name, family, durations: new Durations(), ...none };
      sums.set(key, sum);
    }
    sum.durations.addAll(durations);
    sum.clientErrors += clientErrors;
    sum.serverErrors += serverErrors;
    sum.refused += refused;
  }
  return [...sums.values()];
}
