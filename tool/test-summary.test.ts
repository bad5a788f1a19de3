import { expect, test, vi } from "vitest";

const { summarize } = await vi.importActual<{
  summarize: (results: object[], remarks: string[]) => { text: string; exitCode: number };
}>("./test-summary.mjs");

const PASSED = { passed: 3, failed: 0, line: "ok unit" };

test("a passing run prints only its times and its count", () => {
  const { text, exitCode } = summarize([{ ...PASSED, files: [{ path: "a.test.ts", ms: 900, budgetMs: 1_000 }] }], []);
  expect(text).toMatch(/^Wall time: \d+ min \d+ s\. CPU time: \d+ min \d+ s .*\n3 passed, 0 failed$/);
  expect(exitCode).toBe(0);
});

test("every file over its budget is named, and fails nothing", () => {
  const files = Array.from({ length: 30 }, (_, i) => ({ path: `file-${i}.test.ts`, ms: 1_500, budgetMs: 1_000 }));
  const { text, exitCode } = summarize([{ ...PASSED, files }], []);
  for (const { path } of files) expect(text).toContain(`${path}: 1.5 s of 1 s`);
  expect(exitCode).toBe(0);
});

test("a failed step is repeated with its failed tests, and fails the run", () => {
  const { text, exitCode } = summarize([PASSED, { passed: 1, failed: 1, line: "FAILED e2e", failures: ["a: b"] }], []);
  expect(text).toMatch(/FAILED e2e\n +a: b\n.*\n4 passed, 1 failed$/);
  expect(exitCode).toBe(1);
});

test("a run that checked nothing fails", () => {
  expect(summarize([{ passed: 0, failed: 0 }], []).exitCode).toBe(1);
});
