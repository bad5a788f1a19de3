/**
 * The store of a page. Browsers can keep a page in the back/forward cache when the user leaves, and later restore it
 * with all its state. Links, locks and the database connection do not survive that. The store therefore closes when the
 * page is left, and reopens when the page is restored, as the same object with the same listeners and buckets. It
 * resumes as the same node unless another tab has claimed that node. In between, requests are rejected and `ready()`
 * waits. The store reopens in the same way if another tab has taken over its node while this page was frozen.
 *
 * States: open, away, reopening, open. `close` or a failed reopening closes the store permanently from any state.
 */

import type { Canary, StoreStatus } from "../api.ts";
import { watchPage } from "../../host/browser/page-lifecycle.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { NodeObserver } from "../../host/driver/driver.ts";
import { TabringStore } from "../store/store.ts";
import type { StoreParts } from "../store/parts.ts";
import type { Closure } from "../store/status.ts";

const LEFT = "the user left the page";

export interface Opening {
  readonly parts: StoreParts;
  /** The cluster's parameters, if this node should create the cluster. */
  readonly found: ClusterParameters | undefined;
  /** Resolves if another tab takes over the node. */
  readonly displaced?: Promise<void> | undefined;
}

/**
 * Closes the store permanently because its disk is gone. Takes the reason, and what happened to the data. "upgraded"
 * means that it is kept, in a database that a newer release has upgraded.
 */
export type CloseBecause = (why: string, data?: Closure["data"] | "upgraded") => void;

/** Creates the parts that a node runs on. If it rejects, nothing stays open. */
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
  /** Incremented on every change of the page's state, so that a reopening in progress can detect that it is stale. */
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
    const { parts, found, displaced } = await make((...why) => store && store.#onDiskGone(...why), undefined);
    try {
      store = new PageStore(parts, make, watch);
      await store.open(found);
      if (canaryMs !== undefined) store.startCanary({ intervalMs: canaryMs });
      store.#follow();
      store.#reopenIf(displaced);
      return store;
    } catch (error) {
      const closed = store === undefined ? parts.onClosed?.() : store.closeBecause("it could not be opened");
      // Ignore errors from closing, so that the caller receives the original error.
      await Promise.allSettled([closed]);
      throw error;
    }
  }

  override get status(): StoreStatus {
    const status = super.status;
    if (this.#page !== "here" || status.state !== "closed") return status;
    const guest =
      status.guest && ({ guest: { ...status.guest, connection: "connecting" }, reason: "Connecting." } as const);
    return { ...status, state: "starting", reason: "The page was restored, and this node is reopening.", ...guest };
  }

  protected override get isOver(): boolean {
    return this.#page === "closed";
  }

  #onDiskGone(...[why, data]: Parameters<CloseBecause>): void {
    if (data === "upgraded") this.markOutdated("database");
    void this.closeBecause(why, data === "upgraded" ? "kept" : data);
  }

  override async closeBecause(why: string, data?: Closure["data"]): Promise<void> {
    this.#page = "closed";
    this.#turns++;
    // Keep watching until the disk is closed, because the user may leave the page before then.
    await super.closeBecause(why, data).finally(this.#unwatch);
    await this.#reopening;
  }

  /** The canary resumes after the page is restored, and the caller's handle stays valid. */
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

  /** Moves the previous node's observers to the current node. */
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
        // Closing waits for the disk, but a frozen page gets no replies from it. For the data, this equals a crash.
        this.abandon();
      },
      // After "unfrozen", the node greets its peers again automatically.
      onResumed: (from) => {
        if (from !== "restored" || this.#page !== "away") return;
        this.#page = "here";
        this.#reopening = this.#reopen(++this.#turns, this.#reopening);
      },
    });
  }

  #reopenIf(displaced: Opening["displaced"]): void {
    const turn = this.#turns;
    void displaced?.then(() => {
      if (this.#turns !== turn || this.#page !== "here") return;
      void super.closeBecause("another tab has taken over its node");
      this.abandon();
      this.#reopening = this.#reopen(++this.#turns, this.#reopening);
    });
  }

  async #reopen(turn: number, earlier: Promise<void> | undefined): Promise<void> {
    const isOver = (): boolean => this.#turns !== turn;
    try {
      await earlier;
      // The user may have left the page while the store was opening.
      await super.closeBecause(LEFT);
      if (isOver()) return;
      const { parts, found, displaced } = await this.#make((...why) => this.#onDiskGone(...why), super.status.node);
      if (isOver()) return void (await parts.onClosed?.());
      this.begin(parts);
      this.#keepObservers();
      await this.open(found);
      this.setHidden(this.#hidden);
      if (!isOver()) this.#reopenIf(displaced);
      const canary = this.#canary;
      if (canary !== undefined) canary.current = super.startCanary(canary.options);
    } catch (error) {
      if (isOver()) return;
      this.#page = "closed";
      this.#unwatch();
      if (error instanceof Error && error.name === "NewerDatabaseError") this.markOutdated("database");
      const why = `the page was restored, but the store could not reopen (${String(error)})`;
      await super.closeBecause(why);
      this.explainClosing(why);
    }
  }
}
