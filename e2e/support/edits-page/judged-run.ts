/** The body of a test that runs the judge of `src/testing/edits` on real tabs. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@playwright/test";
import { judge } from "../../../src/testing/edits/judge.ts";
import { storyOf } from "../../../src/testing/edits/story.ts";
import { serveStaticFiles } from "../static-files.ts";
import { EditingRun, type Setup } from "./editing-run.ts";

/** For how long the users edit: `TABRING_EDIT_SECONDS`, or else the given default. */
export const durationMs = (seconds: number): number => 1_000 * Number(process.env["TABRING_EDIT_SECONDS"] ?? seconds);

/** Starts the browsers, lets `edit` use them for about `editMs`, prints the judge's counts and expects no finding. */
export async function judgeRun(setup: Setup, editMs: number, edit: (run: EditingRun) => Promise<void>): Promise<void> {
  expect(editMs, "TABRING_EDIT_SECONDS").toBeGreaterThan(0);
  test.setTimeout(editMs + (setup.kinds === undefined ? 300_000 : 600_000));
  const folder = await mkdtemp(join(tmpdir(), "tabring-edits-"));
  // Pages can reload while the keeping server is down, as they can with a service worker.
  const files = await serveStaticFiles();
  const run = new EditingRun(setup, folder, `${files.address}edits/index.html`);
  try {
    await run.start();
    await edit(run);
    const log = await run.finish();
    await writeFile(test.info().outputPath("edit-log.json"), JSON.stringify(log));
    const { totals, findings } = judge(log);
    const counts = Object.entries(totals).map(([fate, count]) => `${count} ${fate}`);
    console.log(`edits of ${setup.role}s ${setup.keeps ? "with" : "without"} a keeping server: ${counts.join(", ")}`);
    if (findings.length > 0) console.log(storyOf(log, findings[0]!).join("\n"));
    expect(run.browsers.flatMap(({ uncaught }) => uncaught)).toEqual([]);
    expect(totals.shown).toBeGreaterThan(log.finals.length);
    expect(findings.map(({ rule, message }) => `${rule}: ${message}`)).toEqual([]);
  } finally {
    await run.close();
    await files.close();
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
