/** The headline ratios of a run, and the conditions under which it was measured. */

import { sum } from "./figures.ts";
import { STOLEN_MAX } from "./host.ts";
import { type Measurement, rowsOf } from "./measurements.ts";
import type { SystemName } from "./page.ts";
import { BATCH } from "./parts/converged.ts";
import { type Setting, isPeer } from "./rounds.ts";
import { NONE, nameOf, several, shown, table } from "./tables.ts";

type Line = readonly [figure: string, measured: string];

const over = (a = Number.NaN, b = Number.NaN): number => a / b;

function linesOf(all: readonly Measurement[], drivers: number): Line[] {
  const own = <Row extends { drivers: number }>(rows: Row[]): Row[] => rows.filter((row) => row.drivers === drivers);
  const ofBoth = <Row extends Setting>(rows: Row[], figure: (row: Row) => number): string =>
    several(...["a", "b"].map((workload) => rows.filter((row) => row.workload === workload).map(figure)[0]));
  const closed = (inFlight: number) => own(rowsOf(all, "closed")).filter((row) => row.inFlight === inFlight);
  const single = drivers === 1 ? rowsOf(all, "closed").find((row) => row.inFlight === 1)?.ratio : undefined;

  const live = own(rowsOf(all, "live"))
    .filter((row) => !row.isEarly)
    .sort((a, b) => a.p50Ms - b.p50Ms);
  const liveOf = (system: SystemName): number | undefined => live.find((row) => row.system === system)?.p50Ms;
  const quickest = live.find((row) => isPeer(row.system));
  const beside = (ratio: number, peer?: { system: SystemName }): string =>
    peer === undefined || Number.isNaN(ratio) ? NONE : `${shown(ratio)} (${nameOf(peer.system)})`;
  const converged = (perCall: number, rate: "perSecond" | "storedPerSecond"): string => {
    const rows = own(rowsOf(all, "converged")).sort((a, b) => b[rate] - a[rate]);
    const best = rows.find((row) => isPeer(row.system) && row.perCall === perCall);
    return beside(over(rows.find((row) => row.system === "tabring")?.[rate], best?.[rate]), best);
  };

  const sizes = rowsOf(all, "keys");
  const [few, many] = [sizes[0]?.keys, sizes.at(-1)?.keys];
  const large = own(sizes).filter((row) => row.keys !== few);
  const growth = (system: "tabring" | "floor"): string =>
    ofBoth(large, (row) => {
      const small = own(sizes).find(({ workload }) => workload === row.workload);
      return over(row[system].cpuMicrosPerRequest, small?.[system].cpuMicrosPerRequest);
    });
  const reopened = rowsOf(all, "reopen");

  return [
    ["throughput × baseline, 128 in flight, A / B", ofBoth(closed(128), (row) => row.ratio.throughput)],
    ["throughput × baseline, 32 in flight, A / B", ofBoth(closed(32), (row) => row.ratio.throughput)],
    [
      "CPU × baseline with deferred work, 128 in flight, A / B",
      ofBoth(closed(128), (row) => row.ratio.cpuMicrosPerRequest),
    ],
    ["one in flight, p50 × baseline, get / put", several(single?.getP50Ms, single?.putP50Ms)],
    ["put to visible elsewhere × baseline", shown(over(liveOf("tabring"), liveOf("floor")))],
    ["put to visible elsewhere × best other library", beside(over(liveOf("tabring"), quickest?.p50Ms), quickest)],
    ["converged writes × best other library", converged(1, "perSecond")],
    ["the same until it has stored them too", converged(1, "storedPerSecond")],
    [`the same if it gets ${BATCH} writes per call, stored or not`, converged(BATCH, "perSecond")],
    [`CPU per request, ${shown(many)} keys × ${shown(few)}, A / B`, growth("tabring")],
    ["the same for the baseline", growth("floor")],
    [`throughput × baseline, ${shown(many)} keys, A / B`, ofBoth(large, (row) => row.ratio.throughput)],
    [
      `reopening ${several(...reopened.map((row) => row.records))} records, s`,
      drivers === 1 ? several(...reopened.map((row) => row.onlineMs / 1_000)) : NONE,
    ],
  ];
}

/** Leaves out what was not measured. */
export function summaryOf(all: readonly Measurement[]): string {
  const fromOne = linesOf(all, 1);
  const cell = (text: string): string => (/\d/.test(text) ? text : "");
  const lines = linesOf(all, 3).map(([figure, three], i) => ({
    figure,
    three: cell(three),
    one: cell(fromOne[i]![1]),
  }));
  return table(
    lines.filter(({ three, one }) => three + one !== ""),
    {
      figure: (line) => line.figure,
      "from three tabs": (line) => line.three,
      "from one tab": (line) => line.one,
    },
  );
}

export function conditionsOf(all: readonly Measurement[]): string {
  if (all.length === 0) return "";
  const each = (text: (measurement: Measurement) => string | undefined): string[] => [
    ...new Set(all.flatMap((one) => text(one) ?? [])),
  ];
  const runOf = ({ date, processors, machine, load, rounds, roundMs }: Measurement): string =>
    `${date}, ${processors} cores of ${machine};\n  ` +
    `load average ${shown(load)} before the run; ${rounds} rounds of ${roundMs / 1_000} s`;
  const runs = each(runOf).map((run, _, { length }) =>
    length === 1 ? run : `${run}: ${each((one) => (runOf(one) === run ? one.part : undefined)).join(", ")}`,
  );
  const versions = [
    ...each(({ browser }) => browser && `Chromium ${browser}`),
    ...each(({ subject, version }) => version && `${nameOf(subject)} ${version}`),
    ...new Set(rowsOf(all, "dynamodb").map(({ dynaliteVersion }) => `dynalite ${dynaliteVersion}`)),
  ];
  const disturbed = each(({ part, subject, stolen = 0 }) =>
    stolen > STOLEN_MAX ? `${part}, ${nameOf(subject)} (${Math.round(100 * stolen)} %)` : undefined,
  ).join("; ");
  return [
    ...runs,
    [...versions, `${shown(sum(all.map(({ seconds }) => seconds)) / 60)} minutes in all`].join(", "),
    ...(disturbed === "" ? [] : [`**Disturbed**, with the share of the processor that the host took: ${disturbed}`]),
    ...each(({ part, subject, failure }) => failure && `**Failed**: ${part}, ${nameOf(subject)}. ${failure}`),
  ]
    .map((line) => `- ${line}`)
    .join("\n");
}
