/** One hash, list, set, sorted set or stream: its items page by page, each to be changed by itself. */
import { useEffect, useRef, useState } from "preact/hooks";
import { explain } from "../../parts/api.js";
import { useDialog } from "../../parts/dialog.js";
import { Table } from "../../parts/table.js";
import { begin, type Fields, fieldsOf } from "../../parts/task.js";
import { counted, duration } from "../../parts/units.js";
import type { EditorProps } from "../key-editor.js";
import { isText, type KeyName, labelOf } from "../key-name.js";
import { deleteKeys } from "../store.js";
import { isSeen } from "../value-kinds.js";
import type { CollectionKind, ItemField, Row, Words } from "./collection-kind.js";
import { ChangedMeanwhile, changeItem, readPage, type ShownPage } from "./collection-pages.js";
import { StreamGroups } from "./stream-groups.js";
import { timeLeftQuestion } from "./time-left.js";

const CELL_LENGTH_MAX = 300;

const shown = (value: KeyName): string => {
  const label = labelOf(value);
  return label.length > CELL_LENGTH_MAX ? `${label.slice(0, CELL_LENGTH_MAX)}…` : label;
};

/** What a text field would not change. */
const isEditable = (value: KeyName): value is string => isText(value) && isSeen(value);

export function CollectionEditor({
  keyspace,
  name,
  kind,
  onListed,
  onDeleted,
}: EditorProps & { readonly kind: CollectionKind }) {
  /** Where the pages up to this one begin. */
  const [places, setPlaces] = useState<readonly string[]>(["0"]);
  const [pattern, setPattern] = useState("");
  const [page, setPage] = useState<ShownPage>();
  const [problem, setProblem] = useState<string>();
  const latest = useRef(0);

  const load = async (wanted: readonly string[], sought: string) => {
    const own = ++latest.current;
    try {
      const found = await readPage(keyspace, name, kind, wanted.at(-1) ?? "0", sought);
      if (own !== latest.current) return;
      setPlaces(wanted);
      setPage(found);
      setProblem(undefined);
    } catch (error) {
      if (own === latest.current) setProblem(explain(error));
    }
  };
  const { ask, dialog } = useDialog(() => load(places, pattern));
  useEffect(() => begin(load(["0"], "")), []);

  /** After a refusal the table shows what is there now. */
  const changeRow = async (command: Words, row: Row) => {
    try {
      await changeItem(keyspace, command, kind.check?.(name, row));
    } catch (error) {
      if (error instanceof ChangedMeanwhile) await load(places, pattern);
      throw error;
    }
  };

  const [one, many] = kind.item;
  const askToAdd = () =>
    ask({
      title: `Add a${/^[aeiou]/.test(one) ? "n" : ""} ${one}`,
      fields: (kind.formFields ?? kind.fields).map((field) => <ItemInput {...{ field }} />),
      action: "Add",
      run: async (field) => {
        const reply = await changeItem(keyspace, kind.add(name, valuesOf(kind, field)));
        if (reply === 0) throw new Error(`There is this ${one} already.`);
        if (page?.isThere !== true) onListed();
      },
    });
  const askToChange = (row: Row) =>
    ask({
      title: `Change ${titleOf(kind, row)}`,
      fields: kind.fields
        .filter(({ isName }) => isName !== true)
        .map((field) => <ItemInput {...{ field, value: row.values[field.name] }} />),
      action: "Save",
      run: (field) => changeRow(kind.change?.(name, row, valuesOf(kind, field)) ?? [], row),
    });
  const askToRemove = (row: Row) =>
    ask({
      title: `Remove ${titleOf(kind, row)}?`,
      text: kind.removal,
      action: "Remove",
      isDangerous: true,
      run: async () => {
        const command = kind.remove(name, row);
        // A list's element goes by its value, wherever it is by now.
        await (kind.fields[0].isName === true ? changeRow(command, row) : changeItem(keyspace, command));
        // A key goes with its last item.
        if (page?.size === 1) onListed();
      },
    });
  const askForTime = () => timeLeftQuestion(keyspace, name).then(ask, (error) => setProblem(explain(error)));
  const askToDelete = () =>
    ask({
      title: `Delete ${labelOf(name)}?`,
      text: `All of its ${counted(page?.size ?? 0, one, many)} go. This cannot be undone.`,
      action: "Delete",
      isDangerous: true,
      run: async () => {
        await deleteKeys(keyspace, [name]);
        onDeleted();
      },
    });

  const isThere = page?.isThere === true;
  return (
    <section class="editor" aria-labelledby="key">
      <h2 id="key">{labelOf(name)}</h2>
      <p class="quiet" role="status">
        {page === undefined ? "…" : describe(kind, page)}
      </p>
      {problem !== undefined && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {kind.hasPatterns && (isThere || pattern !== "") && (
        <form
          class="find"
          onSubmit={(event) => {
            event.preventDefault();
            const sought = fieldsOf(event.currentTarget)("pattern");
            setPattern(sought);
            begin(load(["0"], sought));
          }}
        >
          <label>
            Only {many} like
            <input name="pattern" placeholder="a*" autocomplete="off" />
          </label>
          <button type="submit">Find</button>
        </form>
      )}
      {page !== undefined && page.rows.length > 0 && (
        <Items {...{ kind, rows: page.rows, onChange: askToChange, onRemove: askToRemove }} />
      )}
      {page !== undefined && isThere && page.rows.length === 0 && <NoItems {...{ kind, page }} />}
      <div class="buttons">
        {isThere && (
          <>
            <button type="button" onClick={askToDelete}>
              Delete…
            </button>
            <button type="button" onClick={() => begin(askForTime())}>
              Time left…
            </button>
          </>
        )}
        {places.length > 1 && (
          <button type="button" onClick={() => begin(load(places.slice(0, -1), pattern))}>
            Previous page
          </button>
        )}
        {page?.next !== undefined && (
          <button type="button" onClick={() => begin(load([...places, page.next!], pattern))}>
            Next page
          </button>
        )}
        <button type="button" class="main" onClick={askToAdd}>
          Add…
        </button>
      </div>
      {isThere && kind.type === "stream" && <StreamGroups {...{ keyspace, name, readWith: page }} />}
      {dialog}
    </section>
  );
}

function NoItems({ kind, page }: { kind: CollectionKind; page: ShownPage }) {
  if (page.isTooLarge !== true) return <p class="quiet">None here.</p>;
  const [one, many] = kind.item;
  return (
    <p class="problem" role="alert">
      The {one} at this place is too large to be shown: the limit is 2 MiB. A Redis client reads it.
      {kind.hasPatterns && ` Other ${many} may be left out with it: a pattern finds them.`}
    </p>
  );
}

interface ItemsProps {
  readonly kind: CollectionKind;
  readonly rows: readonly Row[];
  readonly onChange: (row: Row) => void;
  readonly onRemove: (row: Row) => void;
}

function Items({ kind, rows, onChange, onRemove }: ItemsProps) {
  const hasPositions = rows[0].position !== undefined;
  const titles = kind.fields.map(({ label }) => label);
  return (
    <Table titles={[...(hasPositions ? ["Position"] : []), ...titles, ""]}>
      {rows.map((row) => (
        <tr key={row.id}>
          {hasPositions && <td>{row.position}</td>}
          {kind.fields.map(({ name }) => (
            <td key={name} class="item">
              {shown(row.values[name])}
            </td>
          ))}
          <td class="actions">
            {kind.change !== undefined && kind.fields.every((field) => canChange(field, row)) && (
              <button type="button" class="link" onClick={() => onChange(row)}>
                Change<span class="hidden"> {titleOf(kind, row)}</span>
              </button>
            )}{" "}
            <button type="button" class="link" onClick={() => onRemove(row)}>
              Remove<span class="hidden"> {titleOf(kind, row)}</span>
            </button>
          </td>
        </tr>
      ))}
    </Table>
  );
}

const canChange = ({ isName, name }: ItemField, { values }: Row): boolean =>
  isName === true || isEditable(values[name]);

/** `a`, or the place in a list. */
function titleOf({ fields: [first], item: [one] }: CollectionKind, { position, values }: Row): string {
  return first.isName === true ? shown(values[first.name]) : `${one} ${position}`;
}

function ItemInput({ field, value = "" }: { field: ItemField; value?: KeyName | undefined }) {
  const { name, label, isLong, choices } = field;
  const text = isText(value) ? value : "";
  return (
    <label>
      {label}
      {choices !== undefined ? (
        <select name={name}>
          {choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : isLong === true ? (
        <textarea name={name} spellcheck={false} defaultValue={text} />
      ) : (
        <input name={name} autocomplete="off" defaultValue={text} />
      )}
    </label>
  );
}

const valuesOf = ({ fields, formFields = fields }: CollectionKind, field: Fields): Record<string, string> =>
  Object.fromEntries(formFields.map(({ name }) => [name, field(name)]));

function describe(
  { title, item: [one, many] }: CollectionKind,
  { isThere, size, ttlSeconds }: ShownPage,
): string {
  if (!isThere) return `${title} without ${many}: the key is there when one has been added.`;
  const left = ttlSeconds === undefined ? "" : `, gone in ${duration(ttlSeconds)}`;
  return `${title} of ${counted(size, one, many)}${left}.`;
}
