import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

// Only a process with this flag can tell V8 when to optimize. The compiler's bug is in Node 26.
test("the first page of a large export has a cursor, even after V8 has optimized for exports of one page", () => {
  const script = `
    import { ExportSnapshots } from ${JSON.stringify(new URL("export-snapshots.ts", import.meta.url).href)};
    const rowsOf = (count, length) => {
      const rows = Array.from({ length: count }, (_, i) => ["t" + i, "x".repeat(length), 1, 0]);
      return { all: () => rows, between: () => [] };
    };
    const [snapshots, small, large, report] = [new ExportSnapshots(), rowsOf(5, 10), rowsOf(17, 30000), {}];
    const read = (id, rows) => snapshots.read({ id, from: 0 }, rows, report, 0);
    snapshots.read({ id: "large", from: 0, route: {} }, large, report, 0);
    new Function("f", "%PrepareFunctionForOptimization(f)")(snapshots.read);
    for (let i = 0; i < 500; i++) read("small", small);
    new Function("f", "%OptimizeMaglevOnNextCall(f)")(snapshots.read);
    read("small", small);
    const { rows, next } = read("large", large);
    console.log("page", rows.length, "next", next);
  `;
  const flags = ["--allow-natives-syntax", "--import", "tsx", "--input-type=module"];
  expect(execFileSync(process.execPath, [...flags, "--eval", script], { encoding: "utf8" })).toContain("page 9 next 9");
});
