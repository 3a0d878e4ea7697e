/** What somebody else has made of a key while it was being changed, and the ways on from there. */
import { Changes } from "./changes.js";
import type { Draft } from "./draft.js";
import { OtherType } from "./store.js";

export interface ConflictProps {
  readonly theirs: Draft | OtherType;
  /** What was to be saved. */
  readonly text: string;
  readonly onTake: () => void;
  readonly onKeep: (theirs: Draft) => void;
}

export function Conflict({ theirs, text, onTake, onKeep }: ConflictProps) {
  const take = (
    <button type="button" onClick={onTake}>
      Take theirs
    </button>
  );
  // No difference could show what a text would overwrite here.
  if (theirs instanceof OtherType) {
    return (
      <div class="conflict" role="alert">
        <p>
          <b>Not saved: somebody else has made this key a {theirs.type} meanwhile.</b>
        </p>
        <div class="buttons">{take}</div>
      </div>
    );
  }
  return (
    <div class="conflict" role="alert">
      <p>
        <b>
          Not saved: somebody else has {theirs.stored === undefined ? "deleted" : "saved"} this key meanwhile.
        </b>{" "}
        Your text against what is there now:
      </p>
      <Changes before={theirs.before} after={text} />
      <div class="buttons">
        {take}
        <button type="button" onClick={() => onKeep(theirs)}>
          Keep mine, to save over it
        </button>
      </div>
    </div>
  );
}
