/**
 * Reads a bucket in the form of the JSON file. Records, counters and sets are recognized by their stored form, so the
 * caller need not name them. Values are read as stored, without a schema, so that no field and no old value is lost.
 */

import type { Bucket, BucketOptions, JsonBuckets, Store } from "../api.ts";
import { bytesEqual } from "../../base/bytes.ts";
import { IncompleteListError } from "../../base/errors.ts";
import { isPlain } from "../../host/driver/arguments.ts";
import { decodeJson } from "../../reconcile/canonical-json.ts";
import { compareTexts, mergeRecords } from "../../reconcile/field-record.ts";
import { itemsOf, mergeSets, setFromJson } from "../../reconcile/observed-remove-set.ts";
import { HISTORY_FIELD, digestOf, recordFromJson, shownFields } from "../../reconcile/record-format.ts";
import { mergeShares, sharesFromJson, totalOf } from "../../reconcile/up-down-counter.ts";
import { IMPLIED } from "../bindings/records/record-values.ts";
import { pauseWhile } from "../offline/kept-requests.ts";
import { extensionHost } from "../store/extension-host.ts";
import { isSealed } from "../store/buckets/value-cipher.ts";
import { CODEC_CONFLICTS, CODEC_RUNS } from "../store/change-traits.ts";
import { readsJson } from "../store/json.ts";
import type { Item } from "./json-format.ts";

const MEETING_MS = 5_000;

/** The type in the API omits `codec`, so that it accepts the options of any value type. */
export type GivenOptions = JsonBuckets[string] & Partial<Pick<BucketOptions<unknown>, "codec">>;

export interface StoredItems {
  readonly items: ReadonlyMap<string, Item>;
  /** The keys whose values the file cannot carry. */
  readonly unfit: ReadonlyMap<string, "sealed" | "not JSON">;
  readonly isComplete: boolean;
}

/** A store that has just opened gets MEETING_MS to find a member. */
export async function meetsCluster(store: Store, signal: AbortSignal | undefined): Promise<boolean> {
  const host = extensionHost(store, "exportJson");
  const isSearching = () => ["starting", "waiting"].includes(store.status.state);
  await pauseWhile(host, isSearching, MEETING_MS, signal);
  return !isSearching();
}

export function optionsFor(buckets: JsonBuckets | undefined, name: string): GivenOptions {
  return (buckets !== undefined && Object.hasOwn(buckets, name) && buckets[name]) || {};
}

/** What the codec in a bucket's options stores. */
export function codecKind({ codec }: GivenOptions): "json" | "records" | "counters or sets" | "custom" {
  if (codec === undefined || readsJson(codec)) return "json";
  return CODEC_CONFLICTS in codec ? "records" : CODEC_RUNS in codec ? "counters or sets" : "custom";
}

/** The options that decide which stored bytes a key refers to. An explicit `seal: undefined` must stay an error. */
export function placeOf(options: GivenOptions): Pick<GivenOptions, "seal" | "sealedAs" | "keys"> {
  const given = Object.entries(options).filter(([name]) => name === "seal" || name === "sealedAs");
  return { ...Object.fromEntries(given), keys: options.keys ?? "composed" };
}

/** Its reads mark nothing as seen, so the application's next put does not replace a value that only this has read. */
export function rawBucket(
  store: Store,
  name: string,
  options: GivenOptions,
  reconcile?: (siblings: readonly Uint8Array[]) => Uint8Array,
): Bucket<Uint8Array> {
  return store.bucket<Uint8Array>(name, {
    ...placeOf(options),
    ...(reconcile && { reconcile }),
    codec: { encode: (bytes) => bytes, decode: (bytes) => bytes },
    conflicts: "newest",
    overwrites: "nothing",
    offline: "keep",
  });
}

export async function storedItems(
  store: Store,
  name: string,
  options: GivenOptions,
  signal: AbortSignal | undefined,
): Promise<StoredItems> {
  const asked = { ...(signal && { signal }) };
  const bucket = rawBucket(store, name, options);
  const [items, unfit] = [new Map<string, Item>(), new Map<string, "sealed" | "not JSON">()];
  const add = (key: string, shown: Uint8Array | undefined, all: readonly Uint8Array[], expiresAt?: number): void => {
    const item = itemOf(shown, all, codecKind(options) === "records");
    if (item !== undefined) items.set(key, { ...item, expiresAt });
    else unfit.set(key, all.some(isSealed) ? "sealed" : "not JSON");
  };
  try {
    // A list omits a key whose newest write is a delete, unless its bucket merges siblings. Both lists share one read.
    const merging = rawBucket(store, name, options, ([first]) => first!);
    const [listing, merged] = await Promise.all([bucket.list(asked), merging.list(asked)]);
    for (const { key, value, values = [value], expiresAt } of listing) add(key, value, values, expiresAt);
    const rest = merged.map(({ key }) => key).filter((key) => !items.has(key) && !unfit.has(key));
    for (const [at, { value, values, expiresAt, error }] of (await bucket.getMany(rest, asked)).entries())
      if (error !== undefined) throw error;
      else if (values.length > 0) add(rest[at]!, value, values, expiresAt);
    for (const { key, error } of listing.unreadable!)
      unfit.set(key, error.name === "SealError" ? "sealed" : "not JSON");
    return { items, unfit, isComplete: listing.complete! && merged.complete! };
  } catch (error) {
    if (error instanceof IncompleteListError) return { items, unfit, isComplete: false };
    throw error;
  }
}

/** Undefined if JSON cannot carry the key. */
function itemOf(shown: Uint8Array | undefined, all: readonly Uint8Array[], isRecord: boolean): Item | undefined {
  const values = all.map((bytes) => decodeJson(bytes, Infinity));
  if (values.includes(undefined)) return undefined;
  const allAs = <Form>(parse: (json: unknown) => Form | undefined): Form[] | undefined => {
    const forms = values.map(parse);
    return forms.includes(undefined) ? undefined : (forms as Form[]);
  };
  const shares = allAs(sharesFromJson);
  if (shares) return { kind: "counters", value: totalOf(shares.reduce(mergeShares)), hidden: [] };
  const sets = allAs(setFromJson);
  if (sets) return { kind: "sets", value: itemsOf(sets.reduce(mergeSets)), hidden: [] };
  // The initial value of a record has no history, and is told from a plain object only by its bucket's options.
  const hasHistory = values.some((value) => isPlain(value) && HISTORY_FIELD in value);
  const record = hasHistory || isRecord ? allAs(recordFromJson)?.reduce(mergeRecords) : undefined;
  if (record !== undefined) {
    const hidden = [...record.fields].flatMap(([field, [first, ...others]]) =>
      others
        .filter(({ at, text }) => at !== IMPLIED && digestOf(text) !== digestOf(first!.text))
        .map(({ text }) => ({ [field]: JSON.parse(text) as unknown })),
    );
    return { kind: "records", value: shownFields(record), hidden };
  }
  const shownAt = shown === undefined ? -1 : all.findIndex((bytes) => bytesEqual(bytes, shown));
  const value = shown && (shownAt < 0 ? decodeJson(shown, Infinity) : values[shownAt]);
  const hidden = values.filter((_, at) => !shown || !bytesEqual(all[at]!, shown));
  // The order of siblings depends on their writers, and equal data should give equal files.
  return { kind: "values", value, hidden: hidden.sort((a, b) => compareTexts(JSON.stringify(a), JSON.stringify(b))) };
}
