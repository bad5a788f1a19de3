/** Records in a page of the shop what it shows, and since when. */

import type { Page } from "@playwright/test";

export interface Moment {
  /** Milliseconds since the Unix epoch, so that the moments of different tabs can be compared. */
  readonly atMs: number;
  /** The state in the status strip, such as "joining" or "online". */
  readonly state: string;
  readonly members: number;
  readonly canAdd: boolean;
}

/** An init script. It observes the page from within, because polling from outside would slow down a busy tab. */
export const RECORD_TIMELINE = `{
  const part = (id) => document.querySelector("[data-testid=" + id + "]");
  let last;
  window.timeline = [];
  new MutationObserver(() => {
    const shown = {
      state: part("status-state")?.dataset.state ?? "opening",
      members: Number(part("status-nodes")?.dataset.members ?? 0),
      canAdd: part("add-to-cart")?.disabled === false,
    };
    if (last !== (last = JSON.stringify(shown))) timeline.push({ ...shown, atMs: Date.now() });
  }).observe(document, {
    subtree: true,
    childList: true,
    attributeFilter: ["data-state", "data-members", "disabled"],
  });
}`;

export const timelineOf = (page: Page): Promise<Moment[]> => page.evaluate("timeline");

/** The time from which the condition has held without interruption; undefined if it does not hold now. */
export function holdsSince(timeline: readonly Moment[], condition: (moment: Moment) => boolean): number | undefined {
  return timeline[timeline.findLastIndex((moment) => !condition(moment)) + 1]?.atMs;
}

/** The total time in a state that the page has since left. */
export function msIn(timeline: readonly Moment[], state: string): number {
  return timeline.reduce(
    (ms, { atMs }, i) => (timeline[i - 1]?.state === state ? ms + atMs - timeline[i - 1]!.atMs : ms),
    0,
  );
}
