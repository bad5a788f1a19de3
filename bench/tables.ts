/** The benchmark's result tables, as Markdown with aligned columns that suits both the terminal and results.md. */

import { PEERS } from "./compare/peers.ts";
import { rounded } from "./figures.ts";
import { VALUE_BYTES } from "./items.ts";
import { type Measurement, rowsOf } from "./measurements.ts";
import type { SystemName } from "./page.ts";
import type { Compared } from "./parts/closed.ts";
import type { DynamoDbRow, EndpointFigures } from "./parts/dynamodb.ts";
import type { EverydayFigures } from "./parts/everyday.ts";
import type { OpenRow } from "./parts/open.ts";
import type { SimulatedRow } from "./parts/simulated.ts";
import type { RequestName, TablesRow } from "./parts/tables.ts";
import type { Layout } from "./plan.ts";
import type { IdleFigures, Setting } from "./rounds.ts";
import { BOUND_MS, serviceLevelOf } from "./rate-search.ts";

type Cell = string | number | undefined;
type Columns<Row> = Readonly<Record<string, (row: Row) => Cell>>;

export const NONE = "–";

export function shown(cell: Cell): string {
  if (typeof cell !== "number") return cell ?? NONE;
  return (Number.isInteger(cell) ? cell : rounded(cell))?.toLocaleString("en", { maximumFractionDigits: 2 }) ?? NONE;
}

export const several = (...cells: readonly Cell[]): string => cells.map(shown).join(" / ");

export function nameOf(system: SystemName): string {
  return system === "tabring" ? "Tabring" : system === "floor" ? "baseline" : PEERS[system].title;
}

/** Empty if there are no rows. */
export function table<Row>(rows: readonly Row[], columns: Columns<Row>): string {
  if (rows.length === 0) return "";
  const heads = Object.keys(columns);
  const cells = rows.map((row) => Object.values(columns).map((cell) => shown(cell(row))));
  const widths = heads.map((head, i) => Math.max(3, head.length, ...cells.map((line) => line[i]!.length)));
  return [heads, widths.map((width) => "-".repeat(width)), ...cells]
    .map((line) => `| ${line.map((cell, i) => cell.padEnd(widths[i]!)).join(" | ")} |`)
    .join("\n");
}

const LOAD: Columns<Setting> = {
  load: (row) => `${row.workload.toUpperCase()} ${row.inFlight}`,
  from: (row) => Math.min(row.drivers, row.inFlight),
};
const SYSTEM: Columns<{ system: SystemName; drivers: number }> = {
  system: (row) => nameOf(row.system),
  from: (row) => row.drivers,
};
const both =
  (name: keyof Compared["floor"]) =>
  (row: Compared): string =>
    several(row.tabring[name], row.floor[name]);
const SPEED: Columns<Compared> = {
  "requests/s": both("throughput"),
  ratio: (row) => row.ratio.throughput,
  "range of ratios": (row) => row.spread?.map(shown).join(" to "),
};
const CPU: Columns<Compared> = { "CPU µs": both("cpuMicrosPerRequest"), "of it deferred": both("deferredMicros") };
const LEADER: Columns<TablesRow> = { leader: (row) => row.leader, "in flight": (row) => row.inFlight };
const speedsOf = (what: string, ...names: RequestName[]): Columns<TablesRow> => ({
  [`${what}/s`]: (row) => several(...names.map((name) => Math.round(row[name].perSecond))),
  "p50 ms": (row) => several(...names.map((name) => row[name].p50Ms)),
  "p99 ms": (row) => several(...names.map((name) => row[name].p99Ms)),
});
export const bothEndpoints =
  (name: keyof EndpointFigures) =>
  (row: DynamoDbRow): string =>
    several(row.tabring[name], row.dynalite[name]);
const costOf = ({ messages, bytes, micros }: SimulatedRow["idle"]): string => several(messages, bytes, micros);
const perThousand = (bytes: number, keys: number): string => several(bytes / 1e6, bytes / keys);

/** One row for each system and number of tabs. */
export function serviceLevelsOf(all: readonly Measurement[]): string {
  const rounds = rowsOf(all, "open");
  const levelOf = ({ system, tabs }: OpenRow, closesOne: boolean): Cell => {
    const own = rounds.filter((row) => row.system === system && row.tabs === tabs && row.closesOne === closesOne);
    if (own.length === 0) return undefined;
    return serviceLevelOf(own) || `under ${shown(Math.min(...own.map(({ perSecond }) => perSecond)))}`;
  };
  return table([...new Map(rounds.map((row) => [`${row.system} ${row.tabs}`, row])).values()], {
    system: (row) => nameOf(row.system),
    tabs: (row) => row.tabs,
    "requests/s": (row) => levelOf(row, false),
    "while one tab closes": (row) => levelOf(row, true),
  });
}

const EVERYDAY: Readonly<Record<keyof EverydayFigures, string>> = {
  reloadMs: "a reload shows the list, ms",
  furtherTabMs: "a further tab shows the list, ms",
  firstPageMs: "a reload shows the first 50, ms",
  heapMb: "heap with the list shown, MB",
  storedMb: "stored for each replica, MB",
  putMs: "a put shows in another tab, ms",
  fillMs: "all new items show in another tab, ms",
  atOnceMs: "the same if no call waits for another, ms",
  byPutsMs: "the same by a loop of puts, ms",
  storedPerSecond: "single puts on all disks, per second",
  reloadCpuMs: "CPU of all tabs for a reload, ms",
};

/** One row for each figure, and one column for each number of items. The ratio is in parentheses. */
export function everydayOf(all: readonly Measurement[], layout: Layout): string {
  const rows = rowsOf(all, "everyday").filter((row) => row.layout === layout);
  const cellOf = (items: number) => (name: keyof EverydayFigures) => {
    const [own, peer] = ["tabring", "y-webrtc"].map(
      (system) => rows.find((row) => row.items === items && row.system === system)?.[name],
    );
    return several(own, peer) + (own && peer ? ` (${(own / peer).toFixed(1)})` : "");
  };
  const names = (Object.keys(EVERYDAY) as (keyof EverydayFigures)[]).filter((name) => rows.some((row) => name in row));
  return table(names, {
    figure: (name) => EVERYDAY[name],
    ...Object.fromEntries(rows.map(({ items }) => [`${shown(items)} items`, cellOf(items)])),
  });
}

/** All tables, by title. */
export function tablesOf(all: readonly Measurement[]): Record<string, string> {
  const [closed, peers, reopened, rings] = [
    rowsOf(all, "closed"),
    rowsOf(all, "peer"),
    rowsOf(all, "reopen"),
    rowsOf(all, "ring"),
  ];
  const ycsb = [...closed.map((row) => ({ ...row, ...row.tabring, system: "tabring" as const })), ...peers];
  const isLike = (a: Setting, b: Setting): boolean => Object.values(LOAD).every((cell) => cell(a) === cell(b));
  const idle: (IdleFigures & { tabs: number; keys: number })[] = [
    ...rings.map((row) => ({ ...row, tabs: row.drivers })),
    ...reopened.map((row) => ({ ...row, tabs: 1, keys: row.records })),
  ];
  return {
    "Everyday calls in one browser, Tabring / y-webrtc": everydayOf(all, "browser"),
    "Everyday calls on three devices, Tabring / y-webrtc": everydayOf(all, "devices"),
    "Closed loop, Tabring / baseline": table<Compared>(closed, {
      ...LOAD,
      ...SPEED,
      "get p50 ms": both("getP50Ms"),
      "get p99": both("getP99Ms"),
      "put p50": both("putP50Ms"),
      "put p99": both("putP99Ms"),
    }),
    "CPU per request, Tabring / baseline": table<Compared>(closed, {
      ...LOAD,
      ...CPU,
      renderers: both("renderersMicros"),
      "browser process": both("browserMicros"),
      "network service": both("networkMicros"),
    }),
    "Disk and network per request, Tabring / baseline": table<Compared>(closed, {
      ...LOAD,
      transactions: both("transactionsPerRequest"),
      "rows per write": both("recordsPerTransaction"),
      "rows per read": both("readsPerTransaction"),
      frames: both("framesPerRequest"),
      "messages per frame": both("messagesPerFrame"),
      bytes: both("bytesPerRequest"),
    }),
    "Other libraries, requests/s / put p50 ms": table<Setting>(
      peers.filter((row) => row.system === peers[0]!.system),
      {
        ...LOAD,
        ...Object.fromEntries(
          ycsb.map(({ system }) => [
            nameOf(system),
            (setting: Setting) => {
              const row = ycsb.find((each) => each.system === system && isLike(each, setting));
              return several(row?.throughput, row?.putP50Ms);
            },
          ]),
        ),
      },
    ),
    [`Highest rate with p99.9 under ${BOUND_MS} ms`]: serviceLevelsOf(all),
    "Open loop, each round": table(rowsOf(all, "open"), {
      system: (row) => nameOf(row.system),
      tabs: (row) => `${row.tabs}${row.closesOne ? ", one closed" : ""}`,
      "due/s": (row) => row.perSecond,
      requests: (row) => row.requests,
      "answered/s": (row) => row.answeredPerSecond,
      "p99.9 ms": (row) => (Number.isFinite(row.p999Ms) ? row.p999Ms : "missed"),
      "accepted p50 / p99.9": (row) => several(row.acceptedP50Ms, row.acceptedP999Ms),
      "last third, p99": (row) => row.lastCallsP99Ms,
      hints: (row) => (row.system === "tabring" ? row.hints : undefined),
      misses: ({ misses, requests }) =>
        Object.entries(misses)
          .map(([why, count]) => `${shown(count)} ${why} (${shown((100 * count) / requests)} %)`)
          .join(", ") || 0,
    }),
    "From a put to another tab": table(
      rowsOf(all, "live").sort((a, b) => b.drivers - a.drivers),
      {
        ...SYSTEM,
        system: (row) => nameOf(row.system) + (row.isEarly ? ", not stored yet" : ""),
        "p50 ms": (row) => row.p50Ms,
        p90: (row) => row.p90Ms,
        max: (row) => row.maxMs,
        samples: (row) => row.samples,
      },
    ),
    "Converged writes": table(
      rowsOf(all, "converged").sort((a, b) => a.perCall - b.perCall || b.drivers - a.drivers),
      {
        ...SYSTEM,
        "writes per call": (row) => row.perCall,
        "in all tabs, per second": (row) => row.perSecond,
        "on all disks": (row) => row.storedPerSecond,
        "CPU µs per write": (row) => row.cpuMicros,
      },
    ),
    "More keys, Tabring / baseline": table(rowsOf(all, "keys"), {
      keys: (row) => row.keys,
      ...LOAD,
      ...SPEED,
      ...CPU,
      "get p50 ms": both("getP50Ms"),
      "put p50": both("putP50Ms"),
    }),
    "More keys than the cache holds": table(rowsOf(all, "uncached"), {
      keys: (row) => row.keys,
      ...LOAD,
      "requests/s": (row) => row.throughput,
      "CPU µs": (row) => row.cpuMicrosPerRequest,
      "get p50 ms": (row) => row.getP50Ms,
      "put p50": (row) => row.putP50Ms,
    }),
    "Reopening, ms": table(reopened, {
      records: (row) => row.records,
      "page loaded": (row) => row.calledMs,
      online: (row) => row.onlineMs,
      "first get": (row) => row.firstGetMs,
      "online, closed right after writing": (row) => row.unrestedMs,
    }),
    "Memory of a tab, MB / kB per 1,000 keys": table(
      [
        ...new Map(
          rowsOf(all, "keys").map(({ keys, writtenBytes, restedBytes }) => [
            keys,
            [keys, VALUE_BYTES, perThousand(writtenBytes, keys), perThousand(restedBytes, keys)],
          ]),
        ).values(),
        ...reopened.map((row) => [
          row.records,
          row.valueBytes,
          perThousand(row.writtenBytes, row.records),
          undefined,
          perThousand(row.reopenedBytes, row.records),
        ]),
      ],
      {
        keys: (row) => row[0],
        "bytes per value": (row) => row[1],
        "right after writing": (row) => row[2],
        "after a checkpoint": (row) => row[3],
        reopened: (row) => row[4],
      },
    ),
    "A list of 20, ms / relative to alone": table(rowsOf(all, "lists"), {
      "other keys": (row) => row.otherKeys,
      "first after a start": (row) => several(row.firstMs, row.ratio.firstMs),
      "later ones": (row) => several(row.laterMs, row.ratio.laterMs),
      "their CPU": (row) => several(row.laterCpuMs, row.ratio.laterCpuMs),
    }),
    "Rings of real tabs": table(rings, {
      tabs: (row) => row.drivers,
      "formed, s": (row) => row.formedMs / 1_000,
      "requests/s": (row) => row.throughput,
      "get / put p50 ms": (row) => several(row.getP50Ms, row.putP50Ms),
      "CPU µs": (row) => row.cpuMicrosPerRequest,
      messages: (row) => row.messagesPerFrame * row.framesPerRequest,
      frames: (row) => row.framesPerRequest,
      bytes: (row) => row.bytesPerRequest,
      transactions: (row) => row.transactionsPerRequest,
    }),
    "Rings and the sharded baseline in turns, per request": table(rowsOf(all, "scale"), {
      system: (row) => nameOf(row.system),
      tabs: (row) => row.drivers,
      "warm-up, s": (row) => shown(row.warmUpMs / 1_000) + (row.isSteady ? "" : ", still rising"),
      "requests/s": (row) => row.throughput,
      "CPU µs": (row) => row.cpuMicrosPerRequest,
      range: (row) => row.cpuSpread.map(shown).join(" to "),
      "of it deferred": (row) => row.deferredMicros,
      "renderers / browser / network": (row) => several(row.renderersMicros, row.browserMicros, row.networkMicros),
      messages: (row) => row.messagesPerFrame * row.framesPerRequest,
      frames: (row) => row.framesPerRequest,
      transactions: (row) => row.transactionsPerRequest,
    }),
    "A new tab, ms from its navigation": table(rowsOf(all, "join"), {
      newcomer: (row) => row.tabs,
      system: (row) => nameOf(row.system),
      "scripts loaded": (row) => row.scripts,
      "store opened": (row) => row.opened,
      "first direct link": (row) => row.firstLink,
      "all links": (row) => row.allLinks,
      "key shown": (row) => row.shown,
      online: (row) => row.online,
      joined: (row) => row.joined,
    }),
    "Messages to form a ring": table(rowsOf(all, "forming"), {
      kind: (row) => row.message,
      [`${rowsOf(all, "forming")[0]?.tabs} tabs`]: (row) => row.count,
      "three tabs": (row) => row.fewCount,
    }),
    "Costs of scale": table(rowsOf(all, "ratio"), {
      cost: (row) => row.what,
      measured: (row) => row.value,
      "compared with": (row) => row.base,
      "its value": (row) => row.baseValue,
      ratio: (row) => row.ratio ?? row.value / row.baseValue,
      "range of ratios": (row) => row.spread?.map(shown).join(" to "),
    }),
    "Writes, table / bucket": table(rowsOf(all, "tables"), {
      ...LEADER,
      ...speedsOf("writes", "tablePut", "bucketPut"),
    }),
    "Reads, strong / eventual / bucket": table(rowsOf(all, "tables"), {
      ...LEADER,
      ...speedsOf("reads", "strongGet", "eventualGet", "bucketGet"),
    }),
    "Through the AWS SDK, Tabring / dynalite": table(rowsOf(all, "dynamodb"), {
      request: (row) => row.request,
      "in flight": (row) => row.inFlight,
      "requests/s": bothEndpoints("perSecond"),
      ratio: (row) => row.ratio,
      "range of ratios": (row) => row.spread.map(shown).join(" to "),
      "p50 ms": bothEndpoints("p50Ms"),
      "p99 ms": bothEndpoints("p99Ms"),
      "server's CPU µs": bothEndpoints("cpuMicros"),
      "CPU ratio": (row) => row.tabring.cpuMicros / row.dynalite.cpuMicros,
    }),
    "Idle beside closed members": table(rowsOf(all, "closed-members"), {
      open: (row) => row.open,
      closed: (row) => row.closed,
      "others reached": (row) => row.reached,
      "bytes/s per tab": (row) => row.idleBytes,
      "× none closed": (row) => row.idleBytes / row.idleBytesWithoutClosed,
    }),
    "Members beyond the link limit": table(rowsOf(all, "crowd"), {
      members: (row) => row.members,
      online: (row) => row.online,
      "links, min / max": (row) => several(row.linksMin, row.linksMax),
      "failed puts": (row) => `${row.failedPuts} of ${row.puts}`,
      "failed gets": (row) => row.failedGets,
      "complete lists": (row) => `${row.completeLists} of ${row.lists}`,
    }),
    "Simulated rings with the link limit, messages / bytes": table(rowsOf(all, "routed"), {
      nodes: (row) => row.nodes,
      "idle, per node and second": ({ idle }) => several(idle.messages, idle.bytes),
      "per request": ({ request }) => several(request.messages, request.bytes),
      "one join, per node": ({ join }) => several(join.messages, join.bytes),
      "join, s": (row) => row.joinMs / 1_000,
    }),
    "Simulated rings, messages / bytes / CPU µs": table(rowsOf(all, "simulated"), {
      nodes: (row) => row.nodes,
      "idle, per node and second": (row) => costOf(row.idle),
      "per request": (row) => costOf(row.request),
      "one join, per node": (row) => costOf(row.join),
      "join, s": (row) => row.joinMs / 1_000,
    }),
    "Messages of one simulated node, per 1,000 requests to the ring": table(rowsOf(all, "busiest"), {
      nodes: (row) => row.nodes,
      partitions: (row) => row.partitions,
      requests: (row) => row.requests,
      "busiest node": (row) => 1_000 * row.busiest,
      mean: (row) => 1_000 * row.mean,
      "busiest × mean": (row) => row.busiest / row.mean,
    }),
    "An idle tab, in one second": table(idle, {
      tabs: (row) => row.tabs,
      keys: (row) => row.keys,
      "CPU ms": (row) => row.idleCpuMs,
      "bytes sent": (row) => row.idleBytes,
      "frames to tabs": (row) => row.idleFrames,
      transactions: (row) => row.idleTransactions,
    }),
  };
}
