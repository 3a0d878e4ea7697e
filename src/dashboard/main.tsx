/**
 * The dashboard: what a browser shows at `/`. The page arrives with the node's state in it (src/server/http/pages/front-page-html.ts);
 * this takes its place.
 */
import { render } from "preact";
import { useEffect } from "preact/hooks";
import type { ClusterAnswer } from "../server/http/routes/cluster-answer.js";
import { KeyspacesPage } from "./admin/keyspaces-page.js";
import { SlowPage } from "./admin/slow-page.js";
import { UsersPage } from "./admin/users-page.js";
import { ClusterPage } from "./cluster/cluster-page.js";
import { ConsolePage } from "./console/console-page.js";
import { hasUnsavedDrafts } from "./keys/key-editor.js";
import { KeysPage } from "./keys/keys-page.js";
import { explain, getJson } from "./parts/api.js";
import { useLeaveGuard } from "./parts/leave-guard.js";
import { type Polled, usePolled } from "./parts/poll.js";
import { linkTo, useRoute } from "./parts/route.js";

const CLUSTER_MS = 1_000;

const PAGES = [
  ["", "Cluster"],
  ["keys", "Keys"],
  ["console", "Console"],
  ["keyspaces", "Keyspaces"],
  ["users", "Users"],
  ["slow", "Slow commands"],
] as const;

const askCluster = () => getJson<ClusterAnswer>("cluster");

function Dashboard({ first }: { first: ClusterAnswer | undefined }) {
  const cluster = usePolled(askCluster, CLUSTER_MS, first);
  const { page, parameters } = useRoute();
  const [path, title] = PAGES.find(([name]) => name === page) ?? PAGES[0];
  const nodeId = cluster.value?.nodeId;
  useEffect(() => {
    document.title = `${title} · ${nodeId ?? "MinikeyDB"}`;
  }, [title, nodeId]);
  useLeaveGuard(hasUnsavedDrafts);
  const keyspaces = cluster.value?.keyspaces ?? [];
  return (
    <>
      <a class="skip" href="#content" onClick={focusContent}>
        Skip to the content
      </a>
      <nav aria-label="Pages">
        <a class="logo" href={linkTo("")}>
          MinikeyDB
        </a>
        {PAGES.map(([name, label]) => (
          <a key={name} href={linkTo(name)} aria-current={name === path ? "page" : undefined}>
            {label}
          </a>
        ))}
        <a href="docs">API</a>
      </nav>
      <main id="content" tabIndex={-1}>
        <Unreachable cluster={cluster} />
        {path === "" && <ClusterPage cluster={cluster} />}
        {path === "keys" && <KeysPage keyspaces={keyspaces} parameters={parameters} />}
        {path === "console" && <ConsolePage keyspaces={keyspaces} />}
        {path === "keyspaces" && <KeyspacesPage cluster={cluster} />}
        {path === "users" && <UsersPage />}
        {path === "slow" && <SlowPage nodeId={nodeId} />}
      </main>
    </>
  );
}

/** The address after `#` is the page's: the browser would go to another. */
function focusContent(event: Event): void {
  event.preventDefault();
  document.getElementById("content")?.focus();
}

/** What is shown may be old then; other nodes show the same. They open in a new tab, since this one may hold drafts. */
function Unreachable({ cluster: { value, error } }: { cluster: Polled<ClusterAnswer> }) {
  if (error === undefined) return null;
  const others = (value?.members ?? []).filter(({ self, httpAddress }) => !self && httpAddress !== "");
  return (
    <p class="problem" role="alert">
      {explain(error)} {value !== undefined && "What is shown here is from before."}{" "}
      {others.length > 0 && "Ask another, in a new tab: "}
      {others.map(({ id, httpAddress }) => (
        <a key={id} href={`${location.protocol}//${httpAddress}/`} target="_blank" rel="noreferrer">
          {id}
        </a>
      ))}
    </p>
  );
}

// What the page came with stays until there is more to show. A failure is told when it is asked again, which is at once.
const first = await askCluster().catch(() => undefined);
document.body.replaceChildren();
render(<Dashboard first={first} />, document.body);
