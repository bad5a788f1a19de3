/** The device's copy of one version of a file (`client/offline/device-files.ts`). */

import { StorageError } from "../../base/errors.ts";
import { adviceAfter } from "../../host/driver/device-disk.ts";
import type { DeviceFile, DeviceFiles } from "../offline/device-files.ts";
import { type Bytes, type Upload, isIntact, keyOf } from "./chunks.ts";
import type { Cipher, FileBucket } from "./file-bucket.ts";
import { FileTooLargeError, MissingChunkError } from "./file-errors.ts";
import { chunkCount } from "./formats.ts";

/** How long to wait for a Blob that is on its way to the disk, or for the entry that has replaced it. */
const UNCUT_MS = 5_000;

type Named = Omit<Upload, "digest">;

export function deviceFileOf(bucket: FileBucket, upload: Named): DeviceFile {
  const prefix = `${bucket.name}/${keyOf(upload, "")}`;
  return { key: bucket.keyOf(upload.name), prefix, count: chunkCount(upload), size: upload.size };
}

/** Deletes the device's copies of the versions of a name that match, unless they are unsent. */
export function dropCopies(bucket: FileBucket, name: string, matches: (id: string) => boolean): Promise<void> {
  const folder = `${bucket.name}/$chunks/${name}/`;
  const isDropped = ({ key, prefix }: DeviceFile) =>
    key === bucket.keyOf(name) && matches(prefix.slice(folder.length, -1));
  return bucket.host.files().device.files.drop(folder, isDropped);
}

export class LocalChunks {
  readonly file: DeviceFile;
  readonly #name: string;
  readonly #bucket: FileBucket;
  readonly #files: DeviceFiles;
  readonly #cipher: Cipher;
  #admission: Promise<void> | undefined;
  #isTouched = false;

  constructor(bucket: FileBucket, cipher: Cipher, upload: Named) {
    this.file = deviceFileOf(bucket, upload);
    this.#name = upload.name;
    this.#bucket = bucket;
    this.#files = bucket.host.files().device.files;
    this.#cipher = cipher;
  }

  /** Rejects if a guest's role does not allow the read, even if an earlier role did. */
  async read(index: number): Promise<Bytes | undefined> {
    const key = this.file.prefix + index;
    const refusal = this.#bucket.host.guest()?.refusal("read", key);
    if (refusal !== undefined) throw refusal;
    try {
      const stored = await this.#files.get(this.file, index);
      const chunk = stored && (this.#cipher.open(key, stored) as Bytes);
      if (chunk === undefined || !(await isIntact(chunk))) return undefined;
      if (!this.#isTouched) void this.#files.touch(this.file);
      this.#isTouched = true;
      return chunk;
    } catch {
      return undefined;
    }
  }

  /** The Blob of a file that another tab, or an earlier visit, has not cut into chunks yet. */
  async uncut(): Promise<Blob> {
    const [bucket, { key, prefix }] = [this.#bucket, this.file];
    const { outbox } = bucket.host.files().device;
    const isUncut = () => outbox.rowsOf(key).some(({ file }) => file?.prefix === prefix && file.isUncut);
    for (const endsAt = bucket.host.now() + UNCUT_MS; isUncut();) {
      const blob = await this.#files.blobOf(this.file).catch(() => undefined);
      if (blob !== undefined) return blob;
      // The time is checked after the attempt, because in a hidden tab one pause can outlast the whole wait.
      if (bucket.host.over.aborted || bucket.host.now() >= endsAt) break;
      await bucket.pause(UNCUT_MS / 100);
    }
    throw new MissingChunkError(this.#name, 0);
  }

  /** Never rejects. */
  async cache(index: number, chunk: Bytes): Promise<void> {
    if (this.#files.isCaching) await this.save(index, chunk).catch(() => undefined);
  }

  /** Makes room for the file. Rejects if there is none. */
  admit(): Promise<void> {
    const { size } = this.file;
    const advice = "No node is reachable, and this device has no more room for unsent files. Put it again when online.";
    return (this.#admission ??= this.#files.admit(this.file).then((room) => {
      if (size > room) throw new FileTooLargeError(this.#name, size, Math.max(0, room), advice);
    }, this.#explain));
  }

  async save(index: number, chunk: Bytes): Promise<void> {
    await this.admit();
    await this.write(index, chunk);
  }

  /** Hands the chunk to the disk in this task, before `admit` has made room. */
  async write(index: number, chunk: Bytes): Promise<void> {
    await this.#files.put(this.file, index, this.#cipher.seal(this.file.prefix + index, chunk)).catch(this.#explain);
  }

  /** Deletes the copy, unless it is unsent. */
  drop(): Promise<void> {
    return this.#files.drop(this.file.prefix, ({ prefix }) => prefix === this.file.prefix);
  }

  readonly #explain = (error: unknown): never => {
    throw new StorageError(
      `No node is reachable, and this device could not save the file ${JSON.stringify(this.#name)} ` +
        `(${String(error)}). ` +
        `The name keeps its earlier content. ${adviceAfter(error)}`,
    );
  };
}
