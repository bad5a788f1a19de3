/**
 * The record of each upload, and the protocol that decides whether an upload becomes a file or garbage.
 *
 * A collector cannot tell an abandoned upload from one that is being completed behind a network partition, however
 * long it waits. So both sides write their claim to the record and then read it back, as in Dekker's algorithm: an
 * uploader commits, a collector closes, and each proceeds only if it does not see the other. Ordinary quorums are
 * sloppy and shrink with the ring, so they need not overlap. Instead the record names its witnesses, the nodes that
 * held it when the upload began. A commit needs a majority of them, and a close enough to meet every such majority.
 * No step depends on a clock.
 *
 * Several writers may resume one upload, but at most one commits it. Any other starts again under a new id.
 */

import type { Bucket, BucketGetResult } from "../api.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import type { Dot } from "../../core/dynamo/replica/dvvset.ts";
import type { Upload } from "./chunks.ts";
import { type Cipher, type FileBucket, type Version, isAbsence } from "./file-bucket.ts";
import { RECORD, type UploadRecord, contentOf, isUploadId, mergeRecords } from "./formats.ts";

const PREFIX = "uploads/";
const PAGE_KEYS = 500;
/** How long an uploader waits for its witnesses, before it starts again with new ones. */
const WITNESSES_MS = 5_000;
const WITNESSES_PAUSE_MS = 250;

export type Listed = Upload & { readonly record: UploadRecord };
type Got = BucketGetResult<UploadRecord | null>;

const keyOf = ({ name, id }: Pick<Upload, "name" | "id">): string => `${PREFIX}${name}/${id}`;
const majorityOf = ({ length }: readonly string[]): number => Math.floor(length / 2) + 1;

/** Whether a manifest for this upload exists, has existed, or may still be written. */
export function isCommitted({ commits, withdrawn, dots }: UploadRecord): boolean {
  return dots.length > 0 || commits.some((token) => !withdrawn.includes(token));
}

/** Whether the manifest has been written. The record of an upload through the outbox has its dots from the start. */
export function isPublished({ published, dots, witnesses }: UploadRecord): boolean {
  return published === true || (dots.length > 0 && witnesses.length > 0);
}

/** A deleted record counts as closed, even if a concurrent claim has left a value beside the tombstone. */
function isOpen({ value, siblings }: Got): boolean {
  return value?.closed === false && siblings.every((sibling) => sibling.value !== null);
}

export class UploadRecords {
  readonly #bucket: FileBucket;
  readonly #records: Record<"keep" | "fail", Bucket<UploadRecord | null>>;

  constructor(bucket: FileBucket) {
    this.#bucket = bucket;
    this.#records = bucket.open(RECORD, mergeRecords);
  }

  /** Yields the records of the names with this prefix, a page at a time. */
  async *list(prefix: string, offline: "keep" | "fail", signal?: AbortSignal): AsyncGenerator<Listed> {
    const options = { prefix: PREFIX + prefix, limit: PAGE_KEYS, ...(signal && { signal }) };
    for (let after: string | undefined; ;) {
      const page = await this.#records[offline].list({ ...options, ...(after !== undefined && { after }) });
      for (const { key, value: record } of page) {
        const cut = key.lastIndexOf("/");
        const [name, id] = [key.slice(PREFIX.length, cut), key.slice(cut + 1)];
        if (record !== null && isUploadId(id)) yield { ...contentOf(record), name, id, record };
      }
      if (page.length < PAGE_KEYS) return;
      after = page.at(-1)!.key;
    }
  }

  read(upload: Pick<Upload, "name" | "id">): Promise<Got> {
    return this.#bucket.retrying(() => this.#records.fail.get(keyOf(upload)), undefined, 0);
  }

  /**
   * The record of an upload through the outbox, whose manifest will have this dot. The device may publish it at any
   * time, so it has no witnesses, and nobody can close it.
   */
  queued(upload: Upload, { actor, counter }: Dot, cipher: Cipher): { key: Key; value: Uint8Array } {
    const key = `${this.#bucket.name}/${keyOf(upload)}` as Key;
    const record = { ...this.#blank(upload, []), closed: true, dots: [[actor, counter] as const] };
    return { key, value: cipher.seal(key, RECORD.encode(record)) };
  }

  /** Writes the record of a new upload. */
  async begin(upload: Upload, signal: AbortSignal | undefined): Promise<void> {
    const bucket = this.#bucket;
    let record: UploadRecord | undefined;
    const write = () => {
      // A retry must name the same witnesses, unless there were none because the store was not connected yet.
      if (!record?.witnesses.length) record = this.#blank(upload, this.#holders(upload).reachable);
      return this.#records.fail.put(keyOf(upload), record, { w: bucket.quorum("w").possible });
    };
    await bucket.retrying(write, signal);
  }

  isResumable(upload: Listed): boolean {
    const { record } = upload;
    return !record.closed && !isCommitted(record) && this.#canCommit(upload, record.witnesses);
  }

  /** Returns true if the caller, and nobody else, may write the manifest. No collector will then take the chunks. */
  async commit(upload: Upload): Promise<boolean> {
    const { host } = this.#bucket;
    const token = host.randomHex(8);
    const isMine = (got: Got) =>
      isOpen(got) && !isCommitted({ ...got.value!, withdrawn: [...got.value!.withdrawn, token] });
    let hasWon = false;
    try {
      for (const endsAt = host.silence().now() + WITNESSES_MS; ; await this.#bucket.pause(WITNESSES_PAUSE_MS)) {
        const before = await this.#readAll(upload);
        if (!isMine(before)) return false;
        const { witnesses, commits } = before.value!;
        const claim = { ...before.value!, commits: [...new Set([...commits, token])] };
        const { got, heard } = await this.#claim(upload, claim, before);
        if (!isMine(got)) return false;
        hasWon = witnesses.filter((node) => heard.includes(node)).length >= majorityOf(witnesses);
        if (hasWon || host.silence().now() >= endsAt) return hasWon;
      }
    } finally {
      // The record may have been removed while this writer was suspended. Writing it again lets a collector find the
      // chunks that were written since.
      if (!hasWon) await this.note(upload, ({ withdrawn }) => ({ withdrawn: [...withdrawn, token] }));
    }
  }

  /** Returns true if no manifest for this upload exists or will ever be written. */
  async close(upload: Upload): Promise<boolean> {
    const before = await this.#readAll(upload);
    if (!before.value || isCommitted(before.value)) return false;
    const { got, heard } = await this.#claim(upload, { ...before.value, closed: true }, before);
    if (!got.value || isCommitted(got.value)) return false;
    const { witnesses } = got.value;
    const { all } = this.#holders(upload);
    // A witness that the ring has relieved of the key has handed its copy to the current holders.
    const relieved = this.#bucket.store.nodes().filter(({ node, state }) => state === "active" && !all.includes(node));
    if (all.every((node) => heard.includes(node))) heard.push(...relieved.map(({ node }) => node));
    const unheard = witnesses.filter((node) => !heard.includes(node));
    return witnesses.length > 0 && unheard.length < majorityOf(witnesses);
  }

  /** Records the dots of the upload's manifest. A clock that covers them later proves that it has been replaced. */
  notePublished(name: string, { manifest, sibling }: Version): Promise<void> {
    const dots = sibling.dots.map(({ actor, counter }) => [actor, counter] as const);
    const seen = this.#bucket.horizon && ({ published: true, missedIn: undefined } as const);
    return this.note({ ...contentOf(manifest), name, id: manifest.id }, () => ({ dots, retiredAt: 0, ...seen }));
  }

  /** Closes the record and changes it, through the outbox if need be. Never rejects: a lost note only keeps chunks. */
  async note(upload: Upload, change: (record: UploadRecord) => Partial<UploadRecord>): Promise<void> {
    const write = async (): Promise<void> => {
      const { value, context } = await this.#records.keep.get(keyOf(upload));
      const record = value ?? this.#blank(upload, []);
      const changed = { ...record, ...change(record), closed: true };
      if (JSON.stringify(changed) !== JSON.stringify(value))
        await this.#records.keep.put(keyOf(upload), changed, { context });
    };
    await this.#bucket.retrying(write, undefined, 0).catch(() => undefined);
  }

  async remove(upload: Upload, { context }: Got): Promise<void> {
    await this.#bucket.retrying(() => this.#records.fail.delete(keyOf(upload), { context }), undefined, 0);
  }

  /** Deletes the record on all its holders, so that any later read of it notices. */
  async revoke(upload: Upload, { context }: Got): Promise<void> {
    await this.#records.fail.delete(keyOf(upload), { context, w: this.#holders(upload).all.length });
  }

  /** Takes back `revoke`. */
  async reinstate(upload: Upload, record: UploadRecord): Promise<void> {
    await this.note(upload, ({ dots }) => (dots.length > 0 ? {} : { ...record, missedIn: undefined }));
  }

  #blank(upload: Upload, witnesses: readonly string[]): UploadRecord {
    const undecided = { commits: [], withdrawn: [], closed: false, dots: [], retiredAt: 0 };
    return {
      format: 1,
      ...contentOf(upload),
      startedAt: Math.round(this.#bucket.host.wall()),
      witnesses,
      ...undecided,
    };
  }

  #canCommit(upload: Upload, witnesses: readonly string[]): boolean {
    const { reachable } = this.#holders(upload);
    return witnesses.filter((node) => reachable.includes(node)).length >= majorityOf(witnesses);
  }

  /** Writes a claim and reads the record back. `heard` lists the holders that took part in both. */
  async #claim(upload: Upload, claim: UploadRecord, { context }: Got): Promise<{ got: Got; heard: string[] }> {
    const { report } = await this.#atAll(upload, (w) => this.#records.fail.put(keyOf(upload), claim, { w, context }));
    const got = await this.#readAll(upload);
    const tookPart = (node: string) => [report, got.report].every(({ answered }) => answered.includes(node as never));
    // A fallback does not count, because it drops its hint once it has delivered it.
    return { got, heard: this.#holders(upload).all.filter(tookPart) };
  }

  #readAll(upload: Upload): Promise<Got> {
    return this.#atAll(upload, (r) => this.#records.fail.get(keyOf(upload), { r }));
  }

  /** Makes a request that waits for all reachable holders, and for one less after each failure. */
  #atAll<Result>(upload: Upload, request: (nodes: number) => Promise<Result>) {
    const { store } = this.#bucket;
    let most = store.status.parameters?.n ?? 1;
    return this.#bucket.retrying(async () => {
      for (;;) {
        const nodes = Math.max(1, Math.min(most, this.#holders(upload).reachable.length));
        try {
          return await request(nodes);
        } catch (error) {
          // One holder with a full disk must not stop an upload that the others can store.
          if (nodes === 1 || !(isAbsence(error) || (error as Error).name === "QuorumError")) throw error;
          most = nodes - 1;
        }
      }
    });
  }

  #holders(upload: Upload): { readonly all: string[]; readonly reachable: string[] } {
    return this.#bucket.holdersOf(keyOf(upload));
  }
}
