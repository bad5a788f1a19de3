/** What `update.ts` and `creation.ts` share: the steps that a bucket gives them, and how they retry. */

import type { BucketGetResult, BucketPutResult, GetResult, ReadSibling } from "../../api.ts";
import { TimedOutError } from "../../base/errors.ts";
import type { RequestOptions as CallOptions } from "../call-options.ts";
import type { Key, Millis } from "../../core/protocol/identifiers.ts";
import type { Looked } from "../../offline/device-requests.ts";
import type {
  CHANGE_AS_GUESS,
  CHANGE_IS_BLIND,
  CHANGE_REMOVES,
  CHANGE_REPLACES_SHOWN,
  Runs,
} from "../change-traits.ts";
import { expiring } from "../expiry.ts";
import type { CHANGE_INTENT } from "../extension-host.ts";
import type { BucketDrafts } from "./bucket-drafts.ts";
import type { BucketHost } from "./bucket-host.ts";
import { type Kept, pause } from "./kept-requests.ts";
import type { Use } from "./operation-uses.ts";
import type { ReadOptions, Timed, WriteOptions } from "./request-host.ts";
import type { VersionReader } from "./versions.ts";

/** The maximum number of attempts while other devices keep writing. The last attempt may leave a conflict. */
export const CHANGES_MAX = 30;
/** The random backoff before a retry is at most this long, multiplied by the number of attempts so far. */
const CHANGE_AGAIN_MS: Millis = 25;

export type RequestOptions = CallOptions & Timed;
export type Write = WriteOptions & { readonly operation: string };
export type Change<Value> = ((value: Value | undefined) => Value) & {
  readonly [CHANGE_INTENT]?: unknown;
  readonly [CHANGE_IS_BLIND]?: boolean;
  readonly [CHANGE_REMOVES]?: boolean;
  readonly [CHANGE_REPLACES_SHOWN]?: boolean;
  readonly [CHANGE_AS_GUESS]?: (value: Value | undefined) => Value;
};

/** The single-key operations that `bucket.ts` provides. */
export interface BucketSteps<Value> {
  readonly host: BucketHost;
  readonly versions: VersionReader<Value>;
  readonly drafts: BucketDrafts;
  readonly newRuns: () => Runs;
  readonly isLastWriteWins: (address: Key, asked: WriteOptions) => boolean;
  /** Returns the bytes to store, which are sealed if the bucket is. */
  readonly encode: (address: Key, value: Value) => Uint8Array;
  /** What a read returns for a value that was stored as these bytes. A schema may have changed the value. */
  readonly shownAs: (address: Key, value: Value, bytes: Uint8Array) => Value;
  /** The read options and write deadline for one attempt. Without `timeoutMs`, each attempt gets the default. */
  readonly timesOfTry: (given: RequestOptions) => Timed & { readonly read: ReadOptions };
  readonly look: (address: Key, asked: ReadOptions) => Promise<Looked>;
  readonly read: (address: Key, asked: ReadOptions) => Promise<BucketGetResult<Value> & Pick<Looked, "standing">>;
  readonly write: (address: Key, value: Uint8Array | null, asked: Write) => Promise<BucketPutResult>;
  /** Resolves with undefined if somebody has written since the read. */
  readonly writeFirst: (address: Key, value: Uint8Array, asked: Write) => Promise<BucketPutResult | undefined>;
  readonly showing: <Result extends BucketPutResult | undefined>(
    address: Key,
    value: Uint8Array | null,
    asked: Write,
    work: () => Promise<Result>,
  ) => Promise<Result>;
}

/** See `WriteOptions.isChecked`. `got` is undefined if the key is followed. */
export function isChecked(host: BucketHost, got: Pick<Looked, "reached"> | undefined): boolean {
  return (got?.reached ?? true) && !host.device.contact.missesServer;
}

export async function beforeNextTry(host: BucketHost, tries: number, { endsAt }: Timed): Promise<void> {
  const ms = host.below(tries * CHANGE_AGAIN_MS);
  if (ms >= (endsAt?.leftMs ?? Infinity)) throw new TimedOutError("other devices to stop writing the key");
  await pause(host, ms);
}

/** Resends the version from an earlier attempt to get it acknowledged, unless it has expired. */
export async function repeat<Value>(
  { write }: BucketSteps<Value>,
  address: Key,
  { value, operation, expiresAt: deadline }: ReadSibling,
  got: Omit<Kept<GetResult>, "values">,
  { expiresMs: _, ...given }: WriteOptions,
): Promise<BucketPutResult> {
  return value === null ? unwritten(got) : write(address, value, { ...given, operation, context: undefined, deadline });
}

export function unwritten({
  context,
  siblings,
  report,
  reached,
  local,
}: Omit<Kept<GetResult>, "values">): BucketPutResult {
  return { context, siblings: siblings.length, report, reached, ...(local && { local }) };
}

export function useOf(host: BucketHost, what: string, { expiresMs = Infinity }: RequestOptions): Use {
  const at = host.wall();
  return { what, at, ...expiring(at + expiresMs) };
}
