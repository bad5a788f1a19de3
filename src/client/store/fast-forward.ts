/** Lets an entry point that bypasses a store's methods run on the clock of `tabring/testing`. */

/** A registered symbol, because the store and the entry point may come from different bundles. */
export const FAST_FORWARD = Symbol.for("tabring.fast-forward");

/** If the store belongs to a test cluster, its clock fast-forwards until the call has settled. */
export function fastForward<Result>(store: object, call: Promise<Result>): Promise<Result> {
  return (store as { [FAST_FORWARD]?: (call: Promise<Result>) => Promise<Result> })[FAST_FORWARD]?.(call) ?? call;
}
