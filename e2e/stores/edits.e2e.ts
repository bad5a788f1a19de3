/** Runs the judge of `src/testing/edits` on real tabs. `TABRING_EDIT_SECONDS` sets for how long new faults begin. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "@playwright/test";
import type { EditLog } from "../../src/testing/edits/edit-log.ts";
import { judge } from "../../src/testing/edits/judge.ts";
import { storyOf } from "../../src/testing/edits/story.ts";
import { EditingRun } from "../support/edits-page/editing-run.ts";
import { serveStaticFiles } from "../support/static-files.ts";

const DURATION_MS = 1_000 * Number(process.env["TABRING_EDIT_SECONDS"] ?? 6);

/** The edits that were called and acknowledged within one cut, which shows that the cut was none. */
function passedThrough({ events }: EditLog, { device, from, to }: EditingRun["cuts"][number]): string[] {
  const during = events.filter(({ at }) => at > from && at < to);
  const called = during.flatMap((event) => (event.type === "call" && event.device === device ? event.id : []));
  return called.filter((id) => during.some((event) => event.type === "resolved" && event.id === id && event.reached));
}

for (const role of ["guest", "member"] as const)
  test(`no edit of a ${role} disappears under bad links, reloads, and killed browsers and servers`, async () => {
    expect(DURATION_MS, "TABRING_EDIT_SECONDS").toBeGreaterThan(0);
    test.setTimeout(DURATION_MS + 300_000);
    const folder = await mkdtemp(join(tmpdir(), "tabring-edits-"));
    // Pages can reload while the keeping server is down, as they can with a service worker.
    const files = await serveStaticFiles();
    const run = new EditingRun(role, folder, `${files.address}edits/index.html`);
    try {
      await run.start();
      await run.editUnderFaults(DURATION_MS);
      const log = await run.finish();
      await writeFile(test.info().outputPath("edit-log.json"), JSON.stringify(log));
      const { totals, findings } = judge(log);
      const counts = Object.entries(totals).map(([fate, count]) => `${count} ${fate}`);
      console.log(`edits of ${role}s: ${counts.join(", ")}`);
      if (findings.length > 0) console.log(storyOf(log, findings[0]!).join("\n"));
      // A member can acknowledge a write by itself once it has continued without the others.
      if (role === "guest") expect(run.cuts.flatMap((cut) => passedThrough(log, cut))).toEqual([]);
      expect(run.browsers.flatMap(({ uncaught }) => uncaught)).toEqual([]);
      expect(totals["in the value"]).toBeGreaterThan(log.finals.length);
      expect(findings.map(({ rule, message }) => `${rule}: ${message}`)).toEqual([]);
    } finally {
      await run.close();
      await files.close();
      await rm(folder, { recursive: true, force: true, maxRetries: 5 });
    }
  });
