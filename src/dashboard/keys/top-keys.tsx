/** The keys and folders that are asked for most, and that take most room, as samples tell. */
import { useCallback } from "preact/hooks";
import { explain, runCommand } from "../parts/api.js";
import { usePolled } from "../parts/poll.js";
import { Table } from "../parts/table.js";
import { bytes, counted, short } from "../parts/units.js";
import { idOf, type KeyName, labelOf } from "./key-name.js";

const HOT_MS = 5_000;
/** It takes the node some work. */
const BIG_MS = 60_000;

/** As `HOTKEYS` and `BIGKEYS` have it: what comes behind a name is requests a second, or bytes and keys. */
interface Top {
  readonly keys: readonly Row[];
  readonly folders: readonly Row[];
}
type Row = readonly [name: KeyName, amount: number, keys?: number];

export interface TopKeysProps {
  readonly keyspace: string;
  readonly onChoose: (key: KeyName) => void;
}

export function TopKeys({ keyspace, onChoose }: TopKeysProps) {
  const hot = usePolled(useCommand("HOTKEYS", keyspace), HOT_MS);
  const big = usePolled(useCommand("BIGKEYS", keyspace), BIG_MS);
  return (
    <>
      <h2>Asked for most</h2>
      <p class="quiet">By the clients of this node, in the last minutes.</p>
      <Listed
        {...{ ...hot, onChoose, show: short }}
        title="Requests a second"
        nothing="Nothing has been asked for lately."
      />
      <h2>Taking most room</h2>
      <p class="quiet">From a sample: a single large key among many may be missing.</p>
      <Listed {...{ ...big, onChoose, show: bytes }} title="Size" nothing="There are no keys." />
    </>
  );
}

const useCommand = (name: string, keyspace: string) =>
  useCallback(async () => (await runCommand([name], keyspace)) as unknown as Top, [name, keyspace]);

interface ListedProps {
  readonly value: Top | undefined;
  readonly error: unknown;
  readonly onChoose: TopKeysProps["onChoose"];
  readonly show: (amount: number) => string;
  readonly title: string;
  readonly nothing: string;
}

function Listed({ value, error, onChoose, show, title, nothing }: ListedProps) {
  if (error !== undefined) return <p class="problem">{explain(error)}</p>;
  if (value === undefined) return <p class="quiet">…</p>;
  if (value.keys.length === 0) return <p>{nothing}</p>;
  return (
    <Table titles={["Key, or folder", title]}>
      {value.folders.map(([folder, amount, keys]) => (
        <tr key={`folder ${idOf(folder)}`}>
          <td>{labelOf(folder)}*</td>
          <td>
            {show(amount)}
            {keys !== undefined && `, ${counted(keys, "key")}`}
          </td>
        </tr>
      ))}
      {value.keys.map(([key, amount]) => (
        <tr key={`key ${idOf(key)}`}>
          <td>
            <button type="button" class="link" onClick={() => onChoose(key)}>
              {labelOf(key)}
            </button>
          </td>
          <td>{show(amount)}</td>
        </tr>
      ))}
    </Table>
  );
}
