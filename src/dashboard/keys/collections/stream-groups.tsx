/** The consumer groups of a stream, and the oldest entries that one of them has yet to acknowledge. */
import { useEffect, useState } from "preact/hooks";
import { explain, tryCommand } from "../../parts/api.js";
import { Table } from "../../parts/table.js";
import { begin } from "../../parts/task.js";
import { duration } from "../../parts/units.js";
import { idOf, type KeyName, labelOf } from "../key-name.js";

const PENDING_SHOWN = 100;

/** As `XINFO GROUPS` has it. */
interface Group {
  readonly name: KeyName;
  readonly consumers: number;
  readonly pending: number;
  readonly "last-delivered-id": string;
  readonly lag: number;
}

/** As `XPENDING` has it. */
type Pending = readonly [id: string, consumer: KeyName, idleMs: number, deliveries: number];

interface Props {
  readonly keyspace: string;
  readonly name: KeyName;
  /** The groups are read again when this changes. */
  readonly readWith: unknown;
}

export function StreamGroups({ keyspace, name, readWith }: Props) {
  const [groups, setGroups] = useState<readonly Group[]>([]);
  const [chosen, setChosen] = useState<{ readonly group: KeyName; readonly pending: readonly Pending[] }>();
  const [problem, setProblem] = useState<string>();
  const read = (words: readonly (KeyName | number)[], onReply: (reply: unknown) => void) => {
    setProblem(undefined);
    begin(tryCommand(words, keyspace).then(onReply, (error: unknown) => setProblem(explain(error))));
  };
  useEffect(() => read(["XINFO", "GROUPS", name], (reply) => setGroups(reply as Group[])), [readWith]);
  const choose = (group: KeyName) =>
    read(["XPENDING", name, group, "-", "+", PENDING_SHOWN], (reply) =>
      setChosen({ group, pending: reply as Pending[] }),
    );

  return (
    <>
      {problem !== undefined && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {groups.length > 0 && <Groups {...{ groups, choose }} />}
      {chosen !== undefined && <PendingEntries {...chosen} />}
    </>
  );
}

function Groups({ groups, choose }: { groups: readonly Group[]; choose: (group: KeyName) => void }) {
  return (
    <>
      <h3>Consumer groups</h3>
      <Table titles={["Group", "Consumers", "Last delivered", "Lag", "Pending"]}>
        {groups.map(({ name, consumers, pending, "last-delivered-id": lastId, lag }) => (
          <tr key={idOf(name)}>
            <td class="item">{labelOf(name)}</td>
            <td>{consumers}</td>
            <td>{lastId}</td>
            <td>{lag}</td>
            <td>
              <button type="button" class="link" disabled={pending === 0} onClick={() => choose(name)}>
                {pending}
                <span class="hidden"> pending in {labelOf(name)}</span>
              </button>
            </td>
          </tr>
        ))}
      </Table>
    </>
  );
}

function PendingEntries({ group, pending }: { group: KeyName; pending: readonly Pending[] }) {
  return (
    <>
      <h3>
        Pending in {labelOf(group)}
        {pending.length === PENDING_SHOWN && `: the oldest ${PENDING_SHOWN}`}
      </h3>
      <Table titles={["ID", "Consumer", "Idle", "Deliveries"]}>
        {pending.map(([id, consumer, idleMs, deliveries]) => (
          <tr key={id}>
            <td>{id}</td>
            <td class="item">{labelOf(consumer)}</td>
            <td>{duration(idleMs / 1000)}</td>
            <td>{deliveries}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}
