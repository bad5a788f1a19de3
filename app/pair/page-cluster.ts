/**
 * Three real stores in one page, with in-memory disks, that share one cart. N is 3 and R and W are 1, so a node keeps
 * accepting writes when it is cut off. Nothing is persisted, and no secure context is needed.
 */

import { Prng } from "../../src/base/prng.ts";
import { parametersFrom } from "../../src/core/dynamo/protocol/config.ts";
import { EMPTY } from "../../src/core/dynamo/replica/dvvset.ts";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import type { Clock } from "../../src/host/driver/ports.ts";
import { type Cart, CartWriter, EMPTY_CART } from "../../src/reconcile/cart.ts";
import { decodeCart, encodeCart, reconcileCarts, setCopies } from "../../src/reconcile/cart.ts";
import { TabringStore } from "../../src/client/store/store.ts";
import {
  type Book,
  CART_KEY,
  type ClusterState,
  type Merge,
  type MergeRule,
  STARTING,
  withClockOf,
} from "./cluster-state.ts";
import { isSettled, returningBooks } from "./cluster-state.ts";
import { type Link, NODES, Network, type NodeName, idOf, sidesOf } from "./network.ts";

const CLUSTER = "try";
/** Few partitions, so that each is large enough to see on the ring. */
const PARAMETERS = parametersFrom({ n: 3, r: 1, w: 1, partitions: 16 });
const POLL_MS = 50;
const REPAIR_MS = 300;
/** Bounds every wait for the nodes, so that a fault ends in an error instead of a page that hangs. */
const WAIT_MS_MAX = 60_000;

export type Action =
  | { readonly kind: "add" | "remove"; readonly node: NodeName; readonly book: Book }
  | { readonly kind: "cut" | "heal"; readonly links: readonly Link[] }
  | { readonly kind: "merge"; readonly node: NodeName; readonly rule: MergeRule }
  /** Replaces the result of a union with the result that respects removals. */
  | { readonly kind: "merge-again"; readonly merge: Merge };

/** Whether the node sees an evenly divided ring, and serves reads of all its partitions. */
function hasJoined(store: TabringStore): boolean {
  const { partitions } = PARAMETERS;
  const share = Math.floor(partitions / NODES.length);
  const joined = store.nodes().filter(({ tokens, partitionsHeld }) => tokens >= share && partitionsHeld === partitions);
  return joined.length === NODES.length && store.inspector.view?.unopened === 0;
}

export class PageCluster {
  state = STARTING;
  /** Seeded, so that tests are repeatable. Nothing leaves the page, so the cluster's secret need not be random. */
  readonly #prng = Prng.fromNumber(1);
  readonly #clock: Clock;
  readonly #onChange: (state: ClusterState) => void;
  readonly #network: Network;
  readonly #nodes = new Map<NodeName, { readonly store: TabringStore; readonly writer: CartWriter }>();
  /** Actions run one at a time, because two overlapping writes at one node would conflict with each other. */
  #lastAction: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(clock: Clock, onChange: (state: ClusterState) => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#network = new Network(
      clock,
      (node) => this.state.records[node],
      () => this.#update({ cuts: this.#network.cuts, flights: this.#network.flights }),
    );
  }

  /** Starts the nodes, and resolves when each holds a cart with one book. */
  async open(): Promise<void> {
    const stores = NODES.map((node) => this.#createStore(node));
    await Promise.all(stores.map((store, index) => store.open(index === 0 ? PARAMETERS : undefined)));
    this.#network.setCuts([]);
    await this.#until(() => stores.every(hasJoined));
    await this.act({ kind: "add", node: "A", book: "emma" });
    void this.#repairUntilClosed();
    await this.settled();
    this.#update({ isReady: true });
  }

  act(action: Action): Promise<void> {
    const done = this.#lastAction.then(() => this.#perform(action));
    this.#lastAction = done.catch(() => undefined);
    return done;
  }

  /** Resolves when earlier actions are complete, and all nodes that can exchange writes agree. */
  async settled(): Promise<void> {
    await this.#lastAction;
    await this.#until(() => isSettled(this.state));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#nodes.values()].map(({ store }) => store.close()));
  }

  #createStore(node: NodeName): TabringStore {
    const random = (count: number): Uint8Array => Uint8Array.from({ length: count }, () => this.#prng.below(256));
    const store = new TabringStore({
      node: idOf(node),
      cluster: CLUSTER,
      storage: new MemoryStorage({}),
      transport: this.#network.transportOf(node, { cluster: CLUSTER, secret: new Uint8Array(32), random }),
      clock: this.#clock,
      random,
      zone: node,
      // A node stays an owner of the cart however long the visitor leaves it cut off.
      dormantAfterMs: Infinity,
      quietAfterMs: Infinity,
    });
    store.inspector.observe({
      stepped: () => undefined,
      stored: (kind, address, record) => {
        const { records, hints } = this.state;
        const set = record?.set ?? EMPTY;
        if (kind === "records")
          return this.#update({ records: { ...records, [node]: set }, clocks: withClockOf(this.state, set) });
        // The address of a hint ends with the id of its target.
        const targets = NODES.filter((to) => (address.endsWith(idOf(to)) ? record !== null : hints[node].includes(to)));
        this.#update({ hints: { ...hints, [node]: targets } });
      },
    });
    this.#nodes.set(node, { store, writer: new CartWriter(() => this.#prng.hex(8)) });
    return store;
  }

  async #perform(action: Action): Promise<void> {
    let merge: Merge | undefined;
    switch (action.kind) {
      case "cut":
        this.#network.setCuts([...new Set([...this.state.cuts, ...action.links])]);
        break;
      case "heal":
        this.#network.setCuts(this.state.cuts.filter((link) => !action.links.includes(link)));
        break;
      case "add":
      case "remove":
        await this.#write(action.node, "observed-remove", [action.book], action.kind === "add" ? 1 : 0);
        break;
      case "merge": {
        const { node, rule } = action;
        merge = { node, rule, versions: await this.#write(node, rule) };
        break;
      }
      case "merge-again":
        merge = { ...action.merge, rule: "observed-remove" };
        await this.#write(merge.node, merge.rule, returningBooks(merge.versions), 0);
        break;
    }
    this.#update({ merge });
  }

  /** Reads the cart at a node, merges its versions, sets the quantity of `books`, and returns the versions read. */
  async #write(node: NodeName, rule: MergeRule, books: readonly Book[] = [], copies = 0): Promise<Cart[]> {
    const { store, writer } = this.#nodes.get(node)!;
    const { values, context } = await store.get(CART_KEY);
    const versions = values.map(decodeCart);
    const merged = versions.length === 0 ? EMPTY_CART : reconcileCarts(versions, rule, writer, node);
    const cart = books.reduce((before, book) => setCopies(before, book, copies, writer, node), merged);
    await store.put(CART_KEY, encodeCart(cart), { context });
    return versions;
  }

  /**
   * Anti-entropy would take up to ten seconds to deliver a write that no hint covers. So while linked nodes disagree,
   * the page reads the cart, as a shopper would, and read repair brings them up to date.
   */
  async #repairUntilClosed(): Promise<void> {
    for (; !this.#isClosed; await this.#sleep(REPAIR_MS)) {
      if (this.state.flights.length > 0 || isSettled(this.state)) continue;
      const { cuts } = this.state;
      const reader = sidesOf(cuts)[0]!.find((node) => cuts.length !== 1 || !cuts[0]!.includes(node))!;
      // A failed read changes nothing, and the next round repeats it.
      await this.#nodes
        .get(reader)!
        .store.get(CART_KEY)
        .catch(() => undefined);
    }
  }

  async #until(condition: () => boolean): Promise<void> {
    for (let waitedMs = 0; ; waitedMs += POLL_MS) {
      if (this.#isClosed) throw new Error("The nodes were stopped.");
      if (condition()) return;
      if (waitedMs >= WAIT_MS_MAX) throw new Error("The nodes did not agree within a minute.");
      await this.#sleep(POLL_MS);
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.after(ms, resolve));
  }

  #update(change: Partial<ClusterState>): void {
    this.state = { ...this.state, ...change };
    if (!this.#isClosed) this.#onChange(this.state);
  }
}
