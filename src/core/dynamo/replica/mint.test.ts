/** Minting without a replica: which dot a write gets, under which actor, and what it replaces. */

import { describe, expect, test } from "vitest";
import { SIBLINGS_MAX, SIBLING_BYTES_MAX } from "../../../base/limits.ts";
import { type DvvSet, EMPTY, counterOf } from "./dvvset.ts";
import type { Actor, OperationId } from "../protocol/identifiers.ts";
import type { ClientWrite } from "../protocol/message.ts";
import { actorToContinue, earlierMint, isBloated, mint } from "./mint.ts";
import { CLOCKS_DIFFER_MS } from "./write-clock.ts";

const ADA = "a".repeat(48) as Actor;
const BOB = "b".repeat(48) as Actor;
const write = (n: number, change: Partial<ClientWrite> = {}): ClientWrite => ({
  value: new Uint8Array([n]),
  context: [],
  operation: n.toString(16).padStart(32, "0") as OperationId,
  at: n,
  w: undefined,
  policy: "siblings",
  ...change,
});
const valuesOf = (set: DvvSet): number[] => set.siblings.map(({ value }) => value?.[0] ?? -1);

const first = mint(EMPTY, write(1), ADA, 7);

describe("a new version", () => {
  test("gets the first dot of a fresh actor", () => {
    expect(first.dot).toEqual({ actor: ADA, counter: 1 });
    expect(first.set).toMatchObject({ clock: [first.dot], siblings: [{ dots: [first.dot], at: 1, checksum: 7 }] });
  });

  test("replaces what its context covers", () => {
    const second = mint(first.set, write(2, { context: first.set.clock }), ADA, 0);
    expect(second.dot).toEqual({ actor: ADA, counter: 2 });
    expect(valuesOf(second.set)).toEqual([2]);
  });

  test("becomes a sibling of what its context does not cover", () => {
    expect(valuesOf(mint(first.set, write(2), ADA, 0).set)).toEqual([1, 2]);
  });
});

describe("under last-write-wins", () => {
  const policy = "last-write-wins";

  test("a later write replaces what its caller never read", () => {
    const { set, aheadMs } = mint(first.set, write(2, { policy }), BOB, 0);
    expect(valuesOf(set)).toEqual([2]);
    expect(aheadMs).toBe(0);
  });

  test("an earlier write loses, but the clock still covers its dot", () => {
    const { set, dot, aheadMs } = mint(first.set, write(2, { policy, at: 0 }), BOB, 0);
    expect(valuesOf(set)).toEqual([1]);
    expect(counterOf(set.clock, BOB)).toBe(dot.counter);
    expect(aheadMs).toBe(1);
  });

  test("a write is dated later than what its caller has read", () => {
    const { set } = mint(first.set, write(2, { policy, at: 0, context: first.set.clock }), BOB, 0);
    expect(set.siblings).toMatchObject([{ at: 2 }]);
  });

  test("a version from a clock that is far ahead loses to the next write", () => {
    const ahead = mint(EMPTY, write(1, { at: CLOCKS_DIFFER_MS + 10 }), ADA, 0);
    const { set, aheadMs } = mint(ahead.set, write(2, { policy, at: 9 }), BOB, 0);
    expect(valuesOf(set)).toEqual([2]);
    expect(aheadMs).toBe(CLOCKS_DIFFER_MS + 1);
  });
});

describe("a repeated put", () => {
  test("is recognised by its operation", () => {
    expect(earlierMint(first.set, write(1))).toEqual({ dot: undefined });
    expect(earlierMint(first.set, write(2))).toBeUndefined();
  });

  test("is recognised by the dot that was chosen for it, even after its value was replaced", () => {
    const replaced = mint(first.set, write(2, { context: first.set.clock }), BOB, 0);
    expect(earlierMint(replaced.set, write(1, { actor: ADA }))).toEqual({ dot: first.dot });
    expect(earlierMint(replaced.set, write(3, { actor: ADA, context: first.set.clock }))).toBeUndefined();
  });
});

describe("a node reuses the actor of its record", () => {
  const own = { set: first.set, minted: { actor: ADA, start: "now" } };

  test("while its memory is unbroken", () => {
    expect(actorToContinue(own, first.set, write(2), "now")).toBe(ADA);
  });

  test("but not after a restart or a failed store, and not without a record", () => {
    expect(actorToContinue(own, first.set, write(2), "later")).toBeUndefined();
    expect(actorToContinue({ set: first.set, minted: undefined }, first.set, write(2), "now")).toBeUndefined();
    expect(actorToContinue(undefined, first.set, write(2), "now")).toBeUndefined();
  });

  test("but not if a hint or the context covers more dots of that actor", () => {
    const more = mint(first.set, write(2), ADA, 0).set;
    expect(actorToContinue(own, more, write(3), "now")).toBeUndefined();
    expect(actorToContinue(own, first.set, write(3, { context: more.clock }), "now")).toBeUndefined();
  });
});

describe("a conditional write that spares every sibling", () => {
  function isRejected(siblings: number, change: Partial<ClientWrite> = {}): boolean {
    let before = EMPTY;
    for (let n = 1; n <= siblings; n++) before = mint(before, write(n), ADA, 0).set;
    const own = write(0, { siblingsMax: 1, spared: before.siblings.map(({ operation }) => operation), ...change });
    return isBloated(before, mint(before, own, BOB, 0).set, own);
  }

  test.each([SIBLINGS_MAX, SIBLINGS_MAX + 5])("may replace one of %i siblings, but not add one", (count) => {
    expect([isRejected(count, { context: [first.dot] }), isRejected(count)]).toEqual([false, true]);
  });

  test("may add a sibling only within the limit of bytes", () => {
    expect([isRejected(2), isRejected(2, { value: new Uint8Array(SIBLING_BYTES_MAX.member) })]).toEqual([false, true]);
  });

  test("is not stored with `siblingsMax` 0", () => {
    expect(isRejected(2, { siblingsMax: 0 })).toBe(true);
  });
});
