/**
 * What `tabring/files` stores. These formats are permanent; a change needs a new `format` number.
 *
 *     BUCKET/files/NAME             the manifest, which is written last and makes the file visible
 *     BUCKET/uploads/NAME/ID        the upload's record, which is written first and lets a collector find the chunks
 *     BUCKET/$chunks/NAME/ID/INDEX  SHA-256 of the data | data
 *     BUCKET/$chunks/NAME/ID/9999   the number of chunks of a deleted sealed file; see `deletion-notices.ts`
 *
 * Each upload has a random id, so two files never share a chunk, even if their content is equal. Guests can write any
 * bytes to these keys, so every field is validated and bounded.
 */

import type { Codec, Siblings } from "../api.ts";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import { isPlain } from "../../host/driver/arguments.ts";

export const FILE_BYTES_MAX = 100 * 2 ** 20;
export const CHUNKS_MAX = 8_192;
export const TYPE_LENGTH_MAX = 255;
export const EARLIER_MAX = 16;
/** How long unused chunks are kept for downloads, exports and restores that are in progress. */
export const RETAIN_MS = 600_000;

/** Locates and identifies the chunks of an upload. */
export interface Content {
  readonly size: number;
  readonly chunkBytes: number;
  /** The SHA-256 of the chunks' hashes, in order. */
  readonly digest: string;
}

export interface Manifest extends Content {
  readonly format: 1;
  readonly id: string;
  readonly type: string;
  readonly at: number;
  /** The chunks may have been written without a quorum, so the manifest may reach other nodes before they do. */
  readonly offline: boolean;
  /**
   * Set by a member that had no outbox to hold this manifest back until the chunks had left it: the versions that it
   * has replaced, newest first. Readers fall back to them. It is not validated; see `earlierOf`.
   */
  readonly earlier?: unknown;
}

/** See `upload-records.ts`. */
export interface UploadRecord extends Content {
  readonly format: 1;
  readonly startedAt: number;
  /** The nodes that decide between a commit and a close. Empty for an upload through the outbox. */
  readonly witnesses: readonly string[];
  /** A random token for each attempt to commit. */
  readonly commits: readonly string[];
  /** The tokens of the attempts that have given up, and will never write a manifest. */
  readonly withdrawn: readonly string[];
  /** No further attempt may commit. */
  readonly closed: boolean;
  /** The dots that the manifest was last seen with, as `[actor, counter]`. Empty while they are not known. */
  readonly dots: readonly (readonly [string, number])[];
  /** When the chunks were found to be unused, by the finder's clock; otherwise 0. */
  readonly retiredAt: number;
  /** The manifest has been seen. Only a cluster that forgets needs this field and the next. */
  readonly published?: true | undefined;
  /** The generation in which a collector first found neither the manifest nor a clock that covers it. */
  readonly missedIn?: number | undefined;
}

export function chunkCount({ size, chunkBytes }: Omit<Content, "digest">): number {
  return Math.ceil(size / chunkBytes);
}

export function contentOf({ size, chunkBytes, digest }: Content): Content {
  return { size, chunkBytes, digest };
}

export function isUploadId(given: unknown): given is string {
  return typeof given === "string" && /^[0-9a-f]{32}$/.test(given);
}

const isCount = (given: unknown): given is number => Number.isSafeInteger(given) && (given as number) >= 0;
const isText = (given: unknown): given is string => typeof given === "string";
const isTexts = (given: unknown): boolean => Array.isArray(given) && given.every(isText);

/** Decodes to null if the bytes are invalid, so that such a value can still be replaced or deleted. */
function codecOf<Value>(fits: (fields: Readonly<Record<string, unknown>>) => boolean): Codec<Value | null> {
  return {
    encode: (value) => utf8Encode(JSON.stringify(value)),
    decode(bytes) {
      let fields: unknown;
      try {
        fields = JSON.parse(utf8Decode(bytes) ?? "");
      } catch {
        return null;
      }
      if (!isPlain(fields)) return null;
      const { format, size, chunkBytes, digest } = fields;
      const isContent = isCount(size) && isCount(chunkBytes) && chunkBytes > 0 && isText(digest);
      const isBounded = isContent && size <= FILE_BYTES_MAX && chunkCount({ size, chunkBytes }) <= CHUNKS_MAX;
      return format === 1 && isBounded && fits(fields) ? (fields as Value) : null;
    },
  };
}

export const MANIFEST = codecOf<Manifest>(
  ({ id, type, at }) => isUploadId(id) && isText(type) && type.length <= TYPE_LENGTH_MAX && isCount(at),
);

/** The versions that stand in for a manifest while its chunks are missing. */
export function earlierOf({ earlier }: Manifest): Manifest[] {
  const listed: readonly unknown[] = Array.isArray(earlier) ? earlier.slice(0, EARLIER_MAX) : [];
  return listed.flatMap((each) => MANIFEST.decode(MANIFEST.encode(each as Manifest)) ?? []);
}

export const RECORD = codecOf<UploadRecord>(
  ({ startedAt, retiredAt, witnesses, commits, withdrawn, closed, dots, missedIn = 0 }) =>
    [startedAt, retiredAt, missedIn].every(isCount) &&
    [witnesses, commits, withdrawn].every(isTexts) &&
    typeof closed === "boolean" &&
    Array.isArray(dots) &&
    dots.every((dot) => Array.isArray(dot) && isText(dot[0]) && isCount(dot[1])),
);

export function newestFirst(a: Manifest, b: Manifest): number {
  return b.at - a.at || (a.id < b.id ? -1 : 1);
}

/** Keeps every commit, withdrawal and close. Dots are united too, which can only delay a collection. */
export function mergeRecords(siblings: Siblings<UploadRecord | null>): UploadRecord | null {
  const records = siblings.filter((record) => record !== null);
  if (records.length === 0) return null;
  const united = (field: "witnesses" | "commits" | "withdrawn") => [...new Set(records.flatMap((one) => one[field]))];
  const missedIn = Math.max(...records.map((record) => record.missedIn ?? Infinity));
  return {
    ...records[0]!,
    startedAt: Math.min(...records.map(({ startedAt }) => startedAt)),
    witnesses: united("witnesses"),
    commits: united("commits"),
    withdrawn: united("withdrawn"),
    closed: records.some(({ closed }) => closed),
    dots: records.flatMap(({ dots }) => dots),
    retiredAt: Math.max(...records.map(({ retiredAt }) => retiredAt)),
    published: records.some(({ published }) => published === true) || undefined,
    missedIn: missedIn < Infinity ? missedIn : undefined,
  };
}
