/** Tests the benchmark from the command line to the published pages, without a browser. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { busiestChartOf } from "./busiest-chart.ts";
import { chartOf } from "./chart.ts";
import { FILES, filledManual, filledResults } from "./docs-page.ts";
import { stolenShare } from "./host.ts";
import { type Measurement, type Row, fromFile, merged, toFile } from "./measurements.ts";
import { besideClosed } from "./parts/crowds.ts";
import { latenciesOf } from "./parts/live.ts";
import { simulate } from "./parts/simulated.ts";
import { PARTS, UsageError, planOf } from "./plan.ts";
import { billed } from "./rounds.ts";
import { RATE_MIN, type Trial, nextRate, serviceLevelOf } from "./rate-search.ts";
import { conditionsOf } from "./summary.ts";
import { serviceLevelsOf } from "./tables.ts";

const CONDITIONS = { machine: "", processors: 2, load: 0, date: "", rounds: 1, roundMs: 1, seconds: 1 };
const measurement = (changes: Partial<Measurement>): Measurement => ({
  part: "open",
  subject: "tabring",
  ...CONDITIONS,
  rows: [],
  ...changes,
});

test("all parts run by default, and only the closed loop with one of its flags", () => {
  expect(planOf(["--json"]).parts).toEqual(PARTS);
  expect(planOf(["--workload", "b"])).toMatchObject({ parts: ["closed"], workloads: ["b"] });
  expect(planOf(["--quick"])).toMatchObject({ parts: ["closed"], keys: 1_000 });
});

test("--tables runs the two parts on tables alone, or beside the parts that are named", () => {
  expect(planOf(["--tables", "--quick", "--in-flight", "8"]).parts).toEqual(["tables", "dynamodb"]);
  expect(planOf(["--tables", "--parts", "live"]).parts).toEqual(["live", "tables", "dynamodb"]);
});

test.each(["--workload c", "--keys 100,000", "--drivers 4", "--rounds x", "--fast"])("%s is refused", (line) => {
  expect(() => planOf(line.split(" "))).toThrow(UsageError);
});

test("deferred work is billed to the rounds by their puts", () => {
  const cpu = { renderers: 4, browser: 0, network: 0 };
  const round = (gets: number[], puts: number[]) => ({ result: [{ elapsedMs: 1, gets, puts }], cpu });
  expect(
    billed([round([1], [1, 1, 1]), round([1, 1, 1], [1])], { renderers: 0, browser: 16, network: 0 }),
  ).toMatchObject([
    { cpuMicrosPerRequest: 4e6, deferredMicros: 3e6, browserMicros: 3e6 },
    { cpuMicrosPerRequest: 2e6, deferredMicros: 1e6, renderersMicros: 1e6 },
  ]);
});

test("a write that was skipped is shown with the next one of its key", () => {
  const at = (key: number, version: number, at: number) => ({ key, version, at });
  expect(latenciesOf([at(0, 1, 0), at(0, 2, 10)], [at(1, 5, 1), at(0, 2, 13)])).toEqual([13, 3]);
});

test("a new measurement replaces only the same part's result, and only if it succeeded", () => {
  const [open, live] = [measurement({}), measurement({ part: "live" })];
  const [again, failed] = [
    { ...open, date: "later" },
    { ...live, failure: "broken" },
  ];
  expect(merged([open, live], [failed, again])).toEqual([again, live]);
  expect(merged([open], [failed])).toEqual([open, failed]);
});

test("the service level is below the first rate that missed, also after saving", () => {
  const roundsOf = (closesOne: boolean, tails: number[]) =>
    tails.map(
      (p999Ms, i) => ({ kind: "open", system: "tabring", tabs: 3, closesOne, perSecond: 250 << i, p999Ms }) as Row,
    );
  const rows = [...roundsOf(false, [10, 299, Infinity, 20]), ...roundsOf(true, [300])];
  expect(serviceLevelsOf(fromFile(toFile([measurement({ rows })])))).toMatch(/Tabring +\| 3 +\| 500 +\| under 250 /);
});

test.each([30, 60, 290, 400, 1_700])("the search finds a service level of %i from a guess of 400", (level) => {
  const trials: Trial[] = [];
  for (let rate = nextRate(trials, 400); rate !== undefined; rate = nextRate(trials, 400))
    trials.push({ perSecond: rate, p999Ms: rate <= level ? 100 : 1_000 });
  expect(serviceLevelOf(trials)).toBeLessThanOrEqual(level < RATE_MIN ? 0 : level);
  expect(serviceLevelOf(trials)).toBeGreaterThanOrEqual(level < RATE_MIN ? 0 : level / 1.12);
});

test("a measurement with much CPU steal time is reported as disturbed", () => {
  const before = "cpu  100 0 100 100 0 0 0 100 50 0\ncpu0 1 1 1 1 1 1 1 1 1 1";
  const stolen = stolenShare(before, "cpu  150 0 110 115 0 0 0 125 90 0\ncpu0 2 2 2 2 2 2 2 2 2 2");
  expect([stolen, stolenShare(undefined, undefined)]).toEqual([0.25, undefined]);
  const all = [measurement({ stolen }), measurement({ part: "live", stolen: 0.01 }), measurement({ part: "rings" })];
  expect(conditionsOf(fromFile(toFile(all))).match(/.*Disturbed.*/g)).toEqual([
    "- **Disturbed**, with the share of the processor that the host took: open, Tabring (25 %)",
  ]);
});

test("the published pages and the charts show the saved results", () => {
  const all = fromFile(readFileSync(FILES.data, "utf8"));
  const page = readFileSync(FILES.manual, "utf8");
  expect(page).toBe(filledManual(page, all));
  expect(readFileSync(FILES.chart, "utf8")).toBe(chartOf(all));
  expect(readFileSync(FILES.busiestChart, "utf8")).toBe(busiestChartOf(all));
  const results = readFileSync(FILES.results, "utf8");
  expect(results).toBe(filledResults(results, all));
  expect(() => filledManual(page.replace(/(<!-- Libraries[^]*?)<!-- end -->/, "$1"), all)).toThrow(
    /lacks <!-- Libraries/,
  );
});

test("four tabs beside 70 closed members reach each other, and send less than twice as much as alone", async () => {
  const { reached, idleBytes, idleBytesWithoutClosed } = await besideClosed(4, 70, 40_000);
  expect(reached).toBe(3);
  expect(idleBytes).toBeLessThan(2 * idleBytesWithoutClosed);
}, 120_000);

test("in a ring of 20 nodes, an idle node and a request need few messages @long", async () => {
  const { idle, request } = await simulate(20, () => undefined);
  expect(idle.messages).toBeLessThan(6);
  expect(request.messages).toBeLessThan(6.5);
}, 120_000);
