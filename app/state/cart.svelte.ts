/**
 * One cart on this page: read, shown, changed, merged and checked out (bucket `carts`; paper, sections 4.4 and 6).
 *
 * A change never waits for the network. It applies to the cart that the shopper sees, and `cart-outbox.ts` saves and
 * spreads it. Several versions are a conflict. The shopper picks a strategy, or shops on and gets the default.
 *
 * Loaded after the shop is open, because it needs Yjs.
 */

import type { Context, GetResult, Live, Store } from "../../src/api.ts";
import { SINGLE_USE } from "../../src/core/protocol/identifiers.ts";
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
import { readJournal, type Change } from "./cart-journal.ts";
import { CartOutbox, type Progress } from "./cart-outbox.ts";
import { afterRead, decoded, latest, stored, type StoredVersion, type Version } from "./cart-versions.ts";
import type { DeviceDisk } from "./device-disk.ts";
import { randomHex } from "./hash.ts";
import { isFromOwner, keptGet } from "./kept-put.ts";
import { Rereader } from "./rereader.ts";

const READ_TIMEOUT_MS = 1_500;

/** What this page did last, for as long as the cart is the result of it. */
export type Notice =
  | {
      readonly kind: "reconciled";
      readonly strategy: CartStrategy;
      readonly versions: number;
      /** False if the default did it, because the shopper shopped on. */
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
  readonly #outbox: CartOutbox;
  readonly #rereader = new Rereader();
  #writer = new CartWriter(() => randomHex(8));
  /** Covers only what `versions` contain. */
  #context: Context | undefined;
  #discards: readonly string[] = [];
  /** The cart's values as the members tell of them, without a context. */
  #told: Live<readonly Uint8Array[] | undefined> | undefined;
  #unsubscribe: (() => void) | undefined;

  id: string = $state("");
  /** False until the first read has ended, successful or not. */
  opened = $state(false);
  /**
   * False until a node that keeps the cart has answered. The page then shows only what this device remembers.
   * An unread cart is not an empty one: it can be changed, but not checked out.
   */
  known = $state(false);
  /** Why the last read failed; undefined if it succeeded. */
  readFault: unknown = $state.raw(undefined);
  versions: readonly Version[] = $state.raw([]);
  /** The version vector of the record that was read last. */
  clock: GetResult["clock"] = $state.raw([]);
  /** How far the last change from this device has come. */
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
    this.#shopper = () => signatureOf(shopper());
    this.#signal = signal;
    const progressed = (): void => void (this.progress = this.#outbox.progressOf(this.id));
    const wrote = ({ operation }: Version, context: Context): void => {
      if (this.versions.length === 1 && this.versions[0]?.operation === operation) this.#context = context;
    };
    this.#outbox = new CartOutbox({ store, disk, signal, read: (id) => this.#read(id), wrote, progressed });
    signal.addEventListener("abort", () => this.#unsubscribe?.());
  }

  /** Shows this cart. Waiting changes of other carts are still sent. */
  async open(id: string): Promise<void> {
    if (id === this.id) return;
    this.id = id;
    this.#writer = new CartWriter(() => randomHex(8));
    this.versions = this.#discards = [];
    this.opened = this.known = false;
    this.#context = this.readFault = this.notice = this.refusal = undefined;
    this.progress = this.#outbox.progressOf(id);
    const [remembered = [], changes] = await Promise.all([
      this.#disk.read<StoredVersion[]>(`cart/${id}`),
      readJournal(this.#disk),
    ]);
    if (id !== this.id || this.#signal.aborted) return;
    this.versions = latest([...this.versions, ...remembered.map(decoded)]);
    this.#adopt(changes);
    await this.#read(id);
    if (id !== this.id || this.#signal.aborted) return;
    this.opened = true;
    const codec = { encode: () => new Uint8Array(), decode: (bytes: Uint8Array): readonly Uint8Array[] => [bytes] };
    this.#unsubscribe?.();
    this.#told = this.#store.bucket("carts", { codec, reconcile: (values) => values.flat() }).live(id);
    this.#unsubscribe = this.#told.subscribe(this.#rereader.wake);
  }

  /** Sends changes and shows those of others, until the signal is aborted. Never rejects. */
  async follow(): Promise<void> {
    // A tab that closes leaves its changes to the open ones. Otherwise they would wait for the next tab to open.
    const heirs = new BroadcastChannel(`tabring-changes-${this.#disk.cluster}`);
    heirs.onmessage = ({ data }: MessageEvent<readonly Change[]>) => this.#adopt(data);
    const leave = (): void => {
      if (this.#outbox.changes.length > 0) heirs.postMessage(this.#outbox.changes);
    };
    addEventListener("pagehide", leave, { signal: this.#signal });
    document.addEventListener("visibilitychange", this.#rereader.wake, { signal: this.#signal });
    await this.#rereader.run(this.#store, this.#signal, () => this.exchange());
    heirs.close();
  }

  /** Sends what waits, and reads the cart. Returns false if that should be repeated soon. */
  async exchange(): Promise<boolean> {
    await this.#outbox.send();
    const read = await this.#read(this.id);
    if (read === undefined || !isFromOwner(read) || this.#outbox.hasWork) return false;
    const isRead = (told: Uint8Array): boolean =>
      read.values.some((value) => value.length === told.length && value.every((byte, i) => byte === told[i]));
    return this.#told?.state === "live" && (this.#told.current ?? []).every(isRead);
  }

  /** Changes the number of copies. Like the next three, it resolves when the device has saved the change. */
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

  async #change(cart: Cart, notice: Notice | undefined, bought: Change["bought"] = []): Promise<void> {
    try {
      const version = { operation: randomHex(12) + SINGLE_USE, dots: [], atMs: Date.now(), bytes: encodeCart(cart) };
      const saving = this.#save(version, this.#context, bought);
      this.#show([{ ...version, cart, fault: undefined }]);
      this.notice = notice;
      await saving;
    } catch (error) {
      this.refusal = error;
    }
  }

  #save(version: StoredVersion, context?: Context, bought: Change["bought"] = []): Promise<void> {
    this.#rereader.wake();
    return this.#outbox.add({ ...stored(version), cartId: this.id, context, discards: this.#discards, bought });
  }

  #adopt(changes: readonly Change[]): void {
    if (this.#signal.aborted) return;
    for (const change of [...changes].sort((a, b) => a.atMs - b.atMs)) void this.#outbox.add(change);
    const own = this.#outbox.changes.filter(({ cartId }) => cartId === this.id);
    const discards = [...this.#discards, ...own.flatMap((change) => change.discards)];
    this.#discards = discards.filter((operation, i) => discards.indexOf(operation) === i);
    this.#show(latest([...this.versions, ...own.map(decoded)]));
    this.#rereader.wake();
  }

  async #read(id: string): Promise<GetResult | undefined> {
    try {
      const read = await keptGet(this.#store, `carts/${id}`, { timeoutMs: READ_TIMEOUT_MS, signal: this.#signal });
      if (id === this.id) this.#take(read);
      return read;
    } catch (error) {
      if (id === this.id && !this.#signal.aborted) this.readFault = error;
      return undefined;
    }
  }

  #take(read: GetResult): void {
    this.readFault = undefined;
    this.known ||= isFromOwner(read);
    this.#show(afterRead(this.versions, read));
    if (read.clock.length > 0) {
      this.clock = read.clock;
      const isShown = read.siblings.some(({ operation }) => this.versions.some((one) => one.operation === operation));
      if (isShown || this.#context === undefined) this.#context = read.context;
    } else if (isFromOwner(read) && this.#store.status.state === "online")
      // The cluster has continued without the nodes that had this cart. This device puts it back.
      for (const version of this.versions)
        if (!this.#outbox.changes.some(({ operation }) => operation === version.operation)) void this.#save(version);
  }

  #show(all: readonly Version[]): void {
    const next = all.filter(({ operation }) => !this.#discards.includes(operation));
    const before = this.versions;
    if (next.length === before.length && next.every((version, i) => version === before[i])) return;
    if (next.length !== before.length || next.some(({ operation }, i) => operation !== before[i]?.operation))
      this.notice = this.refusal = undefined;
    this.versions = next;
    void this.#disk.write({ [`cart/${this.id}`]: next.map(stored) });
  }
}

/** The name in the characters that a stored cart allows. */
function signatureOf(name: string): string {
  const allowed = name
    .normalize()
    .replaceAll(" ", "_")
    .match(/[\p{L}\p{N}_-]/gu);
  return allowed?.slice(0, 24).join("") ?? "somebody";
}
