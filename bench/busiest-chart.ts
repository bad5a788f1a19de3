/** The chart in docs/performance.md that shows a node's work in rings of several sizes. Both axes are logarithmic. */

import { svgOf } from "./chart.ts";
import { range } from "./items.ts";
import { type Measurement, rowsOf } from "./measurements.ts";
import type { BusiestRow } from "./parts/busiest.ts";
import { shown } from "./tables.ts";

const SIZE = { width: 840, height: 380 };
const PLOT = { left: 70, right: 700, top: 72, bottom: 325, inset: 30 };
const TITLE = "The busiest node's work per request";
const STYLE = `
polyline { fill: none; stroke-width: 2.5 } line { stroke: #818b98; opacity: 0.3 }
.busiest { stroke: #0969da } .mean { stroke: #818b98; stroke-dasharray: 6 4 } .value { font-weight: 600 }
@media (prefers-color-scheme: dark) { .busiest { stroke: #58a6ff } }`;

/** Maps `from` to `start` and `to` to `end`. */
function logScale(from: number, to: number, start: number, end: number): (value: number) => number {
  return (value) => Math.round(start + ((end - start) * Math.log(value / from)) / (Math.log(to / from) || 1));
}

function plotOf(rows: readonly BusiestRow[]): string[] {
  const [first, last] = [rows[0]!, rows.at(-1)!];
  const lowest = Math.floor(Math.log10(Math.min(...rows.map((row) => row.mean))));
  const highest = Math.ceil(Math.log10(Math.max(...rows.map((row) => row.busiest))));
  const x = logScale(first.nodes, last.nodes, PLOT.left + PLOT.inset, PLOT.right - PLOT.inset);
  const y = logScale(10 ** lowest, 10 ** highest, PLOT.bottom, PLOT.top);
  const text = (at: readonly [number, number], content: string, attributes = ""): string =>
    `<text x="${at[0]}" y="${at[1]}"${attributes}>${content}</text>`;
  const centred = ' text-anchor="middle"';
  const nameAt = (value: number) => [x(last.nodes) + 14, y(value) + 4] as const;
  return [
    text([20, 47], `messages sent and received, per request to the whole ring; ${shown(first.partitions)} partitions`),
    ...range(lowest, highest + 1).flatMap((power) => [
      `<line x1="${PLOT.left}" x2="${PLOT.right}" y1="${y(10 ** power)}" y2="${y(10 ** power)}"/>`,
      text([PLOT.left - 8, y(10 ** power) + 4], String(Number(`1e${power}`)), ' text-anchor="end"'),
    ]),
    ...(["mean", "busiest"] as const).map(
      (series) =>
        `<polyline class="${series}" points="${rows.map((row) => `${x(row.nodes)},${y(row[series])}`).join(" ")}"/>`,
    ),
    ...rows.flatMap(({ nodes, busiest }) => [
      `<circle class="tabring" cx="${x(nodes)}" cy="${y(busiest)}" r="4.5"/>`,
      text([x(nodes) + 6, y(busiest) - 12], busiest.toPrecision(2), `${centred} class="value"`),
      text([x(nodes), PLOT.bottom + 22], shown(nodes), centred),
    ]),
    text(nameAt(last.busiest), "the busiest node", ' class="tabring"'),
    text(nameAt(last.mean), "the mean of all nodes"),
    text([(PLOT.left + PLOT.right) / 2, PLOT.bottom + 42], "simulated nodes", centred),
  ];
}

export function busiestChartOf(all: readonly Measurement[]): string {
  const rows = rowsOf(all, "busiest");
  return svgOf({ ...SIZE, title: TITLE, style: STYLE }, [
    `<text class="title" x="20" y="28">${TITLE}</text>`,
    ...(rows.length === 0 ? ['<text x="20" y="47">not measured</text>'] : plotOf(rows)),
  ]);
}
