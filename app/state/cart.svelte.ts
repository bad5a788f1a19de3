/**
 * One cart on this page: read, shown, changed, merged and checked out (bucket `carts`; paper, sections 4.4 and 6).
 *
 * A change never fails because of the network. It reads with the cluster's R, then with R=1, then uses what the page
 * knows. It is stored with W, then with W=1 under the same operation id, or stays on the page, which tries again.
 *
 * Several versions are a conflict. The shopper picks a strategy, or shops on and gets the default. One put replaces
 * them all.
 *
 * Loaded after the shop is open, because it needs Yjs. Limits: one change at a time; {@link WAITING_MAX} may wait.
 */

import type { Context, GetResult, Store } from "../../src/api.ts";
import type { Dot } from "../../src/core/replica/dvvset.ts";
import type { OperationId } from "../../src/core/protocol/identifiers.ts";
import { compareStrategies, type Comparison } from "../../src/reconcile/cart-comparison.ts";
import { defaultCartStrategy, QUANTITY_MAX, type CartStrategy } from "../../src/reconcile/cart-names.ts";
import {
  CartWriter,
  decodeCart,
  EMPTY_CART,
  emptied,
  encodeCart,
  MalformedCartError,
  reconcileCarts,
  setCopies,
  type Cart,
} from "../../src/reconcile/cart.ts";
import type { Quantities } from "../../src/reconcile/quantities.ts";
import { withEdits, type Edit } from "./cart-edits.ts";
import { CartMemory, type ReadSibling } from "./cart-memory.ts";
import { enoughAnswer, isFromOwner, keptPut } from "./kept-put.ts";
import { randomHex } from "./hash.ts";
import { pause } from "./waiting.ts";

const POLL_MS = 1_500;
const READ_TIMEOUT_MS = 1_500;
const WRITE_TIMEOUT_MS = 2_000;
const WAITING_MAX = 100;

/** One sibling, decoded for the page. */
export interface Version {
  readonly operation: string;
  /**
   * The writes that made it. The first 32 digits of an actor are its node. A retry through another node adds a dot.
   */
  readonly dots: readonly Dot[];
  readonly atMs: number;
  /** Undefined if it cannot be decoded; then `fault` says why. */
  readonly cart: Cart | undefined;
  readonly fault: MalformedCartError | undefined;
}

/**
 * How the last change of this page is stored. saving: the put is under way. confirmed: w replicas have it.
 * one: one replica has it, and it will spread. page: only this page has it, and tries again.
 */
export type KeptAs = "nothing-yet" | "saving" | "confirmed" | "one" | "page";

interface Unsaved {
  readonly bytes: Uint8Array;
  readonly operation: string;
}

export class CartState {
  readonly #store: Store;
  readonly #shopper: () => string;
  readonly #signal: AbortSignal;
  readonly #draw = () => randomHex(8);
  #memory = new CartMemory();
  #writer = new CartWriter(this.#draw);
  #turn: Promise<void> = Promise.resolve();
  #unsaved: Unsaved | undefined;
  /** The latest put of this page for this cart. When a quorum returns it, it has spread. */
  #lastOperation: string | undefined;

  id: string = $state("");
  /** False until the first read has ended, successful or not. */
  opened = $state(false);
  /**
   * False until a node that keeps the cart has answered. The page then shows only what it has put there itself.
   * An unread cart is not an empty one: books can be added, as a sibling, but it cannot be checked out.
   */
  known = $state(false);
  /** Why the last read failed; undefined if it succeeded. */
  readFault: unknown = $state.raw(undefined);
  versions: readonly Version[] = $state.raw([]);
  /** The version vector of the record that was read last. */
  clock: GetResult["clock"] = $state.raw([]);
  kept: KeptAs = $state("nothing-yet");
  /** How many nodes confirmed the last change. */
  keptOn = $state(0);
  /** How many owners were away at the last change, so that another node keeps it for them. */
  hintedFor = $state(0);
  /** What was done last. The page puts it into words. */
  notice: Notice | undefined = $state.raw(undefined);
  error: unknown = $state.raw(undefined);
  /** Changes that are not yet in `versions`, but are already shown. */
  #waiting: readonly Edit[] = $state.raw([]);

  readonly readable: readonly Cart[] = $derived(this.versions.flatMap((version) => version.cart ?? []));
  readonly conflicted = $derived(
    this.versions.length > 1 || this.versions.some((version) => version.fault !== undefined),
  );
  readonly comparison: Comparison | undefined = $derived(
    this.conflicted && this.readable.length > 0 ? compareStrategies(this.readable) : undefined,
  );
  /** The cart as shown: with waiting changes, and merged by the default strategy while there is a conflict. */
  readonly items: Quantities = $derived.by(() => {
    const preview = this.comparison?.outcomes.find((outcome) => outcome.strategy === defaultCartStrategy)?.quantities;
    return withEdits(preview ?? this.readable[0]?.items ?? EMPTY_CART.items, this.#waiting);
  });
  readonly copies = $derived([...this.items.values()].reduce((sum, copies) => sum + copies, 0));

  constructor(store: Store, id: string, shopper: () => string, signal: AbortSignal) {
    this.#store = store;
    this.#shopper = shopper;
    this.#signal = signal;
    this.id = id;
  }

  get key(): string {
    return `carts/${this.id}`;
  }

  /** Looks for changes by others until the signal is aborted. Never rejects. */
  async follow(): Promise<void> {
    while (!this.#signal.aborted) {
      if (!document.hidden || !this.opened) await this.#inTurn(() => this.#look());
      await pause(POLL_MS, this.#signal);
    }
  }

  /** Opens another cart. First it tries once more to store what only the page has. */
  async switchTo(id: string): Promise<void> {
    if (id === this.id) return;
    await this.#inTurn(async () => {
      await this.#saveAgain();
      this.id = id;
      this.#memory = new CartMemory();
      this.#writer = new CartWriter(this.#draw);
      this.#unsaved = undefined;
      this.#lastOperation = undefined;
      this.versions = [];
      this.opened = false;
      this.known = false;
      this.readFault = undefined;
      this.kept = "nothing-yet";
      this.notice = undefined;
      this.error = undefined;
      await this.#look();
    });
  }

  add(book: string): Promise<void> {
    return this.step(book, 1);
  }

  /** Changes the number of copies by `by`, whatever it is by then. */
  step(book: string, by: number): Promise<void> {
    return this.#edit({ book, change: (copies) => Math.max(0, Math.min(copies + by, Math.max(copies, QUANTITY_MAX))) });
  }

  remove(book: string): Promise<void> {
    return this.#edit({ book, change: () => 0 });
  }

  /** Merges the versions last shown by this strategy, and stores the result. */
  reconcile(strategy: CartStrategy): Promise<void> {
    return this.#inTurn(async () => {
      const carts = this.readable;
      if (!this.conflicted) return;
      const versions = this.versions.length;
      const base = carts.length === 0 ? [EMPTY_CART] : carts;
      await this.#put(reconcileCarts(base, strategy, this.#writer, this.#shopper()));
      this.notice = { kind: "reconciled", strategy, versions, chosen: true };
    });
  }

  /**
   * Empties the cart and returns what was in it. Returns undefined, and leaves the cart as it is, if there is
   * a conflict to settle first, if the cart is empty, or if it cannot be read.
   */
  async checkOut(): Promise<Quantities | undefined> {
    let bought: Quantities | undefined;
    await this.#inTurn(async () => {
      await this.#read();
      const [cart] = this.readable;
      if (!this.known || this.conflicted || cart === undefined || cart.items.size === 0) return;
      await this.#put(emptied(cart, this.#writer, this.#shopper()));
      bought = cart.items;
      this.notice = { kind: "checked-out", copies: [...bought.values()].reduce((sum, copies) => sum + copies, 0) };
    });
    return bought;
  }

  #edit(edit: Edit): Promise<void> {
    if (this.#waiting.length >= WAITING_MAX) return Promise.resolve();
    this.#waiting = [...this.#waiting, edit];
    this.notice = undefined;
    return this.#inTurn(async () => {
      try {
        await this.#read();
        const carts = this.readable;
        const fault = this.versions.find((version) => version.fault !== undefined)?.fault;
        // Only the shopper's own choice may replace a version that this page cannot decode.
        if (fault !== undefined) throw fault;
        const merged = this.conflicted;
        const versions = this.versions.length;
        const base = merged
          ? reconcileCarts(carts, defaultCartStrategy, this.#writer, this.#shopper())
          : (carts[0] ?? EMPTY_CART);
        const copies = edit.change(base.items.get(edit.book) ?? 0);
        const next = setCopies(base, edit.book, copies, this.#writer, this.#shopper());
        await this.#put(next, edit);
        if (merged) this.notice = { kind: "reconciled", strategy: defaultCartStrategy, versions, chosen: false };
      } finally {
        this.#waiting = this.#waiting.filter((waiting) => waiting !== edit);
      }
    });
  }

  /** Runs one piece of work after another. A failure is shown, and the next one still runs. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(work).catch((error: unknown) => {
      if (!this.#signal.aborted) this.error = error;
    });
    return this.#turn;
  }

  async #look(): Promise<void> {
    await this.#saveAgain();
    await this.#read();
    this.opened = true;
  }

  /** Reads the cart from the store, if any node answers. */
  async #read(): Promise<void> {
    const options = { timeoutMs: READ_TIMEOUT_MS, signal: this.#signal };
    let quorum = enoughAnswer(this.#store.status, this.#store.status.parameters?.r ?? 1);
    let result: GetResult | undefined;
    try {
      if (quorum) result = await this.#store.get(this.key, options);
    } catch (error) {
      if (this.#signal.aborted) throw error;
      quorum = false;
    }
    try {
      result ??= await this.#store.get(this.key, { ...options, r: 1 });
    } catch (error) {
      if (this.#signal.aborted) throw error;
      this.readFault = error; // the page keeps what it knows
      return;
    }
    this.readFault = undefined;
    if (this.#unsaved !== undefined) return;
    this.known ||= isFromOwner(result);
    if (!this.#memory.read(result, quorum)) return;
    this.clock = result.clock;
    const spread = quorum && result.siblings.some((sibling) => sibling.operation === this.#lastOperation);
    if (spread && this.kept === "one" && result.report.answered.length > 1) {
      this.kept = "confirmed";
      this.keptOn = result.report.answered.length;
    }
    this.#show();
  }

  /** Stores what only the page has, if there is anything. */
  async #saveAgain(): Promise<void> {
    // If this fails, the next look tries again.
    if (this.#unsaved !== undefined) await this.#send(this.#unsaved).catch(() => undefined);
  }

  async #put(cart: Cart, edit?: Edit): Promise<void> {
    const unsaved: Unsaved = { bytes: encodeCart(cart), operation: randomHex(16) };
    this.#unsaved = unsaved;
    this.#lastOperation = unsaved.operation;
    this.kept = "saving";
    this.error = undefined;
    const context = this.#memory.context;
    this.#memory.wrote(versionOf(unsaved), undefined);
    this.#show();
    // From here on the change is in `versions`.
    this.#waiting = this.#waiting.filter((waiting) => waiting !== edit);
    try {
      await this.#send(unsaved, context);
    } catch (error) {
      this.kept = "page";
      throw error;
    }
  }

  async #send(unsaved: Unsaved, context: Context | undefined = this.#memory.context): Promise<void> {
    const { bytes, operation } = unsaved;
    const options = { context, operation, timeoutMs: WRITE_TIMEOUT_MS };
    const { result, confirmed } = await keptPut(this.#store, this.key, bytes, options);
    this.#unsaved = undefined;
    this.#memory.wrote(versionOf(unsaved), result.context);
    this.kept = confirmed ? "confirmed" : "one";
    this.keptOn = Math.max(1, result.report.answered.length);
    this.hintedFor = result.report.hintedFor.length;
    this.error = undefined;
    // Somebody else wrote at the same time: show that version, too.
    if (result.siblings > 1) await this.#read();
    else this.#show();
  }

  #show(): void {
    const next = this.#memory.siblings
      .filter((sibling) => sibling.value !== null)
      .map((sibling): Version => {
        const before = this.versions.find((version) => version.operation === sibling.operation);
        if (before === undefined) return decoded(sibling);
        return before.dots.length === sibling.dots.length ? before : { ...before, dots: sibling.dots };
      })
      .sort((a, b) => a.atMs - b.atMs || (a.operation < b.operation ? -1 : 1));
    const same = next.length === this.versions.length && next.every((version, i) => version === this.versions[i]);
    if (!same) this.versions = next; // an unchanged cart must not redraw the page
  }
}

/** What happened last; the page puts it into words. */
export type Notice =
  | {
      readonly kind: "reconciled";
      readonly strategy: CartStrategy;
      readonly versions: number;
      /** False if the default did it, because the shopper shopped on. */
      readonly chosen: boolean;
    }
  | { readonly kind: "checked-out"; readonly copies: number };

function decoded(sibling: ReadSibling): Version {
  const { operation, dots, at: atMs, value } = sibling;
  try {
    return { operation, dots, atMs, cart: decodeCart(value ?? new Uint8Array()), fault: undefined };
  } catch (error) {
    if (!(error instanceof MalformedCartError)) throw error;
    return { operation, dots, atMs, cart: undefined, fault: error };
  }
}

/** This page's own version before it has been read back. Its dot is not known yet. */
function versionOf(unsaved: Unsaved): ReadSibling {
  return { operation: unsaved.operation as OperationId, dots: [], at: Date.now(), value: unsaved.bytes };
}
