/**
 * Loads and stores one generation of a Yjs document as pieces (`pieces.ts`). A piece has a single writer, so saving
 * never conflicts. The writer appends to its piece until the piece reaches PIECE_BYTES, and then starts another. An
 * update larger than PART_BYTES, or than a guest's `valueBytes`, is split into parts, and is applied only when all
 * parts are present.
 *
 * Compaction rewrites many pieces as one, without deleted content. It deletes the old pieces only after a quorum has
 * the new piece. Each delete uses the context of compaction's read, so anything appended to a piece since then
 * survives.
 */

import * as Y from "yjs";
import type { Bucket, BucketPutResult, Context, Store } from "../../api.ts";
import { AccessError, type TabringError } from "../../../base/errors.ts";
import { pause } from "../../offline/kept-requests.ts";
import { type Key, SINGLE_USE } from "../../../core/dynamo/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { reportAside, warnAside, sharedOf } from "../../values/live.ts";
import { DocumentDeletedError, earlierDeletions, removeKeys } from "./deletion.ts";
import { awaitFirstLink } from "./first-link.ts";
import { LostPieces } from "./lost-pieces.ts";
import { missingFrom } from "./missing-content.ts";
import { type OrphanedUpdates, Orphans } from "./orphans.ts";
import {
  DRAFT,
  PIECES,
  PIECE_BYTES,
  type Part,
  bytesOf,
  generationOf,
  isUnsentDraft,
  joined,
  latestGeneration,
  mayBeFromGuest,
  prefixOf,
  suffixOf,
  wholePieces,
} from "./pieces.ts";
import { reportUnexpected, retry } from "./retries.ts";
import { applyUntrusted, assertValidUpdate, mergeAll } from "./updates.ts";
import { partsOfDocument } from "./spelled-parts.ts";

const PART_BYTES = 262_144;
/** For a guest that has not learned its role yet. */
const CAUTIOUS_PART_BYTES = 8_192;
/** Readers accept part counts of up to four digits. */
const PARTS_MAX = 9_999;
const COMPACT_FROM_PIECES = 32;
/** A compaction deletes many pieces, which are then compared with the remaining ones only once. */
const COMPARE_AFTER_MS = 1_000;

interface StoredDocumentListener {
  /** Receives the stored content, and anything that others store later. */
  onUpdates(updates: readonly Uint8Array[], isUntrusted: boolean): void;
  /** `isCurrent` or the result of `lacking` may have changed. */
  onProgress(): void;
  /** The store has lost this content, which the document contains. */
  onLost(update: Uint8Array): void;
  onDeleted(error: DocumentDeletedError): void;
  onOrphans(orphans: OrphanedUpdates): void;
  /** A request has failed for a reason other than being offline, and is retried when that reason may have passed. */
  onStuck(error: TabringError): void;
}

export class StoredDocument {
  /** The generation of the first content that was found. Nothing from another generation may enter the `Y.Doc`. */
  generation: number | undefined;
  /** Set once a later generation has been found. */
  deleted: DocumentDeletedError | undefined;
  /** Whether the reachable nodes have been read since the last call of `follow`. */
  isLoaded = false;
  /** Whether the document is being followed, and enough nodes reply to rule out missing pieces. */
  isCurrent = false;
  /** Whether a guest's rights or limits keep it from following the document. */
  isRefused = false;
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #bucket: Bucket<Uint8Array>;
  /** Only for lists. */
  readonly #allSpellings: Bucket<Uint8Array>;
  readonly #name: string;
  readonly #prefix: string;
  /** The start of the id of each piece that this object writes. */
  readonly #writer: string;
  readonly #listener: StoredDocumentListener;
  readonly #orphans: Orphans;
  #unfollowed = AbortSignal.abort();
  #loading: Promise<unknown> = Promise.resolve();
  #compacting: Promise<void> | undefined;
  #hasWritten = false;
  /** Whether `generation` comes from an incomplete list that had no piece. */
  #isGenerationGuessed = false;
  /** The content that the store is known to have. */
  #stored: Y.Doc;
  readonly #lost = new LostPieces();
  #isComparing = false;
  #applied = new WeakSet<Part>();
  /** The full keys of the parts that the document contains, and that were last seen only on this device. */
  readonly #unconfirmed = new Map<string, "own" | "loaded">();
  /** The full keys of this page's parts that members have refused. */
  readonly #refused = new Set<string>();
  #pieces: readonly (readonly Part[])[] = [];
  #open: { readonly id: string; readonly update: Uint8Array; readonly context: Context } | undefined;
  /** Set if a piece could not be applied. `#stored` may then lack content, so compaction would lose it. */
  #isIncomplete = false;
  readonly #earlierDeletions: Promise<unknown> | undefined;

  constructor(
    store: Store,
    host: ExtensionHost,
    { name, gc }: { readonly name: string; readonly gc: boolean },
    listener: StoredDocumentListener,
  ) {
    this.#store = store;
    this.#host = host;
    this.#name = name;
    this.#earlierDeletions = earlierDeletions(host, name);
    this.#prefix = prefixOf(name);
    this.#writer = host.randomHex(6);
    this.#listener = listener;
    this.#orphans = new Orphans(store, host, name, (orphans) => listener.onOrphans(orphans));
    this.#stored = new Y.Doc({ gc });
    this.#bucket = store.bucket<Uint8Array>("$yjs", PIECES);
    this.#allSpellings = store.bucket<Uint8Array>("$yjs", { ...PIECES, keys: "composed" });
  }

  /** Follows the store until the signal aborts. Resolves when `onUpdates` has all that the reachable nodes have. */
  async follow(until: AbortSignal): Promise<void> {
    this.#unfollowed = until;
    this.isLoaded = false;
    if (this.#earlierDeletions !== undefined) await this.#earlierDeletions.then(() => until.throwIfAborted());
    // The listener ignores what a save or a compaction reads while the document is not followed.
    this.#applied = new WeakSet();
    const live = this.#allSpellings.live({ prefix: this.#prefix });
    const onAbort = (): void => {
      this.isCurrent = false;
      this.#orphans.pause();
    };
    until.addEventListener("abort", onAbort);
    const stop = sharedOf(live).subscribe((all) => {
      const parts = partsOfDocument(this.#name, all);
      const isComplete = live.state === "live" && live.error === undefined;
      this.#take(parts, isComplete ? "complete" : "partial");
      if (until.aborted) return;
      const { error } = live;
      // The channel reports a missing right. A listener that is added right after the constructor must get this too.
      if (error instanceof AccessError && error.reason !== "rights" && !this.isRefused)
        queueMicrotask(() => void (until.aborted || this.#listener.onStuck(error)));
      this.isRefused = error instanceof AccessError;
      this.isCurrent = isComplete;
      if (isComplete) this.#orphans.review(parts, this.generation!);
      else this.#orphans.pause();
      if (isComplete && !this.#isComparing) void this.#findLost().catch(reportUnexpected);
      this.#listener.onProgress();
    });
    // The first call of the subscriber can already end the connection.
    if (until.aborted) stop();
    else until.addEventListener("abort", stop);
    const loading = this.#load(until);
    this.#loading = loading.catch(() => undefined);
    await loading;
    if (until.aborted) throw until.reason;
    this.#listener.onProgress();
  }

  /** Resolves once `isLoaded` is true, even if the document is no longer followed. */
  async loaded(): Promise<void> {
    await this.#loading;
    if (!this.isLoaded && this.deleted === undefined) await this.#load();
  }

  assertExists(): void {
    if (this.deleted !== undefined) throw this.deleted;
  }

  /** Calls the listener when members refuse content that had been saved in the outbox. */
  watchRefusals(listener: () => void, until: AbortSignal): void {
    const stop = this.#store.refusedWrites.subscribe((writes) => {
      const keys = writes.map(({ key }) => key).filter((key) => this.#unconfirmed.has(key));
      for (const key of keys) {
        if (this.#unconfirmed.get(key) === "own") this.#refused.add(key);
        this.#unconfirmed.delete(key);
      }
      if (keys.length > 0) listener();
    });
    until.addEventListener("abort", stop);
  }

  /** Like `add`, for the whole document. It makes this page's refused writes redundant, so they are discarded. */
  async addWhole(state: Uint8Array): Promise<boolean> {
    const redundant = this.#store.refusedWrites.current.filter(({ key }) => this.#refused.has(key));
    this.#open = undefined;
    const reached = await this.add(state);
    for (const write of redundant) {
      this.#refused.delete(write.key);
      await write.discard();
    }
    return reached;
  }

  /** Returns the parts of the updates that the store is not known to have. */
  lacking(updates: readonly Uint8Array[]): Uint8Array[] {
    return updates.flatMap((update) => missingFrom(this.#stored, update) ?? []);
  }

  /** Takes note of an update that another provider of this store has saved. */
  noteStored(update: Uint8Array, generation: number): void {
    if (generation === this.generation && !applyUntrusted(this.#stored, [update], `$yjs/${this.#prefix}`))
      this.#isIncomplete = true;
  }

  /** Removes the pieces that this object wrote before it learned of the deletion. No `add` may be running. */
  async withdraw(): Promise<void> {
    await this.#compacting;
    if (!this.#hasWritten) return;
    const own = await this.#bucket.list({ prefix: this.#prefix + this.#writer });
    const keys = own.map(({ key }) => key);
    await removeKeys(this.#store, keys);
  }

  /** Stores an update, retrying as long as necessary. Returns whether a quorum has it. Calls must not overlap. */
  async add(added: Uint8Array): Promise<boolean> {
    const last = added.length < PIECE_BYTES ? this.#open : undefined;
    const merged = last === undefined ? added : Y.mergeUpdates([last.update, added]);
    // Only a piece of one part can grow, because the number of parts is in its keys.
    const isOnePart = merged.length <= this.#partBytes;
    const open = isOnePart ? last : undefined;
    const id = open?.id ?? this.#newId();
    const update = open === undefined ? added : merged;
    const canGrow = update.length < Math.min(PIECE_BYTES, this.#partBytes);
    const result = await this.#write(id, update, open?.context);
    const { context, siblings, reached } = result;
    this.#open = siblings === 1 && canGrow ? { id, update, context } : undefined;
    if (this.#compacting === undefined && this.#isWorthCompacting() && this.#isSafe(result))
      this.#compacting = this.#compact()
        .catch(reportUnexpected)
        .finally(() => (this.#compacting = undefined));
    return reached;
  }

  /**
   * Keeps an update in the outbox, unsent, until the signal aborts. Before the load, the generation is a guess: if the
   * page closes and the guess was wrong, the draft becomes an orphan.
   */
  draft(update: Uint8Array, signal: AbortSignal): void {
    const drafts = this.#host.drafts();
    const begun = this.#partsOf(this.#newId() + DRAFT, update).map(([key, bytes]) => {
      // A view would take its whole buffer to the disk.
      const plan = { value: bytes.slice(), options: { operation: this.#newOperation() } };
      // If the device cannot keep the draft, the save still follows, and reports any problem.
      const address = `$yjs/${key}` as Key;
      return drafts.begin(address, () => (this.#host.files().device.serves(address, {}) ? plan : undefined));
    });
    signal.addEventListener("abort", () => {
      // A save also ends when the store closes, and the draft is then all that is left of it.
      if (!this.#host.over.aborted) for (const draft of begun) drafts.end(draft);
    });
  }

  #partsOf(id: string, update: Uint8Array): [key: string, bytes: Uint8Array][] {
    // An update that needs too many parts gets larger ones, which the bucket then refuses with the role's limit.
    const partBytes = Math.max(this.#partBytes, Math.ceil(update.length / PARTS_MAX));
    const parts = Math.ceil(update.length / partBytes);
    return Array.from({ length: parts }, (_, part) => [
      `${this.#prefix}${id}/${part}/${parts}${suffixOf(this.generation ?? 0)}`,
      update.subarray(part * partBytes, (part + 1) * partBytes),
    ]);
  }

  get #partBytes(): number {
    const guest = this.#host.guest();
    return guest ? Math.min(PART_BYTES, guest.rights?.limits.valueBytes ?? CAUTIOUS_PART_BYTES) : PART_BYTES;
  }

  #noteUnconfirmed(key: string, source: "own" | "loaded"): void {
    if (this.#unconfirmed.get(`$yjs/${key}`) !== "own") this.#unconfirmed.set(`$yjs/${key}`, source);
  }

  #newOperation(): string {
    return this.#host.randomHex(12) + SINGLE_USE;
  }

  #newId(): string {
    return this.#writer + this.#host.randomHex(6);
  }

  async #load(until?: AbortSignal): Promise<void> {
    if (this.#earlierDeletions !== undefined) await this.#earlierDeletions;
    const list = () =>
      this.#retry(() => this.#allSpellings.list({ prefix: this.#prefix, ...(until && { signal: until }) }), until);
    let found = await list();
    const lacksContent = (): boolean => {
      this.#take(partsOfDocument(this.#name, found), "partial");
      const { clients, pendingStructs } = this.#stored.store;
      return found.complete !== true && this.deleted === undefined && (clients.size === 0 || pendingStructs !== null);
    };
    await awaitFirstLink(this.#store, this.#host, { lacksContent, read: async () => (found = await list()), until });
    this.#take(partsOfDocument(this.#name, found), found.complete === true ? "complete" : "reachable");
  }

  /** `extent` says whose pieces these are: those of enough nodes, of the reachable ones, or of some. */
  #take(parts: readonly Part[], extent: "complete" | "reachable" | "partial"): void {
    const isAll = extent !== "partial";
    // Drafts alone do not tell the generation, because their writers may have guessed it.
    if (this.deleted !== undefined || (!isAll && parts.every(isUnsentDraft))) return;
    const latest = latestGeneration(parts);
    // A document that was found empty while offline has taken nothing from a deleted generation, unless it was saved.
    if (this.generation === undefined || (this.#isGenerationGuessed && !this.#hasWritten)) {
      this.generation = latest;
      this.#isGenerationGuessed = extent !== "complete" && parts.length === 0;
    }
    if (latest > this.generation) {
      this.deleted = new DocumentDeletedError(this.#name);
      return this.#listener.onDeleted(this.deleted);
    }
    this.isLoaded ||= isAll;
    const isOwnDraft = (part: Part) => isUnsentDraft(part) && part.key.startsWith(this.#prefix + this.#writer);
    const pieces = wholePieces(parts.filter((part) => generationOf(part.key) === this.generation && !isOwnDraft(part)));
    this.#pieces = pieces.filter((piece) => !piece.some(isUnsentDraft));
    const fresh = pieces.filter((piece) => !piece.every((part) => this.#applied.has(part)));
    for (const part of fresh.flat()) this.#applied.add(part);
    for (const { key, local } of fresh.flat()) if (local) this.#noteUnconfirmed(key, "loaded");
    const applied = this.#apply(fresh).filter((piece) => !piece.some(isUnsentDraft));
    this.#lost.update(this.#pieces, applied, this.#host.files().device.stamps.generation);
  }

  /** Reports the content of pieces that have disappeared without a compaction or a delete. */
  async #findLost(): Promise<void> {
    const { suspects } = this.#lost;
    this.#isComparing = true;
    try {
      while (suspects.size > 0) {
        await pause(this.#host, COMPARE_AFTER_MS, this.#unfollowed);
        if (!this.isCurrent || this.deleted !== undefined) return;
        const updates: Uint8Array[] = [];
        for (const piece of this.#lost.compare(this.#pieces, new Y.Doc(), `$yjs/${this.#prefix}`)) {
          const { key } = piece[0]!;
          const { value, siblings } = await this.#retry(() => this.#bucket.get(key));
          const { floor } = this.#host.files().device.stamps;
          const isDeleted = value === undefined && (siblings.length > 0 || this.#lost.predates(piece, floor));
          if (!isDeleted && !this.#refused.has(`$yjs/${key}`)) updates.push(joined(piece));
          suspects.delete(piece);
        }
        if (updates.length === 0) continue;
        this.#stored = new Y.Doc({ gc: this.#stored.gc });
        applyUntrusted(this.#stored, this.#pieces.map(joined), `$yjs/${this.#prefix}`);
        this.#listener.onLost(mergeAll(updates));
      }
    } finally {
      this.#isComparing = false;
    }
  }

  /** Returns the pieces that could be decoded. The others are reported and remain in the store. */
  #apply<Piece extends readonly Part[]>(pieces: readonly Piece[]): Piece[] {
    const updates: Uint8Array[] = [];
    // A draft is shown but does not count as stored. Otherwise two writers could each rely on the other's draft.
    const drafts: Uint8Array[] = [];
    const valid = pieces.filter((piece) => {
      const update = joined(piece);
      try {
        assertValidUpdate(update);
      } catch (cause) {
        const key = `$yjs/${piece[0]!.key}`;
        const error = new SyntaxError(`${key} is not a Yjs update. It was skipped, not deleted.`, { cause });
        if (piece.some(mayBeFromGuest)) warnAside(key, error);
        else reportAside(error);
        return false;
      }
      (piece.some(isUnsentDraft) ? drafts : updates).push(update);
      return true;
    });
    if (valid.length === 0) return valid;
    const isUntrusted = valid.some((piece) => piece.some(mayBeFromGuest));
    const batch = isUntrusted ? updates : [mergeAll(updates)];
    if (!isUntrusted) Y.applyUpdate(this.#stored, batch[0]!);
    else if (!applyUntrusted(this.#stored, batch, `$yjs/${this.#prefix}`)) this.#isIncomplete = true;
    this.#listener.onUpdates([...batch, ...drafts], isUntrusted);
    return valid;
  }

  async #write(id: string, update: Uint8Array, context?: Context): Promise<BucketPutResult> {
    const results: BucketPutResult[] = [];
    const parts = this.#partsOf(id, update);
    for (const [key, bytes] of parts) {
      const options = { context, operation: this.#newOperation() };
      this.#hasWritten = true;
      this.#noteUnconfirmed(key, "own");
      this.assertExists();
      const result = await this.#retry(() => this.#bucket.put(key, bytes, options)).catch(async (error: unknown) => {
        // The earlier parts are useless without this one, and would use up the quota that the next attempt needs.
        const written = parts.slice(0, results.length).map(([each]) => each);
        if (error instanceof AccessError) await removeKeys(this.#store, written).catch(reportUnexpected);
        throw error;
      });
      if (result.reached) this.#unconfirmed.delete(`$yjs/${key}`);
      results.push(result);
    }
    const isLocal = results.some(({ local }) => local);
    return { ...results[0]!, reached: results.every(({ reached }) => reached), ...(isLocal && { local: true }) };
  }

  /** A large document is rewritten only when enough has been added to justify the cost. */
  #isWorthCompacting(): boolean {
    if (this.#isIncomplete) return false;
    const sizes = this.#pieces.map(bytesOf).sort((a, b) => b - a);
    const [largest = 0, ...others] = sizes;
    const rest = others.reduce((sum, size) => sum + size, 0);
    return rest > (sizes.length >= COMPACT_FROM_PIECES ? largest / 8 : 2 * Math.max(largest, PART_BYTES));
  }

  /** Whether a new piece has as many copies as the pieces that it replaces were guaranteed. */
  #isSafe({ reached, local }: BucketPutResult): boolean {
    return reached || (local !== true && this.#store.preferenceList("$yjs/").length === 1);
  }

  async #compact(): Promise<void> {
    const unfollowed = this.#unfollowed;
    // Each writer waits a random time of up to five seconds, so that usually only one of them compacts.
    await pause(this.#host, 20 * Number.parseInt(this.#host.randomHex(1), 16), unfollowed);
    if (unfollowed.aborted || !this.#isWorthCompacting()) return;
    const read: (Part & { readonly context: Context })[] = [];
    for (const { key } of this.#pieces.flat()) {
      const { value, context, siblings } = await this.#bucket.get(key);
      const author = siblings.find((sibling) => sibling.author !== undefined)?.author;
      if (value !== undefined) read.push({ key, value, context, ...(author !== undefined && { author }) });
    }
    const replaced = this.#apply(wholePieces(read));
    if (replaced.length < 2 || this.#isIncomplete) return;
    if (!this.#isSafe(await this.#write(this.#newId(), Y.encodeStateAsUpdate(this.#stored)))) return;
    for (const { key, context } of replaced.flat()) await this.#retry(() => this.#bucket.delete(key, { context }));
  }

  #retry<Result>(request: () => Promise<Result>, until?: AbortSignal): Promise<Result> {
    return retry(this.#host, request, (error) => this.#listener.onStuck(error), until);
  }
}
