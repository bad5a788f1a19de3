/** `Store.setAside`: lists the reserved keys of `core/extensions/forgetting/set-aside.ts`. A lazy chunk. */

import type { SetAsideValue, Store } from "../api.ts";
import { utf8Decode } from "../../base/bytes.ts";
import { IncompleteListError, StorageError, TimedOutError } from "../../base/errors.ts";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES } from "../../core/extensions/forgetting/set-aside.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { birthOf, lineOf } from "../../reconcile/actor-ages.ts";
import { writersIn } from "../../reconcile/stored-writers.ts";
import { readWindow } from "./buckets/key-window.ts";
import type { StoreHost } from "./parts.ts";
import type { StoreInternals } from "./internals.ts";

type Requests = Pick<Store, "get" | "put" | "delete">;

export async function listSetAside(
  store: Requests,
  internals: StoreInternals,
  leftMs: Millis | undefined,
  signal: AbortSignal | undefined,
): Promise<SetAsideValue[]> {
  const [host] = internals;
  signal?.throwIfAborted();
  const stop = new AbortController();
  signal?.addEventListener("abort", () => stop.abort(signal.reason), { signal: stop.signal });
  const expire = (): void => stop.abort(new TimedOutError("the members to list the values that were set aside"));
  const cancel = leftMs === undefined ? undefined : host.parts().clock.after(leftMs, expire);
  const wanted = { prefix: SET_ASIDE_KEYS, isOneKey: false };
  const { records, complete, unreached } = await readWindow(internals, wanted, stop.signal).finally(() => {
    cancel?.();
    stop.abort();
  });
  if (complete !== true) throw new IncompleteListError("the values that were set aside", unreached, null);
  const entries = [...records].flatMap(([listed, { siblings }]) => {
    // A tombstone beside the value means that the entry was removed while another member set the version aside.
    const { value, at } = siblings.find((sibling) => sibling.value === null) ?? siblings[0] ?? { value: null, at: 0 };
    const key = value === null ? undefined : utf8Decode(value);
    return key === undefined ? [] : [entryOf(store, host, listed.slice(SET_ASIDE_KEYS.length), key, at)];
  });
  return entries.sort((a, b) => (a.key === b.key ? a.at - b.at : a.key < b.key ? -1 : 1));
}

function entryOf(store: Requests, host: StoreHost, id: string, key: string, at: number): SetAsideValue {
  const discard = async (): Promise<void> => {
    // The value goes first, so that a failure leaves an entry that can be discarded again.
    for (const own of [SET_ASIDE_VALUES + id, SET_ASIDE_KEYS + id]) {
      const { values, context } = await store.get(own);
      if (values.length > 0) await store.delete(own, { context });
    }
  };
  const read = async () => (await store.get(SET_ASIDE_VALUES + id)).values[0];
  const restore = async (): Promise<void> => {
    const got = await store.get(SET_ASIDE_VALUES + id);
    // An entry without a value is discarded, which one of two servers must not decide alone.
    const isInDoubt = got.reached === false && got.siblings.length === 0;
    const { values, expiresAt } = isInDoubt ? await store.get(SET_ASIDE_VALUES + id, { r: 2 }) : got;
    const expiry = expiresAt !== undefined && {
      expiresMs: Math.max(1, Math.ceil(expiresAt - host.expiry().reading())),
    };
    if (values[0] !== undefined) await assertHasChunks(store, key, values[0]);
    if (values[0] !== undefined) await assertMerges(store, key, values[0]);
    // With one operation id, a repetition or a second caller adds no sibling.
    if (values[0] !== undefined) await store.put(key, values[0], { operation: id, ...expiry });
    await discard();
  };
  return { id, key, at, read, restore, discard };
}

/** A counter, set or record ignores the changes of actors that are older than its line. */
async function assertMerges(store: Requests, key: string, value: Uint8Array): Promise<void> {
  const births = [...(writersIn(value)?.keys() ?? [])].map(birthOf).filter(Number.isFinite);
  if (births.length === 0) return;
  const newest = births.reduce((a, b) => Math.max(a, b));
  if ((await store.get(key)).values.some((present) => lineOf(writersIn(present) ?? new Map()) > newest))
    throw new StorageError(
      `The value of ${JSON.stringify(key)} no longer records which changes of that time it includes, so the entry ` +
        "cannot be merged. Nothing was restored. Read the entry, make its change again if needed, and discard it.",
    );
}

/** The chunks of a file (`client/files/formats.ts`) may have been collected while its manifest was set aside. */
async function assertHasChunks(store: Requests, key: string, value: Uint8Array): Promise<void> {
  const [, bucket, name] = /^([^/]*)\/files\/(.+)$/s.exec(key) ?? [];
  const { format, id, size, chunkBytes } = name === undefined ? {} : fieldsOf(value);
  if (format !== 1 || typeof id !== "string" || typeof size !== "number" || typeof chunkBytes !== "number") return;
  for (let index = 0; index * chunkBytes < size; index++) {
    const chunk = `${bucket}/$chunks/${name}/${id}/${index}`;
    if ((await store.get(chunk)).values.length === 0)
      throw new StorageError(
        `The file ${JSON.stringify(key)} lacks its chunk ${JSON.stringify(chunk)}. Nothing was restored. If its ` +
          "chunks were set aside too, restore them first. Otherwise put the file again, and discard this entry.",
      );
  }
}

/** Not the codec of `tabring/files`, which must stay out of the bundles of pages that do not use it. */
function fieldsOf(value: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(utf8Decode(value) ?? "") as object) };
  } catch {
    return {};
  }
}
