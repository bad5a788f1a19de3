/** Reads an archive from its source, and verifies it. The tables are kept in memory; the records are not. */

import type { ArchiveManifestInfo, ArchiveSource } from "../../api.ts";
import { RECEIPTS } from "../../values/reaction-receipts.ts";
import { DamagedArchiveError } from "../../../base/errors.ts";
import { personsFrom } from "../../../core/extensions/access/person-sources.ts";
import { InvalidArgumentError, describeValue } from "../../../host/driver/arguments.ts";
import { onDemand } from "../../../host/driver/on-demand.ts";
import { isBytes } from "../../../host/driver/request.ts";
import {
  type ArchivePiece,
  ArchiveReader,
  type ArchiveRecord,
  type TableContents,
} from "../../../host/wire/archive.ts";
import { verdictOf } from "./archive-gaps.ts";
import { listIn, rolesPrefix } from "./archived-roles.ts";
import { settingsIn, settingsKey } from "./archived-settings.ts";
import { partialKeysIn } from "./large-keys.ts";

export const tableCode = onDemand("the tables in archives", () => import("./archive-tables.ts"));

/** The chunk size for copying an in-memory archive. */
const SOURCE_BYTES = 1_048_576;
/** More than the heap of any server holds. */
const TABLE_TEXT_MAX = 64 * 2 ** 30;

/** Copies the bytes: the caller may reuse one buffer for all chunks, or change the archive while it is read. */
async function* bytesOf(source: ArchiveSource): AsyncGenerator<Uint8Array> {
  if (isBytes(source))
    for (let at = 0; at < source.length; at += SOURCE_BYTES)
      yield new Uint8Array(source.subarray(at, at + SOURCE_BYTES));
  else if (typeof source === "function")
    for await (const bytes of source()) {
      if (!isBytes(bytes)) throw notASource("A chunk from the archive's source is", bytes);
      yield new Uint8Array(bytes);
    }
  else {
    if (typeof (source as Partial<Blob> | undefined)?.stream !== "function") throw notASource("The archive is", source);
    const reader = source.stream().getReader();
    try {
      for (let got = await reader.read(); !got.done; got = await reader.read()) yield got.value;
    } finally {
      reader.releaseLock();
    }
  }
}

function notASource(what: string, given: unknown): InvalidArgumentError {
  return new InvalidArgumentError(
    `${what} ${describeValue(given)}. Nothing was restored. ` +
      "Pass a Blob, a Uint8Array, or a function that returns a new iterable of Uint8Arrays on each call.",
  );
}

/** Verifies and yields every piece of an archive, in order. Throws if the archive is incomplete. */
export async function* piecesOf(source: ArchiveSource, signal: AbortSignal | undefined): AsyncGenerator<ArchivePiece> {
  const reader = new ArchiveReader();
  for await (const bytes of bytesOf(source)) {
    signal?.throwIfAborted();
    yield* reader.push(bytes);
  }
  reader.end();
}

/** Reads the whole archive and returns its description. Throws if the archive is invalid. */
export async function verifyArchive(source: ArchiveSource, signal?: AbortSignal): Promise<ArchiveManifestInfo> {
  return (await verify(source, signal)).info;
}

/** Also returns the tables, roles and settings, so that a restore writes exactly what was validated. */
export async function verify(
  source: ArchiveSource,
  signal: AbortSignal | undefined,
  visit?: (record: ArchiveRecord) => void,
) {
  let read: Partial<ArchiveManifestInfo> = {};
  let [records, tableText] = [0, 0];
  const contents: (TableContents & { readonly items: string[] })[] = [];
  const ofRoles: ArchiveRecord[] = [];
  let ofSettings: ArchiveRecord | undefined;
  let hasReceipts = false;
  const partial = new Set<string>();
  for await (const piece of piecesOf(source, signal)) {
    if (piece.kind === "head") read = { ...piece.head };
    else if (piece.kind === "records") {
      for (const key of partialKeysIn(piece.records)) partial.add(key);
      hasReceipts ||= piece.records.some(({ key }) => key.startsWith(RECEIPTS));
      const [prefix, settings] = [rolesPrefix(read.id!), settingsKey(read.id!)];
      for (const record of piece.records)
        if (record.key.startsWith(prefix)) ofRoles.push(record);
        else if (record.key === settings) ofSettings = record;
        else {
          records++;
          visit?.(record);
        }
    } else if (piece.kind === "manifest") read = { ...read, ...piece.manifest };
    else {
      if (piece.kind === "table") contents.push({ ...piece.table, items: [] });
      else for (const item of piece.items) contents.at(-1)!.items.push(item);
      for (const text of piece.kind === "table" ? [piece.table.settings] : piece.items) tableText += 64 + text.length;
      if (tableText > TABLE_TEXT_MAX) throw new DamagedArchiveError("its tables are larger than a cluster's can be");
    }
  }
  const whole = read as ArchiveManifestInfo;
  const access = listIn(ofRoles);
  const from = access && personsFrom(access);
  const info: ArchiveManifestInfo = {
    ...whole,
    records,
    tables: contents.map(({ name, typed, items }) => ({ name, typed, items: items.length })),
    lacksTables: whole.parts.at(-1)?.partition === whole.parameters.partitions,
    roles: access === undefined ? [] : access.roles.map(({ name }) => name),
    ...(from !== undefined && { personsFrom: from }),
    lacksRoles: access === undefined,
    partialKeys: [...partial],
    ...verdictOf(whole.parts, whole.parameters.w, access === undefined || partial.size > 0),
  };
  return {
    info,
    access,
    settings: ofSettings === undefined ? [] : settingsIn(ofSettings),
    hasReceipts,
    tables: contents.length === 0 ? [] : await (await tableCode()).checkTables(contents),
  };
}
