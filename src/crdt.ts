/**
 * `tabring/crdt`: counters, sets and records that many devices can change concurrently. For counters and sets, callers
 * see a total or a plain Set. The history needed for merging is kept in a hidden property, so only values created by
 * this module can be stored. It also has positions for ordered lists, and an undo history.
 */

export {
  type Counter,
  type SetChange,
  add,
  counter,
  excluding,
  including,
  setOf,
} from "./client/bindings/counters-and-sets.ts";
export { WrongKindError } from "./client/bindings/wrong-kind-error.ts";
export { type Conflicts, conflictsOf, edited, record, resolving } from "./client/bindings/records/record.ts";
export { positionAt, sortedByPosition } from "./client/bindings/positions.ts";
export type { UndoOutcome } from "./client/bindings/undo/revert.ts";
export { type UndoHistory, undoHistory } from "./client/bindings/undo/undo-history.ts";
