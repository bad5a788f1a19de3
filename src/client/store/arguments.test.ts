/** Invalid arguments are rejected immediately with a named error, and the store keeps working. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { mergeOf } from "./buckets/versions.ts";
import { json } from "./json.ts";
import { InvalidKeyError } from "../../base/errors.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";

/** Calls without type checks, as from plain JavaScript. */
type Loose = Record<string, (...args: unknown[]) => unknown>;
const loosely = (typed: object) => typed as Loose;

/** Hooks have a shorter default timeout than tests, and the machine may be busy. */
const SLOW_MS = 120_000;
let cluster: MemoryCluster;
let store: TabringStore;
let loose: Loose;
beforeAll(async () => {
  cluster = await MemoryCluster.of(3);
  store = cluster.stores[0]!;
  loose = loosely(store);
}, SLOW_MS);
afterAll(() => cluster.close());

const value = utf8Encode("one");
const during = <Result>(promise: Promise<Result>) => cluster.clock.during(promise);
/** The error of a call, whether it throws or rejects. */
async function refusalOf(call: () => unknown): Promise<unknown> {
  try {
    await call();
    return "nothing was refused";
  } catch (error) {
    return error;
  }
}

describe("a value that is not bytes is rejected with a TypeError before anything is sent", () => {
  test.each([
    ["a string", "one"],
    ["of type Object", { a: 1 }],
    ["of type Array", [1, 2]],
    ["of type ArrayBuffer", new ArrayBuffer(4)],
    ["of type Uint16Array", new Uint16Array(4)],
    ["of type DataView", new DataView(new ArrayBuffer(4))],
    ["of type Promise", Promise.resolve(value)],
    ["undefined", undefined],
    ["null", null],
    ["5", 5],
  ])("%s", async (what, given) => {
    const heard: unknown[] = [];
    const off = store.inspector.observe({ stepped: ({ kind }) => heard.push(kind), stored: () => undefined });
    const refusal = await refusalOf(() => loose["put"]!("carts/ada", given));
    off();
    expect(refusal).toBeInstanceOf(TypeError);
    expect(refusal).toMatchObject({ name: "InvalidArgumentError", code: "invalid-argument" });
    expect(String(refusal)).toContain(`The value is ${what}, but must be a Uint8Array. Nothing was sent.`);
    expect(heard).toEqual([]);
    await during(store.put("carts/ada", value, { context: (await during(store.get("carts/ada"))).context }));
    expect((await during(store.get("carts/ada"))).values).toEqual([value]);
  });
});

test("every typed array with one-byte elements is accepted", async () => {
  for (const bytes of [Buffer.from(value), new Uint8ClampedArray(value), new Int8Array(value)])
    await during(loose["put"]!("carts/views", bytes, { policy: "last-write-wins" }) as Promise<void>);
  expect((await during(store.get("carts/views"))).values).toEqual([value]);
});

const nodes = "a".repeat(32);
const archive = async function* () {
  yield await Promise.resolve("text");
};
const codec = json<string[]>();
const plan = { change: { kind: "resign" }, planned: 0, swaps: [] };

test.each<[string, () => unknown, RegExp]>([
  [
    "a string timeout",
    () => loose["get"]!("k", { timeoutMs: "5 s" }),
    /`timeoutMs` of get is "5 s", but must be a num/,
  ],
  ["a NaN timeout", () => loose["get"]!("k", { timeoutMs: Number.NaN }), /NaN/],
  ["a negative timeout", () => loose["put"]!("k", value, { timeoutMs: -1 }), /-1.*0 or more.*Nothing was sent/],
  ["a controller as the signal", () => loose["get"]!("k", { signal: new AbortController() }), /an AbortSignal/],
  ["a context as the options", () => loose["put"]!("k", value, value), /options of put are of type Uint8Array/],
  ["an unknown policy", () => loose["put"]!("k", value, { policy: "lww" }), /"lww".*"last-write-wins"/],
  ["a misspelt option", () => loose["put"]!("k", value, { contxt: value }), /no option `contxt`.*`context`/],
  ["an option in the wrong case", () => loose["delete"]!("k", { W: 2 }), /Did you mean `w`/],
  ["a bucket without a name", () => loose["bucket"]!(undefined, { codec }), /bucket's name is undefined/],
  ["an unknown conflicts mode", () => loose["bucket"]!("carts", { conflicts: "first" }), /"first"/],
  ["an invalid codec", () => loose["bucket"]!("carts", { codec: JSON }), /`encode` and `decode`/],
  ["a bucket's unknown policy", () => loose["bucket"]!("carts", { codec, policy: "lww" }), /"lww"/],
  ["an unknown setting", () => loose["setBucket"]!("carts", { n: 5 }), /no option `n`.*Valid options: `r`, `w`/],
  ["omitted settings", () => loose["setBucket"]!("carts"), /second argument of setBucket is undefined/],
  ["an unknown event", () => loose["on"]!("sibling", () => undefined), /"sibling".*"siblings"/],
  ["a string listener", () => loose["on"]!("status", "refresh"), /listener for "status" is "refresh"/],
  ["a missing observer", () => loosely(store.inspector)["observe"]!(undefined), /observer/],
  ["a plan without a change", () => loose["plan"]!(), /`kind` of a membership change is undefined/],
  ["a plan of an unknown kind", () => loose["commit"]!(plan), /"resign"/],
  ["no plan", () => loose["commit"]!(undefined), /plan to commit is undefined/],
  ["a removal without a node", () => loose["remove"]!(), /node/],
  ["goOnWithout without nodes", () => loose["goOnWithout"]!(), /argument of goOnWithout is undefined/],
  ["goOnWithout with a string", () => loose["goOnWithout"]!("n1"), /"n1", but must be an array/],
  ["a string for force", () => loose["remove"]!(nodes, { force: "yes" }), /`force`.*true or false/],
  ["an unknown export mode", () => loose["export"]!({ incomplete: "ignore" }), /"refuse" or "tell"/],
  ["an unknown restore mode", () => loose["restore"]!(value, { existing: "overwrite" }), /"keep" or "beside"/],
  ["a string archive", () => loose["verifyArchive"]!("TABRING"), /The archive is a string.*Pass a Blob/],
  ["an archive of strings", () => loose["restore"]!(archive), /source is a string/],
  ["a string rewind time", () => loose["rewind"]!("carts", "monday"), /time to rewind to is "monday"/],
  ["a rewind without a bucket", () => loose["previewRewind"]!(undefined, 0), /bucket to rewind is undefined/],
  ["cut with a string", () => loosely(store.faults)["cut"]!(nodes), /an array of strings/],
  ["mute with a string", () => loosely(store.faults)["mute"]!(nodes), /an array of strings/],
  ["catchNext without a kind", () => loosely(store.faults)["catchNext"]!({ to: nodes }), /`kind` of catchNext/],
  ["fillDisk with a string", () => loosely(store.faults)["fillDisk"]!("no"), /true or false/],
  [
    "a merge without a codec",
    () => loosely({ mergeOf })["mergeOf"]!(undefined, () => undefined),
    /first argument of mergeO/,
  ],
])("%s is rejected with a TypeError", async (_, call, message) => {
  const refusal = await refusalOf(call);
  expect(refusal).toBeInstanceOf(InvalidArgumentError);
  expect(String(refusal)).toMatch(message);
  expect(store.faults.on).toEqual([]);
});

describe("valid arguments still work", () => {
  test("an option that is undefined or null counts as omitted", async () => {
    const options = { r: undefined, pr: undefined, timeoutMs: null, signal: null };
    expect(await during(loose["get"]!("carts/none", options) as Promise<unknown>)).toMatchObject({ values: [] });
    const carts = store.bucket("carts", { codec, r: 3 });
    const { report } = await during(carts.get("none", { r: undefined } as object));
    expect(report.needed).toBe(3);
  });

  test("a put accepts the whole result of a get as options, and several calls may share one object", async () => {
    await during(store.put("carts/bob", value));
    const got = await during(store.get("carts/bob"));
    await during(store.put("carts/bob", utf8Encode("two"), got));
    expect((await during(store.get("carts/bob"))).values).toEqual([utf8Encode("two")]);
    const wait = { timeoutMs: 5_000, signal: new AbortController().signal, retries: 3 };
    await during(store.ready(wait));
    await during(store.get("carts/bob", wait));
  });

  test("an infinite timeout counts as the longest possible one", async () => {
    const forever = { timeoutMs: Number.POSITIVE_INFINITY };
    for (const key of ["one", "two", "three"]) {
      await during(store.put(key, value, forever));
      expect((await during(store.get(key, forever))).values).toEqual([value]);
    }
  });

  test("the get of a bucket can be passed to map", async () => {
    const carts = store.bucket("carts", { codec });
    await during(carts.put("carol", ["a book"]));
    const all = ["carol", "dave"].map(loosely(carts)["get"]!);
    expect(await during(Promise.all(all))).toMatchObject([{ value: ["a book"] }, { value: undefined }]);
  });
});

describe("in a bucket", () => {
  test("a key must be a string or a number", async () => {
    const carts = store.bucket("carts", { codec });
    const { get, watch } = loosely(carts);
    await during(carts.put("7", ["a book"]));
    expect(await during(get!(7) as Promise<unknown>)).toMatchObject({ value: ["a book"] });
    for (const key of [{ id: 7 }, [7], undefined, null, Number.NaN])
      expect(await refusalOf(() => get!(key))).toBeInstanceOf(InvalidKeyError);
    const seen = watch!(undefined) as AsyncGenerator;
    expect(await refusalOf(() => seen.next())).toBeInstanceOf(InvalidKeyError);
  });

  test("a watch reports a codec error once, and continues with the next readable value", async () => {
    const carts = store.bucket("carts", { codec });
    await during(store.put("carts/frank", utf8Encode("no JSON"), { policy: "last-write-wins" }));
    const reported: string[] = [];
    const before = process.listeners("uncaughtException");
    process.removeAllListeners("uncaughtException");
    process.on("uncaughtException", ({ name }) => {
      reported.push(name);
      void store.put("carts/frank", codec.encode(["a book"]), { policy: "last-write-wins" });
    });
    try {
      for await (const { value } of carts.watch("frank", { intervalMs: 1 })) {
        expect(value).toEqual(["a book"]);
        break;
      }
      expect(reported).toEqual(["SyntaxError"]);
    } finally {
      process.removeAllListeners("uncaughtException");
      for (const listener of before) process.on("uncaughtException", listener);
    }
  });

  test("an update writes nothing if its function returns nothing or a promise", async () => {
    const carts = store.bucket("carts", { codec });
    await during(carts.put("erin", ["a book"]));
    const { update } = loosely(carts);
    const changes = [(cart: string[]) => void cart.push("another"), async (cart: string[]) => Promise.resolve(cart)];
    for (const change of changes)
      expect(await refusalOf(() => during(update!("erin", change) as Promise<unknown>))).toMatchObject({
        code: "invalid-argument",
        message: expect.stringMatching(/which JSON cannot express. Nothing was sent/) as string,
      });
    expect((await during(carts.get("erin"))).value).toEqual(["a book"]);
  });
});

test("a malformed operation id is rejected, and nothing is stored", async () => {
  const refusal = await refusalOf(() => store.put("carts/uuid", value, { operation: crypto.randomUUID() }));
  expect(refusal).toMatchObject({ code: "invalid-operation" });
  expect((await during(store.get("carts/uuid"))).siblings).toEqual([]);
});
