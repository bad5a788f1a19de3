/** The body of a test that runs the judge of `src/sim/stores/edits` on real tabs. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@playwright/test";
import { judge } from "../../../src/sim/stores/edits/judge.ts";
import { storyOf } from "../../../src/sim/stores/edits/story.ts";
import { serveStaticFiles } from "../static-files.ts";
import { EditingRun, type Setup } from "./editing-run.ts";

/** Presence takes time to judge, so shorter runs, such as those for every push, leave out the text and the room. */
const TYPING_MS_MIN = 30_000;

/** For how long the users edit: `TABRING_EDIT_SECONDS`, or else the given default. */
export const durationMs = (seconds: number): number => 1_000 * Number(process.env["TABRING_EDIT_SECONDS"] ?? seconds);

const listed = (counts: object): string =>
  Object.entries(counts)
    .map(([what, count]) => `${count} ${what}`)
    .join(", ");

/** Starts the browsers, lets `edit` use them for about `editMs`, prints the judge's counts and expects no finding. */
export async function judgeRun(setup: Setup, editMs: number, edit: (run: EditingRun) => Promise<void>): Promise<void> {
  expect(editMs, "TABRING_EDIT_SECONDS").toBeGreaterThan(0);
  test.setTimeout(editMs + (setup.kinds === undefined ? 300_000 : 900_000));
  const folder = await mkdtemp(join(tmpdir(), "tabring-edits-"));
  // Pages can reload while the keeping server is down, as they can with a service worker.
  const files = await serveStaticFiles();
  const types = editMs >= TYPING_MS_MIN;
  const run = new EditingRun({ ...setup, types }, folder, `${files.address}edits/index.html`);
  try {
    await run.start();
    await edit(run);
    const log = await run.finish();
    await writeFile(test.info().outputPath("edit-log.json"), JSON.stringify(log));
    const { totals, typing, findings } = judge(log);
    console.log(`edits of ${setup.role}s ${setup.keeps ? "with" : "without"} a keeping server: ${listed(totals)}`);
    if (typing !== undefined) console.log(`typed words and presence: ${listed(typing)}; ${findings.length} findings`);
    if (findings.length > 0) console.log(storyOf(log, findings[0]!).join("\n"));
    expect(run.browsers.flatMap(({ uncaught }) => uncaught)).toEqual([]);
    expect(totals.shown).toBeGreaterThan(log.finals.length);
    if (types) expect(typing?.["pairs of pages"]).toBeGreaterThan(0);
    expect(findings.map(({ rule, message }) => `${rule}: ${message}`)).toEqual([]);
  } finally {
    await run.close();
    await files.close();
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
