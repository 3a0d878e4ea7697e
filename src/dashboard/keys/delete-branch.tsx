/** Deletes all keys with a prefix, having counted them first. */
import { useEffect, useState } from "preact/hooks";
import { explain } from "../parts/api.js";
import type { Question } from "../parts/dialog.js";
import { count, counted } from "../parts/units.js";
import { labelOf } from "./key-name.js";
import { deleteKeys, listKeys } from "./store.js";

const AT_ONCE = 1_000;

export function askToDelete(keyspace: string, prefix: string, onDone: () => void): Question {
  return {
    title: `Delete all keys in ${labelOf(prefix)}?`,
    preview: (onCounted) => <Count {...{ keyspace, prefix, onCounted }} />,
    action: "Delete them",
    typed: labelOf(prefix),
    isDangerous: true,
    run: async (_field, isOver) => {
      // From the start each time: what was there is gone.
      while (!isOver()) {
        const { keys } = await listKeys(keyspace, prefix, { limit: AT_ONCE });
        if (keys.length === 0) break;
        await deleteKeys(keyspace, keys);
      }
      onDone();
    },
  };
}

/** Counts as long as it is shown. */
function Count({ keyspace, prefix, onCounted }: { keyspace: string; prefix: string; onCounted: () => void }) {
  const [found, setFound] = useState(0);
  const [isWhole, setWhole] = useState(false);
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let isOver = false;
    const countAll = async () => {
      let cursor: string | null = null;
      do {
        const page = await listKeys(keyspace, prefix, { limit: AT_ONCE, cursor });
        if (isOver) return;
        cursor = page.cursor;
        setFound((before) => before + page.keys.length);
      } while (cursor !== null);
      setWhole(true);
      onCounted();
    };
    countAll().catch((error: unknown) => setProblem(explain(error)));
    return () => {
      isOver = true;
    };
  }, [keyspace, prefix]);
  if (problem !== undefined) {
    return (
      <p class="problem" role="alert">
        They cannot be counted, so they are not deleted: {problem} Cancel, and try again.
      </p>
    );
  }
  return (
    <p role="status">
      {isWhole
        ? `There ${found === 1 ? "is" : "are"} ${counted(found, "key")}.`
        : `Counting: ${count(found)} so far …`}{" "}
      This cannot be undone.
    </p>
  );
}
