/** Shows the happenings one at a time. They take milliseconds, so each is held long enough to be read. */

import type { Happening } from "./happenings.ts";

export const HOLD_MS = 3_500;
const ENTRIES_MAX = 20;
/** Further waiting entries are skipped, so that the picture keeps up. The visitor can go back to them. */
const WAITING_MAX = 4;

interface Entry {
  readonly number: number;
  readonly happening: Happening;
}

const isVisitors = ({ kind }: Happening): boolean =>
  ["write", "other-write", "read", "stale", "cut", "link-cut", "healed"].includes(kind);

/** A refusal stays until the visitor does something else, because it is the only answer to their request. */
const isRefusal = (happening: Happening | undefined): boolean =>
  happening !== undefined && "outcome" in happening && happening.outcome === "refused";

export class Story {
  entries: readonly Entry[] = $state.raw([]);
  /** True while nothing has happened for a while, and the visitor has not gone back to an entry. */
  isResting = $state(true);
  #shown = $state(0);
  #timer: ReturnType<typeof setTimeout> | undefined;

  readonly current = $derived(this.entries.find(({ number }) => number >= this.#shown));
  readonly hasEarlier = $derived(this.current !== this.entries[0]);
  readonly hasLater = $derived(this.current !== this.entries.at(-1));

  /** What the visitor has just done is shown at once. */
  readonly tell = (happening: Happening): void => {
    const text = JSON.stringify(happening);
    const pending = this.#timer === undefined ? [] : this.entries.filter(({ number }) => number >= this.#shown);
    if (!isVisitors(happening) && pending.some((entry) => JSON.stringify(entry.happening) === text)) return;
    const handoff = pending.find((entry) => entry.happening.kind === "handoff");
    // Healing delivers several hints at once, and they share a picture.
    if (happening.kind === "handoff" && handoff?.happening.kind === "handoff") {
      const joined = { ...handoff, happening: { ...happening, ways: [...handoff.happening.ways, ...happening.ways] } };
      this.entries = this.entries.map((entry) => (entry === handoff ? joined : entry));
      return;
    }
    const number = (this.entries.at(-1)?.number ?? 0) + 1;
    this.entries = [...this.entries, { number, happening }].slice(-ENTRIES_MAX);
    const isHeld = this.#timer !== undefined || isRefusal(this.current?.happening);
    if (!isHeld || isVisitors(happening)) this.#show(number);
  };

  /** The entries are about one cart. */
  clear(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.entries = [];
    this.isResting = true;
  }

  /** The entry then stays until something new happens. */
  step(by: 1 | -1): void {
    if (!(by > 0 ? this.hasLater : this.hasEarlier)) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.isResting = false;
    this.#shown = this.current!.number + by;
  }

  #show(number: number): void {
    this.#shown = number;
    this.isResting = false;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const last = this.entries.at(-1)!.number;
      this.#timer = undefined;
      if (isRefusal(this.current?.happening)) return;
      if (number < last) this.#show(Math.max(number + 1, last + 1 - WAITING_MAX));
      else this.isResting = true;
    }, HOLD_MS);
  }
}
