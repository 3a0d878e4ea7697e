/** What gathers during a turn of the event loop, and may ask for writes at its end. */
export interface TurnWork {
  isAwake: boolean;
  /** What it has gathered loses nothing when it goes with the next round of writes (rounds.ts). */
  readonly mayWait?: boolean;
  flush(): void;
}
