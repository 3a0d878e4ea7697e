/** What may keep the next round from leaving: the one before it, or commands that are about to come (rounds.ts). */
export type Awaited = "round" | "company";

/** Gathers during a turn of the event loop what it does at its end. */
export interface TurnWork {
  isAwake: boolean;
  /** Whether what it has gathered may wait with the next round. Absent: never. */
  mayWaitFor?(awaited: Awaited): boolean;
  flush(): void;
}
