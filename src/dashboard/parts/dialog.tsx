/** Asks before something is done, and says what it will do. */
import { Component, type ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { explain } from "./api.js";
import { useLeaveGuard } from "./leave-guard.js";
import { begin, type Fields, fieldsOf } from "./task.js";

export interface Question {
  readonly title: string;
  readonly text?: ComponentChildren;
  /** Finds out and shows what the deed will touch. The button is disabled until it has called `onKnown`. */
  readonly preview?: (onKnown: () => void) => ComponentChildren;
  /** What the button says: the deed. */
  readonly action: string;
  /** Has to be typed first, for what cannot be undone. */
  readonly typed?: string;
  readonly isDangerous?: boolean;
  /** Fields, if there is anything to say beside yes. */
  readonly fields?: ComponentChildren;
  /** Closes the dialog when it is done; an error stays in it. `isOver`: somebody has closed it before. */
  readonly run: (field: Fields, isOver: () => boolean) => Promise<void>;
}

/** After what was asked for is done. The dialog stays until then, so that nobody acts on what the page has shown before. */
type OnDone = () => Promise<void>;

interface DialogProps {
  readonly question: Question;
  readonly onDone: OnDone | undefined;
  readonly onClose: () => void;
}

/** Drawn once for a question: drawing an input again would put its first `value` back in the place of what was typed. */
class TypedFields extends Component<{ readonly children: ComponentChildren }> {
  override shouldComponentUpdate({ children }: { readonly children: ComponentChildren }): boolean {
    return children !== this.props.children;
  }

  override render(): ComponentChildren {
    return this.props.children;
  }
}

function Dialog({ question, onDone, onClose }: DialogProps) {
  const { title, text, preview, action, typed, isDangerous = false, fields, run } = question;
  const dialog = useRef<HTMLDialogElement>(null);
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState<string>();
  const [word, setWord] = useState("");
  const [isKnown, setKnown] = useState(preview === undefined);
  const isOpen = useRef(true);
  const isEdited = useRef(false);
  useLeaveGuard(() => fields !== undefined && isEdited.current);
  useEffect(() => {
    dialog.current?.showModal();
    return () => {
      isOpen.current = false;
    };
  }, []);
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    setBusy(true);
    try {
      await run(fieldsOf(form), () => !isOpen.current);
      await onDone?.();
      if (isOpen.current) onClose();
    } catch (error) {
      setProblem(explain(error));
      setBusy(false);
    }
  };
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={onClose}>
      <form
        onSubmit={(event) => begin(onSubmit(event))}
        onInput={() => {
          isEdited.current = true;
        }}
      >
        <h2 id="dialog-title">{title}</h2>
        {text !== undefined && <div class="text">{text}</div>}
        {preview !== undefined && <div class="text">{preview(() => setKnown(true))}</div>}
        <TypedFields>{fields}</TypedFields>
        {typed !== undefined && (
          <label>
            Type <b>{typed}</b> to go on
            <input value={word} onInput={(event) => setWord(event.currentTarget.value)} autocomplete="off" />
          </label>
        )}
        {problem !== undefined && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button
            type="submit"
            class={isDangerous ? "danger" : "main"}
            disabled={isBusy || !isKnown || (typed !== undefined && word !== typed)}
          >
            {isBusy ? "…" : action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** `ask` opens a dialog, which `dialog` shows. */
export function useDialog(onDone?: OnDone): {
  readonly ask: (question: Question) => void;
  readonly dialog: ComponentChildren;
} {
  const [question, setQuestion] = useState<Question>();
  const dialog = question && (
    <Dialog question={question} onDone={onDone} onClose={() => setQuestion(undefined)} />
  );
  return { ask: setQuestion, dialog };
}
