/**
 * The page lifecycle events that matter to a node. Browsers guarantee none of them, so no safety property may depend on
 * them.
 *
 * - hidden: timers fire at most once a second, which the node announces in its gossip. A frozen page counts as hidden.
 * - leaving (`pagehide`): the page is unloading, possibly into the back-forward cache. The node must say goodbye, close
 *   its links and release its lock synchronously, because no code may get to run later.
 * - resumed: the page is running again. If "restored" from the back-forward cache, it has lost its links, its locks and
 *   possibly its database, and must restart. If "unfrozen", it was paused, and incoming messages may be stale.
 */

export interface PageWatcher {
  /** Called on every change, and once at the start if the page is hidden then. */
  onHidden(hidden: boolean): void;
  onLeaving(): void;
  onResumed(from: "restored" | "unfrozen"): void;
}

/** Reports to `watcher` until the returned function is called. Tests pass other event targets. */
export function watchPage(
  watcher: PageWatcher,
  page: { readonly window: EventTarget; readonly document: EventTarget & { readonly visibilityState: string } } = {
    window,
    document,
  },
): () => void {
  const stop = new AbortController();
  const on = (target: EventTarget, type: string, listener: (event: Event) => void): void =>
    target.addEventListener(type, listener, { signal: stop.signal });

  let hidden = false;
  const reportHidden = (now: boolean): void => {
    if (now === hidden) return;
    hidden = now;
    watcher.onHidden(now);
  };
  const isHidden = (): boolean => page.document.visibilityState === "hidden";

  on(page.document, "visibilitychange", () => reportHidden(isHidden()));
  on(page.document, "freeze", () => reportHidden(true));
  on(page.document, "resume", () => {
    watcher.onResumed("unfrozen");
    reportHidden(isHidden());
  });
  on(page.window, "pagehide", () => watcher.onLeaving());
  on(page.window, "pageshow", (event) => {
    if ((event as PageTransitionEvent).persisted) watcher.onResumed("restored");
  });
  reportHidden(isHidden());
  return () => stop.abort();
}
