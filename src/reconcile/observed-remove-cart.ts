/**
 * An observed-remove cart: every copy in the cart has its own tag, (writer, number). Adding a copy creates a tag, and
 * removing deletes only tags that the remover has seen. As a result, concurrent additions of an item add up, an
 * addition that the remover did not see survives, and removed copies stay removed.
 *
 * No tombstones are needed, because `seen` records how many tags of each writer this version has ever known. A tag that
 * only one side has is new if the other side has not seen it, and was removed if the other side has. The store's own
 * records follow the same rule (`core/dynamo/replica/dvvset.ts`; Bieniusa et al., "An optimized conflict-free
 * replicated set", 2012).
 *
 * Limits: one entry in `seen` for each writer that has ever added a copy; `cart.ts` bounds the encoded size. Values are
 * immutable and canonical: maps and ranges are sorted, and ranges neither overlap nor touch.
 */

import { assert } from "../base/assert.ts";
import { compareText, sortedMap, type Quantities } from "./quantities.ts";
import { pairwise, type Reconcile } from "./strategy.ts";
import type { Writer } from "./writer.ts";
import { positiveOf } from "./canonical-json.ts";

/** The tags (writer, from) to (writer, to), inclusive: copies that one writer added. */
export interface CopyRange {
  readonly writer: string;
  readonly from: number;
  readonly to: number;
}

export interface ObservedCart {
  /** How many tags of each writer this version has seen; sorted by writer. */
  readonly seen: ReadonlyMap<string, number>;
  /** The copies in the cart, keyed and sorted by item. No array is empty. */
  readonly copies: ReadonlyMap<string, readonly CopyRange[]>;
}

export const EMPTY_OBSERVED: ObservedCart = { seen: new Map(), copies: new Map() };

export function countCopies(ranges: readonly CopyRange[]): number {
  return ranges.reduce((sum, range) => sum + range.to - range.from + 1, 0);
}

export function observedQuantities(cart: ObservedCart): Quantities {
  return new Map([...cart.copies].map(([item, ranges]) => [item, countCopies(ranges)]));
}

/** Sorts the ranges and joins those that overlap or touch. */
function canonical(ranges: readonly CopyRange[]): readonly CopyRange[] {
  const result: CopyRange[] = [];
  for (const range of [...ranges].sort((a, b) => compareText(a.writer, b.writer) || a.from - b.from)) {
    const last = result.at(-1);
    if (last !== undefined && last.writer === range.writer && range.from <= last.to + 1)
      result[result.length - 1] = { ...last, to: Math.max(last.to, range.to) };
    else result.push(range);
  }
  return result;
}

/** The part of `ranges` that is also in `others`. */
function common(ranges: readonly CopyRange[], others: readonly CopyRange[]): CopyRange[] {
  return ranges.flatMap((range) =>
    others.flatMap((other) => {
      const from = Math.max(range.from, other.from);
      const to = Math.min(range.to, other.to);
      return range.writer === other.writer && from <= to ? [{ writer: range.writer, from, to }] : [];
    }),
  );
}

/** Returns the union of the given arrays of ranges. */
export function allCopies(lists: readonly (readonly CopyRange[])[]): readonly CopyRange[] {
  return canonical(lists.flat());
}

/** The part of `ranges` that a version with this `seen` had not seen. */
export function unseenCopies(ranges: readonly CopyRange[], seen: ReadonlyMap<string, number>): readonly CopyRange[] {
  return ranges.flatMap((range) => {
    const from = Math.max(range.from, (seen.get(range.writer) ?? 0) + 1);
    return from <= range.to ? [{ ...range, from }] : [];
  });
}

/** The part of `ranges` that a version with this `seen` had seen. */
export function seenCopies(ranges: readonly CopyRange[], seen: ReadonlyMap<string, number>): readonly CopyRange[] {
  return ranges.flatMap((range) => {
    const to = Math.min(range.to, seen.get(range.writer) ?? 0);
    return range.from <= to ? [{ ...range, to }] : [];
  });
}

/**
 * Removes the last `count` copies. Everyone removes from the end, so that two shoppers who each remove one
 * copy of an item remove the same one.
 */
function withoutLast(ranges: readonly CopyRange[], count: number): CopyRange[] {
  const kept = ranges.slice();
  while (count > 0) {
    const last = kept.pop();
    assert(last !== undefined, "removed more copies than the cart contains");
    const size = last.to - last.from + 1;
    if (size > count) kept.push({ ...last, to: last.to - count });
    count -= Math.min(size, count);
  }
  return kept;
}

/** Returns the cart with the item's quantity set to `copies`, by adding new tags or removing observed ones. */
export function setObservedQuantity(cart: ObservedCart, item: string, copies: number, writer: Writer): ObservedCart {
  const present = cart.copies.get(item) ?? [];
  const missing = copies - countCopies(present);
  if (missing === 0) return cart;
  let seen = cart.seen;
  let ranges: readonly CopyRange[];
  if (missing < 0) ranges = withoutLast(present, -missing);
  else {
    const id = writer.idOver((known) => cart.seen.get(known) ?? 0);
    const from = (cart.seen.get(id) ?? 0) + 1;
    const to = from + missing - 1;
    writer.wrote(to);
    ranges = canonical([...present, { writer: id, from, to }]);
    seen = sortedMap(new Map(cart.seen).set(id, to));
  }
  const changed = new Map(cart.copies);
  if (ranges.length === 0) changed.delete(item);
  else changed.set(item, ranges);
  return { seen, copies: sortedMap(changed) };
}

export const observedRemoveCart: Reconcile<ObservedCart> = pairwise((a, b) => {
  const seen = new Map(a.seen);
  for (const [writer, count] of b.seen) seen.set(writer, Math.max(count, seen.get(writer) ?? 0));
  const copies = new Map<string, readonly CopyRange[]>();
  for (const item of new Set([...a.copies.keys(), ...b.copies.keys()])) {
    const left = a.copies.get(item) ?? [];
    const right = b.copies.get(item) ?? [];
    const kept = canonical([...common(left, right), ...unseenCopies(left, b.seen), ...unseenCopies(right, a.seen)]);
    if (kept.length > 0) copies.set(item, kept);
  }
  return { seen: sortedMap(seen), copies: sortedMap(copies) };
});

/** Reads ranges from parsed JSON. Returns undefined if the shape is wrong or the ranges are out of order. */
export function rangesOf(list: unknown): readonly CopyRange[] | undefined {
  if (!Array.isArray(list) || list.length === 0) return undefined;
  const ranges: CopyRange[] = [];
  for (const entry of list as unknown[]) {
    if (!Array.isArray(entry) || entry.length !== 3) return undefined;
    const [writer, from, to] = entry as [unknown, unknown, unknown];
    const first = positiveOf(from);
    const last = positiveOf(to);
    if (typeof writer !== "string" || first === undefined || last === undefined || last < first) return undefined;
    const before = ranges.at(-1);
    const ordered =
      before === undefined || before.writer < writer || (before.writer === writer && before.to + 1 < first);
    if (!ordered) return undefined;
    ranges.push({ writer, from: first, to: last });
  }
  return ranges;
}
