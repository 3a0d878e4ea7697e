/**
 * What a life of a group is like, besides its chances: some mistakes only show when several rare things meet, and in
 * some lives these are not rare.
 */
export interface Mood {
  /** Copies of messages arrive long after, paths grow slow, a leader that was deposed is elected again. */
  readonly isLate: boolean;
  /** Voters come and go while leaders do, and more than one leader thinks that it may change them. */
  readonly isRestless: boolean;
  /** Either: more happens, in more steps. */
  readonly isBusy: boolean;
  /** Clocks run as differently as a lease allows, and leaders that nobody hears are soon replaced. */
  readonly isDrifting: boolean;
  /** Appends may arrive without their last entries, as Raft allows any leader to send them. One life in 32. */
  readonly isShortening: boolean;
}

/** A quarter of all lives each: neither, late, restless, both. With leases, two fifths of each are drifting, too. */
export function moodOf(seed: number, isLease = false): Mood {
  const isLate = seed % 2 === 1;
  const isRestless = seed % 4 >= 2;
  return {
    isLate,
    isRestless,
    isBusy: isLate || isRestless,
    isDrifting: isLease && seed % 5 < 2,
    isShortening: seed % 32 === 31,
  };
}

/** How often things happen, beside each other. */
export interface Pace {
  readonly deliver: number;
  readonly write: number;
  readonly mend: number;
  /** One of these: how long a message takes, in ticks, is what leases and time-outs rest on. */
  readonly tick: readonly number[];
}

export function paceOf({ isBusy, isDrifting }: Mood, isLease: boolean): Pace {
  // What is left to a lease that is too long is a few ticks: an election must fit in.
  if (isDrifting) return { deliver: 600, write: 300, mend: 0.3, tick: [50] };
  if (isBusy) {
    return { deliver: 250, write: 120, mend: isLease ? 2 : 5, tick: isLease ? [20, 50, 100] : [40, 80, 120] };
  }
  return { deliver: 90, write: 40, mend: 2, tick: isLease ? [2, 8, 20, 50] : [20, 40, 80] };
}
