/** Flags that several benchmarks have. A wrong value is refused before anything is measured. */

/** The parts that `--only NAME,…` names; all without it. */
export function readParts<Part extends string>(only: string | undefined, all: readonly Part[]): Set<Part> {
  const parts = only?.split(",").map((word) => {
    const part = all.find((name) => name === word);
    if (part === undefined) throw new Error(`--only knows ${all.join(", ")}, not ${JSON.stringify(word)}`);
    return part;
  });
  return new Set(parts ?? all);
}

export function readPositive(flag: string, text: string): number {
  const value = Number(text);
  if (Number.isFinite(value) && value > 0) return value;
  throw new Error(`--${flag} takes a number above 0, not ${JSON.stringify(text)}`);
}
