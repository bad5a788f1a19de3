/**
 * A relayed window whose records are all in memory, for a member whose own disk has only some of them.
 *
 * Limits: RECORDS_PER_PAGE_MAX records and `transferPageBytesMax` per page.
 */

import { withoutMarkers } from "../../dynamo/horizon/markers.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { LogPosition, LoggedChange } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, equal, isDeleted } from "../../dynamo/replica/dvvset.ts";
import { heldBytes } from "../../dynamo/replica/record-size.ts";
import { type Followed, type KeyWindow, type WantedKeys, isBeyond, sortIn } from "./followed.ts";
import { PageRecords } from "./known-ranges.ts";
import type { ContentHost, PageRequest, WindowContent } from "./window-content.ts";

const RECORDS_PER_PAGE_MAX = 1_024;

export class MemoryWindow implements WindowContent {
  readonly #wanted: WantedKeys;
  readonly #pageBytesMax: number;
  readonly #host: ContentHost;
  /** Ordered by the position of each record's last change, ascending. */
  readonly records = new Map<Key, { readonly set: DvvSet; readonly position: LogPosition }>();
  bytes = 0;
  /** The keys in the window's order, for clients that have some of the records. Dropped when the keys change. */
  #sorted: readonly Key[] | undefined;
  #latest: LogPosition = 0;
  #until: Key | undefined;

  constructor(wanted: WantedKeys, pageBytesMax: number, host: ContentHost) {
    this.#wanted = wanted;
    this.#pageBytesMax = pageBytesMax;
    this.#host = host;
  }

  get gathered(): number {
    return this.bytes;
  }

  take({ records, until }: Followed): void {
    const { bytes } = this;
    if (until !== this.#until || records.some(({ key }) => !this.records.has(key))) this.#sorted = undefined;
    if (until !== this.#until)
      for (const key of this.records.keys()) if (isBeyond(this.#wanted, key, until)) this.#drop(key);
    this.#until = until;
    for (const { key, set } of records) {
      // A marker is of no use to a reader, so it waits for the key's next change or listing.
      if (differsInMarkers(this.records.get(key)?.set, set)) continue;
      this.#drop(key);
      this.bytes += heldBytes(set);
      this.records.set(key, { set, position: (this.#latest = ++this.#host.totals.position) });
      this.#host.push(key, set);
    }
    this.#host.totals.bytes += this.bytes - bytes;
  }

  changesSince(since: LogPosition, _: KeyWindow, countMax: number): LoggedChange[] | undefined {
    const changed = this.#latest <= since ? [] : [...this.records].filter(([, { position }]) => position > since);
    if (changed.length > countMax) return undefined;
    return changed.map(([key, { set }]) => ({ key, digest: recordDigest(key, set) }));
  }

  read(request: PageRequest, { complete, until }: Omit<Followed, "records">): void {
    const [{ asked }, { records }, wanted] = [request, this, this.#wanted];
    // Known ranges are compared in key order, with a key as the cursor. Otherwise the cursor is a position.
    const known = asked.since === undefined ? asked.known : undefined;
    const after = asked.since?.position ?? Number(asked.after || 0);
    const content = new PageRecords(wanted, known);
    let last = { cursor: "", position: 0 };
    let next: string | undefined;
    // Only a complete listing supersedes what the client has.
    const omitsDeleted = asked.omitsDeleted === true && asked.since === undefined && complete;
    if (known) this.#sorted ??= sortIn(wanted, [...records.keys()]);
    const keys = (known && this.#sorted) ?? records.keys();
    for (const key of keys) {
      const { set, position } = records.get(key)!;
      if (known ? asked.after !== "" && !isBeyond(wanted, key, asked.after) : position <= after) continue;
      if (omitsDeleted && isDeleted(set)) continue;
      const isFull = content.records.length === RECORDS_PER_PAGE_MAX || content.bytes >= this.#pageBytesMax;
      next = isFull ? last.cursor : content.endBefore(key);
      if (next !== undefined) break;
      content.add(key, set);
      last = { cursor: known ? key : String(position), position };
    }
    // An initial listing is followed by the changes since its first page. A partial page of changes reports only the
    // position that it reached.
    const upTo = next !== undefined && asked.since !== undefined ? last.position : this.#host.totals.position;
    this.#host.answer(request, {
      records: content.records,
      same: content.same,
      next,
      until,
      upTo,
      isComplete: complete,
    });
  }

  close(): PageRequest[] {
    this.#host.totals.bytes -= this.bytes;
    return [];
  }

  #drop(key: Key): void {
    const known = this.records.get(key);
    if (known !== undefined) this.bytes -= heldBytes(known.set);
    this.records.delete(key);
  }
}

function differsInMarkers(before: DvvSet | undefined, set: DvvSet): boolean {
  const clock = withoutMarkers(set.clock);
  if (before === undefined || clock === set.clock) return false;
  return equal({ ...before, clock: withoutMarkers(before.clock) }, { ...set, clock });
}
