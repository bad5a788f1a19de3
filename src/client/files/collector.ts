/**
 * Removes the chunks that no file needs. A manifest that cannot be seen may be behind a network partition, on a dormant
 * member or in an outbox, so its absence proves nothing. An upload is retired only on one of these proofs:
 *
 * - Its name's clock covers the dots that its manifest had, and the manifest is not among the siblings.
 * - It was closed before it was committed; see `upload-records.ts`.
 * - In a cluster that forgets that clock: its manifest was published, and the floor has passed the generation in which
 *   it was first missed. A member that still has it is fenced, and an outbox that resends it is refused.
 * - In such a cluster, an upload through the outbox still lacks a chunk by then; see `#removeUnfinished`.
 *
 * Clocks only decide when to look for a proof, and how long retired chunks are kept for downloads, exports and restores
 * that are in progress.
 */

import { soleServerQuorum } from "../../core/dynamo/membership/sole-server.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Chunks, Upload } from "./chunks.ts";
import { removeNotice } from "./deletion-notices.ts";
import { download } from "./download.ts";
import type { CollectOptions, CollectReport } from "./file-api.ts";
import { type Current, type FileBucket, codeOf } from "./file-bucket.ts";
import { RETAIN_MS, type UploadRecord, chunkCount, contentOf } from "./formats.ts";
import { deviceFileOf } from "./local-chunks.ts";
import { type UploadRecords, isCommitted, isPublished } from "./upload-records.ts";

const ABANDONED_MS: Millis = 86_400_000;
const FIRST_PASS_MS: Millis = 30_000;
const PASS_MS: Millis = 3_600_000;
/** Each folder costs a list, and a user can be in hundreds of groups. Later passes and other users get the others. */
const FOLDERS_PER_PASS_MAX = 64;
const PAGE_KEYS = 1_000;
/** Further uploads are left to the next full pass. */
const FOLLOWED_MAX = 1_000;

type Outcome = "used" | "waiting" | "undecided" | { readonly bytes: number };

export class Collector {
  readonly #bucket: FileBucket;
  readonly #chunks: Chunks;
  readonly #records: UploadRecords;
  readonly #isAutomatic: boolean;
  #followed = 0;

  constructor(bucket: FileBucket, chunks: Chunks, records: UploadRecords, isAutomatic: boolean) {
    this.#bucket = bucket;
    this.#chunks = chunks;
    this.#records = records;
    this.#isAutomatic = isAutomatic;
    if (isAutomatic) void this.#runPasses();
  }

  /** With one of two servers, this only counts: the other may have a manifest that needs the chunks. */
  async collect(options: CollectOptions): Promise<CollectReport> {
    const bucket = this.#bucket;
    const { reachable, members } = bucket.store.status;
    if (reachable >= members || !soleServerQuorum(bucket.host.files().device.contact.view, bucket.keyOf("")))
      return this.#pass(options);
    const report = await this.#pass(options, async ({ name, id }) => {
      const { versions } = await bucket.current(name, "keep", options.signal);
      return versions.some(({ manifest }) => manifest.id === id) ? "used" : "waiting";
    });
    return { ...report, reached: false };
  }

  async #pass(
    options: CollectOptions,
    review = (upload: Upload) => this.#review(upload, options),
  ): Promise<CollectReport> {
    const { prefix = "", signal } = options;
    const report = { collected: 0, bytes: 0, waiting: 0, undecided: 0 };
    const used = await this.#usedIds(prefix, signal);
    for await (const upload of this.#records.list(prefix, "fail", signal)) {
      signal?.throwIfAborted();
      const { dots, retiredAt } = upload.record;
      if (used.has(upload.id) && dots.length > 0 && retiredAt === 0) continue;
      const outcome = await review(upload).catch((error: unknown) => {
        // One guest's value under another key must not stop the collection of all later names.
        if (codeOf(error) === "seal") return "undecided" as const;
        // A guest's folder `a/` also lists the records of the file `a`, which is not the guest's.
        if (codeOf(error) === "access" && !this.#bucket.store.can("write", this.#bucket.keyOf(upload.name)))
          return "used" as const;
        throw error;
      });
      if (typeof outcome === "object") {
        report.collected++;
        report.bytes += outcome.bytes;
      } else if (outcome !== "used") report[outcome]++;
    }
    return report;
  }

  /** Takes the next step for one upload, as `collect` would. */
  async collectOne(name: string, id: string, options: CollectOptions = {}): Promise<void> {
    const { value } = await this.#records.read({ name, id });
    if (value) await this.#review({ ...contentOf(value), name, id }, options);
  }

  /** Removes an upload that this store has given up, in the background. */
  discard(upload: Upload, isQueued = false): void {
    // Only its writer can publish an upload through the outbox, so the writer's word is proof.
    const change = isQueued ? { retiredAt: Math.round(this.#bucket.host.wall()) } : {};
    // A note closes the record even offline, so that the next pass need not wait a day.
    void this.#records.note(upload, () => change).then(() => (this.#isAutomatic ? this.#follow(upload, 0) : undefined));
  }

  /** Removes a version that this store has replaced or deleted, in the background. */
  onReplaced(upload: Upload): void {
    if (this.#isAutomatic) void this.#follow(upload, RETAIN_MS);
  }

  async #follow(upload: Upload, retainMs: Millis): Promise<void> {
    if (this.#followed >= FOLLOWED_MAX) return;
    this.#followed++;
    const review = () => this.#review(upload, { retainMs }).catch(() => "waiting");
    if ((await review()) === "waiting") await this.#bucket.pause(RETAIN_MS + 1_000).then(review);
    this.#followed--;
  }

  /** Failures are not reported: being offline is normal, and the next pass repeats the work. */
  async #runPasses(): Promise<void> {
    const bucket = this.#bucket;
    await bucket.pause(FIRST_PASS_MS);
    while (!bucket.host.over.aborted) {
      let isDone = true;
      const all = this.#writablePrefixes();
      // Each pass starts elsewhere, also after a reload.
      const first = all.length > FOLDERS_PER_PASS_MAX ? Math.floor(bucket.host.wall()) % all.length : 0;
      for (const prefix of [...all.slice(first), ...all.slice(0, first)].slice(0, FOLDERS_PER_PASS_MAX)) {
        const report = await this.#pass({ prefix }).catch(() => undefined);
        isDone &&= report?.waiting === 0;
      }
      await bucket.pause(isDone ? PASS_MS : RETAIN_MS + 1_000);
    }
  }

  /** A guest collects only the folders that it may write. */
  #writablePrefixes(): string[] {
    const { host, store, name } = this.#bucket;
    const guest = host.guest();
    if (guest === undefined) return [""];
    const folders = (guest.rights?.allowed("write") ?? []).map((pattern) => pattern.split("/").slice(2).join("/"));
    const mayWrite = (folder: string) => store.can("write", `${name}/uploads/${folder}name/id`);
    return [...new Set(folders)].filter((folder) => /^$|\/$/.test(folder) && !folder.includes("*") && mayWrite(folder));
  }

  /** The ids of the files without siblings. This only saves reads: `#review` does not rely on it. */
  async #usedIds(prefix: string, signal: AbortSignal | undefined): Promise<Set<string>> {
    const ids = new Set<string>();
    const options = { prefix: `files/${prefix}`, limit: PAGE_KEYS, ...(signal && { signal }) };
    for (let after: string | undefined; ;) {
      const page = await this.#bucket.manifests.fail.list({ ...options, ...(after !== undefined && { after }) });
      for (const { value } of page) if (value !== null) ids.add(value.id);
      if (page.length < PAGE_KEYS) return ids;
      after = page.at(-1)!.key;
    }
  }

  async #review(upload: Upload, options: CollectOptions): Promise<Outcome> {
    const { retainMs = RETAIN_MS, signal } = options;
    const { host, store } = this.#bucket;
    let got = await this.#records.read(upload);
    if (!got.value) return "used";
    let current = await this.#bucket.current(upload.name, "fail", signal);
    if (await this.#isUsed(upload, current)) return "used";
    // A value that this release cannot decode may refer to the chunks.
    if (current.versions.length < current.values.length) return "undecided";
    if (got.value.retiredAt === 0) {
      const obstacle = await this.#obstacle(upload, got.value, current, options);
      if (obstacle === "unfinished") return this.#removeUnfinished(upload, got);
      if (obstacle !== undefined) return obstacle;
      await this.#records.note(upload, () => ({ retiredAt: Math.round(host.wall()) }));
      if (retainMs > 0) return "waiting";
      got = await this.#records.read(upload);
      current = await this.#bucket.current(upload.name, "fail", signal);
      if (await this.#isUsed(upload, current)) return "used";
    } else if (retainMs > 0 && Math.abs(host.wall() - got.value.retiredAt) < retainMs) return "waiting";
    // An absent member may have chunks that a read would miss, or a manifest that a restore has brought back.
    const { reachable, members } = store.status;
    if (reachable < members) return "waiting";
    const bytes = await this.#chunks.remove(upload, signal);
    await removeNotice(this.#bucket, upload);
    await this.#records.remove(upload, got);
    return { bytes };
  }

  /** Also corrects the record of a file that a restore has brought back. */
  async #isUsed({ name, id }: Upload, { versions }: Current): Promise<boolean> {
    const version = versions.find(({ manifest }) => manifest.id === id);
    if (version !== undefined) await this.#records.notePublished(name, version);
    return version !== undefined;
  }

  /** Returns undefined if there is a proof that no file needs the upload. */
  async #obstacle(
    upload: Upload,
    record: UploadRecord,
    current: Current,
    { abandonedAfterMs = ABANDONED_MS, force = false, signal }: CollectOptions,
  ): Promise<"waiting" | "undecided" | "unfinished" | undefined> {
    const covers = ([actor, counter]: readonly [string, number]) =>
      current.clock.some((dot) => dot.actor === actor && dot.counter >= counter);
    const isReplaced = record.dots.length > 0 && record.dots.every(covers);
    if (isReplaced || (isPublished(record) && (await this.#isLongMissed(upload, record))))
      return force || (await this.#haveArrived(upload.name, current, signal)) ? undefined : "undecided";
    // A start in the future counts as old too, or an upload from a wrong clock could stay for years.
    const isOld = Math.abs(this.#bucket.host.wall() - record.startedAt) >= abandonedAfterMs;
    const isGivenUp = record.closed && !isCommitted(record);
    if (!isOld && !isGivenUp) return "waiting";
    if ((await this.#records.close(upload)) || force) return undefined;
    const isQueued = record.dots.length > 0 && !isPublished(record);
    return isQueued && (await this.#isLongMissed(upload, record)) ? "unfinished" : "undecided";
  }

  /** Whether the manifest has been missing since before the floor. The first call starts that wait. */
  async #isLongMissed(upload: Upload, { missedIn }: UploadRecord): Promise<boolean> {
    const { horizon } = this.#bucket;
    if (horizon === undefined) return false;
    if (missedIn === undefined) await this.#records.note(upload, () => ({ missedIn: horizon.begun }));
    return missedIn !== undefined && missedIn < horizon.floor;
  }

  /**
   * The device may return at any moment. It writes all chunks and then reads the record, and starts again under a new
   * actor if that is gone. This deletes the record and then reads a missing chunk, so one side sees the other.
   */
  async #removeUnfinished(upload: Upload, got: Awaited<ReturnType<UploadRecords["read"]>>): Promise<Outcome> {
    const { role, reachable, members } = this.#bucket.store.status;
    if (role === "light" || reachable < members) return "undecided";
    const found = [];
    for (let index = 0; index < chunkCount(upload); index++) found.push(await this.#chunks.find(upload, index));
    const missing = found.indexOf(undefined);
    if (missing < 0) return "undecided";
    let isUnfinished = false;
    try {
      await this.#records.revoke(upload, got);
      isUnfinished = (await this.#chunks.find(upload, missing)) === undefined;
    } finally {
      if (!isUnfinished) await this.#records.reinstate(upload, got.value!);
    }
    return isUnfinished ? { bytes: await this.#chunks.removeFound(upload, found) } : "waiting";
  }

  /** A replaced file is kept until a successor that was written offline has arrived completely. */
  async #haveArrived(name: string, { versions }: Current, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      for (const { manifest } of versions) {
        if (!manifest.offline) continue;
        await download(this.#bucket, this.#chunks, name, manifest, { ...(signal && { signal }) });
        // The download may have found the chunks on their writer's node alone.
        const file = deviceFileOf(this.#bucket, { ...manifest, name });
        if (manifest.earlier !== undefined && !(await this.#bucket.host.files().spread(file))) return false;
      }
      return true;
    } catch (error) {
      if (codeOf(error) === "missing-chunk" || codeOf(error) === "corrupt-chunk") return false;
      throw error;
    }
  }
}
