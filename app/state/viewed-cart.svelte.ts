/** A cart that a guest follows through a read-only link. Nothing of the cart is stored on the guest's device. */

import type { GuestStatus, Live, Store } from "../../src/client/api.ts";
import { compareStrategies } from "../../src/reconcile/cart-comparison.ts";
import { defaultCartStrategy } from "../../src/reconcile/cart-names.ts";
import { EMPTY_CART } from "../../src/reconcile/cart.ts";
import type { Quantities } from "../../src/reconcile/quantities.ts";
import { CARTS, decoded, latest } from "./cart-versions.ts";

export class ViewedCart {
  guest: GuestStatus | undefined = $state.raw();
  state: Live<unknown>["state"] = $state("loading");
  /** Undefined until the cart has been read. Concurrent versions are merged as on the owner's page. */
  items: Quantities | undefined = $state.raw();
  hasUnreadableVersion = $state(false);

  /** Follows the cart that the grant names, until the store closes. */
  constructor(store: Store) {
    this.guest = store.status.guest;
    store.on("status", ({ guest }) => (this.guest = guest));
    const id = this.guest?.scopes[0];
    if (id === undefined) return;
    const live = store.bucket("carts", CARTS).live(id);
    live.subscribe((values) => {
      this.state = live.state;
      if (values !== undefined || live.state === "live") this.#show(values ?? []);
    });
  }

  #show(values: readonly Uint8Array[]): void {
    const versions = latest(values.map((bytes, i) => decoded({ operation: `${i}`, dots: [], atMs: 0, bytes })));
    const carts = versions.flatMap(({ cart }) => cart ?? []);
    const outcomes = carts.length > 1 ? compareStrategies(carts).outcomes : [];
    const merged = outcomes.find(({ strategy }) => strategy === defaultCartStrategy)?.quantities;
    this.items = merged ?? (carts[0] ?? EMPTY_CART).items;
    this.hasUnreadableVersion = carts.length < versions.length;
  }
}
