/** All keys of a keyspace: as folders, by a search, and one of them to be changed. */
import { useMemo, useState } from "preact/hooks";
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { useDialog } from "../parts/dialog.js";
import { goTo } from "../parts/route.js";
import { COLLECTION_KINDS } from "./collections/collection-kinds.js";
import { askToDelete } from "./delete-branch.js";
import { idOf, keyOfId } from "./key-name.js";
import { KeySearch } from "./key-search.js";
import { KeyBranch } from "./key-tree.js";
import { KeyView } from "./key-view.js";
import { TopKeys } from "./top-keys.js";

export interface KeysPageProps {
  readonly keyspaces: ClusterAnswer["keyspaces"];
  readonly parameters: URLSearchParams;
}

/** Beside the folders. */
const VIEWS = [
  ["search", "Search"],
  ["top", "Hot and large"],
] as const;

export function KeysPage({ keyspaces, parameters }: KeysPageProps) {
  const keyspace = parameters.get("keyspace") ?? "default";
  const chosen = parameters.get("key") ?? undefined;
  const key = useMemo(() => (chosen === undefined ? undefined : keyOfId(chosen)), [chosen]);
  const isEventual = keyspaces.find(({ name }) => name === keyspace)?.consistency === "eventual";
  const [view, setView] = useState<"folders" | "search" | "top">("folders");
  /** Counts changes of the tree, which is then asked for anew. */
  const [listing, setListing] = useState(0);
  const { ask, dialog } = useDialog();
  const listAgain = () => setListing((last) => last + 1);
  const choose = (name: Parameters<typeof idOf>[0]) => goTo("keys", { keyspace, key: idOf(name) });
  const askForNew = () =>
    ask({
      title: "New key",
      fields: (
        <>
          <label>
            Name
            <input name="name" required autocomplete="off" />
          </label>
          <label>
            Type
            <select name="type">
              <option value="">A text or a document</option>
              {COLLECTION_KINDS.map(({ type, title }) => (
                <option key={type} value={type}>
                  {title}
                </option>
              ))}
            </select>
          </label>
        </>
      ),
      action: "Go on",
      run: async (field) =>
        goTo("keys", { keyspace, key: idOf(field("name")), ...(field("type") && { type: field("type") }) }),
    });

  return (
    <div class={chosen === undefined ? "keys" : "keys chosen"}>
      <section class="list" aria-labelledby="keys">
        <header class="bar">
          <h1 id="keys">Keys</h1>
          <label>
            <span class="hidden">Keyspace</span>
            <select
              value={keyspace}
              onChange={(event) => goTo("keys", { keyspace: event.currentTarget.value })}
            >
              {(keyspaces.length === 0 ? [{ name: keyspace }] : keyspaces).map(({ name }) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
          {VIEWS.map(([name, label]) => (
            <button
              key={name}
              type="button"
              aria-pressed={view === name}
              onClick={() => setView(view === name ? "folders" : name)}
            >
              {label}
            </button>
          ))}
          <button type="button" onClick={askForNew}>
            New…
          </button>
        </header>
        {view === "search" && <KeySearch key={keyspace} keyspace={keyspace} onChoose={choose} />}
        {view === "top" && <TopKeys key={keyspace} keyspace={keyspace} onChoose={choose} />}
        {view === "folders" && (
          <KeyBranch
            key={`${listing} ${keyspace}`}
            {...{ prefix: "", keyspace, chosen, onChoose: choose }}
            onDelete={(prefix) => ask(askToDelete(keyspace, prefix, listAgain))}
          />
        )}
      </section>
      {key !== undefined && (
        <div class="value">
          {/* Where the list is hidden, so is the page's name. */}
          <h1 class="back hidden">Keys</h1>
          <a class="back" href={`#keys?${new URLSearchParams({ keyspace })}`}>
            All keys
          </a>
          <KeyView
            key={`${keyspace} ${chosen}`}
            {...{ keyspace, isEventual, name: key, onListed: listAgain }}
            newType={parameters.get("type") ?? ""}
            onDeleted={() => {
              listAgain();
              goTo("keys", { keyspace });
            }}
          />
        </div>
      )}
      {dialog}
    </div>
  );
}
