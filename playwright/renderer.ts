/** Crashes and pauses the process of a page, through the DevTools protocol. Only Chromium has that protocol. */

import type { Page } from "@playwright/test";

/** Crashes the renderer, so that no script of the page can say goodbye, and then closes the page. */
export async function crashPages(pages: readonly Page[]): Promise<void> {
  // Pages may share a process, so attach to all of them before the first one crashes.
  const sessions = await Promise.all(pages.map((page) => page.context().newCDPSession(page)));
  const crashed = pages.map((page) => page.waitForEvent("crash"));
  // A page crashes before it can reply to this command.
  for (const session of sessions) void session.send("Page.crash").catch(() => undefined);
  await Promise.all(crashed);
  for (const page of pages) await page.close();
}

export interface PausedPage {
  /** Runs a script in every frame, before any of the page's own scripts or queued events. */
  run(script: string): Promise<void>;
  readonly resume: () => Promise<void>;
}

/** Pauses all scripts, timers and events of the page. `lastScript` runs first, in the same task. */
export async function pausePage(page: Page, lastScript = ""): Promise<PausedPage> {
  const session = await page.context().newCDPSession(page);
  const frames = new Set<number>();
  session.on("Runtime.executionContextCreated", ({ context }) => {
    if (String(context.auxData?.["isDefault"]) === "true") frames.add(context.id);
  });
  await session.send("Runtime.enable");
  await session.send("Debugger.enable");
  const paused = new Promise((resolve) => session.once("Debugger.paused", resolve));
  const ended = session.send("Runtime.evaluate", { expression: `${lastScript}; debugger` }).catch(() => undefined);
  // The script ends without pausing if the page shares its process with one that is paused already.
  await Promise.race([paused, ended]);
  return {
    async run(expression) {
      // A frame may have been removed before the pause.
      await Promise.allSettled(
        [...frames].map((contextId) => session.send("Runtime.evaluate", { expression, contextId })),
      );
    },
    async resume() {
      if (page.isClosed()) return;
      await Promise.all([session.send("Debugger.disable"), ended]);
      await session.detach();
    },
  };
}
