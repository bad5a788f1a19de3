/** Runs in a page of the part `join`: records when a newcomer reaches each step, whichever library it uses. */

const LOOK_MS = 10;
const JOIN_MS_MAX = 60_000;

/** In the usual order. A tab has joined when it is online and has a direct link to each earlier tab. */
const STEPS = ["scripts", "opened", "firstLink", "shown", "allLinks", "online", "joined"] as const;
type Step = (typeof STEPS)[number];

/** Milliseconds from the start of the navigation. */
export type Timeline = Record<Step, number>;

/** What the benchmark tells a page, as JSON in the fragment of its address. */
export interface Visit {
  readonly server: unknown;
  readonly earlierTabs: number;
  /** The page follows this key, and expects this value. */
  readonly key: string;
  readonly value: string;
}

export interface Library {
  /** The number of WebRTC links to other tabs. */
  directLinks(): number;
  isOnline(): boolean;
  /** Whether this many tabs have finished all work that the last join caused. */
  isSettled(tabs: number): boolean;
  write(entries: [key: string, value: string][]): unknown;
}

declare global {
  /** Defined in the pages of the part `join`. The timeline resolves when the tab has joined and shows its key. */
  var newcomer: { readonly library: Promise<Library>; readonly timeline: Promise<Timeline> };
}

/** `open` calls `show` with each value of the followed key. */
export function startTimeline(open: (visit: Visit, show: (value: unknown) => void) => Promise<Library>): void {
  const times: Partial<Timeline> = { scripts: performance.now() };
  const reached = (step: Step, isReached = true): void => {
    if (isReached) times[step] ??= performance.now();
  };
  const visit = JSON.parse(decodeURIComponent(location.hash.slice(1))) as Visit;
  const library = open(visit, (value) => reached("shown", value === visit.value));
  const timeline = library.then(async (opened) => {
    reached("opened");
    for (;;) {
      const [links, isOnline] = [opened.directLinks(), opened.isOnline()];
      reached("firstLink", links >= Math.min(1, visit.earlierTabs));
      reached("allLinks", links >= visit.earlierTabs);
      reached("online", isOnline);
      reached("joined", isOnline && links >= visit.earlierTabs);
      const missing = STEPS.filter((step) => !(step in times));
      if (missing.length === 0) return times as Timeline;
      if (performance.now() > JOIN_MS_MAX)
        throw new Error(`A new tab did not reach these steps: ${missing.join(", ")}.`);
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
  });
  globalThis.newcomer = { library, timeline };
}
