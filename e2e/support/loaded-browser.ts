/** Makes this process a page, for one test, in a browser whose databases come from a recording. */

import { readFileSync } from "node:fs";
import { onTestFinished, vi } from "vitest";
import { pageGlobals, writeDatabases } from "./recorded-browser.ts";

export const recording = (file: string): string =>
  readFileSync(new URL(`../recordings/${file}`, import.meta.url), "utf8");

export async function loadBrowser(file: string): Promise<void> {
  // Node warns if its own `localStorage` is touched.
  for (const [name, value] of Object.entries({ ...pageGlobals(), localStorage: undefined })) vi.stubGlobal(name, value);
  await writeDatabases(recording(file));
  // Test files share a process, and the next one must not take it for a page.
  onTestFinished(() => void vi.unstubAllGlobals());
}
