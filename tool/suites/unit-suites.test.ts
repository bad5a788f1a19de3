import { expect, test } from "vitest";
import { LONG, QUICK, excludedFiles, suiteOf, unitTestFiles } from "./unit-suites.ts";

const files = unitTestFiles();

function filesRunBy(command: string | undefined): string[] {
  const excluded = new Set(excludedFiles(command));
  return files.filter((path) => !excluded.has(path));
}

test("each file of the command `all` runs in exactly one of `quick` and `rest`", () => {
  expect([...filesRunBy("quick"), ...filesRunBy("rest")].sort()).toEqual(filesRunBy("all").sort());
  expect(filesRunBy("quick")).toContain("src/core/node.test.ts");
  expect(filesRunBy("rest")).toContain("e2e/node/servers.test.ts");
});

test("the checks of the source are quick, and the tests in a browser are not", () => {
  const quick = filesRunBy("quick");
  expect(quick).toEqual(expect.arrayContaining(files.filter((path) => path.startsWith("tool/checks/"))));
  expect(quick.filter((path) => path.endsWith(".browser.test.ts"))).toEqual([]);
});

test("a new test of whole stores runs in CI, but does not join `npm test`", () => {
  expect(suiteOf("src/client/store/buckets/new.test.ts")).toBe("rest");
});

test("a long file runs only when no command is given", () => {
  expect(filesRunBy("all")).not.toContain("e2e/node/move.test.ts");
  expect(filesRunBy(undefined)).toContain("e2e/node/move.test.ts");
});

test("every prefix in the lists matches a test file, so a moved file cannot change its suite unnoticed", () => {
  expect([...QUICK, ...LONG].filter((prefix) => !files.some((path) => path.startsWith(prefix)))).toEqual([]);
});

test("an unknown command is an error", () => {
  expect(() => excludedFiles("fast")).toThrow('TABRING_SUITE must be quick, rest or all, but is "fast".');
});
