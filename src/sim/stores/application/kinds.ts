/** The kinds of data that the application keeps, each behind the same interface, and how tokens are stored in them. */

import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import type { Bucket, Store } from "../../../client/api.ts";
import { type Counter, counter } from "../../../crdt.ts";
import { ValueCipher, isSealed } from "../../../client/store/buckets/value-cipher.ts";
import * as crdt from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { TabringProvider } from "../../../yjs.ts";
import type { History, KindName, Reading, Token, Tokens, Verb, Write } from "./history.ts";

export const CLUSTER = "application";
/** A counter holds one digit in base 4 for each write, which shows a write that is counted twice. */
export const WRITES_PER_KEY_MAX = 24;
/** A guest's limit, which is also the size of its chunks. */
export const VALUE_BYTES = 16_384;
const SEAL = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8";
const CIPHER = new ValueCipher(SEAL, CLUSTER);

export interface Outcome {
  readonly reached: boolean;
  readonly created?: boolean;
}

export type OnValue = (key: string, value: Tokens | undefined) => void;

/** One kind of data in one page. */
export interface Data {
  write(write: Write): Promise<Outcome>;
  /** All writes are puts, or all are deletes. */
  writeMany?(writes: readonly Write[]): Promise<readonly Outcome[]>;
  read(key: string): Promise<Reading>;
  /** Follows one key, or the whole bucket. */
  follow(key: string | undefined, onValue: OnValue): void;
}

interface Kind {
  readonly merges: boolean;
  readonly verbs: readonly Verb[];
  open(store: Store, history: History, newId: () => number): Data;
}

const textOf = (token: Token): string => `~${token}~`;
const paddedOf = ({ token, subject }: Write): string => textOf(token).padEnd(subject.bytes ?? 0, "x");
const tokensIn = (text: string): Token[] => [...text.matchAll(/~(\d+)~/g)].map(([, digits]) => Number(digits));

type Card = Record<string, string | boolean>;

const ANY_VERB = ["put", "put", "update", "update", "update", "create", "delete"] as const;

const list = (name: string, options?: { seal: string }): Kind => ({
  merges: false,
  verbs: ANY_VERB,
  open: (store, history) =>
    bucketData(history, store.bucket<string[]>(name, options), {
      tokensOf: (items) => tokensIn(items.join()),
      writtenBy: (write) => [paddedOf(write)],
      changeOf:
        ({ token }) =>
        (items = []) => [...items, textOf(token)],
    }),
});

export const KINDS: Readonly<Record<KindName, Kind>> = {
  plain: list("plain"),
  private: list("private"),
  sealed: list("sealed", { seal: SEAL }),
  record: {
    merges: true,
    verbs: ANY_VERB,
    open: (store, history) =>
      bucketData(history, store.bucket("record", crdt.record<Card>()), {
        tokensOf: (card) => [...new Set(tokensIn(JSON.stringify(card)))],
        // The first value is only in `title`, so that a default which hides it is noticed.
        writtenBy: ({ token, visit }) => ({
          title: textOf(token),
          ...(visit.browser !== "server 1" && { [textOf(token)]: true }),
        }),
        changeOf:
          ({ token }) =>
          (card = { title: textOf(token) }) => ({ ...card, [textOf(token)]: true }),
      }),
  },
  counter: {
    merges: true,
    verbs: ["update"],
    open: (store, history) =>
      bucketData(history, store.bucket("counter", crdt.counter()), {
        tokensOf: (count, key) => tokensOfCounter(history, `counter/${key}`, count),
        intentOf: ({ index }) => crdt.add(4 ** index),
      }),
  },
  set: {
    merges: true,
    verbs: ["update", "update", "exclude"],
    open: (store, history) =>
      bucketData(history, store.bucket("set", crdt.setOf<string>()), {
        tokensOf: (items) => tokensIn([...items].join()),
        intentOf: ({ verb, token, replaces }) =>
          verb === "exclude" ? crdt.excluding(...[...replaces].map(textOf)) : crdt.including(textOf(token)),
      }),
  },
  yjs: { merges: true, verbs: ["update"], open: (store, _, newId) => documentData(store, newId) },
  file: { merges: false, verbs: ["put", "put", "put", "delete"], open: fileData },
};

/** Returns the tokens in a value on a node's disk. */
export function storedTokens(history: History, address: string, bytes: Uint8Array): Tokens {
  if (address.startsWith("counter/")) return tokensOfCounter(history, address, counter().codec.decode(bytes));
  if (address.startsWith("file/") && !address.startsWith("file/files/")) return [];
  const text = new TextDecoder().decode(isSealed(bytes) ? CIPHER.open(address, bytes) : bytes);
  // The binary format of Yjs can contain such a text by chance.
  return tokensIn(text).filter((token) => address.includes(history.writes[token]?.subject.kind ?? "\0"));
}

function tokensOfCounter(history: History, address: string, { total }: Counter): Tokens {
  return history
    .writesOf({ address })
    .flatMap(({ token, index }) => Array.from({ length: Math.floor(total / 4 ** index) % 4 }, () => token));
}

type Change<Value> = (value: Value | undefined) => Value;

interface Format<Value> {
  tokensOf(value: Value, key: string): Tokens;
  writtenBy?(write: Write): Value;
  /** The application's own function for `update`. */
  changeOf?(write: Write): Change<Value>;
  /** A function from `tabring/crdt`, which the store must receive unwrapped. */
  intentOf?(write: Write): Change<Value>;
}

function bucketData<Value>(history: History, bucket: Bucket<Value>, format: Format<Value>): Data {
  const tokensOf = (value: Value | undefined, key: string) =>
    value === undefined ? undefined : format.tokensOf(value, key);
  const recorded = (write: Write) => (value: Value | undefined) => {
    const base = tokensOf(value, write.subject.key);
    write.bases.push(base);
    history.note(`write ${write.token} runs on ${base?.join(" ") ?? "nothing"}`, write.subject);
    if (write.bases.length > 1 && write.bases[0] === undefined && base) history.reached("guess runs again");
    return format.changeOf!(write)(value);
  };
  return {
    write(write) {
      const { key } = write.subject;
      if (write.verb === "delete") return bucket.delete(key);
      if (write.verb === "put" || write.verb === "create") return bucket[write.verb](key, format.writtenBy!(write));
      return bucket.update(key, format.intentOf?.(write) ?? recorded(write)).then(({ result }) => result);
    },
    writeMany: (writes) =>
      writes[0]!.verb === "delete"
        ? bucket.deleteMany(writes.map(({ subject }) => subject.key))
        : bucket.putMany(writes.map((write) => [write.subject.key, format.writtenBy!(write)] as const)),
    async read(key) {
      const { value, values, reached, local } = await bucket.get(key);
      const isConfirmed = reached && local !== true;
      return { value: tokensOf(value, key), values: values.map((one) => format.tokensOf(one, key)), isConfirmed };
    },
    follow(key, onValue) {
      if (key !== undefined) return void bucket.live(key).subscribe((value) => onValue(key, tokensOf(value, key)));
      const report = listReporter(onValue);
      bucket.live().subscribe((all) => report(all.map((one) => [one.key, format.tokensOf(one.value, one.key)])));
    },
  };
}

/** Reports each entry of a list, and each key that has left it. */
function listReporter(onValue: OnValue): (entries: readonly (readonly [string, Tokens])[]) => void {
  let before: string[] = [];
  return (entries) => {
    const values = new Map(entries);
    for (const key of new Set([...before, ...values.keys()])) onValue(key, values.get(key));
    before = [...values.keys()];
  };
}

export function quietProvider(store: Store, name: string, client: number): TabringProvider {
  const doc = new Y.Doc();
  doc.clientID = client;
  const awareness = new Awareness(doc);
  // The timer of an awareness runs in real time.
  clearInterval(awareness._checkInterval as number);
  awareness.setLocalState(null);
  return new TabringProvider(store, name, doc, { awareness });
}

function documentData(store: Store, newId: () => number): Data {
  const providers = new Map<string, TabringProvider>();
  const providerOf = (name: string): TabringProvider => {
    if (!providers.has(name)) providers.set(name, quietProvider(store, name, newId()));
    return providers.get(name)!;
  };
  const itemsOf = (name: string) => providerOf(name).doc.getArray<string>("items");
  const tokensOf = (name: string) => tokensIn(itemsOf(name).toArray().join());
  return {
    async write(write) {
      const { key } = write.subject;
      itemsOf(key).push([paddedOf(write)]);
      // An editor does not call `flush`, so the write is over only when the provider no longer counts it.
      for await (const count of providerOf(key).unspread) if (count === 0) return { reached: true };
      throw new Error("the provider was destroyed");
    },
    async read(key) {
      await providerOf(key).synced;
      return { value: tokensOf(key), values: [], isConfirmed: false };
    },
    follow(key, onValue) {
      if (key === undefined) return;
      itemsOf(key).observe(() => onValue(key, tokensOf(key)));
      onValue(key, tokensOf(key));
    },
  };
}

/** Node reads a real Blob in real time. */
export function blobOf(bytes: Uint8Array, type: string): Blob {
  const slice = (start: number, end: number) => blobOf(bytes.subarray(start, end), type);
  return { size: bytes.length, type, slice, arrayBuffer: async () => bytes.slice().buffer } as Blob;
}

/** A file has its token in its media type. Few files need two chunks when a page with the secret writes them. */
function fileData(store: Store, history: History): Data {
  const bucket = files(store, "file", { autoCollect: false });
  const sizeOf = (token: Token) =>
    history.writes[token]!.subject.bytes ??
    (token % 23 === 0 ? 270_000 : token % 2 === 0 ? 2 * VALUE_BYTES : 100) + token;
  const nameOf = (key: string) => key.slice("files/".length);
  return {
    write: ({ verb, subject: { key }, token }) =>
      verb === "delete"
        ? bucket.delete(nameOf(key))
        : bucket.put(nameOf(key), blobOf(new Uint8Array(sizeOf(token)).fill(token), `x/y;z=${textOf(token)}`)),
    async read(key) {
      const file = await bucket.get(nameOf(key));
      const value = file && tokensIn(file.type);
      if (file && file.size !== sizeOf(value![0]!)) throw new Error(`${key} has ${file.size} bytes`);
      const versions = file?.conflict === true ? await bucket.versions(nameOf(key)) : file ? [file] : [];
      return { value, values: versions.map(({ type }) => tokensIn(type)), isConfirmed: false };
    },
    follow(key, onValue) {
      if (key !== undefined)
        return void bucket.live(nameOf(key)).subscribe((file) => onValue(key, file && tokensIn(file.type)));
      const report = listReporter(onValue);
      bucket.live().subscribe((all) => report(all.map(({ name, type }) => [`files/${name}`, tokensIn(type)])));
    },
  };
}
