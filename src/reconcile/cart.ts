/**
 * The stored form of a cart, which has three representations: plain quantities (for the paper's union), an
 * observed-remove set, and a Yjs document. This allows the same siblings to be reconciled in three ways and compared.
 * Every edit updates all three representations, so they always show the same quantities. When siblings are reconciled,
 * the chosen strategy decides the quantities and the other two representations are adjusted to match.
 *
 * Limits: a shopper can set at most {@link QUANTITY_MAX} copies, and the encoding has at most {@link CART_BYTES_MAX}
 * bytes. Each page that adds to a cart permanently adds about 60 bytes (see `writer.ts`). The first element of the
 * encoding is the format version.
 */

import { fromHex, toHex } from "../base/bytes.ts";
import { assert, unreachable } from "../base/assert.ts";
import { TabringError } from "../base/errors.ts";
import { decodeJson, encodeJson, isCanonical, pairsOf, positiveOf, type Json } from "./canonical-json.ts";
import { isItemId, isShopperName, QUANTITY_MAX, type CartStrategy } from "./cart-names.ts";
import { unionCart } from "./cart-union.ts";
import {
  EMPTY_OBSERVED,
  observedQuantities,
  observedRemoveCart,
  setObservedQuantity,
  type ObservedCart,
  rangesOf,
} from "./observed-remove-cart.ts";
import { NO_QUANTITIES, quantitiesEqual, sortedMap, type Quantities } from "./quantities.ts";
import { Writer } from "./writer.ts";
import { EMPTY_YJS, mergeYjsCarts, setYjsQuantities, yjsQuantities } from "./yjs-cart.ts";

export const CART_BYTES_MAX = 262_144;
const VERSION = 1;
const WRITER = /^[0-9a-f]{16}$/;

export interface Cart {
  /** The shopper who made this version. */
  readonly by: string;
  readonly items: Quantities;
  readonly observed: ObservedCart;
  /** The whole document as a Yjs update. */
  readonly yjs: Uint8Array;
}

export const EMPTY_CART: Cart = { by: "nobody", items: NO_QUANTITIES, observed: EMPTY_OBSERVED, yjs: EMPTY_YJS };

/** The bytes are not a cart in the current format. */
export class MalformedCartError extends TabringError {
  constructor(reason: string) {
    super(
      "malformed-cart",
      `This version of the cart cannot be read: ${reason}. It was left unchanged and the other versions are safe. ` +
        "Reconcile without it, or find out who wrote it.",
    );
  }
}

/** The encoded cart exceeds {@link CART_BYTES_MAX}. */
export class CartTooLargeError extends TabringError {
  constructor(bytes: number) {
    super(
      "cart-too-large",
      `The cart has ${bytes} bytes, over the limit of ${CART_BYTES_MAX}. The change was not saved; the previous ` +
        "version is safe. Continue with a new cart id.",
    );
  }
}

/** The writer ids that one page uses for one cart. */
export class CartWriter {
  readonly observed: Writer;
  readonly yjs: Writer;

  /** @param generateId Generates 16 random lower-case hexadecimal digits. */
  constructor(generateId: () => string) {
    this.observed = new Writer(generateId);
    this.yjs = new Writer(generateId);
  }
}

/** Updates the observed-remove set and the Yjs document so that all three representations show `target`. */
function inStep(cart: Omit<Cart, "items">, target: Quantities, writer: CartWriter): Cart {
  let observed = cart.observed;
  for (const item of new Set([...observed.copies.keys(), ...target.keys()]))
    observed = setObservedQuantity(observed, item, target.get(item) ?? 0, writer.observed);
  const same = quantitiesEqual(yjsQuantities(cart.yjs) ?? NO_QUANTITIES, target);
  const yjs = same ? cart.yjs : setYjsQuantities(cart.yjs, target, writer.yjs);
  return { by: cart.by, items: target, observed, yjs };
}

/** Returns the cart with the item's quantity set to `copies`, from 0 to {@link QUANTITY_MAX}. 0 removes the item. */
export function setCopies(cart: Cart, item: string, copies: number, writer: CartWriter, by: string): Cart {
  assert(isItemId(item) && isShopperName(by), "invalid item id or shopper name");
  assert(Number.isInteger(copies) && copies >= 0 && copies <= QUANTITY_MAX, "the number of copies is out of range");
  const target = new Map(cart.items);
  if (copies === 0) target.delete(item);
  else target.set(item, copies);
  return inStep({ ...cart, by }, sortedMap(target), writer);
}

/** Returns the cart without its items. The result remembers the removed items, so they do not reappear in a merge. */
export function emptied(cart: Cart, writer: CartWriter, by: string): Cart {
  return inStep({ ...cart, by }, NO_QUANTITIES, writer);
}

/** The quantities that a strategy produces from the siblings. */
export function reconciledQuantities(carts: readonly Cart[], strategy: CartStrategy): Quantities {
  switch (strategy) {
    case "union":
      return unionCart(carts.map((cart) => cart.items));
    case "observed-remove":
      return observedQuantities(observedRemoveCart(carts.map((cart) => cart.observed)));
    case "yjs":
      return yjsQuantities(mergeYjsCarts(carts.map((cart) => cart.yjs))) ?? NO_QUANTITIES;
    default:
      return unreachable(strategy);
  }
}

/** Merges the siblings with the strategy. Put the result with the context of the read that returned them. */
export function reconcileCarts(carts: readonly Cart[], strategy: CartStrategy, writer: CartWriter, by: string): Cart {
  const observed = observedRemoveCart(carts.map((cart) => cart.observed));
  const yjs = mergeYjsCarts(carts.map((cart) => cart.yjs));
  return inStep({ by, observed, yjs }, reconciledQuantities(carts, strategy), writer);
}

function toJson(cart: Cart): Json {
  return [
    VERSION,
    cart.by,
    [...cart.items],
    [...cart.observed.seen],
    [...cart.observed.copies].map(([item, ranges]) => [item, ranges.map((r) => [r.writer, r.from, r.to])]),
    toHex(cart.yjs),
  ];
}

/** Encodes a cart deterministically: equal carts give equal bytes. Throws {@link CartTooLargeError}. */
export function encodeCart(cart: Cart): Uint8Array {
  const bytes = encodeJson(toJson(cart));
  if (bytes.length > CART_BYTES_MAX) throw new CartTooLargeError(bytes.length);
  return bytes;
}

function wellFormed(cart: Cart): boolean {
  const { seen, copies } = cart.observed;
  for (const ranges of copies.values())
    for (const range of ranges) if (range.to > (seen.get(range.writer) ?? 0)) return false;
  return (
    isShopperName(cart.by) &&
    [...seen.keys()].every((writer) => WRITER.test(writer)) &&
    [...cart.items.keys()].every(isItemId)
  );
}

/**
 * Decodes a cart. Throws {@link MalformedCartError} unless the bytes are exactly what `encodeCart` produces for a cart
 * whose three representations agree.
 */
export function decodeCart(bytes: Uint8Array): Cart {
  if (bytes.length > CART_BYTES_MAX) throw new MalformedCartError(`it is longer than ${CART_BYTES_MAX} bytes`);
  const json = decodeJson(bytes, CART_BYTES_MAX);
  if (!Array.isArray(json)) throw new MalformedCartError("it is not in the format of a cart");
  const [version, by, itemList, seenList, copyList, hex] = json as unknown[];
  if (version !== VERSION) throw new MalformedCartError(`it is not in version ${VERSION} of the format`);
  const items = pairsOf(itemList, positiveOf);
  const seen = pairsOf(seenList, positiveOf);
  const copies = pairsOf(copyList, rangesOf);
  const yjs = typeof hex === "string" ? fromHex(hex) : undefined;
  if (typeof by !== "string" || !items || !seen || !copies || !yjs)
    throw new MalformedCartError("a part of it is missing or has the wrong shape");
  const observed: ObservedCart = { seen: sortedMap(seen), copies: sortedMap(copies) };
  const cart: Cart = { by, items: sortedMap(items), observed, yjs };
  if (!wellFormed(cart) || !isCanonical(toJson(cart), bytes))
    throw new MalformedCartError("it contains invalid or non-canonical data");
  const inYjs = yjsQuantities(yjs);
  if (!quantitiesEqual(observedQuantities(observed), cart.items) || !inYjs || !quantitiesEqual(inYjs, cart.items))
    throw new MalformedCartError("its three representations disagree");
  return cart;
}
