/** The calls of a `Files` object: they validate arguments and read files. `file-writes.ts` has the writes. */

import type { ListOptions } from "../api.ts";
import { utf8Length } from "../../base/bytes.ts";
import { InvalidKeyError } from "../../base/errors.ts";
import {
  ANY,
  FLAG,
  FUNCTION,
  MILLIS,
  SIGNAL,
  TEXT,
  kind,
  parseArgument,
  parseOptions,
} from "../../host/driver/arguments.ts";
import { refuseMissing } from "../store/missing-arguments.ts";
import { Chunks } from "./chunks.ts";
import { Collector } from "./collector.ts";
import { download } from "./download.ts";
import type { CollectOptions, FileGetOptions, FileInfo, Files, StoredFile, TransferOptions } from "./file-api.ts";
import { type Current, type FileBucket, codeOf } from "./file-bucket.ts";
import { MissingChunkError, NotAFileError } from "./file-errors.ts";
import { FileLists, infoOf } from "./file-lists.ts";
import { FileWrites } from "./file-writes.ts";
import { type Manifest, TYPE_LENGTH_MAX, earlierOf } from "./formats.ts";
import { LocalChunks, dropCopies } from "./local-chunks.ts";
import { UploadRecords } from "./upload-records.ts";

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
  const chunks = new Chunks(bucket);
  const records = new UploadRecords(bucket);
  const collector = new Collector(bucket, chunks, records, autoCollect);
  const writes = new FileWrites({ bucket, chunks, records, collector });
  const lists = new FileLists(bucket, (name) => writes.saving(name) !== undefined);

  /** Downloads a version, or takes it from the device. */
  const read = async (name: string, manifest: Manifest, options: TransferOptions) => {
    const copy = new LocalChunks(bucket, await bucket.cipher(), { ...manifest, name });
    if (manifest.digest === "") return [await copy.uncut()];
    return download(bucket, chunks, name, manifest, options, copy).catch(async (error: unknown) => {
      // A chunk can match its own hash and yet belong to another file. A restore must be able to repair that.
      if (codeOf(error) === "corrupt-chunk") await copy.drop();
      throw error;
    });
  };

  const fileOf = async (info: FileInfo, manifest: Manifest, options: TransferOptions): Promise<StoredFile> => {
    const { name, size: _size, type: claimed, ...rest } = info;
    const type = rest.author === undefined || isPassive(claimed) ? claimed : "application/octet-stream";
    const content = await read(name, manifest, options);
    options.signal?.throwIfAborted();
    return Object.assign(new File(content, name, { type, lastModified: rest.at }), rest) as StoredFile;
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
      return writes.put(name, blob, options);
    },

    async get(givenName, given) {
      const name = parseName(givenName);
      const options = parseOptions<FileGetOptions>("get", given, { ...TRANSFER, version: TEXT }, NOTHING, "refused");
      await writes.saving(name);
      let failed: { readonly version: string; readonly error: unknown } | undefined;
      for (let restarts = 0; ; restarts++) {
        const current = await bucket.current(name, "keep", options.signal);
        const infos = infosOf(name, current);
        const at = options.version === undefined ? 0 : infos.findIndex(({ version }) => version === options.version);
        if (current.reached && !current.local)
          void dropCopies(bucket, name, (id) => !current.versions.some(({ manifest }) => needs(manifest, id)));
        if (infos[at] === undefined) {
          // Undefined says that there is no such file, and an application would put one in its place. A device whose
          // partners have all closed, and have left it their writes, has nobody else to ask, so its answer stands.
          const { contact } = bucket.host.files().device;
          const isAlone = contact.isIsolated && !contact.links.missesDevices && !contact.doubt.exists;
          const isAnswered = current.reached || isAlone;
          if (isAnswered || (current.siblings.length > 0 && options.version === undefined)) return undefined;
          throw new MissingChunkError(name);
        }
        const { manifest } = current.versions[at]!;
        const version = manifest.id + manifest.digest;
        if (failed !== undefined && (failed.version === version || restarts > RESTARTS_MAX)) {
          for (const earlier of options.version === undefined ? earlierOf(manifest) : []) {
            const info = infoOf(name, earlier, { conflict: infos[at].conflict, local: current.local });
            const file = await fileOf(info, earlier, options).catch(unlessMissing);
            if (file !== undefined) return file;
          }
          throw failed.error;
        }
        try {
          return await fileOf(infos[at], manifest, options);
        } catch (error) {
          unlessMissing(error);
          failed = { version, error };
        }
      }
    },

    async versions(givenName, given) {
      const name = parseName(givenName);
      const { signal } = parseOptions<Stoppable>("versions", given, STOPPABLE, NOTHING, "refused");
      await writes.saving(name);
      const current = await bucket.current(name, "keep", signal);
      return Object.defineProperty(infosOf(name, current), "complete", { value: current.reached });
    },

    async delete(givenName, given) {
      const name = parseName(givenName);
      const options = parseOptions<Stoppable>("delete", given, STOPPABLE, NOTHING, "refused");
      return writes.delete(name, options.signal);
    },

    list: async (given) =>
      lists.list(parseOptions<ListOptions & Stoppable>("list", given, { ...WINDOW, ...STOPPABLE }, NOTHING, "refused")),

    live: ((...all: unknown[]) => {
      const [given, extra] = all;
      refuseMissing("The argument of live", all, 0, "follow all files");
      if (typeof given !== "string")
        return lists.liveList(parseOptions<ListOptions>("live", given, WINDOW, NOTHING, "refused"));
      parseOptions("live", extra, {}, NOTHING, "refused");
      return lists.liveFile(parseName(given));
    }) as Files["live"],

    async collect(given) {
      refuseMissing("The option `prefix` of collect", given, "prefix", "collect the garbage of all files");
      const options = parseOptions<CollectOptions>("collect", given, COLLECT, "Nothing was removed.", "refused");
      return collector.collect({ ...options, prefix: options.prefix?.normalize("NFC") ?? "" });
    },
  };
}

/**
 * Whether a browser runs no scripts in a file of this type. An object URL has the page's origin, so a guest's HTML or
 * SVG could read the viewer's data. Browsers guess a type that is missing or invalid, and take the last of a list.
 */
const isPassive = (type: string): boolean =>
  /^[\w.+-]+\/[\w.+-]+\s*(;[^,]*)?$/.test(type) && !/html|[/+]xml|xsl|unknown|^multipart/i.test(type);

const needs = (manifest: Manifest, id: string): boolean =>
  [manifest, ...earlierOf(manifest)].some((one) => one.id === id);

function unlessMissing(error: unknown): undefined {
  if (codeOf(error) !== "missing-chunk") throw error;
  return undefined;
}

/** Composes accents as plain buckets do, because macOS reports file names in the decomposed form. */
function parseName(given: unknown): string {
  const name = parseArgument<string>("The file's name", given, TEXT, NOTHING).normalize("NFC");
  if (name !== "" && !/\p{Surrogate}/u.test(name) && utf8Length(name) <= NAME_BYTES_MAX) return name;
  throw new InvalidKeyError(`A file's name must be valid text of 1 to ${NAME_BYTES_MAX} bytes in UTF-8. ${NOTHING}`);
}
