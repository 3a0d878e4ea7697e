/** A reply as people read it: lists numbered, maps and lists of alike maps as tables. */
import { isBytes, isRefusal, type Reply } from "../parts/api.js";
import { Table, Wide } from "../parts/table.js";

type Members = { readonly [name: string]: Reply };

const isMembers = (reply: Reply): reply is Members =>
  typeof reply === "object" && reply !== null && !Array.isArray(reply);

const asWritten = (_name: string, value: unknown, context?: { readonly source?: string }): unknown =>
  typeof value === "number" ? (context?.source ?? value) : value;

/** The fields of a document that comes as text; anything else as it is. Numbers stay as they are written. */
export function fieldsOf(reply: Reply): Reply {
  if (typeof reply !== "string" || !/^[[{]/.test(reply)) return reply;
  try {
    return JSON.parse(reply, asWritten) as Reply;
  } catch {
    return reply;
  }
}

interface ReplyProps {
  readonly reply: Reply;
  /** What `fieldsOf` has made: all objects in it are data, whatever their shape. */
  readonly isDocument: boolean;
}

export function ReplyView({ reply, isDocument }: ReplyProps) {
  if (!isDocument && isBytes(reply)) return <code>{reply.base64} (base64)</code>;
  if (!isDocument && isRefusal(reply)) return <span class="problem">{reply.error}</span>;
  if (reply === null) return <span class="nil">nothing</span>;
  if (typeof reply !== "object") return <pre>{String(reply)}</pre>;
  if (isMembers(reply)) return <MembersView members={reply} isDocument={isDocument} />;
  if (reply.length === 0) return <span class="nil">an empty list</span>;
  const isData = isDocument || !(isBytes(reply[0]) || isRefusal(reply[0]));
  const columns = isData ? columnsOf(reply) : undefined;
  if (columns !== undefined) {
    return (
      <Table titles={columns}>
        {(reply as readonly Members[]).map((row, i) => (
          <tr key={i}>
            {columns.map((name) => (
              <td key={name}>
                <ReplyView reply={row[name]} isDocument={isDocument} />
              </td>
            ))}
          </tr>
        ))}
      </Table>
    );
  }
  return (
    <ol>
      {reply.map((item, i) => (
        <li key={i}>
          <ReplyView reply={item} isDocument={isDocument} />
        </li>
      ))}
    </ol>
  );
}

/** The names that all items have, when each is a map with the same ones. */
function columnsOf(reply: readonly Reply[]): readonly string[] | undefined {
  const [first] = reply;
  if (reply.length < 2 || !isMembers(first)) return undefined;
  const names = Object.keys(first);
  const isAlike = (item: Reply) => isMembers(item) && Object.keys(item).join("\n") === names.join("\n");
  return reply.every(isAlike) ? names : undefined;
}

function MembersView({ members, isDocument }: { members: Members; isDocument: boolean }) {
  return (
    <Wide>
      <table>
        <tbody>
          {Object.entries(members).map(([name, value]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                <ReplyView reply={value} isDocument={isDocument} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Wide>
  );
}
