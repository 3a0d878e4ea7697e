/** A result as one page, with nothing to load: the figures, and the curves of its seconds. */
import { COLUMNS, describeAnswered, rowsOf } from "./figures.js";
import type { Result, Second } from "./load.js";

const WIDTH = 720;
const HEIGHT = 200;

const STYLE = `:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; }
body { max-width: 46rem; margin: 2rem auto; padding: 0 1rem; }
table { width: 100%; border-collapse: collapse; }
th, td { padding: .35rem .6rem .35rem 0; text-align: start; border-bottom: 1px solid #8884; }
svg { width: 100%; height: auto; } polyline { fill: none; stroke-width: 2; }
.a { stroke: #0f9488; } .b { stroke: #d97706; } text { font-size: 12px; fill: currentcolor; } line { stroke: #8884; }`;

export function renderPage(title: string, words: string, result: Result): string {
  const { curve } = result;
  const rows = rowsOf(result, (ms) => `${ms.toFixed(2)} ms`).map(rowOf);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title>
<style>${STYLE}</style>
<h1>${escapeHtml(title)}</h1>
<p>${escapeHtml(words)}</p>
<table><tr>${COLUMNS.map((name) => `<th>${name}</th>`).join("")}</tr>${rows.join("")}</table>
<p>${escapeHtml(describeAnswered(result))}</p>
<h2>Requests a second: answered (green), failed (orange)</h2>
${chart(curve, [
  ["b", ({ failed }) => failed],
  ["a", ({ answered }) => answered],
])}
<h2>Milliseconds: half within (green), 99 % within (orange)</h2>
${chart(curve, [
  ["a", ({ p50Ms }) => p50Ms],
  ["b", ({ p99Ms }) => p99Ms],
])}
</html>
`;
}

const rowOf = (cells: readonly string[]): string =>
  `<tr>${cells.map((cell) => `<td>${cell}</td>`).join("")}</tr>`;

function chart(
  curve: readonly Second[],
  lines: readonly (readonly [name: string, of: (second: Second) => number])[],
): string {
  const highest = Math.max(1e-3, ...lines.flatMap(([, of]) => curve.map(of)));
  const x = (i: number) => ((WIDTH - 60) * i) / Math.max(1, curve.length - 1) + 50;
  const y = (value: number) => HEIGHT - 20 - ((HEIGHT - 40) * value) / highest;
  const drawn = lines.map(([name, of]) => {
    const points = curve.map((second, i) => `${x(i).toFixed(1)},${y(of(second)).toFixed(1)}`);
    return `<polyline class="${name}" points="${points.join(" ")}"/>`;
  });
  const label = highest < 10 ? highest.toFixed(2) : Math.round(highest).toLocaleString("en");
  return `<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img"><line x1="50" x2="${WIDTH}" y1="${y(0)}" y2="${y(0)}"/>
<line x1="50" x2="${WIDTH}" y1="${y(highest)}" y2="${y(highest)}"/><text x="0" y="${y(highest) + 4}">${label}</text>
<text x="0" y="${y(0) + 4}">0</text>${drawn.join("")}</svg>`;
}

const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

const escapeHtml = (text: string): string => text.replaceAll(/[&<>"]/g, (character) => ENTITIES[character]);
