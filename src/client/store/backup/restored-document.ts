/**
 * Decides how a restore or a rewind resets a Yjs document. Its keys cannot be reset one by one: readers merge all
 * pieces, so a later piece that deletes the text would still win, and an open provider would keep making edits that
 * depend on removed pieces. The earlier pieces therefore start a new generation, as after `deleteDocument`.
 */

import { MARKER, generationOf, latestGeneration, suffixOf } from "../../values/document-keys.ts";
import type { Key, Millis, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY } from "../../../core/dynamo/replica/dvvset.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { liveValues, readsTheSame } from "./restored-key.ts";

export const DOCUMENTS = "$yjs";
const DOCUMENT_KEY = /^(\$yjs\/"(?:[^"\\]|\\.)*"\/)(?:restored-)?(.*?)(?:@[1-9]\d{0,14})?$/s;
const MARKED: DvvSet = {
  clock: [],
  siblings: [{ dots: [], operation: "" as OperationId, at: 0, value: MARKER, checksum: 0 }],
};

/** The start of all keys of the document that this key belongs to; undefined for any other key. */
const documentOf = (key: string): string | undefined => DOCUMENT_KEY.exec(key)?.[1];

export function addToDocument<One extends { readonly key: Key }>(documents: Map<string, One[]>, one: One): boolean {
  const document = documentOf(one.key);
  if (document !== undefined) (documents.get(document) ?? documents.set(document, []).get(document)!).push(one);
  return document !== undefined;
}

export interface DocumentPlan {
  /**
   * - "same": the document has exactly the earlier pieces.
   * - "lacking": it has only some of them, or none.
   * - "changed": it has other pieces.
   */
  readonly state: "same" | "lacking" | "changed";
  /** Positive if the document has been deleted or reset since, and negative if it has yet to reach that generation. */
  readonly generationsSince: number;
  /** Whether the document has no pieces now. */
  readonly isEmpty: boolean;
  /** The earlier pieces that readers saw, and those of them that `steps` writes. */
  readonly pieces: readonly ArchiveRecord[];
  readonly written: readonly ArchiveRecord[];
  /** What to write to reset the document. Each step must be complete before the next begins. */
  readonly steps: readonly (readonly ArchiveRecord[])[];
}

/** `earlier` and `present` are the records of the document whose keys start with `document`. */
export function planDocument(
  wall: Millis,
  document: string,
  earlier: readonly ArchiveRecord[],
  present: readonly ArchiveRecord[],
): DocumentPlan {
  const [then, now] = [contentOf(wall, earlier), contentOf(wall, present)];
  const [before, after] = [byId(then.pieces), byId(now.pieces)];
  const isEarlier = ({ key, set }: ArchiveRecord) => readsTheSame(wall, before.get(idOf(key)) ?? EMPTY, set);
  const isChanged = !now.pieces.every(isEarlier);
  const written = then.pieces.filter(({ key }) => isChanged || !after.has(idOf(key)));
  const generation = isChanged ? Math.max(now.generation, then.generation) + 1 : now.generation;
  // A provider that learns of a new generation removes the keys that start with its own id, so the pieces get others.
  const keyOf = (key: Key) => `${document}restored-${idOf(key)}${suffixOf(generation)}` as Key;
  const copies = [...new Map(written.map(({ key, set }) => [keyOf(key), set]))].map(([key, set]) => ({ key, set }));
  const marker = (step: string) => [{ key: `${document}${step}${suffixOf(generation)}` as Key, set: MARKED }];
  const removals = now.live.map(({ key }) => ({ key, set: EMPTY }));
  return {
    state: isChanged ? "changed" : written.length > 0 ? "lacking" : "same",
    generationsSince: now.generation - then.generation,
    isEmpty: now.pieces.length === 0,
    pieces: then.pieces,
    written,
    steps: isChanged ? [marker("deleting"), copies, removals, marker("deleted")] : [copies],
  };
}

function contentOf(wall: Millis, records: readonly ArchiveRecord[]) {
  const live = records.filter(({ set }) => liveValues(wall, set).length > 0);
  const generation = latestGeneration(live);
  const isPiece = (key: Key) => generationOf(key) === generation && !/^delet(ing|ed)$/.test(idOf(key));
  return { live, generation, pieces: live.filter(({ key }) => isPiece(key)) };
}

/** Identifies a piece's part across generations and restores. */
const idOf = (key: Key): string => DOCUMENT_KEY.exec(key)![2]!;
const byId = (pieces: readonly ArchiveRecord[]) => new Map(pieces.map(({ key, set }) => [idOf(key), set]));
