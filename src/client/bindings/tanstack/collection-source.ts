/** Connects one TanStack DB collection to a store, which may open later, fail to open, or be replaced. */

import type { PendingMutation } from "@tanstack/db";
import type { Store } from "../../api.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { asError } from "../../../host/driver/request-errors.ts";
import { LiveSource } from "../../values/live.ts";
import { CollectionSync, type Settings, type SyncParams, type TabringCollectionStatus } from "./collection-sync.ts";
import { RefusedRows } from "./refused-rows.ts";
import { type RowWrite, RowWriter, writeOf } from "./row-writes.ts";
import type { Fields, RowKey } from "./rows.ts";

type GivenStore = Store | PromiseLike<Store> | undefined;

const LOADING: TabringCollectionStatus = { state: "loading", errors: [], unreadable: [] };

export class CollectionSource {
  readonly status = new LiveSource(LOADING, "live");
  readonly refused = new RefusedRows((write) => this.#withSync((sync) => this.#writer.write(sync, [write])));
  readonly #writer = new RowWriter((...refusal) => this.refused.add(...refusal));
  readonly #settings: Settings;
  readonly #open: () => GivenStore;
  #store: Store | undefined;
  #opening: Promise<void> | undefined;
  #collection: SyncParams["collection"] | undefined;
  /** Set from the start of the collection's sync until its cleanup. */
  #params: SyncParams | undefined;
  #sync: CollectionSync | undefined;
  #stopWatching: (() => void) | undefined;

  constructor(open: () => GivenStore, settings: Settings) {
    this.#open = open;
    this.#settings = settings;
  }

  get sync(): CollectionSync | undefined {
    return this.#sync;
  }

  /** The row that the page sees, with its mutations in flight. */
  row(key: RowKey): Fields | undefined {
    return this.#collection?.get(key);
  }

  start(params: SyncParams): () => void {
    if ((this.#collection ??= params.collection) !== params.collection)
      throw new InvalidArgumentError(
        "These options already belong to another collection. Nothing was loaded. " +
          "Call tabringCollectionOptions once for each collection.",
      );
    this.#params = params;
    this.#connect();
    return () => {
      this.#params = undefined;
      this.#disconnect();
      this.#report(LOADING);
    };
  }

  async refresh(): Promise<void> {
    if (this.#params !== undefined && (this.#sync?.host.over.aborted ?? true)) this.#connect();
    await this.#withSync(async (sync) => {
      sync.choosePrefixes();
      await sync.lists.update(sync.lists.all);
      sync.publish();
    });
  }

  /** Ignores the mutations of other collections. */
  async accept(mutations: readonly PendingMutation<Fields>[]): Promise<void> {
    const own = mutations.filter(({ collection }) => collection === this.#collection);
    if (own.length === 0) return;
    await this.#withSync((sync) =>
      this.#writer.write(
        sync,
        own.map((mutation): RowWrite => writeOf(sync, mutation)),
      ),
    );
  }

  /** Runs the call at once if the store is open, so that a write is on its way to the disk before it is rendered. */
  async #withSync(call: (sync: CollectionSync) => Promise<void>): Promise<void> {
    if (this.#params === undefined) this.#collection?.startSyncImmediate();
    if (this.#opening !== undefined) await this.#opening;
    if (this.#sync !== undefined) return call(this.#sync);
    throw (
      this.status.current.errors[0] ??
      new NotReadyError("The collection has no store, or is not in use. Nothing was sent. Preload it in the browser.")
    );
  }

  #connect(): void {
    if (this.#opening !== undefined) return;
    try {
      const given = this.#store !== undefined && this.#store.status.state !== "closed" ? this.#store : this.#open();
      if (given === undefined) return;
      if (!("then" in given)) return this.#use(given);
      this.#opening = Promise.resolve(given)
        .finally(() => (this.#opening = undefined))
        .then((store) => this.#use(store))
        .catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
  }

  #use(store: Store): void {
    if (this.#params === undefined) return void (this.#store = store);
    if (store === this.#sync?.store) return;
    const { begin, truncate, commit } = this.#params;
    if (this.#sync !== undefined) {
      // The earlier store may have belonged to another user.
      this.#sync.rollBackUncommitted();
      this.#disconnect();
      begin();
      truncate({ markReady: false });
      void commit();
    }
    const sync = new CollectionSync(store, this.#settings, this.#params, (status) => this.#report(status));
    [this.#store, this.#sync] = [store, sync];
    this.#stopWatching = this.refused.watch(sync);
    sync.choosePrefixes();
    sync.publish();
  }

  #disconnect(): void {
    this.#sync?.stop();
    this.#stopWatching?.();
    this.#sync = this.#stopWatching = undefined;
  }

  #fail(error: unknown): void {
    if (this.#params === undefined) return;
    this.#report({ state: "offline", errors: [asError(error)], unreadable: [] });
    this.#params.markError(error);
  }

  #report(status: TabringCollectionStatus): void {
    const partsOf = ({ state, errors, unreadable }: TabringCollectionStatus) => [state, ...errors, ...unreadable];
    const [before, now] = [partsOf(this.status.shared), partsOf(status)];
    if (before.length !== now.length || before.some((part, at) => part !== now[at])) this.status.set(status);
    this.refused.show();
  }
}
