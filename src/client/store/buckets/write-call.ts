/** What `put.ts`, `update.ts` and `creation.ts` have in common, and the steps that a bucket gives them. */

import type { BucketPutResult, Context, GetResult } from "../../api.ts";
import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock, Dot } from "../../../core/dynamo/replica/dvvset.ts";
import type { Looked } from "../../offline/device-reads.ts";
import type { Base, Terms } from "../../offline/draft.ts";
import { decodeContext, encodeContext } from "../../../host/wire/context.ts";
import type { ChosenOptions, RequestOptions as CallOptions } from "../call-options.ts";
import type { Runs } from "../change-traits.ts";
import type { BucketHost } from "./bucket-host.ts";
import type { ReadOptions, Timed, WriteOptions } from "../../offline/request-host.ts";
import type { VersionReader } from "./versions.ts";

export type RequestOptions = CallOptions & Timed;

/** The record that a write is computed from. `reached` and `report` are set if it has just been read. */
export type Found = Pick<GetResult, "siblings" | "clock"> &
  Partial<Pick<Base, "standing"> & Pick<Looked, "reached" | "report">>;

export interface Plan {
  /** Null for a delete. */
  readonly value: Uint8Array | null;
  readonly options: WriteOptions & { readonly operation: string };
}

/** Wraps a promise, so that the key's next call can go on before it settles. */
export interface Started {
  readonly outcome: Promise<BucketPutResult> | BucketPutResult;
}

/** One call. It decides what to write, and `bucket-writes.ts` has that sent. */
export interface WriteCall {
  termsOf(address: Key): Terms;
  /** Returns undefined, or throws, if the call would not write. Returns the same write for the same record. */
  plan(address: Key, found: Found, loan?: Dot): Plan | undefined;
  /** False if `earlier` would find nothing, which saves its read. */
  mayBeRetry?(address: Key): boolean;
  /** For a call with an operation id: an earlier attempt's write, which is to be sent again, or its result. */
  earlier?(address: Key, got: Looked): Plan | BucketPutResult | undefined;
  /** Waits for the write of the last plan, and remembers the caller's operation id. */
  record?(address: Key, writing: Promise<BucketPutResult>): Promise<BucketPutResult>;
}

export interface BucketSteps<Value> extends Pick<ChosenOptions<Value>, "overwrites" | "deletesAll" | "offline"> {
  readonly host: BucketHost;
  readonly versions: VersionReader<Value>;
  readonly quorums: ReadOptions & WriteOptions;
  /** Set for the deletes of `clear`, which also remove the hidden values that the page has not got. */
  readonly erasesHidden?: boolean;
  readonly newRuns: () => Runs;
  readonly isLastWriteWins: (address: Key, asked: WriteOptions) => boolean;
  readonly encode: (address: Key, value: Value, bytesMax?: number) => Uint8Array;
  readonly sealed: (address: Key, bytes: Uint8Array, bytesMax?: number) => Uint8Array;
  /** The options with the bucket's default time limit, and with half of that for a read that precedes a write. */
  readonly timed: <Asked extends ReadOptions>(asked: Asked) => Asked;
  readonly halved: (asked: ReadOptions) => ReadOptions;
  /** An internal read. The caller does not see the result, so its versions are not marked as seen. */
  readonly look: (address: Key, asked: ReadOptions, needsValue?: boolean) => Promise<Looked>;
  /** With `offline: "keep"`, a put proceeds even if this read fails. It then becomes a sibling of existing values. */
  readonly lookBeforeWrite: (address: Key, asked: ReadOptions) => Promise<Looked | undefined>;
}

export function contextOf(host: BucketHost, key: Key, clock: Clock): Context {
  return encodeContext({ key, clock, first: host.self() });
}

export function clockOf(address: Key, context: Context | undefined): Clock {
  return context === undefined ? [] : decodeContext(address, context).clock;
}

export function resultWithoutWrite({ context, siblings, report, reached, local }: Looked): BucketPutResult {
  return { context, siblings: siblings.length, report, reached, ...(local && { local }) };
}

/** Sends the version from an earlier attempt again to get it acknowledged, unless it has expired. */
export function repeat(
  version: Found["siblings"][number],
  got: Looked,
  { expiresMs: _, ...given }: WriteOptions,
): Plan | BucketPutResult {
  const { value, operation, expiresAt: deadline } = version;
  return value === null
    ? resultWithoutWrite(got)
    : { value, options: { ...given, operation, context: undefined, deadline } };
}
