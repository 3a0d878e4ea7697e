/** The keyspaces: what there is, made, changed and dropped. */
import { useCallback } from "preact/hooks";
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { explain, runCommand, sendJson } from "../parts/api.js";
import { type Question, useDialog } from "../parts/dialog.js";
import { type Polled, usePolled } from "../parts/poll.js";
import { linkTo } from "../parts/route.js";
import { Table } from "../parts/table.js";
import { count } from "../parts/units.js";

type Keyspace = ClusterAnswer["keyspaces"][number];

const SIZES_MS = 5_000;

export function KeyspacesPage({ cluster: { value: cluster, again } }: { cluster: Polled<ClusterAnswer> }) {
  const keyspaces = cluster?.keyspaces ?? [];
  const { ask, dialog } = useDialog(again);
  return (
    <section aria-labelledby="keyspaces">
      <header class="bar">
        <h1 id="keyspaces">Keyspaces</h1>
        <button type="button" onClick={() => ask(CREATE)}>
          New…
        </button>
      </header>
      <Table titles={["Name", "SELECT", "Kind", "Storage", "Copies", "Partitions", "Keys", ""]}>
        {keyspaces.map((keyspace) => (
          <tr key={keyspace.id}>
            <th scope="row">
              <a href={linkTo("keys", { keyspace: keyspace.name })}>{keyspace.name}</a>
            </th>
            <td>{keyspace.number}</td>
            <td>{keyspace.consistency}</td>
            <td>{keyspace.storage}</td>
            <td>{keyspace.replicas}</td>
            <td>
              {keyspace.partitions}
              {keyspace.splittingInto !== undefined && `, becoming ${keyspace.splittingInto}`}
            </td>
            <td>
              <KeyCount keyspace={keyspace.name} />
            </td>
            <td class="buttons">
              <button type="button" onClick={() => ask(alter(keyspace))}>
                Copies…
              </button>
              <button type="button" onClick={() => ask(split(keyspace))}>
                Split…
              </button>
              <button type="button" onClick={() => ask(drop(keyspace))}>
                Drop…
              </button>
            </td>
          </tr>
        ))}
      </Table>
      {dialog}
    </section>
  );
}

/** Each keyspace is asked by itself: one that does not answer holds up no other. */
function KeyCount({ keyspace }: { keyspace: string }) {
  const askSize = useCallback(async () => Number(await runCommand(["DBSIZE"], keyspace)), [keyspace]);
  const { value: size, error } = usePolled(askSize, SIZES_MS);
  if (error !== undefined)
    return (
      <span class="problem" title={explain(error)}>
        unknown
      </span>
    );
  return <>{size === undefined ? "…" : count(size)}</>;
}

const CREATE: Question = {
  title: "New keyspace",
  fields: (
    <>
      <label>
        Name
        <input name="name" required autocomplete="off" />
      </label>
      <label>
        Kind
        <select name="consistency">
          <option value="strong">strong: every read sees the latest write</option>
          <option value="eventual">eventual: any node answers, also alone</option>
        </select>
      </label>
      <label>
        Storage
        <select name="storage">
          <option value="disk">disk: data may exceed memory</option>
          <option value="memory">memory: faster, and as durable</option>
        </select>
      </label>
    </>
  ),
  action: "Make it",
  run: async (field) => {
    const [name, consistency, storage] = ["name", "consistency", "storage"].map(field);
    await sendJson("POST", "keyspaces", { name, consistency, storage });
  },
};

const numberField = (label: string, value: number) => (
  <label>
    {label}
    <input name="number" type="number" min="1" required value={value} />
  </label>
);

const alter = ({ name, replicas }: Keyspace): Question => ({
  title: `How many copies of ${name}?`,
  text: "They are made, or go, while everything goes on.",
  fields: numberField("Copies of every key", replicas),
  action: "Change it",
  run: async (field) => {
    await runCommand(["KEYSPACE", "ALTER", name, "REPLICAS", field("number")]);
  },
});

const split = ({ name, partitions }: Keyspace): Question => ({
  title: `Split ${name}?`,
  text: "More partitions let more nodes share the work. The data is copied into them while everything goes on, which takes twice the room meanwhile. There is no way back to fewer.",
  fields: numberField("Partitions", 2 * partitions),
  action: "Split it",
  run: async (field) => {
    await runCommand(["KEYSPACE", "SPLIT", name, "PARTITIONS", field("number")]);
  },
});

const drop = ({ name }: Keyspace): Question => ({
  title: `Drop ${name}?`,
  text: <p>All its keys go, on every node. This cannot be undone.</p>,
  action: "Drop it",
  typed: name,
  isDangerous: true,
  run: async () => {
    await sendJson("DELETE", `keyspaces/${encodeURIComponent(name)}`);
  },
});
