import type { CartStrategy } from "../../src/reconcile/cart-names.ts";

/** The strategies as the shop offers them, in everyday words. */
export const MERGE_CHOICES: Readonly<Record<CartStrategy, string>> = {
  union: "Keep every book",
  "observed-remove": "Leave removed books out",
  yjs: "Merge with Yjs",
};
