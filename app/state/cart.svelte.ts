/**
 * The page's state for one cart: reading, changing, merging and checking out (bucket `carts`; paper, sections 4.4 and
 * 6).
 *
 * A change never waits for the network. It is applied to the visible cart immediately, and the store's outbox keeps it
 * until W nodes have it. Each change is a complete version of the cart, so resending it is idempotent.
 *
 * If the visitor chooses W, a change bypasses the outbox, and is refused unless that many nodes acknowledge it.
 *
 * Multiple versions are a conflict. The shopper either picks a merge strategy or keeps shopping and gets the default.
 *
 * This module is loaded apart from the shop, because it needs Yjs.
 */

import type { Bucket, BucketGetResult, Context, Live, Store } from "../../src/client/api.ts";
import { NotReadyError, QuorumError } from "../../src/base/errors.ts";
import { SINGLE_USE } from "../../src/core/dynamo/protocol/identifiers.ts";
import { compareStrategies, type Comparison } from "../../src/reconcile/cart-comparison.ts";
import { defaultCartStrategy, QUANTITY_MAX, type CartStrategy } from "../../src/reconcile/cart-names.ts";
import {
  CartWriter,
  EMPTY_CART,
  emptied,
  encodeCart,
  reconcileCarts,
  setCopies,
  type Cart,
} from "../../src/reconcile/cart.ts";
import type { Quantities } from "../../src/reconcile/quantities.ts";
import type { OwnRequest } from "../shop/ring/happenings.ts";
import { ON_DEVICE, type Progress, SAVING, afterPut, afterReread } from "./cart-progress.ts";
import { refusalOf, repliesOf } from "./cart-requests.ts";
import { CARTS, afterRead, contains, decoded, latest, versionsOf } from "./cart-versions.ts";
import type { Version, Versions } from "./cart-versions.ts";
import type { DeviceDisk } from "./device-disk.ts";
import { randomHex } from "./hash.ts";
import { isFromOwner } from "./kept-put.ts";
import { type ReleasedChange, dropReleasedChanges, releasedChanges } from "./released-changes.ts";
import { RememberedCart } from "./remembered-cart.ts";
import { Rereader } from "./rereader.ts";
import { SalesRecords } from "./sales-records.ts";

const READ_TIMEOUT_MS = 1_500;
const WRITE_TIMEOUT_MS = 2_500;

type Read = BucketGetResult<Versions>;
const NO_ANSWER = new NotReadyError("No node replied. The cart shows the last state known on this device.");

/** The last merge or checkout on this page. It is shown until the cart changes again. */
export type Notice =
  | {
      readonly kind: "reconciled";
      readonly strategy: CartStrategy;
      readonly versions: number;
      /** False if the default strategy was applied because the shopper kept shopping. */
      readonly chosen: boolean;
      /** Books that one version had removed. */
      readonly broughtBack: readonly string[];
    }
  | { readonly kind: "checked-out"; readonly copies: number };

export class CartState {
  readonly #store: Store;
  readonly #disk: DeviceDisk;
  readonly #shopper: () => string;
  readonly #signal: AbortSignal;
  readonly #carts: Bucket<Versions>;
  /** The same bucket for requests with a chosen quorum, which must not settle for fewer nodes. */
  readonly #strictCarts: Bucket<Versions>;
  readonly #sales: SalesRecords;
  /** The ids of the operations that this page has submitted to the store, except rejected ones. */
  readonly #given = new Set<string>();
  /** Pending writes that the store has not accepted yet: sales, and unsent changes left by earlier releases. */
  readonly #owed = new Set<() => Promise<void>>();
  #remembered: RememberedCart;
  #released: Promise<readonly ReleasedChange[]> | undefined;
  /** The last change made on this device. `progress` refers to this change. */
  #last: Version | undefined;
  readonly #rereader = new Rereader();
  #writer = new CartWriter(() => randomHex(8));
  /** The causal context for the next put. It covers only what `versions` contain. */
  #context: Context | undefined;
  #discards: readonly string[] = [];
  /** A live subscription to the cart's values. It provides no context. */
  #subscription: Live<Versions | undefined> | undefined;
  #unsubscribe: (() => void) | undefined;

  /** For each change that missed the chosen W, the versions that were shown before it. */
  readonly #refused = new WeakMap<Version, readonly Version[]>();

  /** Called with each change and each `readNow`. */
  onRequest: ((request: OwnRequest, startedAtMs: number) => void) | undefined;
  /** The visitor's choice. Without one, requests wait for the bucket's quorum, but settle for fewer nodes. */
  quorums: { readonly r?: number | undefined; readonly w?: number | undefined } = $state.raw({});
  id: string = $state("");
  /** False until the first read has ended, successful or not. */
  opened = $state(false);
  /**
   * False until a replica of the cart has replied. Until then, the page shows only this device's saved copy. An unread
   * cart is not the same as an empty cart: it can be changed, but not checked out.
   */
  known = $state(false);
  /** Why the last read failed; undefined if it succeeded. */
  readFault: unknown = $state.raw(undefined);
  versions: readonly Version[] = $state.raw([]);
  /** The replication progress of the last change made on this device. */
  progress: Progress | undefined = $state.raw(undefined);
  notice: Notice | undefined = $state.raw(undefined);
  /** Why the last change could not be made. */
  refusal: unknown = $state.raw(undefined);

  readonly readable: readonly Cart[] = $derived(this.versions.flatMap((version) => version.cart ?? []));
  readonly conflicted = $derived(this.versions.length > 1 || this.readable.length < this.versions.length);
  readonly comparison: Comparison | undefined = $derived(
    this.conflicted && this.readable.length > 0 ? compareStrategies(this.readable) : undefined,
  );
  /** The cart as shown: merged by the default strategy while there is a conflict. */
  readonly items: Quantities = $derived(
    this.comparison?.outcomes.find(({ strategy }) => strategy === defaultCartStrategy)?.quantities ??
      (this.readable[0] ?? EMPTY_CART).items,
  );
  readonly copies = $derived([...this.items.values()].reduce((sum, copies) => sum + copies, 0));

  constructor(store: Store, disk: DeviceDisk, shopper: () => string, signal: AbortSignal) {
    this.#store = store;
    this.#disk = disk;
    this.#remembered = new RememberedCart(disk, this.id);
    this.#shopper = () => signatureOf(shopper());
    this.#signal = signal;
    this.#carts = store.bucket("carts", CARTS);
    this.#strictCarts = store.bucket("carts", { ...CARTS, offline: "fail" });
    this.#sales = new SalesRecords(store, signal);
    signal.addEventListener("abort", () => this.#unsubscribe?.());
  }

  /** Switches to this cart. Pending changes to other carts are still sent. */
  async open(id: string): Promise<void> {
    if (id === this.id) return;
    this.id = id;
    this.#writer = new CartWriter(() => randomHex(8));
    this.versions = this.#discards = [];
    this.opened = this.known = false;
    this.#context = this.#last = this.progress = this.readFault = this.notice = this.refusal = undefined;
    this.#remembered = new RememberedCart(this.#disk, id);
    const [{ versions: remembered, unconfirmed: waiting }, released] = await Promise.all([
      this.#remembered.read(),
      (this.#released ??= this.#takeReleased()),
    ]);
    if (id !== this.id || this.#signal.aborted) return;
    const own = released.filter(({ cartId }) => cartId === id);
    this.#discards = own.flatMap(({ discards }) => discards);
    this.#show(latest([...this.versions, ...[...remembered, ...own].map(decoded)]));
    this.#last ??= this.versions.find(({ operation }) => operation === (own.at(-1)?.operation ?? waiting));
    this.progress ??= this.#last && ON_DEVICE;
    await this.#read(id);
    if (id !== this.id || this.#signal.aborted) return;
    this.opened = true;
    this.#unsubscribe?.();
    this.#subscription = this.#carts.live(id);
    this.#unsubscribe = this.#subscription.subscribe(this.#rereader.wake);
    this.#rereader.wake();
  }

  /** Tracks remote changes and the progress of local ones until the signal is aborted. Never rejects. */
  async follow(): Promise<void> {
    const signal = this.#signal;
    const stop = this.#store.unspread.subscribe(this.#rereader.wake);
    const refused = ({ key, error }: { readonly key: string; readonly error: Error }): void => {
      if (key === `carts/${this.id}`) this.progress = { ...(this.progress ?? ON_DEVICE), error };
    };
    this.#store.on("undeliverable", refused, { signal });
    document.addEventListener("visibilitychange", this.#rereader.wake, { signal });
    await this.#rereader.run(this.#store, signal, () => this.exchange());
    stop();
  }

  /** Reads the cart and writes any versions that the store lacks. Returns false if it should be retried soon. */
  async exchange(): Promise<boolean> {
    await Promise.all([...this.#owed].map((write) => this.#pay(write)));
    const { id } = this;
    const read = await this.#read(id);
    if (id !== this.id || !this.opened || (await this.#repair(read)) || read === undefined) return false;
    if (!isFromOwner(read) || this.#owed.size > 0) return false;
    const isRead = (told: Uint8Array): boolean =>
      read.values.some(([value]) => value!.length === told.length && value!.every((byte, i) => byte === told[i]));
    // A member can be awaited for days. The subscription reports changes meanwhile, although it is not "live".
    const isFollowed = this.#subscription?.state === "live" || this.#store.status.awaited !== undefined;
    return isFollowed && (this.#subscription?.current ?? []).every(isRead);
  }

  setQuorum(name: "r" | "w", nodes: number | undefined): void {
    this.quorums = { ...this.quorums, [name]: nodes };
    if (name === "w") this.forgetRefusal();
    this.#rereader.wake();
  }

  /** Stops saying that the last change has missed the chosen W. */
  forgetRefusal(): void {
    if (this.progress?.kept === "refused") this.progress = undefined;
  }

  /** Reads the cart because the visitor has asked for it. */
  async readNow(): Promise<void> {
    const [startedAtMs, read] = [Date.now(), await this.#read(this.id)];
    const replies = read ? repliesOf(read) : refusalOf(this.readFault, this.#store.status.node);
    const found = { clock: read?.clock ?? [], silent: read?.report.silent ?? [] };
    this.onRequest?.({ kind: "read", ...replies, ...found }, startedAtMs);
  }

  /** Changes a book's quantity. Like the next three methods, resolves once the store accepts or rejects the change. */
  step(book: string, by: number): Promise<void> {
    const copies = this.items.get(book) ?? 0;
    if (by > 0 && copies >= QUANTITY_MAX) return Promise.resolve();
    return this.#setCopies(book, Math.max(0, Math.min(copies + by, QUANTITY_MAX)));
  }

  remove(book: string): Promise<void> {
    return this.#setCopies(book, 0);
  }

  /** Merges the versions that are shown. */
  async reconcile(strategy: CartStrategy): Promise<void> {
    if (!this.conflicted) return;
    const unreadable = this.versions.filter(({ cart }) => cart === undefined);
    this.#discards = [...this.#discards, ...unreadable.map(({ operation }) => operation)];
    await this.#change(this.#merged(strategy), this.#noticeOf(strategy, true));
  }

  /** Empties the cart and counts its books as sold, unless it is unread, empty or in conflict. */
  async checkOut(): Promise<void> {
    const [cart] = this.readable;
    if (!this.known || this.conflicted || cart === undefined || cart.items.size === 0) return;
    const notice = { kind: "checked-out", copies: this.copies } as const;
    await this.#change(emptied(cart, this.#writer, this.#shopper()), notice, [...cart.items]);
  }

  async #setCopies(book: string, copies: number): Promise<void> {
    // Only the shopper's own choice may replace a version that this page cannot decode.
    this.refusal = this.versions.find(({ fault }) => fault !== undefined)?.fault;
    if (this.refusal !== undefined) return;
    const base = this.conflicted ? this.#merged(defaultCartStrategy) : (this.readable[0] ?? EMPTY_CART);
    const notice = this.conflicted ? this.#noticeOf(defaultCartStrategy, false) : undefined;
    await this.#change(setCopies(base, book, copies, this.#writer, this.#shopper()), notice);
  }

  #merged(strategy: CartStrategy): Cart {
    const carts = this.readable.length === 0 ? [EMPTY_CART] : this.readable;
    return reconcileCarts(carts, strategy, this.#writer, this.#shopper());
  }

  #noticeOf(strategy: CartStrategy, chosen: boolean): Notice {
    const outcome = this.comparison?.outcomes.find((one) => one.strategy === strategy);
    const broughtBack = outcome?.broughtBack.map(({ item }) => item) ?? [];
    return { kind: "reconciled", strategy, versions: this.versions.length, chosen, broughtBack };
  }

  async #change(cart: Cart, notice: Notice | undefined, bought: ReleasedChange["bought"] = []): Promise<void> {
    try {
      const bytes = encodeCart(cart);
      const version = {
        operation: randomHex(12) + SINGLE_USE,
        dots: [],
        atMs: Date.now(),
        bytes,
        cart,
        fault: undefined,
      };
      const [before, { w }] = [this.versions, this.quorums];
      this.#last = version;
      this.progress = SAVING;
      this.#show([version]);
      this.notice = notice;
      const sell = () => (bought.length > 0 ? this.#pay(() => this.#sell(bought, version.operation)) : undefined);
      if (w === undefined) await Promise.all([this.#put(version, this.#context), sell()]);
      else
        await this.#put(version, this.#context, w).then(sell, (error: unknown) => {
          this.#undo(version, before, error);
          // A checkout that may still take effect empties the cart, so its books must count as sold.
          return error instanceof QuorumError && error.mayTakeEffect ? sell() : undefined;
        });
    } catch (error) {
      this.refusal = error;
    }
  }

  /** Stops showing a refused change. The next read shows it again if a node has stored it anyway. */
  #undo(version: Version, before: readonly Version[], error: unknown): void {
    const { operation, atMs } = version;
    this.onRequest?.({ kind: "write", operation, ...refusalOf(error, this.#store.status.node) }, atMs);
    this.#refused.set(version, before);
    const restored = (one: Version): Version[] => this.#refused.get(one)?.flatMap(restored) ?? [one];
    if (this.versions.includes(version)) {
      this.#show(latest(this.versions.flatMap(restored)));
      // The context may cover the change, and the writer has used up the change's numbers.
      this.#context = undefined;
      this.#writer = new CartWriter(() => randomHex(8));
    }
    if (this.#last === version) {
      this.#last = this.notice = undefined;
      this.progress = { kept: "refused", nodes: [], error };
    }
    this.#rereader.wake();
  }

  /** Rejects only if `w` is given. */
  async #put(version: Version, context: Context | undefined, w?: number): Promise<void> {
    const { id } = this;
    const { operation, bytes } = version;
    this.#given.add(operation);
    let progress: Progress;
    try {
      const options = { context, operation, ...(w && { w }), timeoutMs: WRITE_TIMEOUT_MS };
      const result = await (w ? this.#strictCarts : this.#carts).put(id, [bytes], options);
      if (this.#last === version) this.onRequest?.({ kind: "write", operation, ...repliesOf(result) }, version.atMs);
      if (id === this.id && this.versions.length === 1 && this.versions[0]!.operation === operation)
        this.#context = result.context;
      progress = afterPut(this.#store, result);
      this.#rereader.wake();
    } catch (error) {
      if (w !== undefined) throw error;
      // The nodes' disks or this device's disk are full. The page keeps the cart, and `#repair` retries the write.
      this.#given.delete(operation);
      const isRemembered = id === this.id && (await this.#remember());
      progress = { kept: isRemembered ? "device" : "page", nodes: [], error };
    }
    if (this.#last?.operation === operation) this.#advance(progress);
  }

  /** Repairs the store by writing the visible versions that it lacks. Returns whether there was anything to write. */
  async #repair(read: Read | undefined): Promise<boolean> {
    const found = read === undefined ? [] : versionsOf(read);
    // The cluster has continued without the nodes that held this cart, so this device restores it.
    const isLost =
      read?.reached === true && this.#store.status.state === "online" && (read.local ?? found.length === 0);
    const refused = this.progress?.error === undefined ? undefined : this.#last?.operation;
    const isUnsent = (version: Version): boolean =>
      version.operation === refused || (version.dots.length === 0 && !found.some((other) => contains(other, version)));
    const missing = this.versions.filter((one) => !this.#given.has(one.operation) && (isLost || isUnsent(one)));
    const contextOf = (version: Version): Context | undefined => {
      if (read === undefined) return this.conflicted ? undefined : this.#context;
      const replacesAll = found.every((other) => this.#discards.includes(other.operation) || contains(version, other));
      return replacesAll ? read.context : undefined;
    };
    await Promise.all(missing.map((version) => this.#put(version, contextOf(version))));
    if (missing.length > 0) return true;
    // Changes that were in flight together become siblings, even though the last one contains the others.
    const [shown] = this.versions;
    const isOwn = !this.conflicted && shown?.cart !== undefined && shown.operation === this.#last?.operation;
    if (!isOwn || found.length < 2 || !found.some(({ operation }) => operation === shown.operation)) return false;
    await this.#change(shown.cart, this.notice);
    return true;
  }

  /** Performs an idempotent write. If the store rejects it, `exchange` retries it. */
  async #pay(write: () => Promise<void>): Promise<void> {
    this.#owed.delete(write);
    await write().catch(() => this.#owed.add(write));
  }

  async #sell(bought: ReleasedChange["bought"], operation: string): Promise<void> {
    await Promise.all(bought.map(([book, copies]) => this.#sales.add(book, copies, operation.slice(0, 16))));
  }

  async #takeReleased(): Promise<readonly ReleasedChange[]> {
    const changes = await releasedChanges(this.#disk);
    for (const { operation } of changes) this.#given.add(operation);
    if (changes.length > 0)
      this.#owed.add(async () => {
        for (const change of changes) {
          const { cartId, bytes, context, operation, bought } = change;
          const found = versionsOf(await this.#carts.get(cartId, { timeoutMs: READ_TIMEOUT_MS }));
          if (!found.some((other) => contains(other, decoded(change))))
            await this.#carts.put(cartId, [bytes], { context, operation });
          await this.#sell(bought, operation);
        }
        await dropReleasedChanges(this.#disk, changes);
      });
    return changes;
  }

  async #read(id: string): Promise<Read | undefined> {
    const { r } = this.quorums;
    try {
      const options = { timeoutMs: READ_TIMEOUT_MS, signal: this.#signal };
      const read = await (r ? this.#strictCarts.get(id, { ...options, r }) : this.#carts.get(id, options));
      if (id === this.id) this.#take(read);
      return read;
    } catch (error) {
      if (id === this.id && !this.#signal.aborted) this.readFault = error;
      return undefined;
    }
  }

  #take(read: Read): void {
    const [last, progress] = [this.#last, this.progress];
    this.readFault = read.report.answered.length === 0 ? NO_ANSWER : undefined;
    this.known ||= isFromOwner(read);
    this.#show(afterRead(this.versions, read));
    if (read.clock.length === 0) return;
    const isShown = read.siblings.some(({ operation }) => this.versions.some((one) => one.operation === operation));
    // Ignore the context of a stale read, except during a burst of changes, when only reads can advance the context.
    if (isShown || this.#context === undefined || progress === SAVING) this.#context = read.context;
    if (last === undefined || progress === undefined || progress === SAVING || progress.kept === "confirmed") return;
    // A replica may hold a change that the store rejected, but nothing will replicate that change.
    if (progress.error !== undefined && !this.#given.has(last.operation)) return;
    if (versionsOf(read).some((version) => contains(version, last)))
      this.#advance(afterReread(this.#store, read, progress));
  }

  #advance(progress: Progress): void {
    this.progress = progress;
    if (progress.kept === "confirmed") void this.#remember();
  }

  #remember(): Promise<boolean> {
    return this.#remembered.write(this.versions, this.#last, this.progress?.kept === "confirmed");
  }

  #show(all: readonly Version[]): void {
    const next = all.filter(({ operation }) => !this.#discards.includes(operation));
    const before = this.versions;
    if (next.length === before.length && next.every((version, i) => version === before[i])) return;
    if (next.length !== before.length || next.some(({ operation }, i) => operation !== before[i]?.operation))
      this.notice = this.refusal = undefined;
    this.versions = next;
    void this.#remember();
  }
}

/** Reduces the name to the characters that a stored cart allows. */
function signatureOf(name: string): string {
  const allowed = name
    .normalize()
    .replaceAll(" ", "_")
    .match(/[\p{L}\p{N}_-]/gu);
  return allowed?.slice(0, 24).join("") ?? "somebody";
}
