/**
 * The store of a page. Browsers can keep a page that the user leaves, and show it again with everything typed into
 * it. Links, locks and the disk do not survive that. So the store closes when the page is left, and opens again
 * when it returns, as the same object with its listeners and buckets. It is the same node unless another tab has
 * taken that one. Requests in between are refused, and `ready()` waits.
 *
 * States: open, away, opening again, open. `close` ends each of them for good, and so does an opening that fails.
 */

import type { Canary, StoreStatus } from "../api.ts";
import { watchPage } from "../browser/page-lifecycle.ts";
import type { ClusterParameters } from "../core/protocol/config.ts";
import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { NodeObserver } from "../driver/driver.ts";
import { TabringStore } from "../store.ts";
import type { StoreParts } from "../store/parts.ts";
import type { Closure } from "../store/status.ts";

const LEFT = "its page was left";

export interface Opening {
  readonly parts: StoreParts;
  /** Given if this node is to found the cluster. */
  readonly found: ClusterParameters | undefined;
}

/** Closes the store for good because its disk is gone. Says why, and what became of the data. */
export type CloseBecause = (why: string, data?: Closure["data"]) => void;

/** Creates what a node runs on. If it rejects, nothing stays open. */
export type MakeOpening = (
  closeBecause: CloseBecause,
  /** The node that this store ran before. */
  before: NodeId | undefined,
) => Promise<Opening>;

export class PageStore extends TabringStore {
  readonly #make: MakeOpening;
  readonly #watch: typeof watchPage;
  #unwatch: () => void = () => undefined;
  #page: "here" | "away" | "closed" = "here";
  /** Changes whenever the page's state does, so that an opening notices that it is out of date. */
  #turns = 0;
  #reopening: Promise<void> | undefined;
  #hidden = false;
  readonly #observers = new Map<NodeObserver, () => void>();
  #canary: { readonly options: { intervalMs?: Millis }; current: Canary } | undefined;

  private constructor(parts: StoreParts, make: MakeOpening, watch: typeof watchPage) {
    super(parts);
    this.#make = make;
    this.#watch = watch;
    this.#keepObservers();
  }

  /** Opens a store for the page. If a step fails, everything opened before it is closed again. */
  static async open(make: MakeOpening, canaryMs: Millis | undefined, watch = watchPage): Promise<PageStore> {
    let store: PageStore | undefined;
    const { parts, found } = await make((...why) => void store?.closeBecause(...why), undefined);
    try {
      store = new PageStore(parts, make, watch);
      await store.open(found);
      if (canaryMs !== undefined) store.startCanary({ intervalMs: canaryMs });
      store.#follow();
      return store;
    } catch (error) {
      const closed = store === undefined ? parts.onClosed?.() : store.closeBecause("it could not be opened");
      // The caller must learn of the first error.
      await Promise.allSettled([closed]);
      throw error;
    }
  }

  override get status(): StoreStatus {
    const status = super.status;
    return this.#page === "here" && status.state === "closed"
      ? { ...status, state: "starting", reason: "Its page came back, and this node opens again." }
      : status;
  }

  protected override get isOver(): boolean {
    return this.#page === "closed";
  }

  override async closeBecause(why: string, data?: Closure["data"]): Promise<void> {
    this.#page = "closed";
    this.#turns++;
    // The page may be left before the disk is closed.
    await super.closeBecause(why, data).finally(this.#unwatch);
    await this.#reopening;
  }

  /** The canary continues after the page has come back, for the same caller. */
  override startCanary(options: { intervalMs?: number } = {}): Canary {
    const current = super.startCanary(options);
    const canary = (this.#canary ??= { options, current });
    return {
      get report() {
        return canary.current.report;
      },
      stop: () => {
        canary.current.stop();
        if (this.#canary === canary) this.#canary = undefined;
      },
    };
  }

  /** Moves the observers of the last node to the present one. */
  #keepObservers(): void {
    const observe = this.inspector.observe.bind(this.inspector);
    for (const observer of this.#observers.keys()) this.#observers.set(observer, observe(observer));
    this.inspector.observe = (observer) => {
      this.#observers.set(observer, observe(observer));
      return () => {
        this.#observers.get(observer)?.();
        this.#observers.delete(observer);
      };
    };
  }

  #follow(): void {
    this.#unwatch = this.#watch({
      onHidden: (hidden) => {
        this.#hidden = hidden;
        this.setHidden(hidden);
      },
      onLeaving: () => {
        if (this.#page === "here") {
          this.#page = "away";
          this.#turns++;
          void super.closeBecause(LEFT);
        }
        // Closing waits for the disk, whose answers a frozen page does not get. For the data, this is a crash.
        this.abandon();
      },
      // After "unfrozen" the node greets its peers again by itself.
      onResumed: (from) => {
        if (from !== "restored" || this.#page !== "away") return;
        this.#page = "here";
        this.#reopening = this.#reopen(++this.#turns, this.#reopening);
      },
    });
  }

  async #reopen(turn: number, earlier: Promise<void> | undefined): Promise<void> {
    const isOver = (): boolean => this.#turns !== turn;
    try {
      await earlier;
      // The page may have been left while the store opened.
      await super.closeBecause(LEFT);
      if (isOver()) return;
      const { parts, found } = await this.#make((...why) => void this.closeBecause(...why), super.status.node);
      if (isOver()) return void (await parts.onClosed?.());
      this.begin(parts);
      this.#keepObservers();
      await this.open(found);
      this.setHidden(this.#hidden);
      const canary = this.#canary;
      if (canary !== undefined) canary.current = super.startCanary(canary.options);
    } catch (error) {
      if (isOver()) return;
      this.#page = "closed";
      this.#unwatch();
      const why = `its page came back, but it could not open again (${String(error)})`;
      await super.closeBecause(why);
      this.explainClosing(why);
    }
  }
}
