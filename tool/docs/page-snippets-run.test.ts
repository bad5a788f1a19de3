/** Runs every TypeScript and JavaScript block of README.md and docs/*.md with real stores, in a page or in Node. */

import { snippets } from "virtual:page-snippets";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
// Vite serves these lazy parts as hundreds of modules, which on a busy machine outlasts the first call's time limit.
import "../../src/core/dynamodb/engine.ts";
import "../../src/host/driver/client-tables.ts";
import "../../src/host/driver/table-start.ts";
import "../../src/client/store/tables/table-calls.ts";

const CLOSED_MS = 60_000;
const closed = new Set<unknown>();

/** Closes the stores that a page's blocks have opened, so that the next page starts without them. */
async function closeStores(modules: readonly Readonly<Record<string, unknown>>[]): Promise<void> {
  for (const value of modules.flatMap((module) => Object.values(module))) {
    if (typeof value !== "object" || value === null || !("close" in value) || closed.has(value)) continue;
    closed.add(value);
    await (value as { close(): Promise<void> }).close();
  }
}

test("there are blocks to run", () => {
  expect(snippets.length).toBeGreaterThan(0);
});

describe.each([...new Set(snippets.map(({ page }) => page))])("%s", (page) => {
  const modules: Readonly<Record<string, unknown>>[] = [];
  beforeAll(() => {
    if (typeof history !== "undefined") history.replaceState(null, "", location.pathname + location.search);
  });
  afterAll(() => closeStores(modules), CLOSED_MS);

  test.each(snippets.filter((snippet) => snippet.page === page))("the code at line $line runs", async ({ run }) => {
    vi.spyOn(console, "assert").mockImplementation((holds, ...said) => {
      if (holds !== true) throw new Error(`console.assert: ${said.map(String).join(" ")}`);
    });
    modules.push(await run());
  });
});
