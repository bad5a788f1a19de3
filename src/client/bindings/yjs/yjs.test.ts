/** The Yjs provider on two members and a light client in memory. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { toBase64 } from "../../../base/base64.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import { TabringProvider } from "../../../yjs.ts";

let cluster: MemoryCluster;
let [a, b, phone] = [] as unknown as [Store, Store, Store];
const pass = (ms: number) => cluster.clock.pass(ms);
const during = <Result>(promise: Promise<Result>) => cluster.clock.during(promise);
const textOf = ({ doc }: TabringProvider): string => doc.getText().toJSON();
const type = ({ doc }: TabringProvider, text: string): void => doc.getText().insert(doc.getText().length, text);

beforeEach(async () => {
  cluster = new MemoryCluster("yjs");
  [a, b, phone] = [await cluster.open(1), await cluster.open(2), await cluster.open(3, true)];
});
afterEach(() => cluster.close());

async function opened(store: Store, doc = new Y.Doc(), name = "notes"): Promise<TabringProvider> {
  const provider = new TabringProvider(store, name, doc);
  await during(provider.synced);
  return provider;
}

async function storedSizes(store = a): Promise<number[]> {
  const codec = { encode: () => new Uint8Array(), decode: (bytes: Uint8Array) => bytes.length };
  return (await during(store.bucket("$yjs", { codec, offline: "keep" }).list())).map(({ value }) => value);
}

function cutAll(): void {
  for (const n of [1, 2, 3]) cluster.hub.cut(nodeId(n), nodeId((n % 3) + 1));
}

/** Creates the given number of pieces without leaving any content in the document. */
async function churn(provider: TabringProvider, pieces: number): Promise<void> {
  for (let i = 0; i < pieces; i++) {
    provider.doc.getText("scratch").insert(0, "x".repeat(9_000));
    provider.doc.getText("scratch").delete(0, 9_000);
    await provider.flush();
  }
}

/** Patches a store to run `step` before a bucket's first `request`. Only compaction calls get and delete. */
function interrupted(store: Store, request: "get" | "delete", step: () => Promise<void>): Store {
  const bucketOf = store.bucket.bind(store);
  let stepped: Promise<void> | undefined;
  store.bucket = (name, options) => {
    const bucket = bucketOf(name, options);
    const late = async (key: string, given: object) => {
      await (stepped ??= step());
      return bucket[request](key, given);
    };
    return { ...bucket, [request]: late };
  };
  return store;
}

test("peers see an edit before it is saved, and a single node still has it after all nodes restart", async () => {
  const [ada, bob, other] = [await opened(phone), await opened(b), await opened(b, new Y.Doc(), "note")];
  for (const letter of "Hi") {
    type(ada, letter);
    await pass(30);
  }
  expect([textOf(bob), ada.unspread.current]).toEqual(["Hi", 1]);
  await pass(7_000);
  expect([textOf(other), ada.unspread.current]).toEqual(["", 0]);
  expect(await storedSizes()).toHaveLength(1);
  await cluster.close();
  expect(textOf(await opened(await cluster.open(2)))).toBe("Hi");
});

test("offline edits are counted, survive a reload, and merge afterwards", async () => {
  const [ada, before, cyd] = [await opened(a), await opened(b), await opened(phone)];
  cutAll();
  [ada, before, cyd].forEach((provider, i) => type(provider, String(i)));
  await during(before.flush());
  await b.close();
  const bob = await opened(await cluster.open(2));
  expect([textOf(bob), ada.unspread.current, cyd.unspread.current]).toEqual(["1", 1, 1]);
  await pass(20_000);
  cluster.hub.heal();
  await pass(60_000);
  expect(textOf(ada).split("").sort()).toEqual(["0", "1", "2"]);
  expect([textOf(bob), textOf(cyd)]).toEqual([textOf(ada), textOf(ada)]);
  expect([ada.unspread.current, cyd.unspread.current]).toEqual([0, 0]);
});

test("a change arrives if its message is lost, or if it is larger than a message or a value", async () => {
  const [ada, bob] = [await opened(a), await opened(b)];
  a.faults.catchNext({ to: nodeId(2), kind: "channel-message", how: "drop", byMs: 0 });
  for (const length of [1, 13_000, 1_100_000]) {
    type(ada, "abcdefg".repeat(length).slice(0, length));
    await pass(300);
    expect(textOf(bob) === textOf(ada)).toBe(true);
  }
  expect(textOf(await opened(phone))).toHaveLength(1_113_001);
});

test.each([
  ["with an edit that builds on it", "!", 0],
  ["after a while", "", 4_000],
])("a change whose author never stored it is saved %s", async (_, added, waitMs) => {
  const bob = await opened(b);
  const author = new Y.Doc();
  author.getText().insert(0, "last words");
  phone.channel("$yjs/notes").send(toBase64(Y.encodeStateAsUpdate(author)));
  await pass(0);
  type(bob, added);
  await pass(waitMs);
  await b.close();
  expect(textOf(await opened(a))).toBe(`last words${added}`);
});

test("content from before the provider is stored once, and an edit just before destroy() is saved", async () => {
  const doc = new Y.Doc();
  doc.getText().insert(0, "draft");
  const first = await opened(a, doc);
  type(first, "!");
  first.destroy();
  await pass(0);
  const sizes = await storedSizes();
  const second = await opened(b, doc);
  expect(await storedSizes()).toEqual(sizes);
  second.destroy();
  type(second, " unsaved");
  await pass(1_000);
  expect(textOf(await opened(phone))).toBe("draft!");
});

test("compaction drops deleted content, and keeps what is added to a piece meanwhile", async () => {
  const bob = await opened(b);
  type(bob, "early");
  const ada = await opened(
    interrupted(a, "delete", async () => {
      type(bob, " late");
      await bob.flush();
    }),
  );
  await during(churn(ada, 33));
  await pass(6_000);
  expect(await storedSizes()).toHaveLength(2);
  expect(Math.max(...(await storedSizes()))).toBeLessThan(1_000);
  expect(textOf(await opened(phone))).toBe("early late");
});

test("compaction deletes nothing if no quorum has its result", async () => {
  const ada = await opened(interrupted(a, "get", () => b.close()));
  await during(churn(ada, 33));
  await pass(90_000);
  expect(await storedSizes()).toHaveLength(34);
});

test("awareness reaches a newcomer, ends with the provider, and returns with the next one", async () => {
  const doc = new Y.Doc();
  const awareness = new Awareness(doc);
  const ada = new TabringProvider(phone, "notes", doc, { awareness });
  awareness.setLocalState({ name: "Ada" });
  await pass(1_000);
  const states = (await opened(b)).awareness.getStates();
  expect(states.get(doc.clientID)).toEqual({ name: "Ada" });
  ada.destroy();
  await pass(0);
  expect(states.has(doc.clientID)).toBe(false);
  const again = new TabringProvider(phone, "notes", doc, { awareness });
  await pass(0);
  expect(states.get(doc.clientID)).toEqual({ name: "Ada" });
  again.doc.destroy();
  await pass(0);
  expect(states.has(doc.clientID)).toBe(false);
});

test("invalid arguments throw, and synced and flush() reject if the store closes first", async () => {
  const doc = new Y.Doc();
  expect(() => new TabringProvider("notes" as never, "notes", doc)).toThrow(InvalidArgumentError);
  expect(() => new TabringProvider(a, "", doc)).toThrow(InvalidArgumentError);
  expect(() => new TabringProvider(a, "notes", {} as never)).toThrow(InvalidArgumentError);
  expect(() => new TabringProvider(a, "notes", doc, { awareness: {} as never })).toThrow(InvalidArgumentError);
  cutAll();
  const ada = new TabringProvider(phone, "notes", doc);
  type(ada, "nowhere");
  await pass(20_000);
  await phone.close();
  await expect(during(ada.synced)).rejects.toThrow(NotReadyError);
  await expect(during(ada.flush())).rejects.toThrow(NotReadyError);
  expect(ada.unspread.current).toBe(1);
  expect(() => new TabringProvider(phone, "notes", doc)).toThrow(NotReadyError);
});
