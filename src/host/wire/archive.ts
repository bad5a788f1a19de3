/**
 * The binary format of a cluster's archive: `magic chunk*`. It is written and read as a stream, with one chunk in
 * memory. Each chunk is `length (4 bytes, little-endian) check (16 bytes) kind number content`, and the chunks are
 * numbered consecutively from 0:
 *
 *     head       first chunk: format protocol archive-id cluster parameters exporter began-at prefix
 *     table      name typed settings number-of-items; only in format 2
 *     items      item*; they belong to the table before them
 *     records    partition (key set)*; entries with the same key merge
 *     manifest   last chunk: archive-id ended-at chunks bytes (all before it) part*
 *
 * The check is the MD5 of the previous chunk's check and this chunk's body; the chain starts with the MD5 of the magic.
 * This detects a chunk that is corrupt, missing, repeated, moved or from another archive, but not a deliberate forgery.
 * A reader rejects an archive that does not end with a matching manifest.
 *
 * Only an archive with tables has format 2. Builds that read only format 1 therefore refuse it instead of dropping its
 * tables, and still read all other archives. If the exporter could not read the tables, the manifest has one more part,
 * numbered after the last partition, so that programs that check the parts for gaps see this one too.
 */

import { assert } from "../../base/assert.ts";
import { bytesEqual, toHex, utf8Encode } from "../../base/bytes.ts";
import { md5Of } from "../../base/md5.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { DvvSet } from "../../core/dynamo/replica/dvvset.ts";
import {
  DamagedArchiveError,
  MalformedMessageError,
  NewerArchiveError,
  NotAnArchiveError,
  TruncatedArchiveError,
} from "../../base/errors.ts";
import {
  type Key,
  KEY_BYTES_MAX,
  MEMBERS_MAX,
  type Millis,
  type NodeId,
  PARTITIONS_MAX,
  type Partition,
} from "../../core/dynamo/protocol/identifiers.ts";
import { type Digest, addDigests, recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { LARGE_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import {
  ascends,
  checked,
  choice,
  type Field,
  hex,
  list,
  millis,
  type PlainField,
  struct,
  text,
  uint,
} from "./fields.ts";
import {
  type Decoder,
  finishDecoding,
  finishEncoding,
  lengthOf,
  malformed,
  readByte,
  readUint,
  startDecoding,
  startEncoding,
  writeByte,
  writeUint,
} from "./primitives.ts";
import { digest, nodeId, nodeIds, partition, records } from "./values.ts";
import { clusterParameters } from "./view-fields.ts";

/** The newest format that this build writes and reads. */
export const ARCHIVE_FORMAT = 2;
const MAGIC = utf8Encode("TABRING ARCHIVE\n");
const CHECK_BYTES = 16;
const HEADER_BYTES = 4 + CHECK_BYTES;
/** The target size of a chunk. A single record may make a chunk larger. */
const CHUNK_BYTES = 65_536;
export const CHUNK_BYTES_MAX = LARGE_MESSAGE_BYTES_MAX + MESSAGE_BYTES_MAX;

const KIND = { head: 0, records: 1, manifest: 2, table: 3, items: 4 } as const;

export interface ArchiveHead {
  readonly format: number;
  /** The protocol version of the exporter. */
  readonly protocol: number;
  /** 32 random hexadecimal digits, new for each archive. */
  readonly id: string;
  readonly cluster: string;
  readonly parameters: ClusterParameters;
  readonly exporter: NodeId;
  /** Wall-clock time of the exporter. */
  readonly beganAt: Millis;
  /** The archive contains only keys with this prefix. */
  readonly prefix: string;
}

export interface ArchiveRecord {
  readonly key: Key;
  readonly set: DvvSet;
}

export interface ArchiveTable {
  readonly name: string;
  /** True for a table of the DynamoDB API. */
  readonly typed: boolean;
  /** JSON, like each of the table's items. */
  readonly settings: string;
  /** The number of items. */
  readonly items: number;
}

export interface TableContents extends Omit<ArchiveTable, "items"> {
  readonly items: readonly string[];
}

/** What the exporter reports about a partition. The writer adds its own counts. */
export interface ArchivePartFacts {
  readonly partition: Partition;
  /**
   * Wall-clock time of the exporter. The part contains every write that `coversW` nodes had acknowledged by then, or a
   * later write that replaced it.
   */
  readonly beganAt: Millis;
  readonly endedAt: Millis;
  readonly coversW: number;
  readonly attempts: number;
  readonly members: readonly NodeId[];
  /** Members whose records could not all be read. */
  readonly unread: readonly NodeId[];
}

export interface ArchivePart extends ArchivePartFacts {
  /** The number of entries. It equals the number of keys, unless a key appears in two entries. */
  readonly records: number;
  readonly bytes: number;
  /** The sum of the entries' digests. It equals the root of the partition's Merkle tree, unless a key appears twice. */
  readonly digest: Digest;
}

export interface ArchiveManifest {
  readonly id: string;
  readonly endedAt: Millis;
  readonly chunks: number;
  readonly bytes: number;
  /** Ascending by partition. */
  readonly parts: readonly ArchivePart[];
}

/** What a reader returns, in order. */
export type ArchivePiece =
  | { readonly kind: "head"; readonly head: ArchiveHead }
  | { readonly kind: "table"; readonly table: ArchiveTable }
  | { readonly kind: "items"; readonly items: readonly string[] }
  | { readonly kind: "records"; readonly partition: Partition; readonly records: readonly ArchiveRecord[] }
  | { readonly kind: "manifest"; readonly manifest: ArchiveManifest };

/** Running totals of one partition. */
class PartCount {
  records = 0;
  bytes = 0;
  digest: Digest = 0;

  add(records: readonly ArchiveRecord[], bytes: number): void {
    this.records += records.length;
    this.bytes += bytes;
    for (const { key, set } of records) this.digest = addDigests(this.digest, recordDigest(key, set));
  }
}

/**
 * Writes one archive. Call `head` first, then `table`, `recordsOf` and `part` in any order, then `manifest`. Every
 * method except `part` returns the next bytes of the archive.
 */
export class ArchiveWriter {
  readonly #id: string;
  #check: Uint8Array = md5Of(MAGIC);
  #chunks = 0;
  #bytes = 0;
  readonly #counts = new Map<Partition, PartCount>();
  readonly #parts: ArchivePart[] = [];

  constructor(id: string) {
    this.#id = id;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get records(): number {
    return [...this.#counts.values()].reduce((sum, { records }) => sum + records, 0);
  }

  /** An archive that will have tables needs format 2. */
  head(head: Omit<ArchiveHead, "format" | "id">, format: 1 | 2 = 1): Uint8Array {
    assert(this.#chunks === 0, "the head comes first");
    this.#bytes = MAGIC.length;
    const chunk = this.#chunk(KIND.head, archiveHead, { ...head, id: this.#id, format });
    const bytes = new Uint8Array(MAGIC.length + chunk.length);
    bytes.set(MAGIC);
    bytes.set(chunk, MAGIC.length);
    return bytes;
  }

  /** Writes entries of one partition, in as many chunks as they need. */
  *recordsOf(partition: Partition, records: readonly ArchiveRecord[]): Generator<Uint8Array> {
    for (const some of chunked(records, roughBytes)) {
      const chunk = this.#chunk(KIND.records, recordsChunk, { partition, records: some });
      this.#countOf(partition).add(some, chunk.length);
      yield chunk;
    }
  }

  *table({ items, ...table }: TableContents): Generator<Uint8Array> {
    yield this.#chunk(KIND.table, tableChunk, { ...table, items: items.length });
    for (const some of chunked(items, ({ length }) => length)) yield this.#chunk(KIND.items, itemsChunk, some);
  }

  /** Finishes a partition. Call this after all of its records have been written. */
  part(facts: ArchivePartFacts): ArchivePart {
    const { records, bytes, digest } = this.#countOf(facts.partition);
    const part = { ...facts, records, bytes, digest };
    this.#parts.push(part);
    return part;
  }

  /** Ends the archive. */
  manifest(endedAt: Millis): { readonly bytes: Uint8Array; readonly manifest: ArchiveManifest } {
    const parts = this.#parts.sort((a, b) => a.partition - b.partition);
    const manifest = { id: this.#id, endedAt, chunks: this.#chunks, bytes: this.#bytes, parts };
    return { bytes: this.#chunk(KIND.manifest, archiveManifest, manifest), manifest };
  }

  #countOf(partition: Partition): PartCount {
    const count = this.#counts.get(partition) ?? new PartCount();
    this.#counts.set(partition, count);
    return count;
  }

  #chunk<T>(kind: number, field: Field<T>, content: T): Uint8Array {
    const encoder = startEncoding();
    writeByte(encoder, kind);
    writeUint(encoder, this.#chunks++);
    field.write(encoder, content, undefined);
    assert(lengthOf(encoder) <= CHUNK_BYTES_MAX, "a chunk is within its limit");
    const body = finishEncoding(encoder);
    this.#check = checkOf(this.#check, body);
    const chunk = new Uint8Array(HEADER_BYTES + body.length);
    new DataView(chunk.buffer).setUint32(0, body.length, true);
    chunk.set(this.#check, 4);
    chunk.set(body, HEADER_BYTES);
    this.#bytes += chunk.length;
    return chunk;
  }
}

/**
 * Reads one archive from pieces of any size. Each chunk is verified before anything from it is returned. Call `end` to
 * check that the archive is complete.
 * @throws NotAnArchiveError, NewerArchiveError, DamagedArchiveError, TruncatedArchiveError, and nothing else.
 */
export class ArchiveReader {
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #check: Uint8Array = md5Of(MAGIC);
  /** How many bytes the next step needs. */
  #wanted = MAGIC.length;
  #state: "magic" | "length" | "chunk" | "over" = "magic";
  #chunks = 0;
  #bytes = 0;
  #head: ArchiveHead | undefined;
  #manifest: ArchiveManifest | undefined;
  /** How many items of the last table are still to come. */
  #itemsDue = 0;
  readonly #counts = new Map<Partition, PartCount>();

  push(bytes: Uint8Array): ArchivePiece[] {
    const pieces: ArchivePiece[] = [];
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
    while (this.#state !== "over" && this.#pendingBytes >= this.#wanted) {
      if (this.#state === "magic") {
        if (!bytesEqual(this.#take(MAGIC.length), MAGIC)) throw new NotAnArchiveError();
        this.#expect("length", HEADER_BYTES);
      } else if (this.#state === "length") {
        const header = this.#peek(HEADER_BYTES);
        const length = new DataView(header.buffer, header.byteOffset).getUint32(0, true);
        if (length > CHUNK_BYTES_MAX) throw this.#corrupt(`claims a length of ${length} bytes`);
        this.#expect("chunk", HEADER_BYTES + length);
      } else pieces.push(this.#chunk(this.#take(this.#wanted)));
    }
    if (this.#state === "over" && this.#pendingBytes > 0)
      throw new DamagedArchiveError(`${this.#pendingBytes} bytes follow its manifest`);
    return pieces;
  }

  /** Call this at the end of the input. Throws if the archive is incomplete. */
  end(): { readonly head: ArchiveHead; readonly manifest: ArchiveManifest } {
    if (this.#state === "magic") throw new NotAnArchiveError();
    if (this.#head === undefined || this.#manifest === undefined) throw new TruncatedArchiveError(this.#chunks);
    return { head: this.#head, manifest: this.#manifest };
  }

  #expect(state: "length" | "chunk" | "over", wanted: number): void {
    this.#state = state;
    this.#wanted = wanted;
  }

  #peek(length: number): Uint8Array {
    const bytes = this.#take(length);
    this.#pending.unshift(bytes);
    this.#pendingBytes += length;
    return bytes;
  }

  #take(length: number): Uint8Array {
    const [first] = this.#pending;
    let taken: Uint8Array;
    if (first !== undefined && first.length >= length) {
      taken = first.subarray(0, length);
      this.#pending[0] = first.subarray(length);
    } else {
      taken = new Uint8Array(length);
      for (let at = 0; at < length;) {
        const next = this.#pending[0]!;
        const part = next.subarray(0, length - at);
        taken.set(part, at);
        at += part.length;
        if (part.length === next.length) this.#pending.shift();
        else this.#pending[0] = next.subarray(part.length);
      }
    }
    while (this.#pending[0]?.length === 0) this.#pending.shift();
    this.#pendingBytes -= length;
    return taken;
  }

  #chunk(chunk: Uint8Array): ArchivePiece {
    const body = chunk.subarray(HEADER_BYTES);
    const check = checkOf(this.#check, body);
    if (!bytesEqual(check, chunk.subarray(4, HEADER_BYTES))) throw this.#corrupt("does not match its checksum");
    this.#check = check;
    try {
      const decoder = startDecoding(body);
      const kind = readByte(decoder, "the kind of a chunk");
      const number = readUint(decoder, "the number of a chunk");
      if (number !== this.#chunks) throw malformed(`it is number ${number}`);
      const piece = this.#read(decoder, kind, chunk.length);
      finishDecoding(decoder);
      this.#chunks++;
      if (kind !== KIND.manifest) this.#bytes += chunk.length + (kind === KIND.head ? MAGIC.length : 0);
      return piece;
    } catch (error) {
      if (!(error instanceof MalformedMessageError)) throw error;
      throw this.#corrupt(error.message);
    }
  }

  #read(decoder: Decoder, kind: number, chunkBytes: number): ArchivePiece {
    if ((this.#chunks === 0) !== (kind === KIND.head)) throw malformed("the head is not the first chunk");
    if (this.#itemsDue > 0 && kind !== KIND.items) throw malformed(`a table lacks ${this.#itemsDue} of its items`);
    switch (kind) {
      case KIND.head: {
        const head = archiveHead.read(decoder, undefined);
        this.#head = head;
        this.#expect("length", HEADER_BYTES);
        return { kind: "head", head };
      }
      case KIND.table: {
        if (this.#head?.format === 1) throw malformed("an archive of format 1 has a table");
        const table = tableChunk.read(decoder, undefined);
        this.#itemsDue = table.items;
        this.#expect("length", HEADER_BYTES);
        return { kind: "table", table };
      }
      case KIND.items: {
        const items = itemsChunk.read(decoder, undefined);
        if (this.#itemsDue === 0 || items.length > this.#itemsDue) throw malformed("its items belong to no table");
        this.#itemsDue -= items.length;
        this.#expect("length", HEADER_BYTES);
        return { kind: "items", items };
      }
      case KIND.records: {
        const piece = recordsChunk.read(decoder, undefined);
        const count = this.#counts.get(piece.partition) ?? new PartCount();
        this.#counts.set(piece.partition, count);
        count.add(piece.records, chunkBytes);
        this.#expect("length", HEADER_BYTES);
        return { kind: "records", ...piece };
      }
      case KIND.manifest: {
        const manifest = archiveManifest.read(decoder, undefined);
        this.#verifyManifest(manifest);
        this.#manifest = manifest;
        this.#expect("over", 0);
        return { kind: "manifest", manifest };
      }
      default:
        throw malformed(`a chunk of kind ${kind}`);
    }
  }

  /** Compares the manifest with what was read. */
  #verifyManifest(manifest: ArchiveManifest): void {
    if (manifest.id !== this.#head?.id) throw malformed("its manifest belongs to another archive");
    if (manifest.chunks !== this.#chunks || manifest.bytes !== this.#bytes)
      throw malformed(
        `its manifest lists ${manifest.chunks} chunks with ${manifest.bytes} bytes, but it has ` +
          `${this.#chunks} with ${this.#bytes}`,
      );
    const left = new Map(this.#counts);
    for (const { partition, records, bytes, digest } of manifest.parts) {
      const count = left.get(partition) ?? new PartCount();
      left.delete(partition);
      if (count.records !== records || count.bytes !== bytes || count.digest !== digest)
        throw malformed(`its data for partition ${partition} does not match its manifest`);
    }
    if (left.size > 0) throw malformed(`it has partitions that its manifest does not list`);
  }

  #corrupt(what: string): DamagedArchiveError {
    return new DamagedArchiveError(`chunk ${this.#chunks} ${what}`);
  }
}

function checkOf(before: Uint8Array, body: Uint8Array): Uint8Array {
  const all = new Uint8Array(before.length + body.length);
  all.set(before);
  all.set(body, before.length);
  return md5Of(all);
}

/** Splits a list into the contents of chunks. */
function* chunked<T>(all: readonly T[], bytesOf: (each: T) => number): Generator<readonly T[]> {
  for (let first = 0, end = 0; first < all.length; first = end) {
    for (let bytes = 0; end < all.length && bytes < CHUNK_BYTES; end++) bytes += bytesOf(all[end]!);
    yield all.slice(first, end);
  }
}

function roughBytes({ key, set }: ArchiveRecord): number {
  let bytes = 8 + key.length + set.clock.length * 26;
  for (const sibling of set.siblings) bytes += 64 + 26 * sibling.dots.length + (sibling.value?.length ?? 0);
  return bytes;
}

const archiveId = hex("the archive's id", 16);

/** The format comes first and is checked first, because everything after it may differ in a newer format. */
const archiveFormat: PlainField<number> = {
  write: writeUint,
  read(decoder) {
    const format = readUint(decoder, "the format", 1);
    if (format > ARCHIVE_FORMAT) throw new NewerArchiveError(format, ARCHIVE_FORMAT);
    return format;
  },
};
const archiveHead = struct<ArchiveHead>({
  format: archiveFormat,
  protocol: uint("the protocol", 1),
  id: archiveId,
  cluster: text("the cluster", 0, 256),
  parameters: clusterParameters,
  exporter: nodeId,
  beganAt: millis("when it began"),
  prefix: text("the start of keys", 0, KEY_BYTES_MAX),
});

const recordsChunk = struct<{ readonly partition: Partition; readonly records: readonly ArchiveRecord[] }>({
  partition,
  records: records(CHUNK_BYTES_MAX),
});

const tableChunk = struct<ArchiveTable>({
  name: text("the name of a table", 1, 255),
  typed: choice("the kind of a table", [false, true]),
  settings: text("the settings of a table", 0, MESSAGE_BYTES_MAX),
  items: uint("a number of items"),
});
const itemsChunk = list("items", CHUNK_BYTES, 1, text("an item", 0, MESSAGE_BYTES_MAX));

const part = struct<ArchivePart>({
  partition: uint("a partition", 0, PARTITIONS_MAX),
  records: uint("a number of records"),
  bytes: uint("a number of bytes"),
  digest,
  beganAt: millis("when a part began"),
  endedAt: millis("when a part ended"),
  coversW: uint("a quorum", 1, MEMBERS_MAX + 1),
  attempts: uint("a number of attempts", 1),
  members: nodeIds("members"),
  unread: nodeIds("members"),
});
const archiveManifest = struct<ArchiveManifest>({
  id: archiveId,
  endedAt: millis("when it ended"),
  chunks: uint("the number of chunks"),
  bytes: uint("the number of bytes"),
  parts: checked(list("parts", 65_536, 10, part), (parts) =>
    ascends(parts, (each) => each.partition) ? undefined : "its parts are not in order",
  ),
});

/**
 * The operation id of a restored write: 32 hexadecimal digits derived from `parts`, so that restoring twice gives
 * the same id.
 */
export function restoredOperation(...parts: readonly string[]): string {
  return toHex(md5Of(utf8Encode(parts.join("\n"))));
}
