/** The commands that this node took longest to answer. */
import { type KeyName, labelOf } from "../keys/key-name.js";
import { explain, runCommand } from "../parts/api.js";
import { useDialog } from "../parts/dialog.js";
import { usePolled } from "../parts/poll.js";
import { Table } from "../parts/table.js";
import { duration } from "../parts/units.js";

const SHOWN = 128;
const EVERY_MS = 5_000;

/** As `SLOWLOG GET` has it. */
type Entry = readonly [
  id: number,
  atSeconds: number,
  tookUs: number,
  words: readonly KeyName[],
  address: string,
  name: string,
];

async function askSlow(): Promise<readonly Entry[]> {
  return (await runCommand(["SLOWLOG", "GET", SHOWN])) as unknown as readonly Entry[];
}

export function SlowPage({ nodeId }: { nodeId: string | undefined }) {
  const { value: entries, error, again } = usePolled(askSlow, EVERY_MS);
  const { ask, dialog } = useDialog(again);
  const askToForget = () =>
    ask({
      title: "Forget them?",
      text: "Slow commands are noted anew from now on.",
      action: "Forget",
      run: async () => {
        await runCommand(["SLOWLOG", "RESET"]);
      },
    });
  return (
    <section aria-labelledby="slow">
      <header class="bar">
        <h1 id="slow">Slow commands</h1>
        <button type="button" disabled={entries === undefined || entries.length === 0} onClick={askToForget}>
          Forget…
        </button>
      </header>
      {error !== undefined && <p class="problem">{explain(error)}</p>}
      <p class="quiet">
        Of Redis clients and the library. Requests over HTTP, as of this page, are not logged.
      </p>
      {entries?.length === 0 && <p>{nodeId ?? "This node"} has logged no slow command.</p>}
      {entries !== undefined && entries.length > 0 && (
        <Table titles={["Took", "Command", "When", "Client"]}>
          {entries.map(([id, atSeconds, tookUs, words, address, name]) => (
            <tr key={id}>
              <td>{(tookUs / 1000).toFixed(1)} ms</td>
              <td>
                <code>{words.map(labelOf).join(" ")}</code>
              </td>
              <td>{duration(Date.now() / 1000 - atSeconds)} ago</td>
              <td>{name || address}</td>
            </tr>
          ))}
        </Table>
      )}
      {dialog}
    </section>
  );
}
