/**
 * The files of a server's archive. Each is a sequence of frames: a length, a CRC-32 and JSON. The checksum also covers
 * the file's name and the frame's offset, so that a frame in the wrong place counts as corrupt.
 */

import { crc32 } from "../../base/crc32.ts";
import { type Row, rowWeight } from "../../core/tables/rows/entry.ts";

/** A flat folder. Writes are durable when they resolve. */
export interface ArchiveFiles {
  list(): Promise<string[]>;
  /** Returns fewer bytes if the file is shorter or missing. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Replaces everything from `offset` on. Other work must be able to run between two chunks. */
  write(name: string, offset: number, chunks: Iterable<Uint8Array>): Promise<void>;
  /** Replaces the whole file atomically. */
  replace(name: string, bytes: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

/** Bounds the work of one step, and the size of one request of a restore. */
export const FRAME_WEIGHT = 128 * 1_024;
const HEAD_BYTES = 8;
const FRAME_BYTES_MAX = 64 * 1_048_576;

export class CorruptFile extends Error {
  constructor(name: string, offset: number) {
    super(`The archive's file ${name} is corrupt or incomplete at byte ${offset}`);
  }
}

const checksumOf = (name: string, offset: number, body: Uint8Array): number =>
  crc32(body, crc32(new TextEncoder().encode(`${name} ${offset}`)));

export function frameOf(name: string, offset: number, value: unknown): Uint8Array {
  const body = new TextEncoder().encode(JSON.stringify(value));
  const frame = new Uint8Array(HEAD_BYTES + body.length);
  const head = new DataView(frame.buffer);
  head.setUint32(0, body.length);
  head.setUint32(4, checksumOf(name, offset, body));
  frame.set(body, HEAD_BYTES);
  return frame;
}

/** Returns the new length of the file. */
export async function writeFrames(files: ArchiveFiles, name: string, offset: number, values: Iterable<unknown>) {
  let end = offset;
  function* frames(): Generator<Uint8Array> {
    for (const value of values) {
      const frame = frameOf(name, end, value);
      end += frame.length;
      yield frame;
    }
  }
  await files.write(name, offset, frames());
  return end;
}

/** Yields the frames that begin before `end`. @throws CorruptFile */
export async function* readFrames<Value>(files: ArchiveFiles, name: string, end: number): AsyncGenerator<Value> {
  for (let offset = 0; offset < end;) {
    const bytes = await files.read(name, offset, HEAD_BYTES);
    const head = new DataView(bytes.buffer, bytes.byteOffset);
    if (bytes.length < HEAD_BYTES || head.getUint32(0) > FRAME_BYTES_MAX) throw new CorruptFile(name, offset);
    const body = await files.read(name, offset + HEAD_BYTES, head.getUint32(0));
    if (checksumOf(name, offset, body) !== head.getUint32(4)) throw new CorruptFile(name, offset);
    yield JSON.parse(new TextDecoder().decode(body)) as Value;
    offset += HEAD_BYTES + body.length;
  }
}

/** Unlike `batchesOf`, this does the work for each page only when the page is needed. */
export function* pagesOf(rows: Iterable<Row>): Generator<Row[]> {
  let [page, weight]: [Row[], number] = [[], 0];
  for (const row of rows) {
    page.push(row);
    if ((weight += rowWeight(row)) < FRAME_WEIGHT) continue;
    yield page;
    [page, weight] = [[], 0];
  }
  if (page.length > 0) yield page;
}

/** Removes the manifest first, so that an interruption leaves only files that the next start removes. */
export async function removeFiles(files: ArchiveFiles, id: string): Promise<void> {
  for (const kind of ["manifest", "snapshot", "log"]) await files.remove(`${id}.${kind}`);
}

export const writeManifest = (files: ArchiveFiles, manifest: { readonly id: string }): Promise<void> =>
  files.replace(`${manifest.id}.manifest`, frameOf(`${manifest.id}.manifest`, 0, manifest));

/** Reads the manifests whose ids have this prefix, and removes the files whose manifest was never written. */
export async function readManifests<Manifest>(files: ArchiveFiles, prefix: string, notice: (text: string) => void) {
  const names = new Set((await files.list()).filter((name) => name.startsWith(prefix)));
  const manifests: Manifest[] = [];
  for (const name of [...names].sort())
    try {
      if (name.endsWith(".manifest"))
        for await (const each of readFrames<Manifest>(files, name, 1)) manifests.push(each);
      else if (!names.has(`${name.split(".")[0]}.manifest`)) await files.remove(name);
    } catch (error) {
      notice(`${String(error)}. The files with that name are ignored and can be deleted. The tables are unaffected.`);
    }
  return manifests;
}
