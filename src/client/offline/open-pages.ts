/**
 * Tells whether the page that has made an outbox entry is still running. Only that page can finish the entry's call or
 * run its function again, so the other tabs leave the entry to it. Once it is gone, any tab sends the entry.
 *
 * A page that closes says so. One that crashes or freezes cannot, so a tab asks a page that it has not heard from.
 * Hidden tabs answer too, although their timers may fire only once a minute. Taking a running page for gone loses
 * nothing and repeats nothing, but can cause a conflict.
 */

import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import type { Clock } from "../../host/driver/ports.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { Row } from "./outbox-row.ts";

/** How long a page stays in each state: it is then asked, or taken for gone. */
const STATE_MS = { heard: 3_000, asked: 2_000, gone: Infinity };
export const SILENT_MS_MAX: Millis = STATE_MS.heard + STATE_MS.asked;
const TICK_MS: Millis = 1_000;
/** These precede a page's name. A page that closes with entries stores CLOSED. The others are only announced. */
const [ASKED, OPEN, CLOSED] = ["page-asked/", "page-open/", "page-closed/"];

export interface PageHost extends Pick<Clock, "now" | "wall" | "after"> {
  self(): NodeId;
}

interface Page {
  state: keyof typeof STATE_MS;
  since: Millis;
  entries: number;
}

export class OpenPages {
  readonly #host: PageHost;
  readonly #writer: DeviceWriter;
  readonly #onChange: (page: string) => void;
  readonly #own = new Set<Row>();
  readonly #others = new Map<string, Page>();
  #name: string | undefined;
  #cancelTick: (() => void) | undefined;
  #tickedAt: Millis = 0;
  #stalledAt: Millis = -Infinity;

  /** `onChange` is called when another page is gone, or is back. */
  constructor(host: PageHost, writer: DeviceWriter, onChange: (page: string) => void) {
    this.#host = host;
    this.#writer = writer;
    this.#onChange = onChange;
  }

  /** A member keeps its node id across a reload, so the id alone would not tell its pages apart. */
  get name(): string {
    return (this.#name ??= `${this.#host.self()}@${this.#host.wall()}`);
  }

  /** The number of this page's entries. */
  get size(): number {
    return this.#own.size;
  }

  isOwn(row: Row | undefined): boolean {
    return row !== undefined && (row.isVolatile ?? this.#own.has(row));
  }

  /** Whether the entry belongs to another page that is running. */
  isElsewhere({ holder }: Pick<Row, "holder">): boolean {
    return (this.#others.get(holder!)?.state ?? "gone") !== "gone";
  }

  hasPage(row: Row): boolean {
    return this.isOwn(row) || this.isElsewhere(row);
  }

  /** Whether the call that made the entry is still in flight, in this tab or another. */
  isInCall(row: Row): boolean {
    return row.state === "draft" && this.hasPage(row);
  }

  /** Whether other tabs may have taken this page for gone since that time, because it was frozen or busy. */
  hasStalledSince(wall: Millis): boolean {
    return this.#isLate || this.#stalledAt >= wall;
  }

  /** Makes the entry this page's. */
  claim(row: Row): void {
    this.#own.add(row);
    this.#keepTicking();
  }

  /** The outbox has gained (1) or lost (-1) this entry. */
  count(row: Row, change: 1 | -1): void {
    const { holder } = row;
    if (change < 0) this.#own.delete(row);
    if (holder === undefined || holder.startsWith(this.#host.self())) return;
    // A page that is known only from the disk is asked at once.
    const page = this.#others.get(holder) ?? { state: "heard", since: -Infinity, entries: 0 };
    this.#others.set(holder, page).get(holder)!.entries += change;
  }

  /** Reads what the disk or another tab says about pages. The outbox has counted the entries among these already. */
  load(entries: readonly DeviceEntry[], isAnnounced: boolean): void {
    for (const [name, value] of entries) {
      const row = Object(value) as Pick<Row, "holder">;
      // An entry does not bring its page back, because any tab may announce it once that is gone.
      if (isAnnounced && this.isElsewhere(row)) this.#set(row.holder!, "heard");
      else if (name === ASKED + this.#name) this.#writer.announce([[OPEN + this.name, true]]);
      else if (name.startsWith(OPEN)) this.#set(name.slice(OPEN.length), "heard");
      else if (name.startsWith(CLOSED) && value) this.#onClosed(name.slice(CLOSED.length));
    }
    this.#review();
  }

  /** Leaves this page's entries to the other tabs, and to the next visit. */
  close(): void {
    if (this.#own.size > 0) this.#writer.set(CLOSED + this.name, { value: () => true, isAnnounced: true });
    this.#own.clear();
    this.#cancelTick?.();
    this.#cancelTick = this.#name = undefined;
  }

  get #isLate(): boolean {
    return this.#cancelTick !== undefined && this.#host.now() - this.#tickedAt >= STATE_MS.asked;
  }

  #onClosed(name: string): void {
    if (this.#others.has(name)) this.#set(name, "gone");
    else this.#others.set(name, { state: "gone", since: 0, entries: 0 });
  }

  #set(name: string, state: Page["state"]): void {
    const page = this.#others.get(name);
    if (page === undefined) return;
    const isChange = (page.state === "gone") !== (state === "gone");
    Object.assign(page, { state, since: this.#host.now() });
    if (state === "asked") this.#writer.announce([[ASKED + name, true]]);
    if (isChange) this.#onChange(name);
  }

  #review(): void {
    for (const [name, { state, since, entries }] of this.#others)
      // While this page was stalled, it could not have heard an answer.
      if (entries > 0 && this.#host.now() - since >= STATE_MS[state])
        this.#set(name, state === "heard" || this.#isLate ? "asked" : "gone");
    this.#keepTicking();
  }

  #keepTicking(): void {
    if (this.#cancelTick !== undefined || this.#own.size + this.#others.size === 0 || !this.#writer.isOpen) return;
    this.#tickedAt = this.#host.now();
    this.#cancelTick = this.#host.after(TICK_MS, () => {
      if (this.#isLate) this.#stalledAt = this.#host.wall();
      for (const [name, { state, entries }] of this.#others)
        if (entries <= 0 && this.#others.delete(name) && state === "gone") this.#writer.set(CLOSED + name, {});
      this.#review();
      this.#cancelTick = undefined;
      this.#keepTicking();
    });
  }
}
