/** One key: its value to be changed, what a change does, and what somebody else has saved meanwhile. */
import { useEffect, useRef, useState } from "preact/hooks";
import { explain, RequestError } from "../parts/api.js";
import { useDialog } from "../parts/dialog.js";
import { begin } from "../parts/task.js";
import { bytes, duration } from "../parts/units.js";
import { Changes } from "./changes.js";
import { Conflict } from "./conflict.js";
import { type Draft, draftOf, fromFile, isChanged, rebase, showAs, ttlOf } from "./draft.js";
import { idOf, type KeyName, labelOf } from "./key-name.js";
import { isLong, LongValue } from "./long-value.js";
import {
  deleteKeys,
  isSameValue,
  type NewValue,
  OtherType,
  readKey,
  type Stored,
  writeKey,
} from "./store.js";
import { VALUE_KINDS } from "./value-kinds.js";

const CONFLICTS: ReadonlySet<number> = new Set([409, 412]);

export interface EditorProps {
  readonly keyspace: string;
  readonly isEventual: boolean;
  readonly name: KeyName;
  /** The key has come or gone. */
  readonly onListed: () => void;
  readonly onDeleted: () => void;
}

/** Drafts that were left for another key, by keyspace and key: they are there when their key is opened again. */
const unsaved = new Map<string, Draft>();

/** Of any key, shown or not. */
export const hasUnsavedDrafts = (): boolean => [...unsaved.values()].some(isChanged);

/** A draft without a change is not taken up again: the key may have another value by now. */
function changedDraft(id: string): Draft | undefined {
  const draft = unsaved.get(id);
  return draft !== undefined && isChanged(draft) ? draft : undefined;
}

interface KeyEditorProps extends EditorProps {
  /** The key has become what this editor cannot show. */
  readonly onOtherType: (type: string) => void;
}

export function KeyEditor({ keyspace, isEventual, name, onListed, onDeleted, onOtherType }: KeyEditorProps) {
  const id = `${keyspace} ${idOf(name)}`;
  const [draft, setDraft] = useState<Draft | undefined>(() => changedDraft(id));
  const [problem, setProblem] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const [isReviewed, setReviewed] = useState(false);
  const [isLongShown, setLongShown] = useState(false);
  /** Of what a file held, which a text area may not take. */
  const [fileBytes, setFileBytes] = useState(() => changedDraft(id)?.text.length ?? 0);
  const [said, setSaid] = useState("");
  const [theirs, setTheirs] = useState<Draft | OtherType>();
  /** What was sent to be saved and not confirmed: it may be there, under a version that this page does not know. */
  const unconfirmed = useRef<NewValue | undefined>(undefined);
  const { ask, dialog } = useDialog();

  const load = async () => {
    unsaved.delete(id);
    unconfirmed.current = undefined;
    setProblem(undefined);
    setTheirs(undefined);
    setReviewed(false);
    try {
      setDraft(draftOf(await readKey(keyspace, name)));
    } catch (error) {
      if (error instanceof OtherType) onOtherType(error.type);
      else setProblem(explain(error));
    }
  };
  useEffect(() => {
    if (draft === undefined) begin(load());
  }, [id]);

  if (draft === undefined) return <p class={problem === undefined ? "quiet" : "problem"}>{problem ?? "…"}</p>;
  const { stored, kind, before, text, ttl } = draft;
  const change = (next: Draft) => {
    unsaved.set(id, next);
    setDraft(next);
    setReviewed(false);
    setSaid("");
  };
  const mistake = kind.problem(text);
  const sizeBytes = Math.max(stored?.bytes.length ?? 0, fileBytes);

  /** False when somebody else has saved the key meanwhile, which is shown. */
  const write = async (): Promise<boolean> => {
    const value = { type: kind.storedAs, bytes: kind.toBytes(text), ttlSeconds: ttlOf(draft) };
    // An eventual keyspace promises no condition: it is looked at right before.
    const sent = unconfirmed.current;
    const now = isEventual || sent !== undefined ? await readKey(keyspace, name) : stored;
    const isOwn = now !== undefined && sent !== undefined && isSameValue(now, sent);
    if (now?.version !== stored?.version && !isOwn) {
      setTheirs(draftOf(now));
      return false;
    }
    unconfirmed.current = value;
    const written = await writeKey(keyspace, name, value, isEventual ? undefined : (now?.version ?? 0));
    const version = isEventual ? ((await readKey(keyspace, name))?.version ?? 0) : written;
    unconfirmed.current = undefined;
    // What was typed meanwhile stays, and is still unsaved.
    const afterSave = (latest: Draft): Draft => ({
      ...latest,
      stored: { ...value, version },
      before: text,
      readMs: performance.now(),
      ttl: latest.ttl === ttl ? undefined : latest.ttl,
    });
    const rest = afterSave(unsaved.get(id) ?? draft);
    if (isChanged(rest)) unsaved.set(id, rest);
    else unsaved.delete(id);
    setDraft((latest) => latest && afterSave(latest));
    return true;
  };
  const save = async () => {
    setBusy(true);
    setProblem(undefined);
    try {
      if (await write()) {
        setReviewed(false);
        setSaid("Saved.");
        if (stored === undefined) onListed();
      }
    } catch (error) {
      try {
        if (!(error instanceof RequestError && CONFLICTS.has(error.status))) throw error;
        setTheirs(draftOf(await readKey(keyspace, name)));
      } catch (reason) {
        if (reason instanceof OtherType) setTheirs(reason);
        else setProblem(explain(reason));
      }
    }
    setBusy(false);
  };
  const askToDelete = () =>
    ask({
      title: `Delete ${labelOf(name)}?`,
      text: "This cannot be undone.",
      action: "Delete",
      isDangerous: true,
      run: async () => {
        await deleteKeys(keyspace, [name]);
        unsaved.delete(id);
        onDeleted();
      },
    });

  return (
    <section class="editor" aria-labelledby="key">
      <h2 id="key">{labelOf(name)}</h2>
      <p class="quiet">{stored === undefined ? "A new key." : describe(stored)}</p>
      <label>
        Shown as
        <select
          value={kind.name}
          onChange={(event) => {
            const wanted = VALUE_KINDS.find((one) => one.name === event.currentTarget.value) ?? kind;
            const next = showAs(draft, wanted);
            setProblem(
              next === undefined
                ? `This cannot be shown as ${wanted.name} without a change to it.`
                : undefined,
            );
            if (next === undefined) event.currentTarget.value = kind.name;
            else change(next);
          }}
        >
          {VALUE_KINDS.map((one) => (
            <option key={one.name}>{one.name}</option>
          ))}
        </select>
      </label>
      {isLong(sizeBytes, isLongShown) ? (
        <LongValue
          {...{ sizeBytes, stored, onShow: () => setLongShown(true) }}
          onFile={(content) => {
            setFileBytes(content.length);
            change(fromFile(draft, content));
          }}
        />
      ) : (
        <label>
          Value
          <textarea
            value={text}
            spellcheck={false}
            aria-invalid={mistake !== undefined}
            aria-describedby="mistake"
            onInput={(event) => change({ ...draft, text: event.currentTarget.value })}
          />
        </label>
      )}
      <p id="mistake" class="problem" role="status">
        {mistake}
      </p>
      <label>
        Seconds left (empty: it stays)
        <input
          inputMode="decimal"
          value={ttl ?? (stored?.ttlSeconds === undefined ? "" : Math.ceil(stored.ttlSeconds))}
          onInput={(event) => change({ ...draft, ttl: event.currentTarget.value })}
        />
      </label>
      {isReviewed && stored !== undefined && kind.storedAs !== stored.type && (
        <p class="problem">
          {kind.storedAs === "string" ? "The document becomes a string." : "The string becomes a document."}
        </p>
      )}
      {isReviewed && <Changes before={before} after={text} />}
      {theirs !== undefined && (
        <Conflict
          {...{ theirs, text, onTake: () => begin(load()) }}
          onKeep={(base) => {
            change(rebase(draft, base));
            setTheirs(undefined);
          }}
        />
      )}
      {problem !== undefined && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      <div class="buttons">
        <span role="status">{said}</span>
        {stored !== undefined && (
          <button type="button" onClick={askToDelete}>
            Delete…
          </button>
        )}
        <button type="button" disabled={!isChanged(draft)} onClick={() => begin(load())}>
          Undo
        </button>
        <button
          type="button"
          class="main"
          disabled={
            isBusy ||
            mistake !== undefined ||
            theirs !== undefined ||
            !(isChanged(draft) || stored === undefined)
          }
          onClick={() => (isReviewed || stored === undefined ? begin(save()) : setReviewed(true))}
        >
          {isReviewed || stored === undefined ? "Save" : "Review changes"}
        </button>
      </div>
      {dialog}
    </section>
  );
}

function describe({ type, bytes: value, version, ttlSeconds }: Stored): string {
  const left = ttlSeconds === undefined ? "" : `, gone in ${duration(ttlSeconds)}`;
  return `${type === "json" ? "A document" : "A string"} of ${bytes(value.length)}, version ${version}${left}.`;
}
