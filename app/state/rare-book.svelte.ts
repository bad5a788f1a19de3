/**
 * The last copy of a rare book. It is stored in a table, because two sales of the same copy could not be merged.
 *
 * The page does not use tables until someone opens the glass case, in this tab or another. After that it reads rarely,
 * so that the table's nodes can stay idle; tabs notify each other of changes over a channel instead. Notifications can
 * be lost, so a tab also reads after CALM_MS without one.
 */

import * as v from "valibot";
import type { Channel, RecoveryPlan, RequestOptions, Store, Table } from "../../src/client/api.ts";
import { NoMajorityError, NoTableError } from "../../src/base/errors.ts";
import { rememberTabFact, tabFact } from "../shared/remembered.ts";
import { IGNORE_REFUSAL } from "../shared/roles.ts";
import { randomHex } from "./hash.ts";
import { CALM_MS, onReachChange } from "./rereader.ts";
import { pause } from "./waiting.ts";

const TABLE = "rare-books";
const KEY = { book: "alice" };
/** Long enough for the other nodes to replace a leader that is gone. */
const WRITE_TIMEOUT_MS = 10_000;
const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 15_000;
/** A debounce delay, so that several tabs joining together trigger only one query. */
const GATHER_MS = 500;

/** While the table has no item, copy 1 is on the shelf. */
export interface Copy {
  readonly book: string;
  readonly number: number;
  readonly buyer?: string;
  /** The operation id of the sale. The buyer's name is not enough, because two tabs can share it. */
  readonly sale?: string;
}

/** Any pupil can write the item. One that does not fit counts as missing, so the next sale replaces it. */
const copySchema = v.object({
  number: v.pipe(v.number(), v.safeInteger()),
  buyer: v.exactOptional(v.pipe(v.string(), v.maxLength(100))),
  sale: v.exactOptional(v.string()),
});

export interface Purchase {
  readonly operation: string;
  readonly buyer: string;
  /** The copy that the buyer saw, and the version of its item. A late retry must not buy the next copy. */
  readonly number: number;
  readonly version: number;
  /** open: no response yet. refused: no leader was reached. undone: the purchase won, but a recovery rolled it back. */
  readonly outcome: "open" | "won" | "lost" | "refused" | "undone";
}

type News = "look" | "is-it-open" | "create";

export class RareBookState {
  readonly #store: Store;
  readonly #table: Table<Copy>;
  readonly #channel: Channel<News>;
  readonly #cluster: string;
  readonly #signal: AbortSignal;
  #woken = new AbortController();
  /** True after creating the table, and after a reload: the previous page may have written without notifying. */
  #mustNotify = false;

  isOpen = $state(false);
  /** The item as it was last read. */
  copy: (Copy & { readonly version: number }) | undefined = $state.raw(undefined);
  /** Why the last request failed; undefined if it succeeded. */
  fault: unknown = $state.raw(undefined);
  /** This tab's last purchase. It survives a reload. */
  purchase: Purchase | undefined = $state.raw(undefined);
  isWriting = $state(false);

  constructor(store: Store, cluster: string, signal: AbortSignal) {
    this.#store = store;
    this.#table = store.table<Copy>(TABLE);
    this.#channel = store.channel<News>(TABLE);
    this.#cluster = cluster;
    this.#signal = signal;
    const kept = tabFact(cluster, "rare-book");
    if (kept === undefined) return;
    this.isOpen = this.#mustNotify = true;
    this.purchase = (JSON.parse(kept) as { purchase?: Purchase }).purchase;
  }

  get canBuy(): boolean {
    const { copy, purchase } = this;
    if (copy === undefined || copy.buyer !== undefined || this.isWriting) return false;
    // The response to a purchase can arrive before the item is read again.
    const isDecided =
      (purchase?.outcome === "won" || purchase?.outcome === "lost") && purchase.version === copy.version;
    return !isDecided && purchase?.outcome !== "open";
  }

  get waitsForTable(): boolean {
    return this.#store.status.guest !== undefined && this.fault instanceof NoTableError;
  }

  get canRestock(): boolean {
    return this.copy?.buyer !== undefined && !this.isWriting;
  }

  /** Keeps the state up to date until the signal is aborted. Never rejects. */
  async follow(): Promise<void> {
    const signal = this.#signal;
    this.#channel.on((news, from) => {
      if (news === "look" || (news === "create" && this.#store.status.guest === undefined)) this.#openHere();
      else if (news === "is-it-open" && this.isOpen) this.#notify("look", [from]);
    }, IGNORE_REFUSAL);
    onReachChange(this.#store, signal, this.wake);
    signal.addEventListener("abort", this.wake);
    let pauseMs = FIRST_PAUSE_MS;
    while (!signal.aborted) {
      const woken = (this.#woken = new AbortController()).signal;
      if (this.isOpen) await this.#look();
      else await pause(GATHER_MS, woken).then(() => woken.aborted || this.#notify("is-it-open"));
      if (this.fault !== undefined || this.purchase?.outcome === "open") await pause(pauseMs, woken);
      else if (this.isOpen) await pause(CALM_MS, woken);
      else if (!woken.aborted) await new Promise((resolve) => woken.addEventListener("abort", resolve));
      pauseMs = woken.aborted || this.fault === undefined ? FIRST_PAUSE_MS : Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    }
    this.#channel.close();
  }

  /** Triggers a refresh. Call this when a notification may have been missed. */
  readonly wake = (): void => this.#woken.abort();

  /** Opens the glass case in all tabs. */
  open(): void {
    this.#openHere();
    this.#notify("look");
  }

  /** Never rejects: `purchase` and `fault` report the outcome. */
  async buy(buyer: string): Promise<void> {
    if (!this.canBuy) return;
    const { number, version } = this.copy!;
    const operation = randomHex(16);
    this.#keep({ operation, buyer, number, version, outcome: "open" });
    await this.#send("first");
    this.wake();
  }

  /** Puts a new copy on the shelf. Concurrent calls from several tabs add only one. Never rejects. */
  async restock(): Promise<void> {
    if (!this.canRestock) return;
    const { number, version } = this.copy!;
    await this.#write((options) => this.#table.put({ ...KEY, number: number + 1 }, { ...options, version }));
    this.wake();
  }

  planRecovery(): Promise<RecoveryPlan> {
    return this.#store.plan({ kind: "recover" });
  }

  async recover(plan: RecoveryPlan): Promise<void> {
    await this.#store.commit(plan, { accept: "loss" });
    this.open();
  }

  #openHere(): void {
    this.isOpen = true;
    this.#keep(this.purchase);
    this.wake();
  }

  async #look(): Promise<void> {
    if (this.purchase?.outcome === "open" && !this.isWriting) {
      await this.#send("again");
      if (this.fault !== undefined) return;
    }
    const before = this.purchase;
    try {
      const { item, version } = await this.#withTable(() => this.#table.get(KEY, { signal: this.#signal }));
      const copy = (this.copy = { ...KEY, number: 1, ...(v.is(copySchema, item) && item), version });
      this.fault = undefined;
      if (this.#mustNotify) this.#notify("look");
      this.#mustNotify = false;
      if (before === undefined || before !== this.purchase) return;
      // The read started after the purchase completed, so only a recovery can have reversed its outcome.
      if (before.outcome === "won" && copy.number <= before.number && copy.sale !== before.operation)
        this.#keep({ ...before, outcome: "undone" });
      if (before.outcome === "lost" && version === before.version) this.#keep(undefined);
    } catch (error) {
      this.fault = error;
    }
  }

  async #send(attempt: "first" | "again"): Promise<void> {
    const purchase = this.purchase!;
    const { operation, buyer, number, version } = purchase;
    const sold = { ...KEY, number, buyer, sale: operation };
    const answer = await this.#write((options) => this.#table.put(sold, { ...options, version, operation }));
    if (answer !== undefined)
      this.#keep({ ...purchase, outcome: answer.written || answer.item?.sale === operation ? "won" : "lost" });
    // Only a rejected first attempt is conclusive. If a retry is rejected, an earlier attempt may have succeeded.
    else if (attempt === "first" && this.fault instanceof NoMajorityError && !this.fault.mayTakeEffect)
      this.#keep({ ...purchase, outcome: "refused" });
  }

  /** Returns undefined if the write failed; `fault` then holds the error. */
  async #write<Answer>(write: (options: RequestOptions) => Promise<Answer>): Promise<Answer | undefined> {
    this.isWriting = true;
    try {
      const answer = await this.#withTable(() => write({ signal: this.#signal, timeoutMs: WRITE_TIMEOUT_MS }));
      this.fault = undefined;
      this.#notify("look");
      return answer;
    } catch (error) {
      this.fault = error;
      return undefined;
    } finally {
      this.isWriting = false;
    }
  }

  /**
   * Creates the table if it is missing: in a new shop, or after a recovery that found no copy of it. A guest cannot, so
   * it asks the tabs that have the secret, such as the teacher's page.
   */
  async #withTable<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof NoTableError)) throw error;
      if (this.#store.status.guest !== undefined) {
        this.#notify("create");
        throw error;
      }
      await this.#store.setTable(TABLE, { partition: "book" });
      this.#mustNotify = true;
      return request();
    }
  }

  #keep(purchase: Purchase | undefined): void {
    // After "Stop this tab", the tab's saved state belongs to the instance for the next store.
    if (this.#signal.aborted) return;
    this.purchase = purchase;
    rememberTabFact(this.#cluster, "rare-book", JSON.stringify({ purchase }));
  }

  #notify(news: News, to?: readonly string[]): void {
    try {
      this.#channel.send(news, to);
    } catch {
      // The store is closed, or the channel is at its limit. Other tabs also refresh when nodes join or leave.
    }
  }
}
