/**
 * Lets a keeping server relay lists from its own disk. It decides when that is possible, passes each store to the
 * windows that contain the key (`disk-window.ts`), and gives their pages turns at the disk. Modes:
 *
 *   alone     the server holds every partition, and no other member is present. Nothing is followed
 *   compared  the server holds every partition, but may have missed a write, so the follower asks the other members
 *   memory    the server lacks a partition, or is fenced. Windows are copied into memory, as in a tab
 *
 * Limits: LISTS_MAX pages of lists are read at once, and at most one page for each lease waits.
 */

import { type Generation, floorOf } from "../../dynamo/horizon/horizon.ts";
import { presentMembers } from "../../dynamo/membership/membership.ts";
import type { Completion, Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import type { Ring } from "../../dynamo/ring/ring.ts";
import { DiskWindow, type PageJob, showsAllOf } from "./disk-window.ts";
import { lackingHolders } from "./follow-sources.ts";
import { LEASE_MS, type WantedKeys } from "./followed.ts";
import type { PageOrder, PageRead } from "./page-order.ts";
import type { NewPageReader, PageReader } from "./page-reader.ts";
import type { ContentHost } from "./window-content.ts";
import { WindowIndex } from "./window-index.ts";

const LISTS_MAX = 8;
/** How long the key of a change is kept at least. A client reports its position several times meanwhile. */
const CHANGES_MS: Millis = 2 * LEASE_MS;
/** After this long without an answer from the disk, pages and updates come from the other members. */
const STALLED_MS: Millis = 2_000;
/** How often clients in the queue are told that it is moving. */
const PROGRESS_MS: Millis = 2_000;

export type RelayMode = "alone" | "compared" | "memory";

type Order = PageOrder & { readonly job: PageJob; readonly content: DiskWindow };
type OwnReplica = Pick<Replica, "readRecord">;

export class DiskLists {
  readonly #env: Environment;
  readonly #replica: OwnReplica;
  readonly #holdsAll: () => boolean;
  readonly reader: PageReader<Order>;
  mode: RelayMode = "memory";
  /** Increases when records may have left the disk unannounced. Clients must then list their windows again. */
  era = 0;
  #floor: Generation = 0;
  #aloneIn: { readonly ring: Ring; readonly isAlone: boolean } | undefined;
  /** The windows that are told of stores. Those of a fenced server are not. */
  #index = new WindowIndex<WantedKeys & { readonly content: DiskWindow }>();
  /** By the ticket of their checks. */
  readonly #windows = new Map<Ticket, DiskWindow>();
  readonly #checking = new Map<DiskWindow, { readonly keys: Set<Key>; readonly since: Millis }>();
  readonly #queue = new Map<PageJob, DiskWindow>();
  /** The windows that remember changes, in the order in which those up to `position` expire. */
  readonly #changed = new Map<DiskWindow, { readonly position: LogPosition; readonly endsAt: Millis }>();
  /** Records on their way to the disk that only gain markers or lose forgotten entries. */
  readonly #unremarkable = new WeakSet<DvvSet>();
  #isStarting = false;
  #toldAt: Millis = 0;

  constructor(env: Environment, replica: OwnReplica, newReader: NewPageReader, holdsAll: () => boolean) {
    this.#env = env;
    this.#replica = replica;
    this.#holdsAll = holdsAll;
    this.reader = newReader<Order>((order, page) => this.#onRead(order, page));
  }

  /** Updates `mode` and `era`. Returns whether either has changed. */
  review(): boolean {
    const { ring } = this.#env;
    const mode = ring === undefined || !this.#holdsAll() ? "memory" : this.#isAlone(ring) ? "alone" : "compared";
    const floor = floorOf(ring?.view);
    if (mode === this.mode && floor === this.#floor) return false;
    if (mode === "memory" || floor !== this.#floor) this.era++;
    if (mode === "memory") this.#index = new WindowIndex();
    [this.mode, this.#floor] = [mode, floor];
    return true;
  }

  open(wanted: WantedKeys, host: ContentHost): DiskWindow {
    const ticket = this.#env.nextTicket();
    const content: DiskWindow = new DiskWindow(wanted, this.#floor, host, {
      queue: (job) => {
        if (wanted.isOneKey) return this.#start(job, content);
        if (this.#queue.size === 0) this.#toldAt = this.#env.now;
        this.#queue.set(job, content);
        this.#startQueued();
      },
      unqueue: (job) => this.#queue.delete(job),
      check: (key) => {
        const checking = this.#checking.get(content) ?? { keys: new Set<Key>(), since: this.#env.now };
        this.#checking.set(content, checking);
        checking.keys.add(key);
        // A hint does not count, because it is dropped once it has been delivered.
        this.#replica.readRecord(key, { kind: "follow", ticket, key });
      },
      changed: (position) => {
        if (!this.#changed.has(content)) this.#changed.set(content, { position, endsAt: this.#env.now + CHANGES_MS });
      },
      closed: () => {
        this.#index.delete(entry);
        this.#windows.delete(ticket);
        this.#changed.delete(content);
        this.#checking.delete(content);
      },
    });
    const entry = { ...wanted, until: undefined, content };
    this.#index.add(entry);
    this.#windows.set(ticket, content);
    return content;
  }

  onStoring(before: DvvSet | undefined, after: DvvSet | undefined): void {
    if (this.#windows.size === 0 || before === undefined || after === undefined || before === after) return;
    if (showsAllOf(before, after)) this.#unremarkable.add(after);
  }

  onStored(key: Key, set: DvvSet, isHint: boolean): void {
    if (isHint) {
      for (const { content } of this.#index.containing(key)) content.onHint(key, set);
      return;
    }
    const isNews = !this.#unremarkable.delete(set);
    for (const { content } of this.#index.containing(key)) content.onStored(key, set, isNews);
  }

  onStoreFailed(key: Key): void {
    for (const { content } of this.#index.containing(key)) content.onStoreFailed(key);
  }

  onCompletion(completion: Completion): void {
    if (completion.kind !== "read" || completion.origin.kind !== "follow") return;
    const content = this.#windows.get(completion.origin.ticket);
    if (content === undefined) return this.reader.onCompletion(completion);
    const keys = this.#checking.get(content)?.keys;
    if (keys?.delete(completion.key) === true && keys.size === 0) this.#checking.delete(content);
    // A fenced server must not show its own versions.
    content.onChecked(
      completion.key,
      completion.outcome === "found" && this.mode !== "memory" ? completion.set : undefined,
    );
  }

  onTimer(): void {
    const { now } = this.#env;
    for (const [content, { position, endsAt }] of this.#changed) {
      if (endsAt > now) break;
      this.#changed.delete(content);
      content.forgetChanges(position);
    }
    for (const [content, { keys, since }] of this.#checking) {
      if (now - since < STALLED_MS) break;
      this.#checking.delete(content);
      for (const key of keys) content.onChecked(key, undefined);
    }
    if (now - this.reader.progressAt >= STALLED_MS) {
      if (this.mode !== "compared") return;
      for (const [job, content] of this.#queue) content.end(job, "unreadable");
      for (const ticket of [...this.reader.pages.keys()]) this.reader.onFailed(ticket);
    } else if (now - this.#toldAt >= PROGRESS_MS) {
      this.#toldAt = now;
      for (const { request } of this.#queue.keys()) this.#env.keepWaiting(request.to);
    }
  }

  #isAlone(ring: Ring): boolean {
    if (this.#aloneIn?.ring === ring) return this.#aloneIn.isAlone;
    const { self } = this.#env;
    const isAlone =
      presentMembers(ring.view).every(({ node }) => node === self) &&
      lackingHolders(ring, { prefix: "", isOneKey: false }, (node) => node === self) === undefined;
    this.#aloneIn = { ring, isAlone };
    return isAlone;
  }

  #startQueued(): void {
    // A page without keys ends at once, and a long queue of those would overflow the stack.
    if (this.#isStarting) return;
    this.#isStarting = true;
    for (const [job, content] of this.#queue) {
      if (this.reader.lists >= LISTS_MAX) break;
      this.#queue.delete(job);
      this.#start(job, content);
    }
    this.#isStarting = false;
  }

  #start(job: PageJob, content: DiskWindow): void {
    const order = content.begin(job);
    if (order !== undefined) this.reader.start({ ...order, job, content });
  }

  #onRead({ job, content, window }: Order, page: PageRead): void {
    // No other member has an intact copy of a lone server's corrupt record, so the list goes on without it.
    const isUsable = page.outcome === "whole" || (page.outcome === "corrupt" && this.mode === "alone");
    if (isUsable) content.onRead(job, window, page);
    else content.end(job, "unreadable");
    this.#startQueued();
  }
}
