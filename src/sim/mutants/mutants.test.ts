import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { describe, expect, test } from "vitest";
import { exploredMutants } from "../exhaustive/explored-mutants.ts";
import { exploredTableMutants } from "../exhaustive/explored-table-mutants.ts";
import { tableWorlds } from "../exhaustive/explored-table-worlds.ts";
import { exploredWorlds } from "../exhaustive/explored-worlds.ts";
import { patched, patchesOf } from "./mutants.ts";
import { quickFirst } from "./quick-first.ts";
import {
  makeTree,
  mutantNamed,
  mutants as seedMutants,
  patchedFiles,
  removeTree,
  runSeeds,
  sourceOf,
} from "./run-mutated.ts";

const mutants = [...seedMutants, ...exploredMutants];

/** This mutant fails at the first puts of the first seeds. */
const QUICK = "put-replaces-unseen-siblings";

describe("a patch", () => {
  const patch = { file: "a.ts", find: "b > a", replace: "b >= a" };

  test("changes the one place that it names", () => {
    expect(patched("if (b > a) c();", patch)).toBe("if (b >= a) c();");
  });

  test("that matches nowhere or twice, or changes nothing, is rejected", () => {
    expect(() => patched("if (a < b) c();", patch)).toThrow("does not contain");
    expect(() => patched("b > a || b > a", patch)).toThrow("contains 2 times");
    expect(() => patched("b > a", { ...patch, replace: patch.find })).toThrow("changes nothing");
  });
});

describe("the list of mutants", () => {
  test("has at least 24 mutants with unique names", () => {
    expect(mutants.length).toBeGreaterThanOrEqual(24);
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
    for (const { name, trap, bug, caughtBy } of mutants) {
      expect(name).toMatch(/^[a-z]+(-[a-z]+)+$/);
      expect(trap).not.toBe("");
      expect(bug).not.toBe("");
      expect(caughtBy).not.toEqual([]);
    }
  });

  test.each(mutants)("$name applies to the current source, and compiles", async (mutant) => {
    for (const [file, text] of patchedFiles(mutant)) {
      expect(text).not.toBe(sourceOf(file));
      await transform(text, { loader: "ts" });
    }
  });

  test("mutants for the exhaustive search name an existing world", () => {
    const worlds = exploredWorlds.map(({ name }) => name);
    expect(exploredMutants.filter(({ world }) => !worlds.includes(world))).toEqual([]);
  });

  test("every scenario or test that a mutant names exists, and is what `caughtBy` expects", () => {
    for (const { name, scenario, test: unit, caughtBy } of seedMutants) {
      if (scenario !== undefined)
        expect(existsSync(new URL(`../scenarios/${scenario}.txt`, import.meta.url)), scenario).toBe(true);
      if (unit !== undefined) expect(sourceOf(unit.file).includes(unit.title), `the test of ${name}`).toBe(true);
      if (unit ?? scenario) expect(caughtBy, name).toContain(unit ? "test" : "scenario");
    }
  });

  test("every mutant names a scenario or a test, except for a list that only shrinks", () => {
    const listed: string[] = sourceOf("sim/mutants/caught-by-seeds.txt").match(/^[a-z-]+/gm) ?? [];
    const bySeeds = seedMutants.filter((mutant) => !mutant.scenario && !mutant.test).map(({ name }) => name);
    const unlisted = bySeeds.filter((name) => !listed.includes(name));
    const needless = listed.filter((name) => !bySeeds.includes(name));
    expect(unlisted, "Write a scenario or a test that catches each of these mutants").toEqual([]);
    expect(needless, "Remove these mutants from caught-by-seeds.txt").toEqual([]);
    expect(listed.length, "Lower this number when the list shrinks, and never raise it").toBe(197);
  });

  test("no two mutants make the same change", () => {
    const mutations = mutants.map((mutant) => JSON.stringify(patchesOf(mutant)));
    expect(new Set(mutations).size).toBe(mutations.length);
  });
});

describe("a mutated tree", () => {
  test("differs from the source only by the mutation, and can be removed", () => {
    const mutant = mutantNamed(QUICK);
    const tree = makeTree(mutant);
    expect(readFileSync(join(tree, mutant.file), "utf8")).toBe(patched(sourceOf(mutant.file), mutant));
    expect(readFileSync(join(tree, "core/node.ts"), "utf8")).toBe(sourceOf("core/node.ts"));
    removeTree(tree);
    expect(existsSync(tree)).toBe(false);
  });

  test("is made only for a known mutant", () => {
    expect(() => mutantNamed("nobody")).toThrow("unknown mutant nobody");
  });
});

// Paper: E13.
test("a seed catches a mutant and passes without it @long", async () => {
  const caught = await runSeeds(mutantNamed(QUICK), quickFirst(1, 20).map(String));
  expect(caught.failed).toMatchObject([{ invariant: "no-vanishing" }]);
  expect(await runSeeds(undefined, ["--each", String(caught.failed[0]!.seed)])).toEqual({ seeds: 1, failed: [] });
});

test("a scenario catches its mutant and passes without it @long", async () => {
  const mutant = seedMutants.find(({ scenario }) => scenario !== undefined)!;
  const words = ["--scenario", mutant.scenario!];
  expect((await runSeeds(mutant, words)).failed).toMatchObject([{ invariant: "scenario" }]);
  expect(await runSeeds(undefined, words)).toEqual({ seeds: 1, failed: [] });
});

test("the runner rejects --only together with a flag that selects other mutants", () => {
  const args = ["--import", "tsx", "src/sim/mutants/run-mutants.ts", "--only", QUICK, "--pinned"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stderr).toContain("--only and --pinned both select mutants");
  expect(status).toBe(2);
});

test.each(exploredTableMutants)(
  "the mutant $name applies to the current source and names an existing world",
  (mutant) => {
    for (const patch of patchesOf(mutant)) expect(patched(sourceOf(patch.file), patch)).not.toBe(sourceOf(patch.file));
    expect(tableWorlds.map(({ name }) => name)).toContain(mutant.world);
  },
);
