/**
 * The chunks of `tabring/files` on the device's disk: those of unsent files, and a cache of the files that this browser
 * has put or read. Chunks are kept in their stored form, so those of a sealed bucket stay sealed. Nothing is kept in
 * memory, and the tabs of a browser coordinate through the disk alone.
 *
 * Limits: FILES_MAX files and FILES_BYTES_MAX bytes. The least recently used file is evicted, unless it is unsent.
 *
 * On a full disk, the cached files are dropped before a write to the outbox fails, and none are cached for 10 minutes.
 */

import { utf8Decode } from "../../base/bytes.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Actor, Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import { BLOB, type DeviceDisk, type DeviceEntry, LostDatabaseError, UNLISTED } from "../../host/driver/device-disk.ts";

const FILES_MAX = 1_000;
const FILES_BYTES_MAX = 256 * 2 ** 20;
export const FILE = `${UNLISTED}file/`;
const CHUNK = `${UNLISTED}chunk/`;
const PROGRESS = `${UNLISTED}progress/`;
/** After the disk was full, nothing is cached for this long. */
const FULL_MS: Millis = 600_000;
/** A tab that is saving a file has no outbox entry yet, and may be suspended for much longer than its lease. */
const SAVING_MS: Millis = 600_000;
/** How long a tab's claim on an upload lasts unless the tab renews it. */
export const LEASE_MS: Millis = 3_000;

/** One version of a file. */
export interface DeviceFile {
  /** The key of the manifest. */
  readonly key: Key;
  /** The key of a chunk is this prefix and the chunk's index. */
  readonly prefix: string;
  readonly count: number;
  readonly size: number;
  /** Set in an outbox entry while the device has only the file's Blob; see `file-cutting.ts`. */
  readonly isUncut?: true;
}

/** The state of an unsent file's delivery; see `file-sending.ts`. */
export interface Progress {
  /** All chunks are written under this actor and operation id, so resending one creates no second version. */
  readonly actor: Actor;
  readonly operation: OperationId;
  /** How many chunks, from the first, have left the device. */
  readonly sent: number;
  /** Whether all of them have reached their quorum. */
  readonly reached: boolean;
  /** Whether the manifest may have been sent. */
  readonly isComplete: boolean;
  /** The generation in which sending began. Once the floor is above it, a server may have removed what was sent. */
  readonly generation?: number;
  readonly claim?: { readonly by: NodeId; readonly at: Millis } | undefined;
}

/** `since` is the generation in which the file was last used or reviewed. */
type Saved = DeviceFile & { readonly usedAt: Millis; readonly since: Generation };

const nameOf = (kind: string, { prefix }: DeviceFile, index: number | "" = ""): string => `${kind}${prefix}${index}\0`;
/** The same name as `nameOf` gives, from the key under which nodes store the chunk. */
export const chunkNameOf = (key: Key): string => `${CHUNK}${key}\0`;
const blobNameOf = ({ prefix }: DeviceFile): string => CHUNK + prefix + BLOB;

export const isManifestKey = (key: Key): boolean => key.startsWith("/files/", key.indexOf("/"));

type IsInOutbox = (file: DeviceFile, mayFlush: boolean) => Promise<boolean>;

export class DeviceFiles {
  readonly #wall: () => Millis;
  readonly #generation: () => Generation;
  readonly #isInOutbox: IsInOutbox;
  readonly #dropReceipts: () => Promise<void>;
  #disk: DeviceDisk | undefined;
  #admitting: Promise<unknown> = Promise.resolve();
  #makingRoom: Promise<undefined> | undefined;
  #fullAt = -Infinity;

  constructor(
    wall: () => Millis,
    generation: () => Generation,
    isInOutbox: IsInOutbox,
    dropReceipts = () => Promise.resolve(),
  ) {
    this.#dropReceipts = dropReceipts;
    this.#wall = wall;
    this.#generation = generation;
    this.#isInOutbox = isInOutbox;
  }

  /** Without a disk, reads find nothing and writes reject. */
  open(disk: DeviceDisk | undefined): void {
    this.#disk = disk;
  }

  /** Whether it is worth caching a file that has been read. */
  get isCaching(): boolean {
    return this.#disk !== undefined && Math.abs(this.#wall() - this.#fullAt) >= FULL_MS;
  }

  /** Writes to the device's disk. If the disk rejects the entries, drops the cached files and tries again. */
  async write(entries: readonly DeviceEntry[], isStrict: boolean): Promise<void> {
    const disk = this.#disk;
    // A write must not overtake an earlier one that is being retried.
    if (this.#makingRoom !== undefined) await this.#makingRoom;
    if (disk === undefined) throw new LostDatabaseError("the database is closed or was deleted");
    try {
      await disk.write(entries, isStrict);
    } catch (error) {
      if (error instanceof LostDatabaseError) throw error;
      await (this.#makingRoom ??= this.onFullDisk().then(() => (this.#makingRoom = undefined)));
      await disk.write(entries, isStrict);
    }
  }

  /** Drops the cached files and the receipts. Never rejects. */
  async onFullDisk(): Promise<void> {
    this.#fullAt = this.#wall();
    await Promise.allSettled([this.drop("", () => true), this.#dropReceipts()]);
  }

  /** Evicts other files until this one fits. Resolves with the room in bytes, which unsent files can make too small. */
  admit(file: DeviceFile): Promise<number> {
    const admit = async (): Promise<number> => {
      const others = (await this.#files("")).filter(({ prefix }) => prefix !== file.prefix);
      let room = others.reduce((left, { size }) => left - size, FILES_BYTES_MAX);
      const evicted: Saved[] = [];
      const fits = () => others.length - evicted.length < FILES_MAX && file.size <= room;
      for (const other of others.sort((a, b) => a.usedAt - b.usedAt)) {
        if (fits()) break;
        if (await this.#isUnsent(other)) continue;
        evicted.push(other);
        room += other.size;
      }
      if (!fits()) return file.size > room ? room : -1;
      await this.write([...evicted.flatMap(deletionsOf), this.#entryOf(file)], false);
      return room;
    };
    const admitted = this.#admitting.then(admit, admit);
    this.#admitting = admitted;
    return admitted;
  }

  /** Also rewrites the file's entry, so that a concurrent eviction cannot leave a chunk that nothing accounts for. */
  put(file: DeviceFile, index: number, chunk: Uint8Array): Promise<void> {
    return this.write([[nameOf(CHUNK, file, index), chunk], this.#entryOf(file)], false);
  }

  get(file: DeviceFile, index: number): Promise<Uint8Array | undefined> {
    return this.#read(nameOf(CHUNK, file, index));
  }

  /**
   * Hands a file's Blob to the disk in this task, or deletes it. Never rejects, because the Blob is needed only if the
   * page closes before it has saved the chunks.
   */
  async setBlob(file: DeviceFile, blob: Blob | undefined): Promise<void> {
    const entries = [[blobNameOf(file), blob] as const, ...(blob ? [this.#entryOf(file)] : [])];
    await this.#disk?.write(entries, false).catch(() => undefined);
  }

  async blobOf(file: DeviceFile): Promise<Blob | undefined> {
    const blob = await this.#read<Blob>(blobNameOf(file));
    return blob?.size === file.size ? blob : undefined;
  }

  /** Marks a file as recently used. Never rejects. */
  async touch(file: DeviceFile): Promise<void> {
    await this.#disk?.write([this.#entryOf(file)], false).catch(() => undefined);
  }

  /** Deletes the cached files that match, but no unsent ones. Never rejects. */
  async drop(prefix: string, matches: (file: DeviceFile) => boolean): Promise<void> {
    const disk = this.#disk;
    try {
      const dropped: Saved[] = [];
      for (const file of await this.#files(prefix))
        if (matches(file) && !(await this.#isUnsent(file))) dropped.push(file);
      if (dropped.length > 0) await disk!.write(dropped.flatMap(deletionsOf), false);
    } catch {
      // The files stay until they are evicted.
    }
  }

  /** Drops the versions of a file that its key had, and no longer has. */
  onChange(key: Key, before: DvvSet, after: DvvSet): void {
    const isGone = (file: DeviceFile) =>
      file.key === key && isNamedBy(before, file) !== false && isNamedBy(after, file) === false;
    void this.drop(`${key.replace("/files/", () => "/$chunks/")}/`, isGone);
  }

  async confirmedBefore(floor: Generation): Promise<DeviceFile[]> {
    return (await this.#files("")).filter(({ since }) => since < floor);
  }

  /** Notes that the cluster still has the file. That does not count as a use. */
  async confirm(file: DeviceFile, since: Generation): Promise<void> {
    const saved = await this.#read<Saved>(nameOf(FILE, file));
    if (saved !== undefined) await this.#disk?.write([[nameOf(FILE, file), { ...saved, since }]], false);
  }

  progressOf(file: DeviceFile): Promise<Progress | undefined> {
    return this.#read(nameOf(PROGRESS, file));
  }

  /** Never rejects, because lost progress only causes chunks to be sent again. */
  setProgress(file: DeviceFile, progress: Progress | undefined): Promise<void> {
    return this.write([[nameOf(PROGRESS, file), progress]], false).catch(() => undefined);
  }

  /** The tab that is saving or sending the file. */
  claimantOf(progress: Progress | undefined, leaseMs = LEASE_MS): NodeId | undefined {
    const claim = progress?.claim;
    return claim && Math.abs(this.#wall() - claim.at) < leaseMs ? claim.by : undefined;
  }

  async #isUnsent(file: DeviceFile): Promise<boolean> {
    if (this.claimantOf(await this.progressOf(file), SAVING_MS) !== undefined) return true;
    // A flush would wait for the room that is being made.
    return this.#isInOutbox(file, this.#makingRoom === undefined);
  }

  async #files(prefix: string): Promise<Saved[]> {
    return ((await this.#disk?.read(FILE + prefix)) ?? []).map(([, file]) => file as Saved);
  }

  async #read<Value>(name: string): Promise<Value | undefined> {
    return (await this.#disk?.read(name))?.[0]?.[1] as Value | undefined;
  }

  #entryOf({ key, prefix, count, size }: DeviceFile): DeviceEntry {
    const saved: Saved = { key, prefix, count, size, usedAt: this.#wall(), since: this.#generation() };
    return [nameOf(FILE, saved), saved];
  }
}

/** Whether one of a key's manifests has the id of this version. Undefined if a sealed one may have it. */
export function isNamedBy({ siblings }: DvvSet, { prefix }: DeviceFile): boolean | undefined {
  const texts = siblings.flatMap(({ value }) => (value === null ? [] : [utf8Decode(value)]));
  if (texts.some((text) => text?.includes(prefix.split("/").at(-2)!))) return true;
  return texts.every((text) => text?.startsWith("{")) ? false : undefined;
}

function namesOf(file: DeviceFile): string[] {
  const chunks = Array.from({ length: file.count }, (_, index) => nameOf(CHUNK, file, index));
  return [nameOf(FILE, file), nameOf(PROGRESS, file), blobNameOf(file), ...chunks];
}

function deletionsOf(file: DeviceFile): DeviceEntry[] {
  return namesOf(file).map((name) => [name, undefined]);
}

/** Lists the names that files take on a disk, without loading their chunks. */
export async function namesOfFiles(read: DeviceDisk["read"]): Promise<string[]> {
  const [files, progress] = await Promise.all([read(FILE), read(PROGRESS)]);
  return [...files.flatMap(([, file]) => namesOf(file as Saved)), ...progress.map(([name]) => name)];
}
