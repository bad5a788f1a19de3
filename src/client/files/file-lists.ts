/** Lists and live values of metadata, as views of the bucket's own lists of manifests. */

import type { Bucket, Entry, ListOptions, Live, Person, UnreadableEntry } from "../api.ts";
import { WeakValues } from "../store/buckets/weak-values.ts";
import { isEqual } from "../values/copies.ts";
import { LiveSource, sharedOf } from "../values/live.ts";
import type { FileInfo, FileListing, LiveFiles } from "./file-api.ts";
import type { FileBucket } from "./file-bucket.ts";
import { NotAFileError } from "./file-errors.ts";
import { MANIFEST, type Manifest, newestFirst } from "./formats.ts";

const PREFIX = "files/";

/** A list has no author for a key with siblings, so the merge passes on the author of the version that it picks. */
interface Shown {
  readonly manifest: Manifest;
  readonly author?: Person | undefined;
}

export function infoOf(
  name: string,
  { id: version, size, type, at }: Manifest,
  { author, conflict, local }: { author?: Person | undefined; conflict: boolean; local?: true | undefined },
): FileInfo {
  return { name, size, type, version, at, conflict, ...(author !== undefined && { author }), ...(local && { local }) };
}

export class FileLists {
  readonly #host: FileBucket["host"];
  readonly #isUnsaved: (name: string) => boolean;
  readonly #manifests: Bucket<Shown>;
  readonly #live = new WeakValues<Live<unknown>>();
  /** An unchanged file keeps its object identity, so that frameworks need not re-render it. */
  readonly #infos = new WeakMap<Entry<Shown>, FileInfo>();

  /** `isUnsaved` says whether a name shows a put of this page that is still saving its chunks. */
  constructor(bucket: FileBucket, isUnsaved: (name: string) => boolean) {
    this.#isUnsaved = isUnsaved;
    const decode = (bytes: Uint8Array): Shown => {
      const manifest = MANIFEST.decode(bytes);
      if (manifest === null) throw new NotAFileError();
      return { manifest };
    };
    this.#host = bucket.host;
    this.#manifests = bucket.open<Shown>(
      { encode: ({ manifest }) => MANIFEST.encode(manifest), decode },
      (siblings) => {
        const authored = siblings.map(({ manifest }, i) => ({ manifest, author: siblings.authors?.[i] }));
        return authored.sort((a, b) => newestFirst(a.manifest, b.manifest))[0]!;
      },
      "composed",
    ).keep;
  }

  async list(options: ListOptions & { readonly signal?: AbortSignal }): Promise<FileListing> {
    const entries = await this.#manifests.list(inBucket(options));
    return Object.defineProperties(
      entries.map((entry) => this.#infoOf(entry)),
      {
        complete: { value: entries.complete },
        unreached: { value: entries.unreached },
        unreadable: { value: renamed(entries.unreadable) },
      },
    ) as FileInfo[] & FileListing;
  }

  liveList(options: ListOptions): LiveFiles {
    const { prefix = "", after, limit, reverse = false } = options;
    return this.#live.of(JSON.stringify([prefix, after, limit, reverse]), () => {
      const entries = this.#manifests.live(inBucket(options));
      const view = this.#view(entries, (all) => all.map((entry) => this.#infoOf(entry)));
      return Object.defineProperty(view, "unreadable", { get: () => renamed(entries.unreadable) });
    }) as LiveFiles;
  }

  /** A live value does not report conflicts, so this is a list of the first key that starts with the name. */
  liveFile(name: string): Live<FileInfo | undefined> {
    const key = PREFIX + name;
    return this.#live.of(key, () =>
      this.#view(this.#manifests.live({ prefix: key, limit: 1 }), ([first]) =>
        first?.key === key ? this.#infoOf(first) : undefined,
      ),
    ) as Live<FileInfo | undefined>;
  }

  #view<Value>(entries: Live<readonly Entry<Shown>[]>, map: (all: readonly Entry<Shown>[]) => Value): Live<Value> {
    const { over } = this.#host;
    const shared = sharedOf(entries);
    const view: LiveSource<Value> = new LiveSource(map([]), "loading", () => {
      const stop = shared.subscribe((all) =>
        view.set(kept(view.shared, map(all)), entries.state, false, entries.error),
      );
      const end = (): void => {
        // Closing the store has just taken the puts that it has not saved off the bucket's list.
        view.set(kept(view.shared, map(shared.current)), "offline", false, view.error);
        view.end();
      };
      if (over.aborted) end();
      over.addEventListener("abort", end);
      return () => {
        over.removeEventListener("abort", end);
        stop();
      };
    });
    return view.emptyOnSignOut(over, map([]));
  }

  #infoOf(entry: Entry<Shown>): FileInfo {
    const { key, value, author = value.author, conflict } = entry;
    const name = key.slice(PREFIX.length);
    const local = entry.local ?? (this.#isUnsaved(name) || undefined);
    const info = this.#infos.get(entry) ?? infoOf(name, value.manifest, { author, conflict, local });
    this.#infos.set(entry, info);
    return info;
  }
}

/** A change of a manifest need not show in the file's metadata, and a change of state changes no file. */
function kept<Value>(before: Value, now: Value): Value {
  if (isEqual(before, now)) return before;
  if (!Array.isArray(before) || !Array.isArray(now)) return now;
  const known = new Map((before as FileInfo[]).map((info) => [info.name, info]));
  return (now as FileInfo[]).map((info) => kept(known.get(info.name), info)) as Value;
}

function inBucket<Options extends ListOptions>(options: Options): Options {
  const { prefix = "", after } = options;
  const key = (name: string) => PREFIX + name.normalize("NFC");
  return { ...options, prefix: key(prefix), ...(after !== undefined && { after: key(after) }) };
}

function renamed(unreadable: readonly UnreadableEntry[] = []): UnreadableEntry[] {
  return unreadable.map(({ key, error }) => ({ key: key.slice(PREFIX.length), error }));
}
