/** What a test needs from a browser in order to run in all of them: Chromium, Firefox and WebKitGTK. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DrivenPage, ScriptedPage } from "./driven-page.ts";
import type { Tab } from "./tabs.ts";

/** A browser process. It can start again with the same profile after it was killed. */
export interface DrivenBrowser<Page extends DrivenPage = ScriptedPage> {
  start(): Promise<void>;
  /** Opens an empty tab. */
  newTab(): Promise<Tab<Page>>;
  /** Ends the browser with SIGKILL. */
  kill(): Promise<void>;
  /** Does nothing if the browser is not running. */
  close(): Promise<void>;
}

/** Starts a browser with a temporary profile, for `await using`. */
export async function launch<Browser extends DrivenBrowser<DrivenPage>>(
  Kind: new (profile: string) => Browser,
): Promise<Browser & AsyncDisposable> {
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  const browser = new Kind(profile);
  const dispose = async (): Promise<void> => {
    await browser.close();
    await rm(profile, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    await browser.start();
  } catch (error) {
    await dispose();
    throw error;
  }
  return Object.assign(browser, { [Symbol.asyncDispose]: dispose });
}
