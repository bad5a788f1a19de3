/** The options that `openStore` accepts, and those that it rejects before it opens anything. */

import { describe, expect, test } from "vitest";
import type { OpenStoreOptions } from "../api.ts";
import { forgetCluster } from "../open/forget-cluster.ts";
import { WrongSecretError } from "../../base/errors.ts";
import { openOptions } from "./open-options.ts";
import { newCluster, openStore, parseSecret } from "../open/open-store.ts";

const usual = { ...newCluster(), seeds: ["ws://127.0.0.1:1/signal"] };
const open = (options: unknown) => openStore(options as OpenStoreOptions);

describe("rejected with a TypeError before anything is opened:", () => {
  test.each<[string, unknown, RegExp]>([
    ["no options at all", undefined, /`cluster` of openStore is undefined/],
    ["no cluster", { ...usual, cluster: undefined }, /`cluster` of openStore is undefined, but must be a string/],
    ["a string for seeds", { ...usual, seeds: "ws://127.0.0.1:1" }, /must be an array of WebSocket URLs/],
    ["no seeds", { ...usual, seeds: undefined }, /`seeds` of openStore is undefined/],
    ["a quorum in capitals", { ...usual, quorum: { N: 5 } }, /quorum has no option `N`.*Did you mean `n`/],
    ["a policy", { ...usual, policy: "lww" }, /openStore has no option `policy`.*Valid options: `cluster`/],
    ["a removed option", { ...usual, writesProtocol: 4 }, /`writesProtocol`.*was removed.*before you upgrade/],
    ["a misspelt option", { ...usual, seed: [] }, /Did you mean `seeds`/],
    ["an unknown durability", { ...usual, durability: "safe" }, /"relaxed" or "strict" or "buffered"/],
    ["a string for a boolean", { ...usual, found: "true" }, /`found`.*true or false/],
    ["a history without a time", { ...usual, history: { carts: {} } }, /`keepMs` of carts is undefined/],
    ["a string for keepMs", { ...usual, history: { carts: { keepMs: "a week" } } }, /"a week"/],
    ["a merge that is not a function", { ...usual, merges: { union: "union" } }, /an object of functions/],
    ["a string for a duration", { ...usual, removeAfterMs: "1800000" }, /`removeAfterMs`.*milliseconds/],
  ])("%s", async (_, options, message) => {
    const refusal: unknown = await open(options).catch((error: unknown) => error);
    expect(refusal).toBeInstanceOf(TypeError);
    expect(String(refusal)).toMatch(message);
    expect(String(refusal)).toContain("Nothing was opened.");
  });
});

test("forgetCluster rejects an unknown option before it deletes anything", async () => {
  await expect(forgetCluster("shop", { dryRun: true } as never)).rejects.toThrow(/no option `dryRun`/);
});

test("forgetCluster rejects an undefined cluster id", async () => {
  const forgotten = forgetCluster(undefined as unknown as string);
  await expect(forgotten).rejects.toThrow(
    "The cluster to forget is undefined, but must be a string. Nothing was deleted.",
  );
});

test("a secret that is not a string is rejected as a wrong secret", async () => {
  const secret = [usual.secret] as unknown as string;
  expect(parseSecret(secret)).toBeUndefined();
  await expect(open({ ...usual, secret })).rejects.toBeInstanceOf(WrongSecretError);
});

test("an option that is undefined or null counts as omitted", () => {
  const options = { ...usual, zone: null, quorum: { n: undefined, r: 1 }, merges: null, removeAfterMs: undefined };
  expect(openOptions(options as unknown as OpenStoreOptions)).toEqual({ ...usual, quorum: { r: 1 } });
});

test("changing the options object after the call has no effect", () => {
  const given = { ...usual, seeds: [...usual.seeds], quorum: { n: 3 }, history: { carts: { keepMs: 1_000 } } };
  const options = openOptions(given);
  given.seeds.push("ws://127.0.0.1:2/signal");
  given.quorum.n = 1;
  given.history.carts.keepMs = 0;
  expect(options).toEqual({ ...usual, quorum: { n: 3 }, history: { carts: { keepMs: 1_000 } } });
});

test("an address may be a URL", () => {
  const seeds = [new URL(usual.seeds[0]!)] as unknown as string[];
  expect(openOptions({ ...usual, seeds }).seeds).toEqual(usual.seeds);
});

test("a light client cannot create a cluster or have a canary, and nothing is opened", async () => {
  const options = { ...newCluster(), seeds: [], light: true };
  await expect(openStore({ ...options, found: true })).rejects.toThrow(/cannot create a cluster/);
  await expect(openStore({ ...options, canaryMs: 5_000 })).rejects.toThrow(/cannot have a canary/);
  await expect(openStore({ ...options, cluster: "a b" })).rejects.toThrow(/is not a valid cluster id/);
});

test('"same-browser" is rejected together with an address, and in a browser without Web Locks', async () => {
  const near = { ...newCluster(), seeds: ["same-browser"] };
  await expect(openStore({ ...near, seeds: ["same-browser", "ws://localhost/signal"] })).rejects.toThrow(
    /means that no server is used.*Nothing was opened/s,
  );
  await expect(openStore({ ...near, light: true })).rejects.toMatchObject({ code: "insecure-context" });
});
