/**
 * The last copy of a rare book. It is an item of a table, because two sales of one copy could not be merged.
 *
 * The page leaves tables alone until somebody opens the glass case, here or in another tab. From then on it reads
 * seldom, so that the table's nodes can sleep: tabs tell each other of changes over a channel. That news can be lost,
 * so a tab also reads after CALM_MS without any.
 */

import type { Channel, RecoveryPlan, RequestOptions, Store, Table } from "../../src/api.ts";
import { NoMajorityError, NoTableError } from "../../src/base/errors.ts";
import { rememberTabFact, tabFact } from "../shared/remembered.ts";
import { randomHex } from "./hash.ts";
import { CALM_MS, onReachChange } from "./rereader.ts";
import { pause } from "./waiting.ts";

const TABLE = "rare-books";
const KEY = { book: "alice" };
/** Long enough for the other nodes to replace a leader that is gone. */
const WRITE_TIMEOUT_MS = 10_000;
const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 15_000;
/** Tabs that join together cause one question. */
const GATHER_MS = 500;

/** While the table has no item, copy 1 is on the shelf. */
export interface Copy {
  readonly book: string;
  readonly number: number;
  readonly buyer?: string;
  /** The operation id of the sale. Two tabs can have one shopper's name. */
  readonly sale?: string;
}

export interface Purchase {
  readonly operation: string;
  readonly buyer: string;
  /** The copy that the buyer saw, and the version of its item. A late retry must not buy the next copy. */
  readonly number: number;
  readonly version: number;
  /** open: no answer yet. refused: it reached no leader. undone: it was won, and then lost in a recovery. */
  readonly outcome: "open" | "won" | "lost" | "refused" | "undone";
}

type News = "look" | "is-it-open";

export class RareBookState {
  readonly #store: Store;
  readonly #table: Table<Copy>;
  readonly #channel: Channel<News>;
  readonly #cluster: string;
  readonly #signal: AbortSignal;
  #woken = new AbortController();
  /** The page before a reload may have written, and ended before its news had left. */
  #owesNews = false;

  isOpen = $state(false);
  /** As it was last read. */
  copy: (Copy & { readonly version: number }) | undefined = $state.raw(undefined);
  /** Why the last request failed; undefined if it succeeded. */
  fault: unknown = $state.raw(undefined);
  /** This tab's last one. It outlasts a reload. */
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
    this.isOpen = this.#owesNews = true;
    this.purchase = (JSON.parse(kept) as { purchase?: Purchase }).purchase;
  }

  get canBuy(): boolean {
    const { copy, purchase } = this;
    if (copy === undefined || copy.buyer !== undefined || this.isWriting) return false;
    // An answer can arrive before the shelf is read again.
    const isDecided =
      (purchase?.outcome === "won" || purchase?.outcome === "lost") && purchase.version === copy.version;
    return !isDecided && purchase?.outcome !== "open";
  }

  get canRestock(): boolean {
    return this.copy?.buyer !== undefined && !this.isWriting;
  }

  /** Keeps the state up to date until the signal is aborted. Never rejects. */
  async follow(): Promise<void> {
    const signal = this.#signal;
    this.#channel.on((news, from) => {
      if (news === "look") this.#openHere();
      else if (this.isOpen) this.#tell("look", [from]);
    });
    onReachChange(this.#store, signal, this.wake);
    signal.addEventListener("abort", this.wake);
    let pauseMs = FIRST_PAUSE_MS;
    while (!signal.aborted) {
      const woken = (this.#woken = new AbortController()).signal;
      if (this.isOpen) await this.#look();
      else await pause(GATHER_MS, woken).then(() => woken.aborted || this.#tell("is-it-open"));
      if (this.fault !== undefined || this.purchase?.outcome === "open") await pause(pauseMs, woken);
      else if (this.isOpen) await pause(CALM_MS, woken);
      else if (!woken.aborted) await new Promise((resolve) => woken.addEventListener("abort", resolve));
      pauseMs = woken.aborted || this.fault === undefined ? FIRST_PAUSE_MS : Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    }
    this.#channel.close();
  }

  /** News may have been missed. */
  readonly wake = (): void => this.#woken.abort();

  /** Opens the glass case in all tabs. */
  open(): void {
    this.#openHere();
    this.#tell("look");
  }

  /** Never rejects: `purchase` and `fault` say what came of it. */
  async buy(buyer: string): Promise<void> {
    if (!this.canBuy) return;
    const { number, version } = this.copy!;
    const operation = randomHex(16);
    this.#keep({ operation, buyer, number, version, outcome: "open" });
    await this.#send("first");
    this.wake();
  }

  /** Tabs that do this at the same time put one copy on the shelf. Never rejects. */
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
      const copy = (this.copy = { ...KEY, number: 1, ...item, version });
      this.fault = undefined;
      if (this.#owesNews) this.#tell("look");
      this.#owesNews = false;
      if (before === undefined || before !== this.purchase) return;
      // The read began after the answer, so only a recovery can have taken that answer back.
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
    // The refusal of a later attempt says nothing about the earlier ones.
    else if (attempt === "first" && this.fault instanceof NoMajorityError && !this.fault.mayTakeEffect)
      this.#keep({ ...purchase, outcome: "refused" });
  }

  /** Undefined if there was no answer. */
  async #write<Answer>(write: (options: RequestOptions) => Promise<Answer>): Promise<Answer | undefined> {
    this.isWriting = true;
    try {
      const answer = await this.#withTable(() => write({ signal: this.#signal, timeoutMs: WRITE_TIMEOUT_MS }));
      this.fault = undefined;
      this.#tell("look");
      return answer;
    } catch (error) {
      this.fault = error;
      return undefined;
    } finally {
      this.isWriting = false;
    }
  }

  /** The table is missing in a new shop, and after a recovery that found no copy of it. */
  async #withTable<Answer>(request: () => Promise<Answer>): Promise<Answer> {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof NoTableError)) throw error;
      await this.#store.setTable(TABLE, { partition: "book" });
      return request();
    }
  }

  #keep(purchase: Purchase | undefined): void {
    // After "Stop this tab", the state of the next store owns what the tab remembers.
    if (this.#signal.aborted) return;
    this.purchase = purchase;
    rememberTabFact(this.#cluster, "rare-book", JSON.stringify({ purchase }));
  }

  #tell(news: News, to?: readonly string[]): void {
    try {
      this.#channel.send(news, to);
    } catch {
      // The store is closed, or the channel is at its limit. Other tabs also look when nodes come or go.
    }
  }
}
