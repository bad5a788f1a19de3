/**
 * The refused writes of one collection: those of `Store.refusedWrites`, and those that were rejected at once. TanStack
 * DB drops a rejection that nobody awaits, so the latter would otherwise vanish with the user's input.
 *
 * Limit: the last REJECTED_MAX of the latter, in memory.
 */

import type { RefusedWrite, Store } from "../../api.ts";
import { composed, isInBucket } from "../../../base/spellings.ts";
import { keyWithin } from "../../store/buckets/key-forms.ts";
import { LiveSource, isSignedOut } from "../../values/live.ts";
import type { CollectionSync } from "./collection-sync.ts";
import type { RowWrite } from "./row-writes.ts";
import type { Fields } from "./rows.ts";

const REJECTED_MAX = 1_000;

/** A write of a collection that did not take effect. */
export interface RefusedRow<Row> {
  /** The key in the bucket. */
  readonly key: string;
  /** The row as it was written. Undefined for a delete, and if it cannot be decoded. */
  readonly row: Row | undefined;
  readonly deleted: boolean;
  /** When the write was made, in milliseconds since 1970. */
  readonly at: number;
  readonly error: Error;
  /** Makes the write again. If it is refused again, it stays listed. */
  retry(): Promise<void>;
  /** Removes the write from the list, and from the device. */
  discard(): Promise<void>;
}

export class RefusedRows {
  readonly live = new LiveSource<readonly RefusedRow<Fields>[]>([], "live");
  readonly #retry: (write: RowWrite) => Promise<void>;
  readonly #decoded = new WeakMap<RefusedWrite, Promise<RefusedRow<Fields>>>();
  #sync: CollectionSync | undefined;
  #store: Store | undefined;
  #stored: readonly RefusedRow<Fields>[] = [];
  #rejected: readonly RefusedRow<Fields>[] = [];

  constructor(retry: (write: RowWrite) => Promise<void>) {
    this.#retry = retry;
  }

  /** The list is empty while nothing is watched, because a sign-out would go unnoticed. */
  watch(sync: CollectionSync): () => void {
    const { store, lists, settings } = sync;
    if (store !== this.#store) this.#rejected = [];
    [this.#sync, this.#store] = [sync, store];
    // A function may no longer return the prefix of a refused write, since the user has left that group.
    const isOwn = (key: string) =>
      typeof settings.prefix === "function" ||
      settings.prefix.some((prefix) => composed(key).startsWith(composed(prefix)));
    let latest: readonly RefusedWrite[] = [];
    const stop = store.refusedWrites.subscribe((all) => {
      const keyOf = ({ key }: RefusedWrite) => keyWithin(settings.name, key);
      const own = all.filter((write) => isInBucket(write.key, settings.name) && isOwn(keyOf(write)));
      // A list that is not followed still shows a write that has been refused, or lacks one that has been retried.
      void lists.update([...latest, ...own].flatMap((write) => lists.listOf(keyOf(write)) ?? []));
      latest = own;
      void Promise.all(own.map((write) => this.#rowOf(sync, keyOf(write), write))).then((rows) => {
        if (latest !== own || this.#sync !== sync) return;
        this.#stored = rows;
        this.show();
      });
    });
    return () => {
      stop();
      [this.#sync, this.#stored] = [undefined, []];
      this.show();
    };
  }

  add({ store, host }: CollectionSync, writes: readonly RowWrite[], error: Error): void {
    if (store !== this.#store) return;
    const added = writes.map((write) => {
      const remove = (): boolean => {
        const isListed = this.#rejected.includes(refused);
        this.#rejected = this.#rejected.filter((each) => each !== refused);
        this.show();
        return isListed;
      };
      const refused: RefusedRow<Fields> = {
        ...{ key: write.key, row: write.row, deleted: write.row === undefined, at: host.wall(), error },
        retry: async () => {
          // A sign-out or another store empties the list, which must not pass for a retry that has been made.
          if (host.over.aborted) host.files().assertOpen();
          if (remove()) await this.#retry(write);
        },
        discard: () => Promise.resolve(void remove()),
      };
      return refused;
    });
    this.#rejected = [...this.#rejected, ...added].slice(-REJECTED_MAX);
    this.show();
  }

  show(): void {
    if (this.#sync !== undefined && isSignedOut(this.#sync.host.over)) [this.#stored, this.#rejected] = [[], []];
    const rows = this.#sync === undefined ? [] : [...this.#stored, ...this.#rejected];
    const current = this.live.shared;
    if (rows.length !== current.length || rows.some((row, at) => row !== current[at])) this.live.set(rows);
  }

  #rowOf({ settings }: CollectionSync, key: string, write: RefusedWrite): Promise<RefusedRow<Fields>> {
    const { deleted, at, error } = write;
    const calls = { retry: () => write.retry(), discard: () => write.discard() };
    const decode = async () => {
      const row = await write.decode(settings.options).catch(() => undefined);
      return { key, row, deleted, at, error, ...calls };
    };
    if (!this.#decoded.has(write)) this.#decoded.set(write, decode());
    return this.#decoded.get(write)!;
  }
}
