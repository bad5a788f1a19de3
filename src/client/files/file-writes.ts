/**
 * The `put` and `delete` of a `Files` object. Both are saved on the device first, from what the device knows of the
 * name. A read runs meanwhile, and the write then also replaces the older versions that the read has found.
 *
 * A file that the device cannot keep is uploaded directly (`upload.ts`).
 */

import type { Context } from "../api.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";
import { withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import {
  type Clock,
  type Dot,
  type DvvSet,
  EMPTY,
  descends,
  joinClocks,
  sync,
} from "../../core/dynamo/replica/dvvset.ts";
import { within } from "../../host/driver/time-limit.ts";
import type { FileSending } from "../offline/file-sending.ts";
import { isStored } from "../offline/outbox-row.ts";
import { fastForward } from "../store/fast-forward.ts";
import { ageOf, elapsedSince } from "../values/call-order.ts";
import { clockWithout, unseenBy } from "../values/version-order.ts";
import { decodeContext, encodeContext } from "../../host/wire/context.ts";
import { ChunkSource } from "./chunk-source.ts";
import type { Bytes, Upload } from "./chunks.ts";
import { writeNotice } from "./deletion-notices.ts";
import type { FilePutResult, TransferOptions } from "./file-api.ts";
import { type Cipher, type FileBucket, type Version, codeOf } from "./file-bucket.ts";
import { infoOf } from "./file-lists.ts";
import { EARLIER_MAX, MANIFEST, type Manifest, contentOf, earlierOf } from "./formats.ts";
import { LocalChunks, deviceFileOf, dropCopies } from "./local-chunks.ts";
import { NameTurns, type Turn } from "./name-turns.ts";
import { FileUpload, type UploadParts } from "./upload.ts";

/** The errors with which the device declines a file. */
const NO_ROOM = new Set<unknown>(["storage", "outbox-full", "file-too-large"]);
/** Up to this size, a file is listed at once even if its Blob cannot be saved, and needs no wait for the disk. */
const SMALL_BYTES = 2 ** 20;
/** The Blobs that are copied to the disk at one time. The device would have no room for the chunks of more. */
const UNCUT_BYTES_MAX = 256 * 2 ** 20;
/** How long a cancelled put waits for a disk that does not answer. */
const WITHDRAWING_MS = 10_000;
const MEET_MS = 20;

/** What a write starts from. */
interface Start {
  readonly cipher: Cipher;
  /** What the device knows of the name. */
  readonly known: DvvSet;
  /** What the nodes have. Undefined if none replies. */
  readonly reading: Promise<{ readonly set: DvvSet; readonly reached: boolean } | undefined>;
}

interface Put extends Turn, TransferOptions {
  readonly source: ChunkSource;
  readonly blob: Blob;
  readonly at: number;
  /** Whether the call itself counts in `unspread`. */
  readonly count: (isCounted: boolean) => void;
  /** The work that takes a cancelled put off the device's disk. */
  readonly withdrawals: Promise<unknown>[];
}

interface Written extends Pick<FilePutResult, "reached" | "resumedBytes" | "local"> {
  readonly manifest: Manifest;
  readonly replaced: readonly Version[];
}

type Deleted = Pick<FilePutResult, "reached" | "local">;

export class FileWrites {
  readonly #parts: UploadParts;
  readonly #bucket: FileBucket;
  readonly #turns = new NameTurns();
  /** The last read in flight for each name. */
  readonly #readings = new Map<string, Start["reading"]>();
  /** For each name whose write is listed but not saved yet: resolves when it is, or has failed. */
  readonly #previews = new Map<string, Promise<void>>();
  /** The ids of the published uploads whose chunks only this member's node has. */
  readonly #unsent = new Set<string>();
  #uncutBytes = 0;

  constructor(parts: UploadParts) {
    this.#parts = parts;
    this.#bucket = parts.bucket;
  }

  /** A read waits for this, so that it finds what the page's lists show. */
  saving(name: string): Promise<void> | undefined {
    return this.#previews.get(name);
  }

  put(name: string, blob: Blob, options: TransferOptions): Promise<FilePutResult> {
    const bucket = this.#bucket;
    const withdrawals: Put["withdrawals"] = [];
    const putting = this.#counted(name, options.signal, async (turn, count) => {
      const source = new ChunkSource(bucket, name, blob, options);
      const put = { ...options, ...turn, source, blob, at: Math.round(bucket.host.wall()), count, withdrawals };
      const queued = this.#isServed(name) ? await this.#putQueued(put) : undefined;
      const { manifest, replaced, ...outcome } = queued ?? (await this.#putDirectly(put));
      turn.pass();
      source.report(blob.size);
      // The file is stored. What follows only helps collectors, so it must not fail the put.
      const after = outcome.local ? undefined : await bucket.current(name, "keep").catch(() => undefined);
      const own = after?.versions.find((version) => version.manifest.id === manifest.id);
      if (own !== undefined && queued === undefined) await this.#parts.records.notePublished(name, own);
      await this.#retire(name, replaced, manifest.id, outcome.local);
      const conflict = (after?.versions.length ?? 0) > 1;
      return { ...infoOf(name, manifest, { author: bucket.host.guest()?.person, conflict }), ...outcome };
    });
    // A page that reloads after the rejection must not find the file in its outbox, and send it.
    return putting.catch(async (error: unknown) => {
      const endsAt = bucket.host.now() + WITHDRAWING_MS;
      await within(bucket.host, endsAt, Promise.allSettled(withdrawals), "the device's disk").catch(() => undefined);
      throw error;
    });
  }

  delete(name: string, signal: AbortSignal | undefined): Promise<Deleted> {
    return this.#counted(name, signal, async ({ decide, pass }, count) => {
      if (!this.#isServed(name)) {
        const before = await this.#readForWrite(name, signal);
        decide();
        const { reached, local } = await this.#writeManifest(name, null, before.context);
        await this.#retireDeleted(name, before.versions, reached, local);
        return { reached: reached && before.reached, ...(local && { local }) };
      }
      const { cipher, known, reading } = await this.#start(name);
      decide();
      const deleting =
        known.siblings.length > 0 ? this.#deleteKnown(name, known, reading) : this.#deleteUnknown(name, reading);
      count(false);
      pass();
      const [{ reached, local }, found] = await Promise.all([deleting, reading]);
      const versions = this.#versionsOf(name, sync(known, found?.set ?? EMPTY), cipher);
      await this.#retireDeleted(name, versions, reached, local);
      return { reached: reached && found?.reached === true, ...(local && { local }) };
    });
  }

  async #deleteKnown(name: string, known: DvvSet, reading: Start["reading"]): Promise<Deleted> {
    const [first, found] = await Promise.all([this.#deleteCovered(name, known.clock), reading]);
    const { clock } = decodeContext(this.#bucket.keyOf(name), first.context);
    if (found === undefined || descends(clock, found.set.clock)) return first;
    return this.#deleteCovered(name, joinClocks(clock, found.set.clock), found.set);
  }

  /**
   * Until the name has been read, a draft stands for the delete. `client/offline/stale-rows.ts` says what it removes.
   */
  async #deleteUnknown(name: string, reading: Start["reading"]): Promise<Deleted> {
    const { host } = this.#bucket;
    const options = { policy: "siblings", conditions: { clearsUntil: host.wall() - 1 } } as const;
    const draft = host.drafts().begin(this.#bucket.keyOf(name), () => ({ value: null, options }));
    // The draft would not hide a version that a list loads meanwhile.
    const hide = host.preview(draft.key, null);
    try {
      const { set = EMPTY, reached = false } = (await reading) ?? {};
      host.files().assertOpen();
      if (reached || set.siblings.length > 0 || draft.row === undefined)
        return await this.#deleteCovered(name, set.clock, set);
      await host.drafts().queue(draft);
      return { reached, local: true };
    } finally {
      host.drafts().end(draft);
      hide();
    }
  }

  /** Rejects if one of the `found` values cannot be unsealed. */
  async #deleteCovered(name: string, clock: Clock, found?: DvvSet) {
    const bucket = this.#bucket;
    if (found !== undefined) this.#versionsOf(name, found, await bucket.cipher());
    return this.#writeManifest(name, null, this.#contextOf(name, clock));
  }

  #contextOf(name: string, clock: Clock): Context {
    return encodeContext({ key: this.#bucket.keyOf(name), clock, first: this.#bucket.store.status.node });
  }

  /** Runs a call in its turn. It counts in `unspread` from now on, except while its outbox entry does. */
  #counted<Result>(
    name: string,
    signal: AbortSignal | undefined,
    work: (turn: Turn, count: Put["count"]) => Promise<Result>,
  ): Promise<Result> {
    const { device } = this.#bucket.host.files();
    const { outbox } = device;
    let uncount = outbox.countCall();
    const count = (isCounted: boolean): void => {
      const before = uncount;
      if (isCounted && signal?.aborted !== true) uncount = outbox.countCall();
      before();
    };
    const inTurn = (turn: Turn) =>
      device.isOpen && !device.isUsable ? this.#meet(name, signal).then(() => work(turn, count)) : work(turn, count);
    const run = () => this.#turns.run(name, signal, inTurn);
    return (this.#bucket.host.guest()?.doubt?.hold({ signal }, run) ?? run()).finally(() => count(false));
  }

  /**
   * On a first visit, waits until the device has met the cluster and can keep the write. A direct upload would keep the
   * name's later calls off the device until it ends. The read supplies the error if the cluster cannot be met.
   */
  async #meet(name: string, signal: AbortSignal | undefined): Promise<void> {
    const { device } = this.#bucket.host.files();
    const ended = new AbortController();
    const reading = this.#readForWrite(name, signal).finally(() => ended.abort());
    reading.catch(() => undefined);
    while (!ended.signal.aborted && device.isOpen && !device.isUsable) await this.#bucket.pause(MEET_MS, ended.signal);
    if (!device.isUsable) await reading;
  }

  #isServed(name: string): boolean {
    return this.#bucket.host.files().device.serves(this.#bucket.keyOf(name), {});
  }

  /** Throws if the write is not allowed, or the name has a value that this bucket cannot unseal. */
  async #start(name: string): Promise<Start> {
    const bucket = this.#bucket;
    const [key, delivery] = [bucket.keyOf(name), bucket.host.files()];
    this.#assertAllowed(name);
    const cipher = await bucket.cipher();
    const known = delivery.known(key);
    this.#versionsOf(name, known, cipher);
    const beforeNow = this.#beforeNow(name, known.clock);
    const read = fastForward(bucket.store, delivery.read(key)).then(
      (got) => got && { ...got, set: beforeNow(got.set, got.report) },
    );
    // An earlier call must not find, and then replace, what this call writes. So nothing is sent until its read ends.
    const reading = Promise.all([this.#readings.get(name), read]).then(
      // The reads of a key take turns, so on a slow link this one can time out behind an earlier one that succeeds.
      ([earlier, found]) => found ?? (earlier && { set: earlier.set, reached: false }),
    );
    const ended = reading.catch(() => undefined);
    this.#readings.set(name, ended);
    void ended.then(() => this.#readings.get(name) === ended && this.#readings.delete(name));
    return { cipher, known, reading };
  }

  /**
   * Returns a function that reduces a read's result to the versions that exist now. A stalled read can find a file that
   * another device has stored meanwhile, which the write must not replace.
   */
  #beforeNow(name: string, known: Clock): (found: DvvSet, report: RequestReport) => DvvSet {
    const { host } = this.#bucket;
    const called = { wall: host.wall(), now: host.now() };
    const seen = joinClocks(known, this.#bucket.seenOf(name));
    return ({ clock, siblings }, report) => {
      const elapsedMs = elapsedSince(called, host);
      const later = unseenBy(seen, siblings).filter((one) => (ageOf(report, one) ?? 0) <= elapsedMs);
      return { clock: clockWithout(clock, later), siblings: siblings.filter((one) => !later.includes(one)) };
    };
  }

  /** Saves the file on the device, and then sends it. Undefined if the device has no room, but nodes are reachable. */
  async #putQueued(put: Put): Promise<Written | undefined> {
    const bucket = this.#bucket;
    const { source } = put;
    const start = await this.#start(source.name);
    const resumed = await this.#unsentCopy(source, start);
    const { name, size, chunkBytes } = source;
    const named = { name, size, chunkBytes, id: resumed?.id ?? bucket.host.randomHex(16) };
    const local = new LocalChunks(bucket, start.cipher, named);
    const delivery = bucket.host.files();
    let isSaved = false;
    const unhashed = { ...named, digest: "" };
    const plain = MANIFEST.encode(this.#manifestOf(put, unhashed, true));
    const value = start.cipher.seal(local.file.key, plain);
    // A Blob is plaintext, which must not reach the disk for a sealed bucket.
    const isUncut = resumed === undefined && value === plain && this.#maySaveUncut(put.blob);
    const hide = isUncut || size <= SMALL_BYTES ? this.#preview(name, value) : undefined;
    try {
      return await delivery.sending(local.file, async (sending) => {
        const saveChunks = async () => {
          const small: Bytes[] = [];
          const save = async (index: number, chunk: Bytes) =>
            size <= SMALL_BYTES ? void (small[index] = chunk) : local.save(index, chunk);
          if (resumed === undefined && size > SMALL_BYTES) await local.admit();
          const content = resumed ?? (await source.hash(save));
          // The disk completes its writes in order, even if the page closes. So the manifest need not wait for these.
          const writing = Promise.all([...small.map((chunk, index) => local.write(index, chunk)), local.admit()]);
          writing.catch(() => undefined);
          const upload = { ...named, ...contentOf(content) };
          return this.#save(put, start, sending, upload, resumed === undefined ? "queued" : "resumed", writing);
        };
        const recordOf = (dot: Dot) => this.#parts.records.queued(unhashed, dot, start.cipher);
        if (isUncut) sending.saveUncut(put.blob, value, start.known.clock, recordOf);
        const send = await (isUncut ? this.#whileUncut(put, sending, saveChunks) : saveChunks());
        isSaved = true;
        hide?.();
        return send();
      });
    } catch (error) {
      if (!isSaved && delivery.device.isUsable && NO_ROOM.has(codeOf(error)) && !bucket.isCutOff) return undefined;
      throw error;
    } finally {
      hide?.();
      // A later call may have replaced the file, and could not drop it while it was being sent.
      const isCurrent = async () =>
        this.#versionsOf(name, delivery.known(local.file.key), start.cipher).some(
          ({ manifest }) => manifest.id === named.id,
        );
      if (!(await isCurrent().catch(() => false))) await local.drop();
    }
  }

  /** Only a secure context can keep a Blob, or finish its put. */
  #maySaveUncut(blob: Blob): boolean {
    const isNative = /^\[object (Blob|File)\]$/.test(Object.prototype.toString.call(blob));
    const isSecure = (globalThis.crypto as Partial<Crypto> | undefined)?.subtle !== undefined;
    const fits = blob.size > 0 && this.#uncutBytes + blob.size <= UNCUT_BYTES_MAX;
    return isNative && isSecure && fits;
  }

  /** Runs `saveChunks`, while the file's uncut entry counts for the call. Withdraws that entry if the call fails. */
  async #whileUncut<Result>(put: Put, sending: FileSending, saveChunks: () => Promise<Result>): Promise<Result> {
    const delivery = this.#bucket.host.files();
    const withdraw = (): void => void put.withdrawals.push(sending.withdrawUncut());
    this.#uncutBytes += put.blob.size;
    put.count(false);
    put.signal?.addEventListener("abort", withdraw);
    try {
      put.signal?.throwIfAborted();
      return await saveChunks();
    } catch (error) {
      if (!delivery.device.isOpen) delivery.assertOpen();
      put.count(true);
      await sending.withdrawUncut();
      throw error;
    } finally {
      this.#uncutBytes -= put.blob.size;
      put.signal?.removeEventListener("abort", withdraw);
      void sending.dropBlob();
    }
  }

  /** The unsent version of the name that has this content, if any. An application may put it again after a reload. */
  async #unsentCopy(source: ChunkSource, { known, cipher }: Start): Promise<Manifest | undefined> {
    const { name, size, chunkBytes } = source;
    const { device } = this.#bucket.host.files();
    const isUnsent = (manifest: Manifest) => device.hasEntryFor(deviceFileOf(this.#bucket, { ...manifest, name }));
    const alike = this.#versionsOf(name, known, cipher)
      .map(({ manifest }) => manifest)
      .find((manifest) => manifest.size === size && manifest.chunkBytes === chunkBytes && isUnsent(manifest));
    // Starting again costs a small file no more than the second reading would.
    if (alike === undefined || size <= chunkBytes) return undefined;
    return (await source.hash()).digest === alike.digest && isUnsent(alike) ? alike : undefined;
  }

  /** Saves the manifest in the outbox. Resolves with the rest of the put, which sends the file if it can. */
  async #save(
    put: Put,
    { cipher, known, reading }: Start,
    sending: FileSending,
    upload: Upload,
    kind: "queued" | "resumed" | "committed",
    chunksSaved?: Promise<unknown>,
  ): Promise<() => Promise<Written>> {
    const { bucket, records, collector } = this.#parts;
    const { source, signal } = put;
    const { device } = bucket.host.files();
    const [{ name }, key] = [upload, bucket.keyOf(upload.name)];
    const manifest = this.#manifestOf(put, upload, true);
    const bytesOf = (offline: boolean) => cipher.seal(key, MANIFEST.encode({ ...manifest, offline }));
    const earlier = device.outbox.rowsOf(key).filter((row) => !device.outbox.pages.isInCall(row));
    const resumedBytes = kind === "resumed" ? Math.min(upload.size, sending.sent * upload.chunkBytes) : 0;
    signal?.throwIfAborted();
    const recordOf = (dot: Dot) => (kind === "queued" ? records.queued(upload, dot, cipher) : undefined);
    const saving = sending.save(bytesOf(true), known.clock, recordOf).then(async () => {
      const rows = earlier.filter((row) => !device.outbox.has(row));
      if (signal?.aborted === true) await sending.withdraw(rows);
      return rows;
    });
    put.withdrawals.push(saving);
    const displaced = await saving;
    await chunksSaved?.catch(async (error: unknown) => {
      // A closed store has left the file to the next visit.
      if (device.isUsable) await sending.withdraw(displaced);
      throw error;
    });
    put.count(false);
    put.pass();
    let replaced = this.#versionsOf(name, known, cipher);
    let isFinal = false;
    // A cancelled file must leave the outbox at once, or a reload would send it.
    const withdraw = (): void => void (isFinal || put.withdrawals.push(sending.withdraw(displaced)));
    if (signal?.aborted === true) withdraw();
    signal?.addEventListener("abort", withdraw);

    const send = async (): Promise<boolean> => {
      const found = await reading;
      if (found === undefined) return false;
      replaced = this.#versionsOf(name, sync(known, found.set), cipher);
      sending.widen(found.set.clock);
      const report = (chunks: number) => source.report(Math.min(upload.size, chunks * upload.chunkBytes));
      const reached = await sending.sendChunks(report, signal);
      put.decide();
      isFinal = true;
      // The turn keeps a later put from building on a manifest that is about to change.
      if (reached) await this.#turns.run(name, undefined, () => sending.rewrite(bytesOf(false)));
      await sending.publish();
      return reached;
    };
    return async () => {
      try {
        const reached = await sending.unlessPaused(fastForward(bucket.store, send()));
        put.decide();
        if (!device.isUsable) bucket.host.files().assertOpen();
        const row = sending.entry;
        const local = row === undefined ? device.outbox.rowsOf(key).some((each) => !isStored(each)) : !isStored(row);
        const outcome = { reached: reached !== false && row === undefined && !local, resumedBytes };
        return { ...outcome, ...(local && { local }), manifest, replaced };
      } catch (error) {
        // A closed store has left the file to the next visit.
        if (!device.isUsable) throw error;
        // The page must not say "saved" before the call has rejected.
        put.count(true);
        await sending.withdraw(displaced);
        if (!isFinal && kind !== "resumed" && sending.hasStarted) collector.discard(upload, true);
        throw error;
      } finally {
        signal?.removeEventListener("abort", withdraw);
      }
    };
  }

  /** Lists a file whose chunks are not saved yet, until the result is called. */
  #preview(name: string, manifest: Uint8Array): () => void {
    let end = (): void => undefined;
    const ended = new Promise<void>((resolve) => (end = resolve));
    this.#previews.set(name, ended);
    const hide = this.#bucket.host.preview(this.#bucket.keyOf(name), manifest);
    return () => {
      if (this.#previews.get(name) === ended) this.#previews.delete(name);
      hide();
      end();
    };
  }

  async #putDirectly(put: Put): Promise<Written> {
    const bucket = this.#bucket;
    const { name } = put.source;
    const delivery = bucket.host.files();
    const before = await this.#readForWrite(name, put.signal);
    const { upload, reached, resumedBytes } = await new FileUpload(this.#parts, put.source, put).run(put.decide);
    const file = deviceFileOf(bucket, upload);
    // A member may have stored the chunks on its own node alone.
    const isUnsent = delivery.needsOtherNode && (!reached || bucket.quorum("w").wanted === 1);
    if (isUnsent && this.#isServed(name)) {
      const known = { clock: before.clock, siblings: [] };
      const start = { cipher: await bucket.cipher(), known, reading: Promise.resolve({ set: known, reached }) };
      const final = { ...put, signal: new AbortController().signal, decide: () => undefined };
      const written = await delivery.sending(file, async (sending) =>
        (await this.#save(final, start, sending, upload, "committed"))(),
      );
      return { ...written, resumedBytes, replaced: before.versions };
    }
    const earlier = isUnsent ? this.#standIns(before.versions) : undefined;
    if (isUnsent) {
      this.#unsent.add(upload.id);
      void delivery.countUntilSent(file).then(() => this.#unsent.delete(upload.id));
    }
    const manifest = { ...this.#manifestOf(put, upload, !reached || isUnsent), earlier };
    delivery.device.receipts.noteDirectFile(file.key);
    const { local, ...result } = await this.#writeManifest(name, manifest, before.context);
    return {
      manifest,
      replaced: before.versions,
      reached: reached && result.reached,
      resumedBytes,
      ...(local && { local }),
    };
  }

  /** The replaced versions that other devices may be able to read. */
  #standIns(versions: readonly Version[]): Manifest[] {
    return versions
      .flatMap(({ manifest }) => [manifest, ...earlierOf(manifest)])
      .filter(({ id }) => !this.#unsent.has(id))
      .slice(0, EARLIER_MAX)
      .map((manifest) => ({ ...manifest, earlier: undefined }));
  }

  /** Refuses a guest before anything is written, rather than after all chunks. */
  async #readForWrite(name: string, signal: AbortSignal | undefined) {
    const bucket = this.#bucket;
    const beforeNow = this.#beforeNow(name, []);
    const current = await bucket.current(name, "keep", signal);
    this.#assertAllowed(name);
    const { clock, siblings } = beforeNow(current, current.report);
    const versions = current.versions.filter(({ sibling }) => siblings.some((one) => one === sibling));
    return { ...current, clock, versions, context: this.#contextOf(name, clock) };
  }

  #assertAllowed(name: string): void {
    const [guest, key] = [this.#bucket.host.guest(), this.#bucket.keyOf(name)];
    const refusal = guest?.refusal("read", key) ?? guest?.refusal("write", key);
    if (refusal !== undefined) throw refusal;
  }

  #manifestOf({ blob, at }: Put, upload: Upload, offline: boolean): Manifest {
    return { format: 1, ...contentOf(upload), id: upload.id, type: blob.type, at, offline };
  }

  async #writeManifest(name: string, manifest: Manifest | null, context: Context | undefined) {
    const bucket = this.#bucket;
    const [key, { keep }] = [`files/${name}`, bucket.manifests];
    const write = () => (manifest === null ? keep.delete(key, { context }) : keep.put(key, manifest, { context }));
    const written = await bucket.retrying(write, undefined, 0);
    bucket.noteSeen(name, decodeContext(bucket.keyOf(name), written.context).clock);
    return written;
  }

  /** Throws if a value cannot be unsealed, so that a wrong key replaces nothing. */
  #versionsOf(name: string, { siblings }: DvvSet, cipher: Cipher): Version[] {
    return siblings.flatMap((sibling) => {
      const { value } = sibling;
      const manifest = value && MANIFEST.decode(cipher.open(this.#bucket.keyOf(name), withoutDeadline(value)));
      return manifest === null ? [] : [{ manifest, sibling }];
    });
  }

  async #retireDeleted(name: string, versions: readonly Version[], reached: boolean, isLocal?: true): Promise<void> {
    const notices = reached ? versions.map(({ manifest }) => writeNotice(this.#bucket, { ...manifest, name })) : [];
    await Promise.all([this.#retire(name, versions, undefined, isLocal), ...notices]);
  }

  /** Noting the dots again covers a file from a restored backup, whose record has the dots of the original. */
  async #retire(name: string, versions: readonly Version[], keptId: string | undefined, isLocal?: true): Promise<void> {
    const { bucket, records, collector } = this.#parts;
    const replaced = versions.filter(({ manifest }) => manifest.id !== keptId);
    const retire = async (version: Version): Promise<void> => {
      await records.notePublished(name, version);
      collector.onReplaced({ ...contentOf(version.manifest), name, id: version.manifest.id });
    };
    await dropCopies(bucket, name, (id) => replaced.some(({ manifest }) => manifest.id === id));
    const retiring = Promise.all(replaced.map(retire));
    // A note reads first, which takes long on a silent link.
    if (isLocal !== true) await retiring;
  }
}
