/**
 * The place of a transaction among those of its connection: none is committed before one that was sent earlier. Two that
 * are committed as one, at the same moment, keep that order as well.
 */

/** What is committed as one: the same object for all that is in it. */
export type Company = object;

export class TransactionPlace {
  /** It counts as a script in the order of its connection. */
  readonly isAmongScripts: boolean;
  /** Its connection is, as `CommandMix` has it. */
  readonly isMixed: boolean;
  /** The same for those of a connection that have followed each other into a company. */
  sender: object = this;
  #previous: TransactionPlace | undefined;
  #company: Company | undefined;
  #isOver = false;
  #waiting: (() => void)[] | undefined;

  /** `previous`: of the transaction that the connection has sent before this one. */
  constructor(previous: TransactionPlace | undefined, isAmongScripts = false, isMixed = false) {
    this.isAmongScripts = isAmongScripts;
    this.isMixed = isMixed;
    this.#previous = previous;
    this.#passOver();
  }

  /** The last one before it that is not over. */
  get previous(): TransactionPlace | undefined {
    this.#passOver();
    return this.#previous;
  }

  /** Whether it may be tried now, in that company or, without one, by itself. */
  mayBeTried(company?: Company): boolean {
    this.#passOver();
    const previous = this.#previous;
    return previous === undefined || (company !== undefined && previous.#company === company);
  }

  /** Resolves once `mayBeTried` may have changed. */
  async change(): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.#previous === undefined) resolve();
      else (this.#previous.#waiting ??= []).push(resolve);
    });
  }

  /** It is tried in this company; undefined: that try has failed. */
  keepCompany(company: Company | undefined): void {
    this.#company = company;
    this.sender = this.previous?.sender ?? this;
    this.#tell();
  }

  /** It is committed, or never will be. */
  end(): void {
    this.#isOver = true;
    this.#passOver();
    this.#tell();
  }

  /** One may be over before those that it came after: it was refused, or had nothing to write. */
  #passOver(): void {
    let previous = this.#previous;
    while (previous !== undefined && previous.#isOver) previous = previous.#previous;
    this.#previous = previous;
  }

  #tell(): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    this.#waiting = undefined;
    for (const run of waiting) run();
  }
}
