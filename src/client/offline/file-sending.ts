/**
 * One tab's claim on an unsent file. The file is a single outbox entry, its manifest, which names the chunks on the
 * device's disk (`device-files.ts`). The upload's record is sent first, then the chunks, and the manifest only after
 * every chunk has left the device. So no other device lists a file that it cannot read.
 *
 * The claim is a lease on the disk, which only saves bandwidth: every write has a fixed dot, and may be sent twice.
 *
 * A member publishes a file on its own only if it is the only member, if the server's mailbox has the chunks, or if it
 * has reached its signaling server and no other member for 30 seconds after they became dormant.
 */

import { NotReadyError, OverloadedError, StorageError } from "../../base/errors.ts";
import { floorOf, horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import type { Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type Clock, type Dot, covers, descends } from "../../core/dynamo/replica/dvvset.ts";
import { inRealTime } from "../../host/driver/on-demand.ts";
import { endOf, isAbsence, pause } from "./kept-requests.ts";
import type { Acknowledged, RequestHost, Timed } from "./request-host.ts";
import { type DeviceFile, LEASE_MS, type Progress } from "./device-files.ts";
import type { Device } from "./device.ts";
import { cutFile } from "./file-cutting.ts";
import { type Row, dotOf, widened } from "./outbox-row.ts";

const CHUNKS_IN_FLIGHT = 4;
/** How much silence a chunk's request bears. */
const CHUNK_TIMEOUT_MS: Millis = 20_000;
/** A request is retried for this long. Rate limits get longer, because they pass for certain. */
const STALLED_MS: Millis = 30_000;
const THROTTLED_MS: Millis = 300_000;
const RETRY_MS: Millis = 250;

export interface SendingHost extends RequestHost {
  newOperation(): string;
  bytesPerSecond(): number;
  /** Returns an outbox entry for the write, with a new dot. */
  rowOf(key: Key, write: ClientWrite): Row;
  /** Makes one attempt to send an entry, and updates the outbox. */
  deliver(row: Row): Promise<void>;
  /** How many acknowledgements to ask for; see `FileDelivery`. Undefined while a chunk cannot leave the device. */
  writersNow(key: Key, hasFailed: boolean): number | undefined;
}

type UploadRecord = NonNullable<Row["file"]>["record"];

const PAUSED = new Error("The file is not being sent.");

export class FileSending {
  readonly file: DeviceFile;
  /** Whether a node may have received a part of the file from this claim. */
  hasStarted = false;
  readonly #host: SendingHost;
  readonly #device: Device;
  readonly #ended = new AbortController();
  #progress: Progress;
  #cancelRenewal = (): void => undefined;
  #hasFailed = false;
  #uncut: { readonly row: Row; readonly saving: Promise<void> } | undefined;

  constructor(host: SendingHost, device: Device, file: DeviceFile, progress: Progress | undefined) {
    this.file = file;
    this.#host = host;
    this.#device = device;
    this.#progress = progress ?? this.#fresh();
    const renew = (): void => {
      void this.#note({});
      if (!host.closed.aborted) this.#cancelRenewal = host.after(LEASE_MS / 3, renew);
    };
    renew();
  }

  /** The file's outbox entry, until it reaches its quorum, or is replaced or refused. */
  get entry(): Row | undefined {
    return this.#device.outbox.rowsOf(this.file.key).find(({ file }) => file?.prefix === this.file.prefix);
  }

  /** The entry, until a node has stored it. */
  get #row(): Row | undefined {
    return this.entry?.state === "queued" ? this.entry : undefined;
  }

  /** The entry, unless a later write in flight has seen it. Under a new dot, the file would outlive that write. */
  get #changeable(): Row | undefined {
    const row = this.#row;
    const rows = this.#device.outbox.rowsOf(this.file.key);
    return row && rows.some((other) => other !== row && covers(other.clock, dotOf(row))) ? undefined : row;
  }

  /** Resolves with undefined if the work ends because the file cannot be sent now, or is no longer this claim's. */
  unlessPaused<Result>(work: Promise<Result>): Promise<Result | undefined> {
    return work.catch((error: unknown) => {
      if (error !== PAUSED) throw error;
      return undefined;
    });
  }

  get sent(): number {
    return this.#progress.sent;
  }

  /**
   * Hands the Blob and a manifest without a digest to the disk, so that another tab can finish the put. The entry
   * displaces no earlier one yet, because the Blob may not arrive.
   */
  saveUncut(blob: Blob, value: Uint8Array, seen: Clock, recordOf: (dot: Dot) => UploadRecord): void {
    const { prefix, count, size } = this.file;
    const blank = this.#rowOf(value, seen);
    const row: Row = { ...blank, file: { prefix, count, size, record: recordOf(dotOf(blank)), isUncut: true } };
    this.#uncut = { row, saving: this.#device.files.setBlob(this.file, blob) };
    this.#device.outbox.amend(row, row);
  }

  /** Takes back `saveUncut`, unless `save` has followed. A closed store leaves the file to the next visit. */
  async withdrawUncut(): Promise<void> {
    if (this.#uncut === undefined || this.entry?.file!.isUncut !== true || !this.#device.isOpen) return;
    await this.withdraw([]);
  }

  /** Saves the manifest in the outbox, in place of the versions and entries that `seen` covers. */
  async save(value: Uint8Array, seen: Clock, recordOf: (dot: Dot) => UploadRecord): Promise<void> {
    const { prefix, count, size } = this.file;
    const uncut = this.#uncut?.row;
    // An uncut entry is never sent, so its dot can take the complete manifest.
    const row = uncut ? { ...uncut, write: { ...uncut.write!, value } } : this.#rowOf(value, seen);
    const record = (uncut ? undefined : this.entry?.file!.record) ?? recordOf(dotOf(row));
    await this.#device.outbox.queue({ ...row, file: { prefix, count, size, record } }, false);
  }

  /** Makes the manifest also replace the versions that a read has found. */
  widen(seen: Clock): void {
    const row = this.#changeable;
    if (row === undefined || descends(row.clock, seen)) return;
    const others = seen.filter(({ actor }) => actor !== row.write!.actor);
    this.#device.outbox.amend(row, widened(row, others));
  }

  /** Changes the manifest. */
  async rewrite(value: Uint8Array): Promise<void> {
    const row = this.#changeable;
    if (row === undefined) return;
    this.#device.outbox.amend(row, { ...this.#rowOf(value, row.clock), file: row.file! });
    await this.#device.flush();
  }

  /** Sends the record and the remaining chunks. Returns whether all of them have reached their quorum. */
  async sendChunks(onSent: (chunks: number) => void, signal?: AbortSignal): Promise<boolean> {
    if (this.#row?.file!.isUncut) await this.#cut(this.#row);
    const record = this.#row?.file!.record;
    if (record !== undefined && (this.#progress.generation ?? 0) < floorOf(this.#device.contact.view)) {
      // The old actor's chunks may be covered by tombstones, even if those of its record have been forgotten.
      if (this.sent === 0 || (await this.#isRemoved(record.key, signal))) await this.#note(this.#fresh());
    }
    if (this.#progress.isComplete) return this.#progress.reached;
    await this.#sendAll(record, onSent, signal);
    // A collector may have removed the chunks that were sent before an interruption.
    if (record !== undefined && this.file.count > 0 && (await this.#isRemoved(record.key, signal))) {
      await this.#note(this.#fresh());
      await this.#sendAll(record, onSent, signal);
    }
    await this.#note({ isComplete: true });
    return this.#progress.reached;
  }

  /** Sends the manifest until a node has stored it. If that is no quorum, the outbox keeps resending it. */
  async publish(): Promise<void> {
    while (this.#row !== undefined) await this.#retrying(this.file.key, () => this.#host.deliver(this.#row!));
  }

  /** Takes the file out of the outbox, and puts back the entries that it had replaced. */
  async withdraw(replaced: readonly Row[]): Promise<void> {
    const { outbox } = this.#device;
    if (this.#row === undefined) return;
    outbox.withdraw(this.#row);
    await Promise.allSettled([...replaced.map((row) => outbox.queue(row, false)), this.#device.flush()]);
  }

  /** Stops sending, and lets another tab continue. Never rejects. */
  async end(): Promise<void> {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#cancelRenewal();
    const { files } = this.#device;
    const isUnsent = this.#device.hasEntryFor(this.file);
    await files.setProgress(this.file, isUnsent ? { ...this.#progress, claim: undefined } : undefined);
  }

  /** Deletes the Blob of `saveUncut`, unless its entry still needs it. */
  async dropBlob(): Promise<void> {
    await this.#uncut?.saving;
    if (this.entry?.file!.isUncut !== true) await this.#device.files.setBlob(this.file, undefined);
  }

  async #cut(uncut: Row): Promise<void> {
    const { files, outbox } = this.#device;
    const row = await inRealTime(cutFile(files, this.file, uncut));
    // Another tab may have finished the entry, and deleted the Blob.
    await this.#device.refresh(this.file.key);
    if (this.#row !== uncut || this.#ended.signal.aborted) throw PAUSED;
    if (row === undefined) {
      await this.withdraw([]);
      throw new StorageError(
        `The page closed before this device had saved the file ${JSON.stringify(this.file.key)}. Its name keeps its ` +
          "earlier content. Put the file again.",
      );
    }
    await outbox.queue(row, false);
    await files.setBlob(this.file, undefined);
  }

  async #isRemoved(record: Key, signal: AbortSignal | undefined): Promise<boolean> {
    const { set } = await this.#retrying(record, (r) => this.#host.read(record, { r }), signal);
    return set.siblings.every(({ value }) => value === null);
  }

  #rowOf(value: Uint8Array, context: Clock): Row {
    const host = this.#host;
    const { key } = this.file;
    const options = { operation: host.newOperation(), policy: "siblings" } as const;
    return host.rowOf(key, { ...host.prepare(key, value, options, { at: host.wall() }).write, context });
  }

  #fresh(): Progress {
    const operation = this.#host.newOperation() as OperationId;
    const write = { value: null, context: [], operation, at: 0, w: undefined };
    // A write that has seen nothing gets an actor that no other write uses.
    const { actor } = this.#device.contact.dots().assign(this.file.prefix as Key, write, "siblings");
    const generation = horizonOf(this.#device.contact.view)?.generation ?? 0;
    return { actor: actor!, operation, sent: 0, reached: true, isComplete: false, generation };
  }

  async #note(change: Partial<Progress>): Promise<void> {
    if (this.#ended.signal.aborted) return;
    this.#progress = { ...this.#progress, ...change, claim: { by: this.#host.self(), at: this.#host.wall() } };
    await this.#device.files.setProgress(this.file, this.#progress);
  }

  async #sendAll(record: UploadRecord, onSent: (chunks: number) => void, signal?: AbortSignal) {
    if (record !== undefined && this.sent === 0) await this.#write(record.key, record.value, signal);
    const inFlight: Promise<boolean>[] = [];
    try {
      for (let next = this.sent; this.sent < this.file.count && !this.#ended.signal.aborted;) {
        onSent(this.sent);
        while (inFlight.length < CHUNKS_IN_FLIGHT && next < this.file.count) {
          inFlight.push(this.#sendChunk(next++, signal));
          inFlight.at(-1)!.catch(() => undefined);
        }
        const reached = await inFlight.shift()!;
        void this.#note({ sent: this.sent + 1, reached: reached && this.#progress.reached });
      }
    } finally {
      // A chunk that arrived after its upload was removed would never be collected.
      await Promise.allSettled(inFlight);
    }
    if (this.#ended.signal.aborted) throw PAUSED;
    onSent(this.sent);
  }

  async #sendChunk(index: number, signal: AbortSignal | undefined): Promise<boolean> {
    const key = `${this.file.prefix}${index}` as Key;
    const value = await this.#device.files.get(this.file, index);
    if (value !== undefined) return this.#write(key, value, signal);
    // The device had no room for the file, so a member has stored the chunk in its own node.
    return this.#retrying(key, (w) => replicate(this.#host, this.#device, key, w), signal);
  }

  async #write(key: Key, value: Uint8Array, signal: AbortSignal | undefined): Promise<boolean> {
    const host = this.#host;
    const { actor, operation } = this.#progress;
    const { write } = host.prepare(key, value, { operation, policy: "siblings" }, { at: this.#row?.at ?? 0 });
    const send = async (w: number) =>
      outcomeOf(this.#device, key, await host.send(key, { ...write, actor, w }, timed(host)));
    return this.#retrying(key, send, signal);
  }

  async #retrying<Result>(key: Key, request: (nodes: number) => Promise<Result>, signal?: AbortSignal) {
    const host = this.#host;
    for (const startedAt = host.silence.now(); ;) {
      signal?.throwIfAborted();
      const nodes = host.writersNow(key, this.#hasFailed);
      if (nodes === undefined || this.#row === undefined || this.#ended.signal.aborted) throw PAUSED;
      this.hasStarted = true;
      try {
        return await request(nodes);
      } catch (error) {
        const isThrottled = error instanceof OverloadedError;
        if (!isThrottled && !isAbsence(error)) throw error;
        this.#hasFailed ||= !isThrottled;
        if (host.closed.aborted || host.silence.now() - startedAt >= (isThrottled ? THROTTLED_MS : STALLED_MS))
          throw PAUSED;
        // A rejected chunk has used the link all the same, so a guest waits until its rate allows those in flight.
        const bytes = isThrottled ? (CHUNKS_IN_FLIGHT * this.file.size) / Math.max(1, this.file.count) : 0;
        await pause(host, Math.max(RETRY_MS, (1_000 * bytes) / host.bytesPerSecond()), host.closed);
      }
    }
  }
}

function timed(host: RequestHost): Timed {
  return { endsAt: endOf(host, {}, CHUNK_TIMEOUT_MS) };
}

/**
 * Whether a chunk has reached its quorum. Throws if this device's tabs have only stood in for silent ones elsewhere.
 */
function outcomeOf({ contact }: Device, key: Key, { report }: Acknowledged): boolean {
  if (!contact.countsNodes(key, undefined) && !contact.speaksForCluster(report))
    throw new NotReadyError("No other device has stored a chunk of the file. The file stays on this device.");
  return contact.isReached(key, undefined, report.answered);
}

/** Gets `w` nodes to store a chunk that some node has, under its existing dot. Returns whether that is its quorum. */
export async function replicate(host: RequestHost, device: Device, key: Key, w: number): Promise<boolean> {
  const { set } = await host.read(key, { ...timed(host), r: w });
  const stored = set.siblings.find(({ value }) => value !== null);
  if (stored === undefined)
    throw new StorageError(
      `Neither this device nor a reachable node has the chunk ${JSON.stringify(key)}. The file was not published, ` +
        "and its name keeps its earlier content. Put the file again, or delete it.",
    );
  const { value, operation, at } = stored;
  const write = { value, operation, at, context: [], w, siblingsMax: 0 };
  return outcomeOf(device, key, await host.send(key, { ...write, policy: "siblings" }, timed(host)));
}

/**
 * Deletes what was sent of a file that exceeds its person's quota. No collector would, because the device may still
 * publish the file. The device keeps its own chunks, and a retry sends them again under a new actor.
 */
export async function takeBack(
  host: SendingHost,
  { files }: Device,
  file: DeviceFile & { readonly record?: { readonly key: Key } | undefined },
): Promise<void> {
  const actor = (await files.progressOf(file))?.actor;
  await files.setProgress(file, undefined);
  const chunks = Array.from({ length: file.count }, (_, index) => `${file.prefix}${index}` as Key);
  for (const key of [...chunks, ...(file.record ? [file.record.key] : [])])
    for (let isDone = actor === undefined; !isDone && !host.closed.aborted;)
      try {
        const { set } = await host.read(key, {});
        const context = set.clock.filter((entry) => entry.actor === actor);
        const options = { operation: host.newOperation(), policy: "siblings" } as const;
        const { write } = host.prepare(key, null, options, { at: host.wall() });
        if (context.length > 0) await host.send(key, { ...write, context }, {});
        isDone = true;
      } catch (error) {
        if (!(error instanceof OverloadedError) && !isAbsence(error)) throw error;
        await pause(host, RETRY_MS, host.closed);
      }
}
