/** The calls of a `Files` object: they validate arguments, order the writes to a name, and read and write manifests. */

import type { Context, ListOptions } from "../api.ts";
import { utf8Length } from "../base/bytes.ts";
import { InvalidKeyError } from "../base/errors.ts";
import { ANY, FLAG, FUNCTION, MILLIS, SIGNAL, TEXT, kind, parseArgument, parseOptions } from "../driver/arguments.ts";
import { Chunks } from "./chunks.ts";
import { Collector } from "./collector.ts";
import { download } from "./download.ts";
import type { CollectOptions, FileGetOptions, FileInfo, Files, StoredFile, TransferOptions } from "./file-api.ts";
import { type Current, type FileBucket, type Version, codeOf } from "./file-bucket.ts";
import { NotAFileError } from "./file-errors.ts";
import { FileLists, infoOf } from "./file-lists.ts";
import { type Manifest, TYPE_LENGTH_MAX, contentOf } from "./formats.ts";
import { UploadRecords } from "./upload-records.ts";
import { FileUpload } from "./upload.ts";

/** With the bucket's name and the rest of a chunk's key, this stays within the 1,024 bytes of a key. */
const NAME_BYTES_MAX = 768;
/** How often a get starts again because the version that it was reading has been replaced and collected. */
const RESTARTS_MAX = 5;
const NOTHING = "Nothing was sent.";
/** Not `instanceof`, because the Blob may come from another frame. */
const BLOB = kind(`a Blob or File whose type has at most ${TYPE_LENGTH_MAX} characters`, (given) => {
  const { size, type, slice, arrayBuffer } = (given ?? {}) as Record<keyof Blob, unknown>;
  const hasMethods = typeof slice === "function" && typeof arrayBuffer === "function";
  return hasMethods && Number.isSafeInteger(size) && typeof type === "string" && type.length <= TYPE_LENGTH_MAX;
});
const STOPPABLE = { signal: SIGNAL };
const TRANSFER = { ...STOPPABLE, onProgress: FUNCTION };
/** The bucket validates `limit`. */
const WINDOW = { prefix: TEXT, after: TEXT, reverse: FLAG, limit: ANY };
/** Not capped like a timer's delay, so that Infinity means never. */
const AGE = kind(MILLIS.wanted, (given) => typeof given === "number" && given >= 0);
const COLLECT = { ...STOPPABLE, prefix: TEXT, retainMs: AGE, abandonedAfterMs: AGE, force: FLAG };

type Stoppable = { readonly signal?: AbortSignal };

export function fileCalls(bucket: FileBucket, autoCollect: boolean): Files {
  const { host } = bucket;
  const chunks = new Chunks(bucket);
  const records = new UploadRecords(bucket);
  const collector = new Collector(bucket, chunks, records, autoCollect);
  const parts = { bucket, chunks, records, collector, queueing: new Map<string, number>() };
  const lists = new FileLists(bucket);
  /** One entry for each name that is being written. */
  const turns = new Map<string, Promise<unknown>>();

  /**
   * Runs this object's writes to a name in the order of their calls, so that they do not conflict with each other. An
   * abort rejects immediately, unless `work` has passed its point of no return.
   */
  const inTurn = <Result>(name: string, { signal }: Stoppable, work: (decide: () => void) => Promise<Result>) =>
    new Promise<Result>((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => reject(signal!.reason as Error);
      const ignoreSignal = (): void => signal?.removeEventListener("abort", abort);
      const decide = (): void => {
        signal?.throwIfAborted();
        ignoreSignal();
      };
      signal?.addEventListener("abort", abort);
      const turn = (turns.get(name) ?? Promise.resolve())
        .then(() => work(decide))
        .then(resolve, reject)
        .finally(() => {
          ignoreSignal();
          if (turns.get(name) === turn) turns.delete(name);
        });
      turns.set(name, turn);
    });

  /** Refuses a guest before anything is written, rather than after all chunks. */
  const readForWrite = async (name: string, { signal }: Stoppable): Promise<Current> => {
    const current = await bucket.current(name, "keep", signal);
    const refusal = host.guest()?.refusal("write", `${bucket.name}/files/${name}`);
    if (refusal !== undefined) throw refusal;
    return current;
  };

  const writeManifest = (name: string, manifest: Manifest | null, context: Context) => {
    const [key, { keep }] = [`files/${name}`, bucket.manifests];
    const write = () => (manifest === null ? keep.delete(key, { context }) : keep.put(key, manifest, { context }));
    return bucket.retrying(write, undefined, 0);
  };

  /** Noting the dots again covers a file from a restored backup, whose record has the dots of the original. */
  const retire = async (name: string, versions: readonly Version[]): Promise<void> => {
    for (const version of versions) {
      await records.notePublished(name, version);
      collector.onReplaced({ ...contentOf(version.manifest), name, id: version.manifest.id });
    }
  };

  const infosOf = (name: string, { versions, values, local }: Current): FileInfo[] => {
    if (versions.length === 0 && values.length > 0) throw new NotAFileError();
    const conflict = versions.length > 1;
    return versions.map(({ manifest, sibling: { author } }) => infoOf(name, manifest, { author, conflict, local }));
  };

  return {
    async put(givenName, givenBlob, given) {
      const name = parseName(givenName);
      const blob = parseArgument<Blob>("The second argument of put", givenBlob, BLOB, NOTHING);
      const options = parseOptions<TransferOptions>("put", given, TRANSFER, NOTHING, "refused");
      return inTurn(name, options, async (decide) => {
        const before = await readForWrite(name, options);
        // Only a store with an outbox answers a read while no node is reachable.
        const hasOutbox = async () => (await bucket.current(name, "keep", options.signal)).local === true;
        const { upload, reached, resumedBytes } = await new FileUpload(parts, name, blob, options).run(
          hasOutbox,
          decide,
        );
        const fields = { id: upload.id, type: blob.type, at: Math.round(host.wall()), offline: !reached };
        const manifest: Manifest = { format: 1, ...contentOf(upload), ...fields };
        const result = await writeManifest(name, manifest, before.context);
        // The file is stored. What follows only helps collectors, so it must not fail the put.
        const after = await bucket.current(name, "keep").catch(() => undefined);
        const own = after?.versions.find((version) => version.manifest.id === upload.id);
        if (own !== undefined) await records.notePublished(name, own);
        await retire(name, before.versions);
        const conflict = after === undefined ? result.siblings > 1 : after.versions.length > 1;
        const info = infoOf(name, manifest, { author: host.guest()?.person, conflict, local: result.local });
        return { ...info, reached: reached && result.reached, resumedBytes };
      });
    },

    async get(givenName, given) {
      const name = parseName(givenName);
      const options = parseOptions<FileGetOptions>("get", given, { ...TRANSFER, version: TEXT }, NOTHING, "refused");
      let failed: { readonly version: string; readonly error: unknown } | undefined;
      for (let restarts = 0; ; restarts++) {
        const current = await bucket.current(name, "keep", options.signal);
        const infos = infosOf(name, current);
        const at = options.version === undefined ? 0 : infos.findIndex(({ version }) => version === options.version);
        if (infos[at] === undefined) return undefined;
        const { name: _name, size: _size, type, ...rest } = infos[at];
        if (failed !== undefined && (failed.version === rest.version || restarts > RESTARTS_MAX)) throw failed.error;
        try {
          const content = await download(bucket, chunks, name, current.versions[at]!.manifest, options);
          options.signal?.throwIfAborted();
          return Object.assign(new File(content, name, { type, lastModified: rest.at }), rest) as StoredFile;
        } catch (error) {
          if (codeOf(error) !== "missing-chunk") throw error;
          failed = { version: rest.version, error };
        }
      }
    },

    async versions(givenName, given) {
      const name = parseName(givenName);
      const { signal } = parseOptions<Stoppable>("versions", given, STOPPABLE, NOTHING, "refused");
      return infosOf(name, await bucket.current(name, "keep", signal));
    },

    async delete(givenName, given) {
      const name = parseName(givenName);
      const options = parseOptions<Stoppable>("delete", given, STOPPABLE, NOTHING, "refused");
      return inTurn(name, options, async (decide) => {
        const before = await readForWrite(name, options);
        decide();
        const { reached, local } = await writeManifest(name, null, before.context);
        await retire(name, before.versions);
        return { reached: reached && before.reached, ...(local && { local }) };
      });
    },

    list: async (given) =>
      lists.list(parseOptions<ListOptions & Stoppable>("list", given, { ...WINDOW, ...STOPPABLE }, NOTHING, "refused")),

    live: ((given: unknown, extra?: unknown) => {
      if (typeof given !== "string")
        return lists.liveList(parseOptions<ListOptions>("live", given, WINDOW, NOTHING, "refused"));
      parseOptions("live", extra, {}, NOTHING, "refused");
      return lists.liveFile(parseName(given));
    }) as Files["live"],

    async collect(given) {
      const options = parseOptions<CollectOptions>("collect", given, COLLECT, "Nothing was removed.", "refused");
      return collector.collect({ ...options, prefix: options.prefix?.normalize("NFC") ?? "" });
    },
  };
}

/** Composes accents as plain buckets do, because macOS reports file names in the decomposed form. */
function parseName(given: unknown): string {
  const name = parseArgument<string>("The file's name", given, TEXT, NOTHING).normalize("NFC");
  if (name !== "" && !/\p{Surrogate}/u.test(name) && utf8Length(name) <= NAME_BYTES_MAX) return name;
  throw new InvalidKeyError(`A file's name must be valid text of 1 to ${NAME_BYTES_MAX} bytes in UTF-8. ${NOTHING}`);
}
