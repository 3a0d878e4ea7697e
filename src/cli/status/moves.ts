/** What `minikey status` says of replicas that are on their way to other nodes. */

/** As `GET /cluster` has it. */
export interface MovesView {
  readonly copies: readonly CopyView[];
  /** Absent from earlier versions. */
  readonly pace?: string;
  readonly secondsLeft: number | null;
}

export interface CopyView {
  readonly keyspace: number;
  readonly partition: number;
  readonly to: string;
  readonly state: string;
  readonly bytes: number;
  readonly copiedBytes: number;
}

const MIB = 1024 * 1024;

const mib = (bytes: number): string => `${Math.ceil(bytes / MIB).toLocaleString("en")} MiB`;

/** A line for all of them, and one for each node that holds them up. */
export function describeMoves(
  { copies, pace, secondsLeft }: MovesView,
  describeSeconds: (seconds: number) => string,
): string[] {
  const leftBytes = copies.reduce((sum, { bytes, copiedBytes }) => sum + bytes - copiedBytes, 0);
  const parts = [
    `moving: ${copies.length} ${copies.length === 1 ? "replica" : "replicas"} to make, ${mib(leftBytes)} to copy`,
    ...(secondsLeft === null ? [] : [`about ${describeSeconds(secondsLeft)} left`]),
    ...(pace === undefined ? [] : [`rebalance-pace ${pace}`]),
  ];
  const full = new Set(copies.filter(({ state }) => state === "no-room").map(({ to }) => to));
  return [
    parts.join(" · "),
    ...[...full].map((node) => `${node}: NO ROOM on its disk for another replica; moves go on when there is`),
  ];
}

/** `n4 40 % of 120 MiB` */
export function describeCopy({ to, state, bytes, copiedBytes }: CopyView): string {
  if (state !== "copying") return `${to} ${state === "no-room" ? "has no room" : "waits"}`;
  return `${to} ${bytes === 0 ? 0 : Math.floor((100 * copiedBytes) / bytes)} % of ${mib(bytes)}`;
}
