/** Keeps the free lab's run in its history entry, so that a reload and the Back button return to it. */

import type { RunLink } from "../model/time/run-link.ts";
import type { LabSession } from "../session.svelte.ts";

/** Safari throws if a page replaces its state more than three times a second. */
const SAVE_MS = 1_000;

interface Kept {
  readonly visit: number;
  readonly shown?: { readonly link: RunLink; readonly key: string } | undefined;
}

const kept = (): Kept | undefined => (history.state as { labRun?: Kept } | null)?.labRun;

export const keptRun = (): Kept["shown"] => kept()?.shown;

/** Saves the session's run regularly and before a navigation, until the returned function is called. */
export function keepRun(session: LabSession): () => void {
  const visit = Math.random();
  // An action may hold a panel's reactive array, which cannot be cloned.
  const write = (shown: Kept["shown"]) => history.replaceState($state.snapshot({ labRun: { visit, shown } }), "");
  write(keptRun());
  // The browser has moved to another entry by the time that this page is removed.
  const save = () => session.touched && kept()?.visit === visit && write({ link: session.link!, key: session.key });
  const timer = setInterval(save, SAVE_MS);
  const stop = new AbortController();
  addEventListener("beforeunload", save, { signal: stop.signal });
  addEventListener("click", ({ target }) => target instanceof Element && target.closest("a") && save(), {
    signal: stop.signal,
  });
  return () => {
    clearInterval(timer);
    stop.abort();
  };
}
