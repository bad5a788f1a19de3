/**
 * A list that shows one page at a time, and says when it is loading, incomplete or has failed. An entry that is the
 * same after a reload keeps its element, and with it its focus and expansion.
 *
 * Limits: one read at a time, and one cursor for each page that the user has moved past.
 */

import { button, element, setText } from "./elements.ts";
import type { ListPage } from "./inspected-store.ts";

/** One tab of the panel. */
export interface View {
  readonly element: HTMLElement;
  /** Called when the tab is selected, and for "Refresh". May send requests. */
  refresh(): void;
  /** Called regularly while the tab is selected. Reads only this node's memory. */
  poll?(): void;
}

export interface ListSource<Entry, Cursor> {
  readonly label: string;
  /** The text for a list that is known to be empty. */
  readonly empty: string;
  read(cursor: Cursor | undefined, signal: AbortSignal): ListPage<Entry, Cursor> | Promise<ListPage<Entry, Cursor>>;
  /** `id` is unique in the list. `state` changes whenever the entry has to be drawn again. */
  identify(entry: Entry): readonly [id: string, state?: unknown];
  draw(entry: Entry): HTMLElement;
}

export class PagedList<Entry, Cursor> {
  readonly element: HTMLElement;
  readonly #source: ListSource<Entry, Cursor>;
  readonly #closed: AbortSignal;
  readonly #list: HTMLElement;
  readonly #message = element("p", { class: "hint" });
  readonly #gaps = element("p", { class: "gaps" });
  readonly #position = element("span");
  readonly #previousButton = button("Previous", () => this.#turn(-1));
  readonly #nextButton = button("Next", () => this.#turn(1));
  readonly #pager = element("div", { class: "pager" }, this.#previousButton, this.#position, this.#nextButton);
  /** The cursors of the pages after the first, up to the current one. */
  #cursors: Cursor[] = [];
  #next: Cursor | undefined;
  #drawn = new Map<string, { readonly state: string | undefined; readonly item: HTMLElement }>();
  #reading = new AbortController();

  constructor(source: ListSource<Entry, Cursor>, closed: AbortSignal) {
    this.#source = source;
    this.#closed = closed;
    this.#list = element("ul", { "aria-label": source.label });
    this.#pager.hidden = true;
    const status = element("div", { role: "status" }, this.#gaps, this.#message);
    this.element = element("div", { class: "list" }, status, this.#pager, this.#list);
    closed.addEventListener("abort", () => this.#reading.abort());
  }

  /** Empties the list, and reads its first page. */
  restart(): void {
    this.#cursors = [];
    this.#showEntries([]);
    this.reload();
  }

  reload(): void {
    if (!this.#closed.aborted) void this.#read();
  }

  async #read(): Promise<void> {
    this.#reading.abort();
    const { signal } = (this.#reading = new AbortController());
    try {
      let page = this.#source.read(this.#cursors.at(-1), signal);
      if (page instanceof Promise) {
        this.#showState("Reading…", "", undefined);
        page = await page;
      }
      if (signal.aborted) return;
      const { entries, next, gaps = [] } = page;
      this.#showEntries(entries);
      const isWhole = gaps.length === 0 && next === undefined && this.#cursors.length === 0;
      const empty = isWhole ? this.#source.empty : gaps.length > 0 ? "" : "This page has no entries.";
      this.#showState(entries.length > 0 ? "" : empty, gaps.length > 0 ? `Incomplete. ${gaps.join(" ")}` : "", next);
    } catch (error) {
      if (signal.aborted) return;
      this.#showEntries([]);
      this.#showState("", `Could not be read. ${error instanceof Error ? error.message : String(error)}`, undefined);
    }
  }

  #turn(step: 1 | -1): void {
    if (step === -1 ? this.#cursors.length === 0 : this.#next === undefined) return;
    if (step === -1) this.#cursors.pop();
    else this.#cursors.push(this.#next!);
    this.reload();
  }

  #showState(message: string, gaps: string, next: Cursor | undefined): void {
    const page = this.#cursors.length + 1;
    this.#next = next;
    setText(this.#message, message);
    setText(this.#gaps, gaps);
    setText(this.#position, `Page ${page}${next === undefined ? "" : ", more follow"}`);
    // A button that is hidden or disabled would lose the keyboard focus.
    this.#previousButton.setAttribute("aria-disabled", String(page === 1));
    this.#nextButton.setAttribute("aria-disabled", String(next === undefined));
    this.#pager.hidden = page === 1 && next === undefined && !this.#pager.matches(":focus-within");
  }

  #showEntries(entries: readonly Entry[]): void {
    const before = this.#drawn;
    const hadFocus = this.#list.matches(":focus-within");
    this.#drawn = new Map();
    let focused: HTMLElement | null | undefined;
    for (const entry of entries) {
      const [id, described] = this.#source.identify(entry);
      const state = JSON.stringify(described);
      const old = before.get(id);
      const item = old !== undefined && old.state === state ? old.item : element("li", {}, this.#source.draw(entry));
      if (old?.item.querySelector("details")?.open === true) item.querySelector("details")!.open = true;
      if (old?.item.matches(":focus-within") === true) focused = item.querySelector<HTMLElement>("summary, button");
      this.#drawn.set(id, { state, item });
    }
    for (const [id, { item }] of before) if (this.#drawn.get(id)?.item !== item) item.remove();
    for (const [i, { item }] of [...this.#drawn.values()].entries())
      if (this.#list.children[i] !== item) this.#list.insertBefore(item, this.#list.children[i] ?? null);
    if (hadFocus && !this.#list.matches(":focus-within"))
      (focused ?? this.#list.closest<HTMLElement>("[role=tabpanel]"))?.focus({ preventScroll: true });
  }
}
