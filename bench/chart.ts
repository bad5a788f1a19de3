/** The first chart in docs/performance.md: four bar charts on an opaque background, with a light and a dark theme. */

import { type Measurement, rowsOf } from "./measurements.ts";
import type { SystemName } from "./page.ts";
import { nameOf, shown } from "./tables.ts";

const PANEL = { width: 420, height: 220, label: 135, bar: 205, row: 25 };
const STYLE = `
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 }
.page { fill: #fff } .tabring { fill: #0969da } .floor { fill: #818b98 } .other { fill: #bc7a1e }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .page { fill: #0d1117 } .tabring { fill: #58a6ff } .other { fill: #d29922 }
}`;

interface Panel {
  readonly title: string;
  readonly unit: string;
  readonly bars: readonly { readonly system: SystemName; readonly label?: string; readonly value: number }[];
}

function panelsOf(all: readonly Measurement[]): Panel[] {
  const fromThree = <Row extends { drivers: number }>(rows: Row[]): Row[] => rows.filter((row) => row.drivers === 3);
  const ycsb = (workload: string, title: string): Panel => ({
    title,
    unit: "requests per second by requests in flight; more is better",
    bars: fromThree(rowsOf(all, "closed"))
      .filter((row) => row.workload === workload)
      .slice(-3)
      .flatMap((row) =>
        (["tabring", "floor"] as const).map((system) => ({
          system,
          label: `${nameOf(system)}, ${row.inFlight}`,
          value: row[system].throughput,
        })),
      ),
  });
  return [
    ycsb("a", "YCSB A: half reads"),
    ycsb("b", "YCSB B: 95 % reads"),
    {
      title: "From a put to another tab",
      unit: "milliseconds, median; less is better",
      bars: fromThree(rowsOf(all, "live"))
        .filter((row) => !row.isEarly)
        .map(({ system, p50Ms }) => ({ system, value: p50Ms }))
        .sort((a, b) => a.value - b.value),
    },
    {
      title: "Converged writes",
      unit: "writes per second, one per call; more is better",
      bars: fromThree(rowsOf(all, "converged"))
        .filter((row) => row.perCall === 1)
        .map(({ system, perSecond }) => ({ system, value: perSecond }))
        .sort((a, b) => b.value - a.value),
    },
  ];
}

function renderPanel({ title, unit, bars }: Panel, place: number): string[] {
  const most = Math.max(...bars.map(({ value }) => value));
  return [
    `<g transform="translate(${(place % 2) * PANEL.width} ${Math.floor(place / 2) * PANEL.height})">`,
    `<text class="title" x="20" y="28">${title}</text>`,
    `<text x="20" y="47">${bars.length === 0 ? "not measured" : unit}</text>`,
    ...bars.flatMap(({ system, label = nameOf(system), value }, i) => {
      const [x, y, width] = [PANEL.label, 62 + i * PANEL.row, Math.max(1, Math.round((PANEL.bar * value) / most))];
      const colour = system === "tabring" || system === "floor" ? system : "other";
      return [
        `<text x="${x - 8}" y="${y + 14}" text-anchor="end">${label}</text>`,
        `<rect class="${colour}" x="${x}" y="${y}" width="${width}" height="18"/>`,
        `<text x="${x + width + 6}" y="${y + 14}">${shown(value)}</text>`,
      ];
    }),
    "</g>",
  ];
}

interface Canvas {
  readonly width: number;
  readonly height: number;
  readonly title: string;
  /** Rules in addition to the two themes. */
  readonly style?: string;
}

export function svgOf({ width, height, title, style = "" }: Canvas, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<title>${title}</title>`,
    `<style>${STYLE}${style}</style>`,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    ...elements,
    "</svg>\n",
  ].join("\n");
}

export function chartOf(all: readonly Measurement[]): string {
  const title = "Tabring beside the baseline and other libraries, driven from three tabs";
  return svgOf({ width: 2 * PANEL.width, height: 2 * PANEL.height, title }, panelsOf(all).flatMap(renderPanel));
}
