/** Builds data folders of earlier releases for tests: a recorded folder, with more entries in its log if needed. */

import { readFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { STORE_NAMES } from "../../host/driver/memory-storage.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";

export type Files = Readonly<Record<string, Buffer | undefined>>;

export const LOG = "tabring.log";
export const WATERMARK = "tabring.log.end";

/** The files that the server of this protocol version wrote, apart from the history of its tables. */
export function recordedFiles(version: 2 | 3 | 4): Files {
  const folder = new URL(`../../../e2e/recordings/version-${version}-server/`, import.meta.url);
  const names = version < 4 ? [LOG] : [LOG, WATERMARK, "tabring.identity"];
  return Object.fromEntries(names.map((name) => [name, readFileSync(new URL(name, folder))]));
}

export function encodeEntry(number: number, writes: readonly StorageWrite[]): Buffer {
  const body = Buffer.concat(
    writes.flatMap(({ store, key, value }) => {
      const header = Buffer.alloc(7, STORE_NAMES.indexOf(store));
      header.writeUInt16LE(key.length, 1);
      header.writeUInt32LE(value?.length ?? 0xffff_ffff, 3);
      return [header, Buffer.from(key, "utf16le"), value ?? Buffer.alloc(0)];
    }),
  );
  const header = Buffer.alloc(20, "TBR1");
  for (const [i, field] of [number, body.length, crc32(body)].entries()) header.writeUInt32LE(field, 4 + 4 * i);
  header.writeUInt32LE(crc32(header.subarray(0, 16)), 16);
  return Buffer.concat([header, body]);
}

/** The offsets at which the entries of an intact log begin. */
export function entryStarts(log: Buffer): number[] {
  const starts = [];
  for (let at = 8; at < log.length; at += 20 + log.readUInt32LE(at + 8)) starts.push(at);
  return starts;
}

/** The folder after 0.3.0 has acknowledged these commits. */
export function withCommits(files: Files, commits: readonly (readonly StorageWrite[])[]): Files {
  const first = entryStarts(files[LOG]!).length;
  const entries = commits.map((writes, i) => encodeEntry(first + i, writes));
  const log = Buffer.concat([files[LOG]!, ...entries]);
  const watermark = Buffer.from(files[WATERMARK] ?? Buffer.alloc(21));
  watermark.writeDoubleLE(log.length - entries.at(-1)!.length, 0);
  watermark.writeDoubleLE(log.length, 8);
  watermark.writeUInt32LE(crc32(watermark.subarray(0, 17)), 17);
  return { ...files, [LOG]: log, [WATERMARK]: watermark };
}
