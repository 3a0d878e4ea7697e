/** How far an upgrade is, and whether nodes can go back to the version before. */

/** As `GET /cluster` has it; earlier versions leave it out. */
export interface Formats {
  readonly inUse: number;
  readonly known: number;
  readonly held: boolean;
  readonly older: readonly string[];
}

/** Of several nodes, what the latest version says; and of these, who knows of a node that writes less, or is older. */
export function mergeFormats(all: readonly (Formats | undefined)[]): Formats | undefined {
  return all.reduce((best, one) => {
    if (one === undefined || best === undefined) return best ?? one;
    if (one.known !== best.known) return one.known > best.known ? one : best;
    if (one.inUse !== best.inUse) return one.inUse < best.inUse ? one : best;
    return one.older.length > best.older.length ? one : best;
  }, undefined);
}

/** Undefined when nothing is under way: nodes run this version, and cannot go back. */
export function describeUpgrade({ inUse, known, held, older }: Formats): string | undefined {
  if (older.length > 0 && inUse >= known) {
    return `upgrade: ${older.join(", ")} still to come, and must not be started with the old version; no node can go back`;
  }
  if (older.length > 0) {
    const until = held
      ? "`minikey upgrade finish`"
      : "the last one is upgraded (`minikey upgrade hold`: for longer)";
    return `upgrade: ${older.join(", ")} still to come; all nodes can go back until ${until}`;
  }
  if (!held) return inUse < known ? "upgrade: it ends when all nodes are up" : undefined;
  return inUse < known
    ? "upgrade: all nodes run the new version, and can go back until `minikey upgrade finish`"
    : "upgrade held: nodes can go back from later versions to this one until `minikey upgrade finish`";
}
