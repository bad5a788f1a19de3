/** Tests the turns of tabs with the browser's own locks. */

import { expect, test } from "vitest";
import { inTurnOfTabs } from "./turn-of-tabs.ts";

test("a stuck holder loses the lock to the first call that times out, and still gets its own result", async () => {
  const name = crypto.randomUUID();
  const resumes: ((result: string) => void)[] = [];
  const stuck = inTurnOfTabs(name, () => new Promise<string>((resolve) => resumes.push(resolve)));
  await expect.poll(() => resumes.length).toBe(1);
  expect(await inTurnOfTabs(name, () => Promise.resolve("second"), 10)).toBe("second");
  await expect.poll(() => navigator.locks.request(name, { ifAvailable: true }, (lock) => lock !== null)).toBe(true);
  resumes[0]!("first");
  expect([await stuck, resumes.length]).toEqual(["first", 1]);
});
