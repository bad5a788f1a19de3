/**
 * A guest or light client keeps a **receipt** of its last acknowledged write of each key, so that it can send the write
 * again if a server is restored from a backup (`lost-writes.ts`). Members need none, because they have replicas.
 * Receipts stay on the disk, and are read only after a server has restarted, and to trim them.
 * For some keys, a guest also keeps the earlier writes (`receipt-steps.ts`).
 *
 * Limits: see `receipt-trimming.ts`. A full disk drops all receipts in favour of the outbox.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import { type Generation, floorOf } from "../../core/dynamo/horizon/horizon.ts";
import { latestStartOf } from "../../core/dynamo/membership/server-starts.ts";
import type { Actor, Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type Clock, type Dot, counterOf, covers, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { type DeviceDisk, type DeviceEntry, UNLISTED } from "../../host/driver/device-disk.ts";
import type { ClusterContact } from "./cluster-contact.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { PageHost } from "./open-pages.ts";
import { type Row, includes } from "./outbox-row.ts";

const BOTH = `${UNLISTED}receipt`;
export const RECEIPT = `${BOTH}/`;
/** Steps have their own names, so that one that outlives its receipt is not taken for the last write. */
export const STEP = `${BOTH}-step/`;
const FILE_BUCKET = `${UNLISTED}file-bucket/`;
const REVIEWED = "receipts-reviewed";
const KEYS_MAX = 4_096;
const SEARCHES_AWAITED_MAX = 3;
const TRIM_EVERY = { ms: 86_400_000, bytes: 4 * 2 ** 20 };
/** Tabring's own keys, except those of documents. A file's chunks and upload record return with its manifest. */
const INTERNAL = /^(\$(?!yjs\/)|[^/]*\/(\$|uploads\/.*\/[0-9a-f]{32}$))/s;

export interface Receipt extends Pick<Row, "key" | "operation" | "at" | "order" | "clock"> {
  readonly file: Row["file"];
  readonly origin: Row["origin"];
  readonly actor: Actor;
  readonly value: Uint8Array | null;
  /** Until the floor passes this generation, the cluster cannot have forgotten the write. */
  readonly since: Generation;
  /** The latest start of a server that the page knew of, and the connection on which the write was acknowledged. */
  readonly start: number;
  readonly link: string;
  readonly savedAt: Millis;
  /** Set in the copy that is kept as a step: its place among those of its actor. */
  readonly step?: number;
}

/** How far this device has got with its receipts. Each open tab makes its own review. */
interface Reviewed {
  /** Since this start, the server has had all writes, or they are back in the outbox. */
  readonly start: number;
  /** A later start has lost writes, and not all of them are back in the outbox yet. */
  readonly hasLoss: boolean;
  /** When this device last found that a server had been restored. */
  readonly lossFoundAt?: Millis;
  readonly floor: Generation;
  readonly trimmedAt: Millis;
}

const prefixOf = (key: Key, kind: string): string => `${kind}${key}\0`;
const fileBucketOf = (key: Key): string => FILE_BUCKET + key.slice(0, key.indexOf("/") + 1);
/** Each write has its own name, so a tab that drops a receipt cannot hit one that another tab has saved since. */
function nameOf({ key, actor, clock, step }: Receipt): string {
  return `${prefixOf(key, step === undefined ? RECEIPT : STEP)}${actor}/${step ?? counterOf(clock, actor)}`;
}

/** The names under which receipts were read. Before 0.7.0, a name ended with the actor. */
const storedNames = new WeakMap<Receipt, string>();

export const bytesOf = ({ key, value, clock }: Receipt): number =>
  256 + key.length + (value?.length ?? 0) + 64 * clock.length;

export class Receipts {
  reviewed: Reviewed | undefined;
  /** The keys that have been checked since the latest start. */
  readonly checked = new Set<Key>();
  /** False while the code for the check cannot be loaded, so that nothing waits for it. */
  canCheck = true;
  /** The attempts of the current search for lost writes. An attempt fails, for example, if the outbox is full. */
  searches = 0;
  /** Set by a guest's store, which keeps steps. */
  onAdded: ((receipt: Receipt) => void) | undefined;
  /** Set by `review-schedule.ts`. `check` resolves once the key's lost writes are in the outbox, and never rejects. */
  reviewer: { wake(): void; check(key: Key): Promise<void> } | undefined;
  readonly #host: Omit<PageHost, "now">;
  readonly #contact: ClusterContact;
  readonly #writer: DeviceWriter;
  readonly #disk: () => DeviceDisk | undefined;
  /** This page's last receipt of each key, which its next write replaces without a read. */
  readonly #last = new LatestMap<Key, Dot & { readonly name: string }>(KEYS_MAX);
  #isLoaded = false;
  #start = 0;
  #savedAt: Millis = 0;
  #addedBytes = 0;

  constructor(
    host: Omit<PageHost, "now">,
    contact: ClusterContact,
    writer: DeviceWriter,
    disk: () => DeviceDisk | undefined,
  ) {
    this.#host = host;
    this.#contact = contact;
    this.#writer = writer;
    this.#disk = disk;
  }

  /** Whether a server has restarted, and may lack writes that it had acknowledged. */
  get isCheckDue(): boolean {
    if (this.reviewed === undefined || !this.#contact.isLight) return false;
    const start = latestStartOf(this.#contact.view);
    if (start !== this.#start) this.checked.clear();
    this.#start = start;
    // A lower number comes from a backup that was restored under an earlier clock.
    return start > 0 && start !== this.reviewed.start;
  }

  /** Whether lost writes may be about to enter the outbox. Nothing waits for a search that keeps failing. */
  get isSearching(): boolean {
    return this.canCheck && this.searches <= SEARCHES_AWAITED_MAX && this.isCheckDue;
  }

  /** Names the page's current connection. */
  get link(): string {
    return this.#host.self() + this.#contact.changedAt;
  }

  get isTrimDue(): boolean {
    if (this.reviewed === undefined) return false;
    return this.#addedBytes > TRIM_EVERY.bytes || Math.abs(this.#host.wall() - this.reviewed.trimmedAt) > TRIM_EVERY.ms;
  }

  isUnchecked(key: Key): boolean {
    return this.canCheck && this.isCheckDue && !this.checked.has(key);
  }

  load(entries: readonly DeviceEntry[]): void {
    this.reviewed ??= entries.find(([name]) => name === REVIEWED)?.[1] as Reviewed | undefined;
    this.#isLoaded = true;
    this.begin();
    this.reviewer?.wake();
  }

  /** Starts keeping receipts if the cluster has a server. */
  begin(): void {
    const { view, isLight } = this.#contact;
    if (this.#isLoaded && this.reviewed === undefined && isLight && this.#contact.servers.length > 0)
      this.note({ start: latestStartOf(view), hasLoss: false, floor: floorOf(view), trimmedAt: this.#host.wall() });
  }

  note(progress: Partial<Reviewed>): void {
    this.reviewed = { ...this.reviewed!, ...progress };
    if (progress.trimmedAt !== undefined) this.#addedBytes = 0;
    this.#writer.set(REVIEWED, { value: () => this.reviewed, isOptional: true });
  }

  keeps(key: Key): boolean {
    const contact = this.#contact;
    return this.#writer.isOpen && contact.isLight && contact.servers.length > 0 && !INTERNAL.test(key);
  }

  /** `stored` is the clock in the acknowledgement, and `row` the write's outbox entry, if it has one. */
  add(key: Key, write: ClientWrite & Pick<Receipt, "since">, stored: Clock, row: Row | undefined): void {
    const host = this.#host;
    const contact = this.#contact;
    const { operation, at, value, since, context } = write;
    // The node has chosen the dot if the write names none, or if it had the operation under another one.
    const added = stored.filter((dot) => !covers(context, dot));
    const isOwn = ({ actor }: Dot) => added.length === 1 || actor.startsWith(write.actor ?? host.self());
    const actor = added.find(isOwn)?.actor;
    if (actor === undefined || !this.keeps(key)) return;
    this.begin();
    const savedAt = (this.#savedAt = Math.max(host.wall(), this.#savedAt + 1 / 64));
    const receipt: Receipt = {
      ...{ key, operation, at, value, since, actor, clock: joinClocks(stored, context), savedAt },
      ...{ order: row?.order ?? host.wall(), file: row?.file, origin: row?.origin },
      ...{ start: latestStartOf(contact.view), link: this.link },
    };
    this.save(receipt);
    this.onAdded?.(receipt);
    this.#addedBytes += bytesOf(receipt);
    if (this.isTrimDue) this.reviewer?.wake();
    const [last, counter] = [this.#last.get(key), counterOf(receipt.clock, actor)];
    const isFirst = last?.actor !== actor;
    const isNext = !isFirst && last.counter < counter;
    if (isNext) this.#writer.set(last.name, {});
    // After a restore, earlier writes are acknowledged again, and only a read finds all their receipts.
    if (isFirst || isNext) this.#last.set(key, { actor, counter, name: nameOf(receipt) });
    else this.#last.delete(key);
    // What the user has deleted or overwritten must not stay on the device as the receipt of another page.
    const replacesAny = receipt.clock.length > 1 || counter > 1;
    if (replacesAny && (isFirst || value === null)) this.#dropReplaced(receipt).catch(() => undefined);
  }

  /** Notes that this key's bucket has files that bypass the outbox. A sealed manifest looks like any sealed value. */
  noteDirectFile(key: Key): void {
    if (this.keeps(key)) this.#writer.set(fileBucketOf(key), { value: () => true, isOptional: true });
  }

  async hasDirectFiles(key: Key): Promise<boolean> {
    return (await this.#disk()!.read(fileBucketOf(key))).length > 0;
  }

  save(receipt: Receipt): void {
    this.#writer.set(nameOf(receipt), { value: () => receipt, isOptional: true });
  }

  /** Changes or drops a receipt that has just been read, unless this tab has done so since. */
  replace(receipt: Receipt, next?: Receipt): void {
    const name = storedNames.get(receipt)!;
    if (!this.#writer.isPending(name)) this.#writer.set(name, next ? { value: () => next, isOptional: true } : {});
  }

  /** The receipts or the steps of a key, or of all keys, oldest first. */
  async read(key?: Key, kind = RECEIPT): Promise<Receipt[]> {
    await this.#writer.flush().catch(() => undefined);
    const entries = await this.#disk()!.read(key === undefined ? kind : prefixOf(key, kind));
    for (const [name, receipt] of entries) storedNames.set(receipt as Receipt, name);
    return entries.map(([, receipt]) => receipt as Receipt).sort((a, b) => a.savedAt - b.savedAt);
  }

  async dropAll(): Promise<void> {
    const disk = this.#disk();
    const deletions = ((await disk?.read(BOTH)) ?? []).map(([name]): DeviceEntry => [name, undefined]);
    if (deletions.length > 0) await disk!.write(deletions, false);
  }

  async #dropReplaced(receipt: Receipt): Promise<void> {
    for (const old of await this.read(receipt.key))
      if (includes(receipt, old) && storedNames.get(old) !== nameOf(receipt)) this.replace(old);
  }
}
