/**
 * Stores a Yjs document as pieces. A piece is one update with a random id and a single writer, so saving needs no read
 * and never conflicts. The writer appends to its piece until the piece reaches PIECE_BYTES, and then starts another. An
 * update larger than PART_BYTES, or than a guest's `valueBytes`, is split into parts, and is applied only when all
 * parts are present. Keys have the form `$yjs/"name"/id/part/parts`.
 *
 * Compaction rewrites many pieces as one, without deleted content. It deletes the old pieces only after a quorum has
 * the new piece. Each delete uses the context of compaction's read, so anything appended to a piece since then
 * survives.
 */

import * as Y from "yjs";
import type { Bucket, BucketOptions, BucketPutResult, Context, Entry, Store } from "../../api.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { AccessError, TabringError } from "../../base/errors.ts";
import { pause } from "../../store/buckets/kept-requests.ts";
import { type Millis, SINGLE_USE } from "../../core/protocol/identifiers.ts";
import type { ExtensionHost } from "../../store/extension-host.ts";
import { reportAside, warnAside } from "../../store/live.ts";
import { applyUntrusted, assertValidUpdate, mergeAll } from "./updates.ts";

const PIECE_BYTES = 8_192;
const PART_BYTES = 262_144;
/** For a guest that has not learned its role yet. */
const CAUTIOUS_PART_BYTES = 8_192;
/** Readers, including released builds, accept part counts of up to four digits. */
const PARTS_MAX = 9_999;
const COMPACT_FROM_PIECES = 32;
const RETRY_MS: Millis = 1_000;

type Part = Pick<Entry<Uint8Array>, "key" | "value" | "author" | "local"> & { readonly conflict?: boolean };
type OnUpdates = (updates: readonly Uint8Array[], isUntrusted: boolean) => void;

/** A value that was merged from siblings has no single author. */
const mayBeFromGuest = ({ author, conflict }: Part): boolean => author !== undefined || conflict === true;

const PIECES: BucketOptions<Uint8Array> = {
  codec: { encode: (bytes) => bytes, decode: (bytes) => bytes },
  // Restoring an archive can leave an earlier version of a piece as a sibling of the current version.
  reconcile: (all) => (all.every((one) => bytesEqual(one, all[0]!)) ? all[0]! : Y.mergeUpdates([...all])),
  policy: "siblings",
  offline: "keep",
};

export class StoredDocument {
  readonly #store: Store;
  readonly #host: ExtensionHost;
  readonly #bucket: Bucket<Uint8Array>;
  readonly #prefix: string;
  readonly #ended: AbortSignal;
  readonly #onUpdate: OnUpdates;
  /** The content that the store is known to have. */
  readonly #stored: Y.Doc;
  readonly #applied = new WeakSet<Part>();
  /** The full keys of a guest's parts that the document contains, and that were last seen only on this device. */
  readonly #unconfirmed = new Map<string, "own" | "loaded">();
  /** The full keys of this page's parts that members have refused. */
  readonly #refused = new Set<string>();
  #pieces: readonly (readonly Part[])[] = [];
  #open: { readonly id: string; readonly update: Uint8Array; readonly context: Context } | undefined;
  #isCompacting = false;
  /** Set if a piece could not be applied. `#stored` may then lack content, so compaction would lose it. */
  #isIncomplete = false;

  /** `onUpdate` receives the stored content, and anything that others store later, until `ended` aborts. */
  constructor(
    store: Store,
    host: ExtensionHost,
    { name, gc, ended }: { readonly name: string; readonly gc: boolean; readonly ended: AbortSignal },
    onUpdate: OnUpdates,
  ) {
    this.#store = store;
    this.#host = host;
    this.#prefix = `${JSON.stringify(name)}/`;
    this.#ended = ended;
    this.#onUpdate = onUpdate;
    this.#stored = new Y.Doc({ gc });
    this.#bucket = store.bucket<Uint8Array>("$yjs", PIECES);
  }

  /** Resolves when everything that the reachable nodes have has been passed to `onUpdate`. */
  async load(): Promise<void> {
    const stop = this.#bucket.live({ prefix: this.#prefix }).subscribe((parts) => this.#take(parts));
    this.#ended.addEventListener("abort", stop);
    await this.#retry(() => this.#takeAll(), this.#ended);
  }

  /** Calls the listener when members refuse content that had been saved in a guest's outbox. */
  watchRefusals(listener: () => void): void {
    const stop = this.#store.refusedWrites.subscribe((writes) => {
      const keys = writes.map(({ key }) => key).filter((key) => this.#unconfirmed.has(key));
      for (const key of keys) {
        if (this.#unconfirmed.get(key) === "own") this.#refused.add(key);
        this.#unconfirmed.delete(key);
      }
      if (keys.length > 0) listener();
    });
    this.#ended.addEventListener("abort", stop);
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
    if (updates.length === 0) return [];
    const snapshot = Y.snapshot(this.#stored);
    const vector = Y.encodeStateVector(this.#stored);
    return updates.filter((one) => !Y.snapshotContainsUpdate(snapshot, one)).map((one) => Y.diffUpdate(one, vector));
  }

  /** Stores an update, retrying as long as necessary. Returns whether a quorum has it. Calls must not overlap. */
  async add(added: Uint8Array): Promise<boolean> {
    const last = added.length < PIECE_BYTES ? this.#open : undefined;
    const merged = last === undefined ? added : Y.mergeUpdates([last.update, added]);
    // Only a piece of one part can grow, because the number of parts is in its keys.
    const isOnePart = merged.length <= this.#partBytes;
    const open = isOnePart ? last : undefined;
    const id = open?.id ?? this.#host.randomHex(12);
    const update = open === undefined ? added : merged;
    const canGrow = update.length < Math.min(PIECE_BYTES, this.#partBytes);
    const { context, siblings, reached } = await this.#write(id, update, open?.context);
    this.#open = siblings === 1 && canGrow ? { id, update, context } : undefined;
    if (!this.#isCompacting && this.#isWorthCompacting() && this.#isSafe(reached)) {
      this.#isCompacting = true;
      void this.#compact()
        .catch(reportUnexpected)
        .finally(() => (this.#isCompacting = false));
    }
    return reached;
  }

  get #partBytes(): number {
    const guest = this.#host.guest();
    return guest ? Math.min(PART_BYTES, guest.rights?.limits.valueBytes ?? CAUTIOUS_PART_BYTES) : PART_BYTES;
  }

  #noteUnconfirmed(key: string, source: "own" | "loaded"): void {
    if (this.#host.guest() !== undefined && this.#unconfirmed.get(`$yjs/${key}`) !== "own")
      this.#unconfirmed.set(`$yjs/${key}`, source);
  }

  async #takeAll(): Promise<void> {
    this.#take(await this.#bucket.list({ prefix: this.#prefix, signal: this.#ended }));
  }

  #take(parts: readonly Part[]): void {
    this.#pieces = wholePieces(parts);
    const fresh = this.#pieces.filter((piece) => !piece.every((part) => this.#applied.has(part)));
    for (const part of fresh.flat()) this.#applied.add(part);
    for (const { key, local } of fresh.flat()) if (local) this.#noteUnconfirmed(key, "loaded");
    this.#apply(fresh);
  }

  /** Returns the pieces that could be decoded. The others are reported and remain in the store. */
  #apply<Piece extends readonly Part[]>(pieces: readonly Piece[]): Piece[] {
    const updates: Uint8Array[] = [];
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
      updates.push(update);
      return true;
    });
    if (updates.length === 0) return valid;
    const isUntrusted = valid.some((piece) => piece.some(mayBeFromGuest));
    const batch = isUntrusted ? updates : [mergeAll(updates)];
    if (!isUntrusted) Y.applyUpdate(this.#stored, batch[0]!);
    else if (!applyUntrusted(this.#stored, batch, `$yjs/${this.#prefix}`)) this.#isIncomplete = true;
    this.#onUpdate(batch, isUntrusted);
    return valid;
  }

  async #write(id: string, update: Uint8Array, context?: Context): Promise<BucketPutResult> {
    // An update that needs too many parts gets larger ones, which the bucket then refuses with the role's limit.
    const partBytes = Math.max(this.#partBytes, Math.ceil(update.length / PARTS_MAX));
    const parts = Math.ceil(update.length / partBytes);
    const results: BucketPutResult[] = [];
    for (let part = 0; part < parts; part++) {
      const bytes = update.subarray(part * partBytes, (part + 1) * partBytes);
      const options = { context, operation: this.#host.randomHex(12) + SINGLE_USE };
      const key = `${this.#prefix}${id}/${part}/${parts}`;
      this.#noteUnconfirmed(key, "own");
      const result = await this.#retry(() => this.#bucket.put(key, bytes, options));
      if (result.reached) this.#unconfirmed.delete(`$yjs/${key}`);
      results.push(result);
    }
    return { ...results[0]!, reached: results.every(({ reached }) => reached) };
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
  #isSafe(reached: boolean): boolean {
    return reached || this.#store.preferenceList("$yjs/").length === 1;
  }

  async #compact(): Promise<void> {
    // Each writer waits a random time of up to five seconds, so that usually only one of them compacts.
    await pause(this.#host, 20 * Number.parseInt(this.#host.randomHex(1), 16), this.#ended);
    if (this.#ended.aborted || !this.#isWorthCompacting()) return;
    const read: (Part & { readonly context: Context })[] = [];
    for (const { key } of this.#pieces.flat()) {
      const { value, context, siblings } = await this.#bucket.get(key);
      const author = siblings.find((sibling) => sibling.author !== undefined)?.author;
      if (value !== undefined) read.push({ key, value, context, ...(author !== undefined && { author }) });
    }
    const replaced = this.#apply(wholePieces(read));
    if (replaced.length < 2 || this.#isIncomplete) return;
    const { reached } = await this.#write(this.#host.randomHex(12), Y.encodeStateAsUpdate(this.#stored));
    if (!this.#isSafe(reached)) return;
    for (const { key, context } of replaced.flat()) await this.#retry(() => this.#bucket.delete(key, { context }));
  }

  /** Retries a request while no node accepts it: a light client is offline, the page is away, or the disk is full. */
  async #retry<Result>(request: () => Promise<Result>, until = this.#host.over): Promise<Result> {
    for (;;)
      try {
        return await request();
      } catch (error) {
        if (until.aborted || error instanceof AccessError || !(error instanceof TabringError)) throw error;
        await pause(this.#host, RETRY_MS, until);
      }
  }
}

/** Ignores Tabring's errors: background work fails when nodes are down or the store closes, and is redone later. */
export function reportUnexpected(error: unknown): void {
  if (!(error instanceof TabringError)) reportAside(error);
}

/** Returns the pieces whose parts are all present, each with its parts in order. */
function wholePieces<Found extends Part>(found: readonly Found[]): Found[][] {
  const byKey = new Map(found.map((part) => [part.key, part]));
  return found.flatMap(({ key }) => {
    const [, piece, parts] = /^(.*)\/0\/([1-9]\d{0,3})$/s.exec(key) ?? [];
    if (piece === undefined) return [];
    const all: Found[] = [];
    // Stop at the first gap, because a guest can claim thousands of parts in each of many keys.
    while (all.length < Number(parts)) {
      const next = byKey.get(`${piece}/${all.length}/${parts}`);
      if (next === undefined) return [];
      all.push(next);
    }
    return [all];
  });
}

function bytesOf(piece: readonly Part[]): number {
  return piece.reduce((sum, { value }) => sum + value.length, 0);
}

function joined(piece: readonly Part[]): Uint8Array {
  const update = new Uint8Array(bytesOf(piece));
  let at = 0;
  for (const { value } of piece) {
    update.set(value, at);
    at += value.length;
  }
  return update;
}
