/** Checks that everything the rows in `mechanisms.ts` refer to exists, and that the validation detects mistakes. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { faultClasses } from "../faults/fault-plan.ts";
import { mechanisms } from "./mechanisms.ts";
import { testFilesIn } from "./run-test-files.ts";
import {
  ROW_IDS,
  type Row,
  countVerdicts,
  entryOf,
  faultsOf,
  faultsOfRun,
  formatRow,
  formatTable,
  nameOf,
  rowsOf,
} from "./mechanism-table.ts";
import { sometimesPoints, versionsReadPoints } from "../checkers/sometimes.ts";
import { testsIn, titlePattern } from "./test-titles.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const read = (path: string) => (existsSync(join(root, path)) ? readFileSync(join(root, path), "utf8") : undefined);
const rows = rowsOf(mechanisms, testFilesIn(root), read);
const scripts = Object.keys((JSON.parse(read("package.json")!) as { scripts: Record<string, string> }).scripts);

describe("the rows", () => {
  test("are D1 to D51 and E1 to E22 in order, give a reason for each verdict, and name only things that exist", () => {
    expect(mechanisms.map(({ id }) => id)).toEqual(ROW_IDS);
    expect(faultsOf(rows, read, scripts)).toEqual([]);
  });

  test("are all built or have a reason: none is missing", () => {
    expect(mechanisms.filter(({ verdict }) => verdict === "missing").map(({ id }) => id)).toEqual([]);
  });

  test("leave out only upgrades in a mixed ring", () => {
    expect(mechanisms.filter(({ verdict }) => verdict === "out").map(({ id }) => id)).toEqual(["E18"]);
  });

  // The compiler checks the names of invariants.
  test("name faults and points of the simulator", () => {
    for (const { id, points = [], faults = [] } of mechanisms) {
      for (const point of points) expect([...sometimesPoints, ...versionsReadPoints], id).toContain(point);
      for (const fault of faults) expect(faultClasses, id).toContain(fault);
    }
  });

  test("that work are each proved by at least one test without a browser", () => {
    for (const row of rows) {
      if (row.verdict !== "works") continue;
      const here = row.tests.filter(({ file }) => !/\.(e2e|browser\.test)\.ts$/.test(file));
      expect(here.length, row.id).toBeGreaterThan(0);
    }
  });
});

describe("validation detects", () => {
  const changed = (id: string, change: object): Row[] =>
    rows.map((row) => (row.id === id ? { ...row, ...change } : row));
  const slips: Readonly<Record<string, [Row[], string]>> = {
    "a missing row": [rows.filter(({ id }) => id !== "E9"), "E9 occurs 0 times"],
    "a row twice": [[...rows, rows[0]!], "D1 occurs 2 times"],
    "an unknown row": [changed("D1", { id: "D52" }), "D52: there is no such row"],
    "a missing source file": [changed("D3", { source: ["src/base/sha1.ts"] }), "D3: there is no file src/base/sha1.ts"],
    "a missing scenario": [changed("D3", { scenarios: ["figure-4"] }), "D3: there is no scenario figure-4"],
    "a missing command": [changed("D3", { commands: ["paper:costs"] }), "D3: there is no npm run paper:costs"],
    "no proof": [changed("D3", { tests: [] }), "D3: is marked as working but has no test"],
    "no reason": [changed("E3", { verdict: "out", reason: "" }), 'E3: is "out" but gives no reason'],
    "an unknown verdict": [changed("E1", { verdict: "nearly" }), "E1: nearly is not a verdict"],
  };
  for (const [name, [slipped, fault]] of Object.entries(slips))
    test(name, () => {
      expect(faultsOf(slipped, read, scripts)).toContain(fault);
    });
});

describe("titles of tests", () => {
  const titles = (source: string, others: Readonly<Record<string, string>> = {}) =>
    testsIn("src/a/x.test.ts", (path) => (path === "src/a/x.test.ts" ? source : others[path])).map(
      ({ title }) => title,
    );

  test("are joined with the titles of their blocks, in any form", () => {
    expect(
      titles(`
        describe("a", () => {
          test("b", () => { expect(test).toBe(test("no test", 1) || "in a test"); });
          describe.each([1, 2])("c %i", () => { it(\`d\`, async () => {}, 5_000); });
          for (const [name, run] of all) test(name, run);
          test.each([{ n: 1 }])("e $n", ({ n }) => {});
          test.each\`x\`("f", () => {});
        });
        test.describe("g", () => { test("h", async ({ page }) => {}); test.skip("i", () => {}); });
        test.beforeEach(async () => {}); test.use({}); "test('j', f)"; // test("k", () => {})
      `),
    ).toEqual(["a > b", "a > c %i > d", "a > *", "a > e $n", "a > f", "g > h", "g > i"]);
  });

  test("of an exported suite belong to the file that calls it", () => {
    const suite = `
      export function describeWaterContract(name, { make }) {
        const contract = (title, body) => test(title, () => body(make()));
        describe(\`water: \${name}\`, () => { contract("is wet", () => {}); test(\`\${name} flows\`, () => {}); });
      }`;
    expect(
      titles(`import { describeWaterContract } from "../b/water.ts"; describeWaterContract("rain", { make });`, {
        "src/b/water.ts": suite,
      }),
    ).toEqual(["water: rain > is wet", "water: rain > rain flows"]);
    expect(titles(`import { describeWaterContract } from "../b/water.ts";`, { "src/b/water.ts": suite })).toEqual([]);
  });

  test("come with the rows in the comments above them", () => {
    const source = `
      // Paper: D1.
      describe("a", () => {
        /** Why. */
        // Paper: D2, E3.
        test("b", () => { /* Paper: D4. */ });
        test("c", () => {}); // Paper: D5.
      });
      const slow = (title) => test(title, () => {});
      // Paper: D6.
      slow("d");`;
    expect(testsIn("x.test.ts", () => source)).toEqual([
      { title: "a > b", rows: ["D1", "D2", "E3"] },
      { title: "a > c", rows: ["D1"] },
      { title: "d", rows: ["D6"] },
    ]);
    expect(() => rowsOf([], ["x.test.ts"], () => source)).toThrow("x.test.ts > a > b refers to the unknown row D1");
  });

  test("with placeholders match the titles at run time", () => {
    const fits = (title: string, called: string) => titlePattern(title).test(called);
    expect(fits("in %i of $name.first (a+b)", "in 3 of Ada (a+b)")).toBe(true);
    expect(fits("in %i of $name.first (a+b)", "in 3 of Ada (aab)")).toBe(false);
    expect(fits("more than 15% off", "more than 15% off")).toBe(true);
    expect(fits("a > b", "a > b and more")).toBe(false);
  });
});

describe("a run of the named tests", () => {
  const file = "x.test.ts";
  const named = [
    { file, title: "a" },
    { file, title: "b %i" },
  ];
  const result = (title: string, status: "passed" | "failed" | "skipped", where = file) => ({
    file: where,
    title,
    status,
  });

  test("succeeds if all passed, including all that match a placeholder", () => {
    expect(faultsOfRun(named, [result("a", "passed"), result("b 1", "passed"), result("b 2", "passed")])).toEqual([]);
    expect(faultsOfRun(named, [result("c", "failed"), result("a", "passed"), result("b 1", "passed")])).toEqual([]);
  });

  test("fails if one failed, was skipped or is missing", () => {
    expect(faultsOfRun(named, [result("a", "failed"), result("b 1", "passed"), result("b 2", "skipped")])).toEqual([
      "failed: x.test.ts > a",
      "skipped: x.test.ts > b 2",
    ]);
    expect(faultsOfRun(named, [result("a", "passed", "y.test.ts")])).toEqual([
      "not found: x.test.ts > a",
      "not found: x.test.ts > b %i",
    ]);
    expect(faultsOfRun(named, [])).toHaveLength(2);
  });
});

test("the table has a line for each row, with reasons and counts; as data, a row has all names in one list", () => {
  const table = formatTable(rows);
  for (const id of ROW_IDS) expect(table).toMatch(new RegExp(`^${id} +(works|lesson|out|missing) `, "m"));
  expect(table).toContain("It corrects limits that were distributed in advance");
  const counts = countVerdicts(mechanisms);
  expect(Object.values(counts).reduce((a, b) => a + b)).toBe(73);
  const d22 = rows.find(({ id }) => id === "D22")!;
  const names = d22.tests.map(nameOf);
  expect(names).toContain("src/sim/scenarios/scenario.test.ts > scenario > hinted handoff");
  expect(entryOf(d22)).toMatchObject({ id: "D22", verdict: "works", tests: names, scenarios: d22.scenarios });
  for (const name of names) expect(formatRow(d22)).toContain(name);
});
