/** The command line of the benchmark. */

import { parseArgs } from "node:util";
import { PEER_NAMES } from "./compare/peers.ts";
import type { Workload } from "./closed-loop.ts";
import type { Subject } from "./systems.ts";

export const PARTS = [
  "everyday",
  "closed",
  "open",
  "live",
  "converged",
  "peers",
  "keys",
  "uncached",
  "reopen",
  "lists",
  "rings",
  "scale",
  "join",
  "forming",
  "counts",
  "tables",
  "dynamodb",
  "crowds",
  "simulated",
  "busiest",
] as const;
export type PartName = (typeof PARTS)[number];

/** Where the three tabs of the part `everyday` are. */
const LAYOUTS = ["browser", "devices"] as const;
export type Layout = (typeof LAYOUTS)[number];

export const HELP = `npm run bench -- [flags]; lists are comma-separated. bench/README.md explains the method.

  --parts LIST      ${PARTS.join(",")}
                    All by default; only closed with --quick, --workload, --in-flight or --profile
  --tables          the same as --parts tables,dynamodb: a table beside a bucket, and the AWS SDK beside dynalite
  --systems LIST    tabring,${PEER_NAMES.join(",")}; the baseline runs with tabring
  --workload LIST   YCSB's a (half reads) and b (95 % reads)
  --in-flight LIST  concurrent requests: 1,32,128. The parts keys and uncached use the highest, and dynamodb
                    the lowest two
  --per-tab N       rings, scale and the warm-up of open: concurrent requests of each tab, 8
  --drivers LIST    how many tabs send requests: 3,1
  --keys N          10000. keys, uncached and lists also take ten times as many; open, peers, rings, scale, tables
                    and dynamodb a tenth
  --rounds N        3. closed and dynamodb run three times as many, and scale twice as many less one
  --round-ms N      1000. Other durations and the size of a burst are in proportion
  --items LIST      everyday: 200,2000,20000
  --layouts LIST    everyday: three tabs in one browser, or on three devices: browser,devices
  --records LIST    reopen: 100000,1000000
  --tabs LIST       rings: 3,6,12. scale and forming take the highest, and open the lowest and the highest
  --nodes LIST      simulated: 3,10,30,100,300
  --busiest LIST    busiest: simulated nodes, 3,12,100,1000
  --routed LIST     crowds: simulated nodes with the link limit, 100,1000
  --members LIST    crowds: 70,150
  --quick           small sizes and short rounds
  --profile         closed, live, rings, scale: also where the first tab spends its time; tables: the leader;
                    keys: the browser process; join: the last tab and the first; everyday: a reload and a further tab
  --sources         join, everyday: bundles the page from src/, which saves building the package but gives more files
  --sqlite          makes Chromium store IndexedDB in SQLite instead of LevelDB
  --json            prints one JSON object as the last line instead of the tables
  --write           also updates bench/results.*, docs/performance.md and its charts
  --from FILE       reads saved results instead of measuring`;

export class UsageError extends Error {}

export interface Plan {
  readonly parts: readonly PartName[];
  readonly systems: readonly Subject[];
  readonly workloads: readonly Workload[];
  /** In descending order. The other arrays of numbers are ascending. */
  readonly drivers: readonly number[];
  readonly inFlight: readonly number[];
  readonly items: readonly number[];
  readonly layouts: readonly Layout[];
  readonly records: readonly number[];
  readonly tabs: readonly number[];
  readonly nodes: readonly number[];
  readonly members: readonly number[];
  readonly busiest: readonly number[];
  readonly routed: readonly number[];
  readonly perTab: number;
  readonly keys: number;
  readonly rounds: number;
  readonly roundMs: number;
  readonly profile: boolean;
  readonly sources: boolean;
  readonly sqlite: boolean;
  readonly json: boolean;
  readonly write: boolean;
  readonly help: boolean;
  readonly from: string | undefined;
}

function flagsOf(args: string[]) {
  const flag = { type: "boolean", default: false } as const;
  const text = { type: "string" } as const;
  try {
    return parseArgs({
      args,
      options: {
        parts: text,
        systems: text,
        workload: text,
        "in-flight": text,
        "per-tab": text,
        drivers: text,
        keys: text,
        rounds: text,
        "round-ms": text,
        items: text,
        layouts: text,
        records: text,
        tabs: text,
        nodes: text,
        members: text,
        busiest: text,
        routed: text,
        from: text,
        tables: flag,
        quick: flag,
        profile: flag,
        sources: flag,
        sqlite: flag,
        json: flag,
        write: flag,
        help: flag,
      },
    }).values;
  } catch (error) {
    throw new UsageError((error as Error).message.replace(/\.?$/, "."));
  }
}

export function planOf(args: string[]): Plan {
  const { tables, quick, profile, sources, sqlite, json, write, help, from, ...given } = flagsOf(args);
  type Flag = keyof typeof given;
  const names = <Name extends string>(flag: Flag, all: readonly Name[], usual = all): readonly Name[] => {
    const chosen: readonly string[] = given[flag]?.split(",") ?? usual;
    const wrong = chosen.find((name) => !all.includes(name as Name));
    if (wrong !== undefined) throw new UsageError(`--${flag} takes ${all.join(", ")}, not "${wrong}".`);
    return all.filter((name) => chosen.includes(name));
  };
  const numbers = (flag: Flag, least: number, most: number, usual: readonly number[]): number[] => {
    const chosen = given[flag]?.split(",").map(Number) ?? usual;
    if (!chosen.every((each) => Number.isInteger(each) && each >= least && each <= most))
      throw new UsageError(`--${flag} takes whole numbers from ${least} to ${most}, not "${given[flag]}".`);
    return [...new Set(chosen)].sort((a, b) => a - b);
  };
  const number = (flag: Flag, least: number, most: number, usual: number): number => {
    if (given[flag]?.includes(",")) throw new UsageError(`--${flag} takes one number, without commas.`);
    return numbers(flag, least, most, [usual])[0]!;
  };
  const isNarrow = quick || profile || given.workload !== undefined || given["in-flight"] !== undefined;
  const parts = names("parts", PARTS, tables ? [] : isNarrow ? ["closed"] : PARTS);
  return {
    parts: PARTS.filter((part) => parts.includes(part) || (tables && (part === "tables" || part === "dynamodb"))),
    systems: names("systems", ["tabring", ...PEER_NAMES]),
    workloads: names("workload", ["a", "b"]),
    drivers: numbers("drivers", 1, 3, quick ? [3] : [1, 3]).reverse(),
    inFlight: numbers("in-flight", 1, 4_096, [1, 32, 128]),
    items: numbers("items", 50, 1_000_000, quick ? [200] : [200, 2_000, 20_000]),
    layouts: names("layouts", LAYOUTS),
    records: numbers("records", 100, 10_000_000, quick ? [1_000, 10_000] : [100_000, 1_000_000]),
    tabs: numbers("tabs", 3, 32, quick ? [3, 6] : [3, 6, 12]),
    nodes: numbers("nodes", 3, 500, quick ? [3, 30] : [3, 10, 30, 100, 300]),
    busiest: numbers("busiest", 3, 1_000, quick ? [3, 12] : [3, 12, 100, 1_000]),
    routed: numbers("routed", 3, 1_000, quick ? [100] : [100, 1_000]),
    members: numbers("members", 3, 500, quick ? [70] : [70, 150]),
    perTab: number("per-tab", 1, 512, 8),
    keys: number("keys", 100, 1_000_000, quick ? 1_000 : 10_000),
    rounds: number("rounds", 1, 100, 3),
    roundMs: number("round-ms", 100, 60_000, quick ? 500 : 1_000),
    profile,
    sources,
    sqlite,
    json,
    write,
    help,
    from,
  };
}
