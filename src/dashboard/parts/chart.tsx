/** Lines over the last minutes. */
import { useEffect, useRef, useState } from "preact/hooks";
import type UPlot from "uplot";
import { begin } from "./task.js";

export interface ChartProps {
  /** What it shows, for those who cannot see it. */
  readonly label: string;
  /** Seconds since 1970. */
  readonly times: readonly number[];
  readonly lines: readonly { readonly label: string; readonly values: readonly (number | null)[] }[];
  readonly show: (value: number) => string;
}

const COLOURS = ["--accent", "--warn"];
const HEIGHT = 170;

const colour = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(name).trim();

/** The library is set up when there is something to draw: until then it would only hold the page's first view up. */
function useLibrary(isNeeded: boolean): typeof UPlot | undefined {
  const [library, setLibrary] = useState<{ readonly Plot: typeof UPlot }>();
  useEffect(() => {
    if (isNeeded) begin(import("uplot").then(({ default: Plot }) => setLibrary({ Plot })));
  }, [isNeeded]);
  return library?.Plot;
}

export function Chart({ label, times, lines, show }: ChartProps) {
  const Plot = useLibrary(times.length > 0);
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const data = [times, ...lines.map(({ values }) => values)] as unknown as UPlot.AlignedData;
  const latest = useRef(data);
  latest.current = data;
  useEffect(() => {
    const { current: parent } = place;
    if (parent === null || Plot === undefined) return undefined;
    const draw = () => {
      plot.current?.destroy();
      const axis: UPlot.Axis = {
        stroke: colour("--quiet"),
        grid: { stroke: colour("--line"), width: 1 },
        ticks: { show: false },
      };
      const options: UPlot.Options = {
        width: parent.clientWidth,
        height: HEIGHT,
        cursor: { drag: { x: false, y: false } },
        scales: { y: { range: (_plot, _low, high) => [0, Math.max(1, 1.1 * high)] } },
        axes: [axis, { ...axis, size: 60, values: (_plot, values) => values.map(show) }],
        series: [
          {},
          ...lines.map(({ label }, i) => ({
            label,
            stroke: colour(COLOURS[i]),
            width: 2,
            points: { show: false },
            value: (_plot: UPlot, value: number | null) => (value === null ? "–" : show(value)),
          })),
        ],
      };
      plot.current = new Plot(options, latest.current, parent);
    };
    draw();
    const watcher = new ResizeObserver(() =>
      plot.current?.setSize({ width: parent.clientWidth, height: HEIGHT }),
    );
    watcher.observe(parent);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    dark.addEventListener("change", draw);
    return () => {
      watcher.disconnect();
      dark.removeEventListener("change", draw);
      plot.current?.destroy();
    };
  }, [Plot]);
  useEffect(() => plot.current?.setData(data));
  return <div ref={place} class="chart" role="img" aria-label={label} />;
}
