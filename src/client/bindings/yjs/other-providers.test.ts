/** What is stored when another provider, such as y-indexeddb or y-websocket, feeds the same `Y.Doc`. */

import { expect, test } from "vitest";
import * as Y from "yjs";
import { Prng } from "../../../base/prng.ts";
import { TabringProvider } from "../../../yjs.ts";
import { missingFrom } from "./missing-content.ts";
import { intercept, opened, storedText, textOf, twoMembers, type } from "./testing/editors.ts";

const OTHER_PROVIDER = {};

/** A cluster that stores a document with 300 separate deletions. `writes` has the size of each later write. */
async function storedEssay() {
  const { cluster, a, b } = await twoMembers();
  const phone = await cluster.add({ light: true });
  const author = await opened(a);
  type(author, "essay ".repeat(1_000));
  for (let i = 0; i < 300; i++) author.doc.getText().delete(i * 5, 1);
  await author.flush();
  author.destroy();
  const writes: number[] = [];
  for (const store of [a, b, phone]) intercept(store, "put", ({ length }) => writes.push(length));
  return { cluster, a, b, phone, writes, copy: author.doc };
}

const ORDERS = ["before the provider exists", "during the load", "after the load", "while disconnected"] as const;

test.each(ORDERS)("of a copy that another provider loads %s, only what is new is stored", async (order) => {
  const { cluster, a, phone, writes, copy } = await storedEssay();
  const visit = async () => {
    const doc = new Y.Doc();
    const loadIf = (now: typeof order) =>
      now === order && Y.applyUpdate(doc, Y.encodeStateAsUpdate(copy), OTHER_PROVIDER);
    loadIf("before the provider exists");
    const provider = new TabringProvider(phone, "notes", doc, { connect: order !== "while disconnected" });
    loadIf("while disconnected");
    provider.connect();
    loadIf("during the load");
    const flushed = provider.flush();
    await provider.synced;
    loadIf("after the load");
    await flushed;
    await cluster.pass(5_000);
    expect(provider.unspread.current).toBe(0);
    provider.destroy();
    // The store follows a list for some seconds longer, so that an immediate visit would have nothing to load.
    await cluster.pass(5_000);
    return writes.splice(0);
  };
  expect(await visit()).toEqual([]);
  for (const change of [() => type({ doc: copy }, "!"), () => copy.getText().delete(2_000, 3)]) {
    change();
    const sizes = await visit();
    expect([sizes.length, sizes[0]! < 40, await storedText(a)]).toEqual([1, true, textOf({ doc: copy })]);
    expect(await visit()).toEqual([]);
  }
});

test("an edit made while both providers load is stored without the copy that it was made in", async () => {
  const { a, phone, writes, copy } = await storedEssay();
  const provider = new TabringProvider(phone, "notes", new Y.Doc());
  Y.applyUpdate(provider.doc, Y.encodeStateAsUpdate(copy), OTHER_PROVIDER);
  type(provider, "!");
  await provider.flush();
  expect([writes.length, writes[0]! < 40, await storedText(a)]).toEqual([1, true, textOf(provider)]);
});

test("edits that another provider relays live are stored once, also if their author has no Tabring", async () => {
  const { cluster, a, b, phone, writes, copy } = await storedEssay();
  const pages = [await opened(a), await opened(b), await opened(phone)];
  const docs = [copy, ...pages.map(({ doc }) => doc)];
  for (const from of docs)
    from.on("update", (update, _origin, _doc, { local }) => {
      if (local) for (const to of docs) Y.applyUpdate(to, update, OTHER_PROVIDER);
    });
  for (const doc of [pages[0]!.doc, copy]) {
    type({ doc }, "!");
    await cluster.pass(8_000);
    expect([writes.splice(0).length, await storedText(b)]).toEqual([1, textOf({ doc })]);
    expect(pages.map(({ unspread }) => unspread.current)).toEqual([0, 0, 0]);
  }
});

test("two Tabring providers of one Y.Doc copy it to the name that lacks it, once", async () => {
  const { cluster, a, phone, writes, copy } = await storedEssay();
  for (const [names, count] of [
    [["notes", "mirror"], 1],
    [["notes", "mirror"], 0],
    [["mirror", "notes"], 0],
    [["notes", "notes"], 0],
  ] as const) {
    const doc = new Y.Doc();
    await Promise.all([opened(a, doc, names[0]), opened(phone, doc, names[1])]);
    await cluster.pass(5_000);
    doc.destroy();
    expect(writes.splice(0)).toHaveLength(count);
  }
  expect(await storedText(a, "mirror")).toBe(textOf({ doc: copy }));
});

test("two providers of one store, Y.Doc and name store each change once, whichever of them stops", async () => {
  const { cluster, a, b, writes } = await storedEssay();
  const doc = new Y.Doc();
  type({ doc }, "existing");
  const [first, second, remote] = await Promise.all([opened(a, doc), opened(a, doc), opened(b)]);
  const steps: (() => unknown)[] = [
    () => Promise.all([first.flush(), second.flush()]),
    () => type(first, "automatic"),
    () => (type(first, "flushed"), second.flush()),
    () => (type(remote, "remote"), cluster.pass(50).then(() => second.flush())),
    () => (first.disconnect(), type(first, "apart"), cluster.pass(1_000).then(first.connect)),
    () => (type(first, "last"), doc.destroy()),
  ];
  for (const step of steps) {
    await step();
    await cluster.pass(8_000);
    expect([writes.splice(0).length, await storedText(b)]).toEqual([1, textOf(first)]);
    expect([first.unspread.current, second.unspread.current]).toEqual([0, 0]);
  }
});

test("another provider's update that had to wait for the stored content is stored", async () => {
  const { cluster, a, phone, writes, copy } = await storedEssay();
  const known = Y.encodeStateVector(copy);
  type({ doc: copy }, "!");
  const doc = new Y.Doc();
  Y.applyUpdate(doc, Y.encodeStateAsUpdate(copy, known), OTHER_PROVIDER);
  await opened(phone, doc);
  await cluster.pass(5_000);
  expect([writes.length, await storedText(a)]).toEqual([1, textOf({ doc: copy })]);
});

test("the missing part of a random history completes a document, and repeats none of its deletions", () => {
  const prng = new Prng([1, 2, 3, 4]);
  for (let round = 0; round < 100; round++) {
    const docs = [300, 2 ** 31, 7].map((clientID) => Object.assign(new Y.Doc({ gc: round % 2 === 0 }), { clientID }));
    for (let step = 0; step < 40; step++) {
      const doc = docs[prng.below(3)]!;
      const [text, choice] = [doc.getText(), prng.below(4)];
      const at = prng.below(text.length + 1);
      if (choice === 0) Y.applyUpdate(doc, Y.encodeStateAsUpdate(docs[prng.below(3)]!));
      else if (choice === 1) text.delete(at, Math.min(text.length - at, prng.below(150)));
      else text.insert(at, String(step).repeat(1 + prng.below(40)));
    }
    const [stored, other] = docs as [Y.Doc, Y.Doc];
    const [before, state] = [Y.snapshot(stored).ds, Y.encodeStateAsUpdate(other)];
    const expected = new Y.Doc();
    for (const update of [Y.encodeStateAsUpdate(stored), state]) Y.applyUpdate(expected, update);
    const missing = missingFrom(stored, state) ?? Uint8Array.of(0, 0);
    for (const [client, ranges] of Y.decodeUpdate(missing).ds.clients)
      for (const { clock, len } of ranges)
        expect([clock, clock + len - 1].some((at) => Y.isDeleted(before, Y.createID(client, at)))).toBe(false);
    Y.applyUpdate(stored, missing);
    expect([textOf({ doc: stored }), missingFrom(stored, state)]).toEqual([textOf({ doc: expected }), undefined]);
  }
});
