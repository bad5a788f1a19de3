/**
 * Keeps the result of a table query up to date. The change feed only says when to run the query again. Applying the
 * changes locally would need the table's key attributes, could show half a transaction, and could not refill a limited
 * result.
 *
 * Limits: one read is in flight at a time, so a burst of changes causes one more read of the whole result.
 */

import type { KeyPart, Live, Store, Table } from "../api.ts";
import {
  type SchemaError,
  AccessError,
  ChangesGoneError,
  NoMajorityError,
  NotReadyError,
  OverloadedError,
} from "../../base/errors.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { PAGE_ITEMS_MAX, tagsIn } from "../../core/tables/table-request.ts";
import { type ExtensionHost, extensionHost } from "../store/extension-host.ts";
import { composed } from "../../base/spellings.ts";

/** The feed waits out a lost majority silently, so a small read checks this often that the table is available. */
const PROBE_MS: Millis = 10_000;
/** The interval between reads for a guest that may read its partition key, but not the feed of the whole table. */
const POLL_MS: Millis = 2_000;
const RETRY_MS_MIN: Millis = 250;
const RETRY_MS_MAX: Millis = 4_000;
/** A query waits at least this long for its store to reach the cluster. */
const STARTING_MS: Millis = 2_000;

export interface QueryRange {
  readonly table: Pick<Table<unknown>, "name" | "query" | "changes">;
  readonly index: string | undefined;
  readonly partition: KeyPart;
  readonly from: KeyPart | undefined;
  readonly to: KeyPart | undefined;
  readonly reverse: boolean;
  readonly limit: number;
}

export interface QueryResult {
  readonly items: readonly unknown[];
  readonly hasMore: boolean;
  readonly unreadable: readonly SchemaError[];
}

/** Without a result, the earlier one remains. */
type Show = (state: Live<unknown>["state"], result?: QueryResult, error?: Error) => void;

/** Calls `show` with each outcome. Resolves once `stopped` has aborted or the store has closed. */
export async function followQuery(store: Store, range: QueryRange, show: Show, stopped: AbortSignal): Promise<void> {
  const host = extensionHost(store, "liveQuery");
  const over = new AbortController();
  for (const signal of [stopped, host.over]) {
    if (signal.aborted) over.abort();
    signal.addEventListener("abort", () => over.abort(), { signal: over.signal });
  }
  const follower = new QueryFollower(
    host,
    range,
    (...shown) => void (over.signal.aborted || show(...shown)),
    over.signal,
  );
  let links = linksOf(store);
  const stopListening = store.on("status", () => {
    if (links !== (links = linksOf(store))) follower.wake();
  });
  await follower.run();
  stopListening();
  if (!stopped.aborted) show("offline");
}

/** The parts of the status that change when the tables become available or unavailable. */
function linksOf({ status: { state, reachable, tables } }: Store): string {
  return [state, reachable, tables?.available, tables?.leader, tables?.era].join();
}

function isUnavailable(error: unknown): boolean {
  return [NoMajorityError, NotReadyError, OverloadedError].some((each) => error instanceof each);
}

class QueryFollower {
  readonly #host: ExtensionHost;
  readonly #range: QueryRange;
  readonly #show: Show;
  readonly #over: AbortSignal;
  #hasResult = false;
  #wasLive = false;
  #retryMs = RETRY_MS_MIN;
  #isWoken = false;
  #endSleep = (): void => undefined;

  constructor(host: ExtensionHost, range: QueryRange, show: Show, over: AbortSignal) {
    this.#host = host;
    this.#range = range;
    this.#show = show;
    this.#over = over;
    over.addEventListener("abort", () => this.wake());
  }

  /** Ends the current sleep, or else the next one. */
  wake(): void {
    this.#isWoken = true;
    this.#endSleep();
  }

  async run(): Promise<void> {
    const startedAt = this.#host.now();
    while (!this.#over.aborted) {
      const feed = new AbortController();
      try {
        await this.#follow(feed.signal).finally(() => feed.abort());
      } catch (error) {
        if (this.#over.aborted) return;
        // A store that has just opened gets as long for its first link as it does for a bucket's live values.
        const { device } = this.#host.files();
        const isStarting =
          !this.#hasResult && (device.patienceMs(false) > 0 || this.#host.now() < startedAt + STARTING_MS);
        const state = !this.#wasLive && device.firstLinkMs > 0 ? "loading" : "offline";
        if (!isUnavailable(error)) this.#show("offline", undefined, error as Error);
        else if (!(isStarting && error instanceof NotReadyError)) this.#show(state, await this.#staleResult());
        await this.#sleep(this.#retryMs);
        if (!isStarting) this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
      }
    }
  }

  /** Shows the result, and follows one feed. Returns when that feed cannot continue, and throws if a read fails. */
  async #follow(signal: AbortSignal): Promise<void> {
    const { table, index, partition } = this.#range;
    const isPartition = (part: unknown): boolean => composed(String(part)) === composed(String(partition));
    let shown = await this.#refresh();
    let changedAt = 0;
    let ended: { readonly error?: unknown } | undefined;
    const listen = async (): Promise<void> => {
      for await (const { key, version } of table.changes({ since: shown.cursor, signal })) {
        // The name of the partition attribute is unknown here. An equal sort key only causes a needless read.
        // A change does not say where the item was in an index before, so any change may affect an index query.
        if (version <= shown.index || (index === undefined && !Object.values(key).some(isPartition))) continue;
        changedAt = Math.max(changedAt, version);
        this.wake();
      }
    };
    const end = (error?: unknown): void => {
      ended = { error };
      if (!signal.aborted) this.wake();
    };
    listen().then(end, end);
    while (!this.#over.aborted && ended === undefined)
      if (changedAt > shown.index) {
        changedAt = 0;
        shown = await this.#refresh();
      } else {
        await this.#sleep(PROBE_MS);
        if (changedAt <= shown.index && ended === undefined && !this.#over.aborted) {
          // The result can be ahead of the feed, which then does not notice a restore to a moment between the two.
          if (tagsIn(await this.#probe()) !== tagsIn(shown.cursor)) return;
        }
      }
    this.#isWoken = false;
    if (ended?.error instanceof AccessError) await this.#sleep(POLL_MS);
    else if (ended?.error instanceof ChangesGoneError) await this.#sleep(RETRY_MS_MIN);
    else if (ended?.error !== undefined) throw ended.error as Error;
  }

  async #refresh() {
    const result = await this.#read("strong", this.#range.limit);
    this.#hasResult = this.#wasLive = true;
    this.#retryMs = RETRY_MS_MIN;
    this.#show("live", result);
    return result;
  }

  /** Reads one item, valid or not, and returns the cursor. It throws if the table is unavailable. */
  async #probe(): Promise<string> {
    const { table, index, partition, from, to } = this.#range;
    return (await table.query(partition, { index, from, to, limit: 1, signal: this.#over })).cursor;
  }

  /** A copy of the tables may be older than a result that was already shown, so it provides only the first result. */
  async #staleResult(): Promise<QueryResult | undefined> {
    if (this.#hasResult) return undefined;
    const result = await this.#read("eventual", this.#range.limit).catch(() => undefined);
    this.#hasResult = result !== undefined;
    return result;
  }

  /** Returns the position of the first page, so that a write between two pages causes another read. */
  async #read(reads: "strong" | "eventual", limit: number) {
    const { table, partition, index, from, to, reverse } = this.#range;
    const options = { index, from, to, reverse, reads, signal: this.#over };
    const items: unknown[] = [];
    const unreadable: SchemaError[] = [];
    const nextPage = async (after?: string) => {
      // Pages grow with the number of invalid items, or else each of them could cost a request.
      const size = Math.min(limit - items.length + unreadable.length, PAGE_ITEMS_MAX);
      const page = await table.query(partition, { ...options, limit: size, after });
      items.push(...page.items);
      unreadable.push(...(page.unreadable ?? []));
      return page;
    };
    const first = await nextPage();
    let { next } = first;
    while (next !== undefined && items.length < limit) ({ next } = await nextPage(next));
    const hasMore = items.splice(limit).length > 0 || next !== undefined;
    // The versions of different partitions cannot be compared, so every change of such a table causes a read.
    const { cursor, report } = first;
    return { items, unreadable, hasMore, cursor, index: report.group === undefined ? report.index : 0 };
  }

  async #sleep(ms: Millis): Promise<void> {
    let cancel = (): void => undefined;
    if (!this.#isWoken && !this.#over.aborted)
      await new Promise<void>((resolve) => (cancel = this.#host.after(ms, (this.#endSleep = resolve))));
    cancel();
    this.#isWoken = false;
  }
}
