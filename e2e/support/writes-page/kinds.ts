/** Every kind of write that works offline. Each kind has a bucket or document of its own. */

import * as Y from "yjs";
import type { Bucket, BucketOptions, Store } from "../../../src/client/api.ts";
import { add, counter, including, record, setOf } from "../../../src/crdt.ts";
import { files } from "../../../src/files.ts";
import { TabringProvider } from "../../../src/yjs.ts";

export interface Kind {
  /** Stores what exists before the write. */
  prepare(): Promise<unknown>;
  write(): unknown;
  /** Whether `write` makes several edits, and resolves after the last one. */
  readonly isTyping?: boolean;
  /** Subscribes to the page's live list. Resolves, once the list has loaded, with a test for the write's effect. */
  follow(): Promise<() => boolean>;
  /** What the store has now. A key with several versions appears as an array that starts with "siblings". */
  read(): Promise<unknown>;
  /** The result of `read` if the write has taken effect once. */
  readonly expected: unknown;
}

type Card = { readonly title: string; readonly column: string };

const SEAL = "a".repeat(43);
const CARD: Card = { title: "Tent", column: "todo" };
const DONE: Card = { title: "Tent", column: "done" };

const plain = (value: unknown): unknown =>
  value instanceof Set ? [...value] : (JSON.parse(JSON.stringify(value)) as unknown);
const byKey = (entries: readonly { key: string; value: unknown }[]) =>
  Object.fromEntries(entries.map(({ key, value }) => [key, plain(value)]));
const sortedJson = (value: unknown): string =>
  JSON.stringify(value, (_, part: unknown) =>
    part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );

function loaded(live: { readonly state: string; subscribe(listener: () => void): unknown }): Promise<void> {
  return new Promise((resolve) => live.subscribe(() => live.state === "live" && resolve()));
}

export function kindsOf(store: Store): Record<string, Kind> {
  let count = 0;

  function inBucket<Value>(
    options: Partial<BucketOptions<Value>>,
    prepare: (bucket: Bucket<Value>) => Promise<unknown> | undefined,
    write: (bucket: Bucket<Value>) => Promise<unknown>,
    expected: Record<string, unknown>,
  ): Kind {
    const bucket = store.bucket<Value>(`kind-${++count}`, options);
    return {
      expected,
      prepare: async () => prepare(bucket),
      write: () => write(bucket),
      async follow() {
        const live = bucket.live();
        await loaded(live);
        return () => sortedJson(byKey(live.current)) === sortedJson(expected);
      },
      async read() {
        const read = async ({ key }: { key: string }) => {
          const { value, values, siblings } = await bucket.get(key);
          return { key, value: siblings.length === 1 ? value : ["siblings", ...values.map(plain)] };
        };
        return byKey(await Promise.all((await bucket.list()).map(read)));
      },
    };
  }

  function inFile(before: string | undefined, expected: string): Kind {
    const bucket = files(store, `kind-${++count}`);
    return {
      expected,
      prepare: async () => before !== undefined && bucket.put("a.txt", new Blob([before])),
      write: () => bucket.put("a.txt", new Blob([expected])),
      async follow() {
        const live = bucket.live();
        await loaded(live);
        return () => live.current[0]?.size === expected.length;
      },
      async read() {
        const versions = await bucket.versions("a.txt");
        return versions.length > 1 ? ["siblings", ...versions] : (await bucket.get("a.txt"))?.text();
      },
    };
  }

  /** Types one letter per task, so that most edits come while an earlier one is being saved. */
  function inDocument(isOpen: boolean): Kind {
    const name = `kind-${++count}`;
    const open = () => new TabringProvider(store, name, new Y.Doc());
    let editor: TabringProvider | undefined;
    return {
      isTyping: true,
      expected: isOpen ? "Agenda: tea" : ": tea",
      async prepare() {
        if (!isOpen) return;
        editor = await open().whenSynced;
        editor.doc.getText().insert(0, "Agenda");
        await editor.flush();
      },
      async write() {
        // On another device than the one that has prepared it, text typed before the load could come before "Agenda".
        editor ??= isOpen ? await open().whenSynced : open();
        const text = editor.doc.getText();
        for (const letter of ": tea") {
          text.insert(text.length, letter);
          await new Promise((resolve) => setTimeout(resolve));
        }
      },
      // The editor's own Y.Doc has each edit anyway, so a second provider stands for the list.
      async follow() {
        const { doc } = await open().whenSynced;
        return () => doc.getText().toJSON().includes(":");
      },
      async read() {
        const reader = await open().whenSynced;
        reader.destroy();
        return reader.doc.getText().toJSON();
      },
    };
  }

  const nothing = () => undefined;
  const one = (bucket: Bucket<number>) => bucket.put("a", 1);
  const three = (bucket: Bucket<number>) => bucket.putMany(Object.entries({ a: 1, b: 2, c: 3 }));
  const card = (bucket: Bucket<Card>) => bucket.put("a", CARD);
  const cards = record<Card>();
  const sealed = { seal: SEAL };

  return {
    "put of a new key": inBucket<number>({}, nothing, one, { a: 1 }),
    "put of a known key": inBucket<number>({}, one, (b) => b.put("a", 2), { a: 2 }),
    update: inBucket<number>({}, one, (b) => b.update("a", (n = 0) => n + 1), { a: 2 }),
    "update of a new key": inBucket<number>({}, nothing, (b) => b.update("a", (n = 0) => n + 1), { a: 1 }),
    create: inBucket<number>({}, nothing, (b) => b.create("a", 1), { a: 1 }),
    delete: inBucket<number>({}, three, (b) => b.delete("a"), { b: 2, c: 3 }),
    putMany: inBucket<number>({}, one, (b) => b.putMany(Object.entries({ a: 4, b: 5 })), { a: 4, b: 5 }),
    deleteMany: inBucket<number>({}, three, (b) => b.deleteMany(["a", "b"]), { c: 3 }),
    "put of a new record": inBucket(cards, nothing, card, { a: CARD }),
    "put of a known record": inBucket(cards, card, (b) => b.put("a", DONE), { a: DONE }),
    "update of a record": inBucket(cards, card, (b) => b.update("a", (c) => ({ ...c!, column: "done" })), { a: DONE }),
    "create of a record": inBucket(cards, nothing, (b) => b.create("a", CARD), { a: CARD }),
    "delete of a record": inBucket(cards, card, (b) => b.delete("a"), {}),
    "putMany of records": inBucket(cards, card, (b) => b.putMany(Object.entries({ a: DONE, b: CARD })), {
      a: DONE,
      b: CARD,
    }),
    counter: inBucket(
      counter(),
      (b) => b.update("a", add(1)),
      (b) => b.update("a", add(2)),
      { a: { total: 3 } },
    ),
    "new counter": inBucket(counter(), nothing, (b) => b.update("a", add(2)), { a: { total: 2 } }),
    set: inBucket(
      setOf<string>(),
      (b) => b.update("a", including("x")),
      (b) => b.update("a", including("y")),
      { a: ["x", "y"] },
    ),
    "sealed put": inBucket<number>(sealed, one, (b) => b.put("b", 2), { a: 1, b: 2 }),
    "sealed update": inBucket<number>(sealed, one, (b) => b.update("a", (n = 0) => n + 1), { a: 2 }),
    "Yjs edits": inDocument(true),
    "Yjs edits before the load": inDocument(false),
    "put of a file": inFile(undefined, "first"),
    "replacement of a file": inFile("first", "the second"),
  };
}
