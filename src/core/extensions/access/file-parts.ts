/**
 * Finds the files to which a key belongs (`client/files/formats.ts`). The keys of a file's parts continue its name, so
 * the pattern for the folder `a/` also matches the parts of the file `a`. Rights therefore depend on the file's own
 * key.
 */

const CHUNK = /^([^/]*)\/\$chunks\/(.+)\/[0-9a-f]{32}\/\d+$/s;
const UPLOAD = /^([^/]*)\/uploads\/(.+)\/[0-9a-f]{32}$/s;
/** A prefix of chunks may end within the upload's id, or after it. */
const CHUNK_PREFIXES = [/^([^/]*)\/\$chunks\/(.+)\/[0-9a-f]{0,32}$/s, /^([^/]*)\/\$chunks\/(.+)\/[0-9a-f]{32}\/\d*$/s];

function fileKeys(pattern: RegExp, key: string): string[] {
  const [, bucket, name] = pattern.exec(key) ?? [];
  return name === undefined ? [] : [`${bucket}/files/${name}`];
}

/** The key of the file that has this chunk; empty for any other key. */
export const filesOfChunk = (key: string): string[] => fileKeys(CHUNK, key);

/** The key of the file that has this upload record; empty for any other key. */
export const filesOfUpload = (key: string): string[] => fileKeys(UPLOAD, key);

/** The keys of the files whose names end within this prefix of chunks. */
export const filesOfPrefix = (prefix: string): string[] => CHUNK_PREFIXES.flatMap((each) => fileKeys(each, prefix));

/**
 * No file has a chunk with this index. Its key says that the upload was deleted (`client/files/deletion-notices.ts`).
 */
export const NOTICE_INDEX = 9_999;

/** The key of the file that has this notice; empty for any other key. */
export const filesOfNotice = (key: string): string[] => (key.endsWith(`/${NOTICE_INDEX}`) ? filesOfChunk(key) : []);
