/** Who may do what: the users of the cluster, made, changed and deleted. */
import { explain, runCommand } from "../parts/api.js";
import { type Question, useDialog } from "../parts/dialog.js";
import { usePolled } from "../parts/poll.js";
import { Table } from "../parts/table.js";
import { begin } from "../parts/task.js";
import { changeUser, createUser, listUsers, type User } from "./users.js";

const USERS_MS = 10_000;

async function askUsers(): Promise<{ readonly users: readonly User[]; readonly self: string }> {
  const [users, self] = await Promise.all([listUsers(), runCommand(["ACL", "WHOAMI"])]);
  return { users, self: self as string };
}

export function UsersPage() {
  const { value, error, again } = usePolled(askUsers, USERS_MS);
  const { ask, dialog } = useDialog(again);
  return (
    <section aria-labelledby="users">
      <header class="bar">
        <h1 id="users">Users</h1>
        <button type="button" onClick={() => ask(edit(undefined, again))}>
          New…
        </button>
      </header>
      {error !== undefined && <p class="problem">{explain(error)}</p>}
      <Table titles={["Name", "Login", "May do", ""]}>
        {(value?.users ?? []).map((user) => (
          <tr key={user.name}>
            <th scope="row">
              {user.name} {user.name === value?.self && <small>you</small>}
            </th>
            <td>{user.isOn ? (user.needsPassword ? "by password" : "without a password") : "off"}</td>
            <td>
              <code>{user.rights}</code>
            </td>
            <td class="buttons">
              <button type="button" onClick={() => ask(edit(user, again))}>
                Change…
              </button>
              {user.name !== "default" && (
                <button type="button" onClick={() => ask(remove(user))}>
                  Delete…
                </button>
              )}
            </td>
          </tr>
        ))}
      </Table>
      {dialog}
    </section>
  );
}

/** After a refusal `onRefused` lets the table show what is there now. */
const edit = (user: User | undefined, onRefused: () => Promise<void>): Question => ({
  title: user === undefined ? "New user" : `Change ${user.name}`,
  text: (
    <p>
      Rules are those of Redis: <code>~app:* +@read +@write</code> is everything with keys that begin with
      app:, and <code>~* +@all</code> is everything. They hold on all nodes at once.
    </p>
  ),
  fields: (
    <>
      {user === undefined && (
        <label>
          Name
          <input name="name" required pattern="\S+" autocomplete="off" />
        </label>
      )}
      <label>
        Rules
        <input name="rules" value={user?.rights ?? "~* +@all"} autocomplete="off" spellcheck={false} />
      </label>
      <label>
        {user === undefined ? "Password" : "New password (empty: as it is)"}
        <input name="password" type="password" required={user === undefined} autocomplete="new-password" />
      </label>
    </>
  ),
  action: user === undefined ? "Make it" : "Change it",
  run: async (field) => {
    try {
      if (user === undefined) await createUser(field("name"), field("rules"), field("password"));
      else await changeUser(user, field("rules"), field("password"));
    } catch (error) {
      begin(onRefused());
      throw error;
    }
  },
});

const remove = ({ name }: User): Question => ({
  title: `Delete ${name}?`,
  text: "Its connections end at once, on all nodes.",
  action: "Delete",
  isDangerous: true,
  run: async () => {
    await runCommand(["ACL", "DELUSER", name]);
  },
});
