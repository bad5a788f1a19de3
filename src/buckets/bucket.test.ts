/** How a bucket turns siblings into one value, and which options it passes on to the store. */

import { describe, expect, test } from "vitest";
import type { BucketOptions, GetOptions, GetResult, Merge, PutOptions, PutResult } from "../api.ts";
import { type BucketHost, makeBucket, mergeOf } from "./bucket.ts";
import { utf8Encode } from "../base/bytes.ts";
import type { BucketPolicy } from "../core/membership/buckets.ts";
import type { Sibling } from "../core/replica/dvvset.ts";
import { UnknownMergeError } from "../base/errors.ts";
import { FollowedPrefixes } from "./followed-keys.ts";
import { json } from "../json.ts";
import { KeyForms } from "./key-forms.ts";
import { SeenVersions } from "./seen-versions.ts";
import { UnspreadWrites } from "./unspread-writes.ts";
import type { OperationId } from "../core/protocol/identifiers.ts";

type Numbers = number[];
const codec = json<Numbers>();
const union = (siblings: readonly Numbers[]): Numbers => [...new Set(siblings.flat())].sort((a, b) => a - b);
const first = (siblings: readonly Numbers[]): Numbers => siblings[0]!;

/** A store in which every key has these values as siblings, each later than the one before. */
function world(values: readonly (Numbers | null)[], set?: BucketPolicy, merges: Record<string, Merge> = {}) {
  const asked: { key: string; options: GetOptions | PutOptions }[] = [];
  const siblings = values.map((value, i): Sibling => ({
    dots: [],
    operation: String(i).padStart(32, "0") as OperationId,
    at: i,
    value: value === null ? null : codec.encode(value),
    checksum: 0,
  }));
  const context = utf8Encode("seen");
  const requests = {
    get: async (key: string, options: GetOptions) => {
      asked.push({ key, options });
      return Promise.resolve({ siblings, context, clock: [], values: [] } as unknown as GetResult);
    },
    put: async (key: string, _: Uint8Array | null, options: PutOptions) => {
      asked.push({ key, options });
      return Promise.resolve({ siblings: 1 } as PutResult);
    },
    now: () => 0,
    wall: () => 0,
    pause: async () => Promise.resolve(),
    isOpen: () => true,
  };
  const host: BucketHost = {
    ...requests,
    seen: new SeenVersions(),
    forms: new KeyForms(),
    unspread: new UnspreadWrites(requests, () => true),
    followed: new FollowedPrefixes({
      follow: () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) }),
      readAll: () => Promise.resolve([]),
      after: () => () => undefined,
      isOpen: () => true,
    }),
    isSpread: () => true,
    newOperation: () => "0".repeat(32),
    throughFirstOwner: (_, context) => context,
    inTurnOfTabs: (_, work) => work(),
    policyOf: () => set,
    mergeNamed: (name) => merges[name],
  };
  const bucket = (options: Partial<BucketOptions<Numbers>> = {}) =>
    makeBucket<Numbers>(host, "carts", { codec, ...options });
  return { asked, bucket };
}

describe("the one value of several siblings", () => {
  const values = [[3], [1], [2], null];
  const value = async (set: BucketPolicy | undefined, options: Partial<BucketOptions<Numbers>> = {}) =>
    (
      await world(values, set, { union: mergeOf(codec, union) })
        .bucket(options)
        .get("ada")
    ).value;

  test("comes from the store's merge that the bucket's policy names", async () => {
    expect(await value("merge:union")).toEqual([1, 2, 3]);
  });

  test("is the latest if the last write wins", async () => {
    expect(await value("last-write-wins")).toEqual([2]);
    expect(await value(undefined, { policy: "last-write-wins", reconcile: first })).toEqual([2]);
  });

  test("comes from the caller's reconciler, whatever is set for the bucket", async () => {
    for (const set of [undefined, "siblings", "last-write-wins", "merge:union"] as const)
      expect(await value(set, { reconcile: first })).toEqual([3]);
  });

  test("is refused by name if nothing says how to merge, and all siblings can still be read", async () => {
    const { bucket } = world(values, "merge:newest");
    const refused: unknown = await bucket()
      .get("ada")
      .catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(UnknownMergeError);
    expect(refused).toMatchObject({ code: "unknown-merge", merge: "newest" });
    expect((refused as Error).message).toMatch(
      /carts\/ada has 3 siblings.*"newest".*Nothing is lost.*merges: \{ "newest"/,
    );
    await expect(world(values, "siblings").bucket().get("ada")).rejects.toThrow(/give `bucket` a `reconcile`/);
    await expect(bucket().update("ada", () => [9])).rejects.toBeInstanceOf(UnknownMergeError);
    await expect(bucket().watch("ada")[Symbol.asyncIterator]().next()).rejects.toBeInstanceOf(UnknownMergeError);
  });

  test("needs no merge if there is one value or none", async () => {
    expect(
      (
        await world([[7], null], "merge:newest")
          .bucket()
          .get("ada")
      ).value,
    ).toEqual([7]);
    expect((await world([null], "merge:newest").bucket().get("ada")).value).toBeUndefined();
  });
});

test("a request passes on only the options that were given, so that the bucket's defaults apply to the rest", async () => {
  const { asked, bucket } = world([[1]]);
  await bucket().get("ada");
  await bucket().put("ada", [2]);
  await bucket({ r: 1, pr: 1, w: 2, pw: 2, policy: "siblings" }).update("ada", () => [3]);
  const operation = "0".repeat(32);
  expect(asked).toEqual([
    { key: "carts/ada", options: {} },
    { key: "carts/ada", options: { operation } },
    { key: "carts/ada", options: { r: 1, pr: 1 } },
    { key: "carts/ada", options: { w: 2, pw: 2, policy: "siblings", context: utf8Encode("seen"), operation } },
  ]);
});
