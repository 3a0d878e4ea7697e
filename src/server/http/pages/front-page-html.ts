/**
 * The page at `/`: the node's state, at once and without a script; the dashboard then takes its place. The page asks nobody
 * but this node for anything: its policy allows its own style sheet, by its hash, the icon in it, and the dashboard's files.
 */
import { createHash } from "node:crypto";
import { DASHBOARD_SCRIPT, DASHBOARD_STYLE } from "./dashboard.js";
import { describeNodes, describeState, type Front, type FrontNode, LINKS } from "./front-state.js";

/** A key whose bow is three nodes. */
const ICON =
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="7" fill="#0f766e"/>' +
  '<g fill="none" stroke="#fff" stroke-width="2.4" stroke-linecap="round"><path d="M14.6 17.4 25 7m-3.6 3.6 3 3M10.5 12.8v7.4m1.2 1.2h5.6"/></g>' +
  '<g fill="#fff"><circle cx="10.5" cy="11.4" r="2.6"/><circle cx="10.5" cy="21.5" r="2.6"/><circle cx="19" cy="21.5" r="2.6"/></g></svg>';

const STYLE = `
:root { color-scheme: light dark; --back: #f7f8f8; --card: #fff; --text: #17201f; --quiet: #5b6765; --line: #dfe4e3; --edge: #7b8785;
  --accent: #0f766e; --good: #15803d; --bad: #b91c1c; }
@media (prefers-color-scheme: dark) { :root { --back: #0e1413; --card: #161e1d; --text: #e6eceb; --quiet: #9aa7a5;
  --line: #2a3534; --edge: #75827f; --accent: #5eead4; --good: #4ade80; --bad: #f87171; } }
* { box-sizing: border-box; }
body { margin: 0; background: var(--back); color: var(--text); font: 16px/1.5 system-ui, sans-serif; }
main { max-width: 44rem; margin: 0 auto; padding: 2.5rem 1.25rem 4rem; }
header { display: flex; align-items: center; gap: .9rem; }
header svg { width: 2.75rem; height: 2.75rem; flex: none; }
h1 { margin: 0; font-size: 1.6rem; line-height: 1.2; }
h2 { margin: 2rem 0 .6rem; font-size: 1rem; }
p { margin: 0; }
small, .quiet { color: var(--quiet); font-size: .875rem; font-weight: 400; }
a { color: var(--accent); text-underline-offset: .15em; }
section, pre, nav { background: var(--card); border: 1px solid var(--line); border-radius: .6rem; }
section { margin-top: 1.75rem; padding: .9rem 1.1rem; }
.up::before, .down::before { content: ""; display: inline-block; width: .6rem; height: .6rem; margin-right: .55rem;
  border-radius: 50%; background: var(--good); }
.down::before { background: var(--bad); }
ul { margin: .7rem 0 0; padding: .5rem 0 0; border-top: 1px solid var(--line); list-style: none; }
li { display: flex; flex-wrap: wrap; gap: 0 1.25rem; padding: .2rem 0; overflow-wrap: anywhere; }
li b { min-width: 5rem; font-weight: 500; }
code, pre { font: .85rem/1.7 ui-monospace, "SF Mono", Menlo, Consolas, monospace; }
pre { margin: 0; padding: .8rem 1.1rem; white-space: pre-wrap; overflow-wrap: anywhere; }
pre code { display: block; padding-left: 1.5rem; text-indent: -1.5rem; }
nav a { display: flex; flex-wrap: wrap; gap: 0 1rem; padding: .6rem 1.1rem; text-decoration: none; }
nav a + a { border-top: 1px solid var(--line); }
nav a:hover code, nav a:focus-visible code { text-decoration: underline; }
nav code { min-width: 7.5rem; }
`;

const STYLE_HASH = createHash("sha256").update(STYLE).digest("base64");

export const FRONT_PAGE_POLICY =
  `default-src 'none'; style-src 'self' 'sha256-${STYLE_HASH}'; script-src 'self'; connect-src 'self'; img-src data:; ` +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Its links are relative, for a proxy may serve the page below another path. */
export function renderFrontPage(front: Front): string {
  const { nodes, ready, version } = front;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>MinikeyDB · ${escapeHtml(front.nodeId)}</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(ICON)}">
<style>${STYLE}</style>
<link rel="stylesheet" href="${DASHBOARD_STYLE}">
<link rel="preload" href="cluster" as="fetch" crossorigin>
<script type="module" src="${DASHBOARD_SCRIPT}"></script>
</head>
<body>
<main>
<header>${ICON}<div><h1>MinikeyDB <small>${escapeHtml(version)}</small></h1>
<p class="quiet">A distributed, linearizable, durable key-value database</p></div></header>
<section>
<p class="${ready ? "up" : "down"}">${escapeHtml(describeState(front))} <span class="quiet">${describeNodes(front)}</span></p>
${nodes.length > 1 ? `<ul>${nodes.map(renderNode).join("")}</ul>` : ""}
</section>
<h2>First commands</h2>
<pre>${front.commands.map((command) => `<code>${escapeHtml(command)}</code>`).join("")}</pre>
<h2>Go on</h2>
<nav>
${LINKS.map(([path, text]) => `<a href="${path.slice(1)}"><code>${path}</code> <span class="quiet">${text}</span></a>`).join("\n")}
</nav>
</main>
</body>
</html>
`;
}

function renderNode({ id, isUp, httpAddress, respAddress }: FrontNode): string {
  const http = escapeHtml(httpAddress);
  const places = [
    http === "" ? "" : `<a href="//${http}/">${http}</a>`,
    respAddress === "" ? "" : `<span class="quiet">RESP ${escapeHtml(respAddress)}</span>`,
  ];
  return `<li><b class="${isUp ? "up" : "down"}">${escapeHtml(id)}</b>${places.join("")}</li>`;
}

const ENTITIES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;",
};

const escapeHtml = (text: string): string => text.replaceAll(/[&<>"']/g, (character) => ENTITIES[character]);
