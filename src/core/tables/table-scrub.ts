/**
 * Reads the pages and log entries of all groups back from the disk, and finds those that are not what this node loaded
 * or wrote, whatever their checksums say. Damage from before the node's start is in its rows, where the comparison with
 * other replicas finds it (`raft/row-comparison.ts`).
 *
 * The scrub sets no timer, but runs in the steps that the node takes anyway.
 *
 * Limits: one hash per stored key; one read in every `scrubMs`, of READ_KEYS_MAX keys or about READ_LENGTH_MAX.
 */

import { hash52 } from "../../base/hash52.ts";
import type { DiskOperation, DiskOwner } from "../dynamo/protocol/disk-owner.ts";
import type { Millis, Ticket } from "../dynamo/protocol/identifiers.ts";
import type { SavedTables } from "./raft/replica.ts";

/** The pause after the start, and between two passes. */
const PAUSE_MS = 300_000;
const READ_KEYS_MAX = 256;
const READ_LENGTH_MAX = 512 * 1_024;
const HOLDS_ROWS = /\/(?:page|log)\//;

type Writes = Iterable<readonly [key: string, text: string | null | undefined]>;

interface ScrubHost {
  readonly now: Millis;
  readonly config: { readonly scrubMs: Millis };
  nextTicket(): Ticket;
  askDisk(owner: DiskOwner, operation: DiskOperation): void;
}

interface Expected {
  readonly key: string;
  readonly hash: number;
  readonly length: number;
}

export class TableScrub {
  readonly #host: ScrubHost;
  /** A key is absent while it is being written, and after its write has failed. */
  readonly #expected = new Map<string, Expected>();
  readonly #storing = new Map<Ticket, Writes>();
  /** The keys that this pass has yet to read. */
  #unread: string[] = [];
  #reading: { readonly ticket: Ticket; readonly values: readonly Expected[] } | undefined;
  #dueAt: Millis | undefined;

  constructor(host: ScrubHost, saved: SavedTables) {
    this.#host = host;
    this.#expect(saved);
  }

  onStoring(ticket: Ticket, writes: Writes): void {
    for (const [key] of writes) this.#expected.delete(key);
    this.#storing.set(ticket, writes);
  }

  /** A disk operation has ended without data. The keys of a failed read are left to the next pass. */
  onEnded(ticket: Ticket, isStored: boolean): void {
    if (isStored) this.#expect(this.#storing.get(ticket) ?? []);
    this.#storing.delete(ticket);
    if (this.#reading?.ticket === ticket) this.#reading = undefined;
  }

  /** `owner` passes the result of the read to `onLoaded` or `onEnded`. */
  advance(owner: DiskOwner): void {
    const host = this.#host;
    if (host.now < (this.#dueAt ??= host.now + PAUSE_MS) || this.#reading !== undefined) return;
    if (this.#unread.length === 0) this.#unread = [...this.#expected.keys()];
    const values: Expected[] = [];
    for (let length = 0; this.#unread.length > 0 && values.length < READ_KEYS_MAX && length < READ_LENGTH_MAX;) {
      const value = this.#expected.get(this.#unread.pop()!);
      if (value !== undefined) values.push(value);
      length += value?.length ?? 0;
    }
    this.#dueAt = host.now + (this.#unread.length > 0 ? host.config.scrubMs : PAUSE_MS);
    if (values.length === 0) return;
    this.#reading = { ticket: host.nextTicket(), values };
    host.askDisk(owner, { kind: "load-table", ticket: this.#reading.ticket, keys: values.map(({ key }) => key) });
  }

  /** Returns the keys whose values are wrong. A key that has been written since the read began is not judged. */
  onLoaded(ticket: Ticket, texts: readonly (string | undefined)[]): string[] {
    if (this.#reading?.ticket !== ticket) return [];
    const wrong = this.#reading.values.filter(({ hash }, i) => hash52(texts[i] ?? "") !== hash);
    this.#reading = undefined;
    return wrong.filter((value) => this.#expected.get(value.key) === value).map(({ key }) => key);
  }

  #expect(writes: Writes): void {
    for (const [key, text] of writes)
      if (typeof text !== "string") this.#expected.delete(key);
      else if (HOLDS_ROWS.test(key)) this.#expected.set(key, { key, hash: hash52(text), length: text.length });
  }
}
