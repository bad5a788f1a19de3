/** How a bucket turns siblings into one value, and which options it passes on to the store. */

import { afterEach, describe, expect, test, vi } from "vitest";
import type { BucketOptions } from "../../api.ts";
import { UnknownMergeError } from "../../../base/errors.ts";
import type { BucketPolicy } from "../../../core/dynamo/membership/buckets.ts";
import { Driver } from "../../../host/driver/driver.ts";
import { json } from "../json.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { mergeOf } from "./versions.ts";

type Numbers = number[];
type Options = Partial<BucketOptions<Numbers>>;
const codec = json<Numbers>();
const union = (siblings: readonly Numbers[]): Numbers => [...new Set(siblings.flat())].sort((a, b) => a - b);
const first = (siblings: readonly Numbers[]): Numbers => siblings[0]!;

const clusters: MemoryCluster[] = [];
afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.close())));

/** A bucket whose key "ada" has these values as siblings, each later than the one before. */
async function carts(values: readonly (Numbers | null)[], set?: BucketPolicy, options: Options = {}) {
  const config = { history: {}, merges: { union: mergeOf(codec, union) } };
  const cluster = await MemoryCluster.of(1, "test", {}, config);
  clusters.push(cluster);
  const store = cluster.stores[0]!;
  for (const [i, value] of values.entries()) {
    const named = { operation: String(i).padStart(32, "0") };
    await cluster.clock.during(
      value === null ? store.delete("carts/ada", named) : store.put("carts/ada", codec.encode(value), named),
    );
  }
  if (set !== undefined) await cluster.clock.during(store.setBucket("carts", { policy: set }));
  return store.bucket("carts", { codec, ...options });
}

describe("the merged value of several siblings", () => {
  const values = [[3], [1], [2], null];
  const value = async (set: BucketPolicy | undefined, options?: Options) =>
    (await (await carts(values, set, options)).get("ada")).value;

  test("comes from the merge function named by the bucket's policy", async () => {
    expect(await value("merge:union")).toEqual([1, 2, 3]);
  });

  test("is the newest sibling under last-write-wins", async () => {
    expect(await value("last-write-wins")).toEqual([2]);
    expect(await value(undefined, { policy: "last-write-wins", reconcile: first })).toEqual([2]);
  });

  test("comes from the caller's reconciler, regardless of the bucket's policy", async () => {
    for (const set of [undefined, "siblings", "last-write-wins", "merge:union"] as const)
      expect(await value(set, { reconcile: first })).toEqual([3]);
  });

  test("is rejected with an UnknownMergeError if no merge function is available", async () => {
    const bucket = await carts(values, "merge:newest");
    const refused: unknown = await bucket.get("ada").catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(UnknownMergeError);
    expect(refused).toMatchObject({ code: "unknown-merge", merge: "newest" });
    expect((refused as Error).message).toMatch(
      /carts\/ada has 3 siblings.*"newest".*Nothing is lost.*merges: \{ "newest"/,
    );
    await expect((await carts(values, "siblings")).get("ada")).rejects.toThrow(/pass the `reconcile` option/);
    await expect(bucket.update("ada", () => [9])).rejects.toBeInstanceOf(UnknownMergeError);
    await expect(bucket.watch("ada")[Symbol.asyncIterator]().next()).rejects.toBeInstanceOf(UnknownMergeError);
  });

  test("needs no merge if there is one value or none", async () => {
    expect((await (await carts([[7], null], "merge:newest")).get("ada")).value).toEqual([7]);
    expect((await (await carts([null], "merge:newest")).get("ada")).value).toBeUndefined();
  });
});

test("a request passes on only the given options, so that the bucket's defaults apply to the rest", async () => {
  const plain = await carts([]);
  const tuned = await carts([], undefined, { r: 1, pr: 1, w: 2, pw: 1, policy: "siblings" });
  const [gets, puts] = [vi.spyOn(Driver.prototype, "get"), vi.spyOn(Driver.prototype, "put")];
  for (const bucket of [plain, tuned]) await bucket.update("ada", () => [3]);
  expect(gets.mock.calls.map(([, quorum]) => quorum)).toEqual([{}, { r: 1, pr: 1 }]);
  expect(puts.mock.calls.map(([, { w, pw, dw, policy }]) => ({ w, pw, dw, policy }))).toEqual([
    {},
    { w: 2, pw: 1, policy: "siblings" },
  ]);
});
