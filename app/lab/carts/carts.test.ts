/** Plays the story of the conflict with real nodes, and compares the merges with a naive model. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { OperationId } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { VALUE_LENGTH_MAX } from "../model/worlds/actions.ts";
import { defaultLabOptions } from "../model/worlds/options.ts";
import { Timeline } from "../model/time/timeline.ts";
import { CartWriter, EMPTY_CART, setCopies } from "../../../src/reconcile/cart.ts";
import type { Move } from "../lessons/lesson.ts";
import { cartOf, cartsIn, edited, shown, textOf } from "./cart-edits.ts";
import { BOTH_HAVE, LAPTOP_HAS, PHONE_HAS, rolesAmong, storyBegins, storyGoesOn } from "./cart-story.ts";
import { BOOKS, observedOf, plainCart, unionOf } from "./cart-text.ts";
import { inHandAt, latestOf, quorumAt } from "./shoppers.ts";

const KEY = "carts/ada";
const NAMES = defaultLabOptions.nodes.map(({ name }) => name);

/** Generates ids that are unique across writers. */
function writerOf(letter: string): CartWriter {
  let drawn = 0;
  return new CartWriter(() => letter.repeat(15) + (drawn++ % 16).toString(16));
}

function play(timeline: Timeline, moves: readonly Move[]): void {
  for (const move of moves) {
    if (move.do === "wait") timeline.playTo(timeline.now + move.forMs);
    else timeline.act(move);
  }
}

function told(): Timeline {
  const timeline = new Timeline({ options: defaultLabOptions, acts: [] });
  play(timeline, [...storyBegins(NAMES, KEY), ...storyGoesOn(NAMES, KEY)]);
  return timeline;
}

describe("the story", () => {
  test("uses carts exactly as the shop encodes them", () => {
    const writer = writerOf("a");
    const both = setCopies(setCopies(EMPTY_CART, "dune", 1, writer, "ada"), "emma", 1, writer, "ada");
    expect(BOTH_HAVE).toBe(textOf(both));
    expect(LAPTOP_HAS).toBe(edited([BOTH_HAVE], "ulysses", 1, writerOf("b"), "laptop"));
    expect(PHONE_HAS).toBe(edited([BOTH_HAVE], "emma", 0, writerOf("c"), "phone"));
    for (const text of [BOTH_HAVE, LAPTOP_HAS, PHONE_HAS]) expect(text.length).toBeLessThan(VALUE_LENGTH_MAX / 2);
  });

  test("ends in two versions", () => {
    const { world } = told();
    expect(inHandAt(world.trace, world.idOf("a"), KEY).texts.toSorted()).toEqual([LAPTOP_HAS, PHONE_HAS].sort());
  });

  test("needs three nodes, and puts phone and laptop on different sides", () => {
    expect(rolesAmong(["a", "b"])).toBeUndefined();
    expect(storyBegins(["a", "b"], KEY)).toEqual([]);
    for (let count = 3; count < 12; count++) {
      const names = Array.from({ length: count }, (_, i) => `n${i}`);
      const { phone, laptop, reader, side, other } = rolesAmong(names)!;
      expect(side).toContain(phone);
      expect(other).toEqual(expect.arrayContaining([laptop, reader]));
      expect([...side, ...other].sort()).toEqual(names.sort());
    }
  });
});

describe("the cart in hand", () => {
  test("is what was read or written last, and the next put replaces exactly that", () => {
    const timeline = new Timeline({ options: defaultLabOptions, acts: [] });
    const { id } = timeline.world.nodes[1]!;
    const hand = () => inHandAt(timeline.world.trace, id, KEY);
    expect(hand()).toEqual({ texts: [], how: "nothing", context: "none", waits: false, failed: undefined });
    play(timeline, [{ do: "get", node: "b", key: KEY }]);
    expect(hand().waits).toBe(true);
    play(timeline, [{ do: "wait", forMs: 1_000 }]);
    expect(hand()).toMatchObject({ texts: [], how: "read", context: "seen", waits: false });
    play(timeline, [
      { do: "put", node: "b", key: KEY, value: BOTH_HAVE, context: "seen" },
      { do: "wait", forMs: 1_000 },
    ]);
    expect(hand()).toMatchObject({ texts: [BOTH_HAVE], how: "written", context: "own" });
    play(timeline, [
      { do: "cut", side: ["b"], other: ["a", "c", "d", "e"] },
      { do: "get", node: "b", key: KEY, r: 3 },
      { do: "wait", forMs: 20_000 },
    ]);
    expect(hand()).toMatchObject({ texts: [BOTH_HAVE], how: "written", waits: false });
    expect(hand().failed).toBeDefined();
    const { nodes, cuts } = timeline.world;
    expect(quorumAt(2, id, nodes, cuts)).toBe(1);
    expect(quorumAt(2, nodes[0]!.id, nodes, cuts)).toBe(2);
  });

  test("several versions are merged as in the shop, and values that are not carts are left out", () => {
    const texts = [LAPTOP_HAS, "one book", PHONE_HAS];
    expect(cartOf(edited(texts, "walden", 1, writerOf("d"), "phone"))!.items).toEqual(
      new Map([...shown(texts), ["walden", 1]]),
    );
    expect(shown(texts)).toEqual(
      new Map([
        ["dune", 1],
        ["ulysses", 1],
      ]),
    );
    expect(shown(["one book"]).size).toBe(0);
    expect(plainCart("one book")).toBeUndefined();
    expect(plainCart('{"a":1}')).toBeUndefined();
    expect(cartsIn(["one book"])).toEqual([]);
  });
});

test("the union and the observed-remove set hold what a naive model of every copy predicts", async () => {
  const books = BOOKS.map(({ id }) => id);
  const edit = fc.record({ book: fc.constantFrom(...books), adds: fc.boolean() });
  await fc.assert(
    fc.property(
      fc.array(edit, { maxLength: 4 }),
      fc.array(fc.array(edit, { maxLength: 4 }), { minLength: 1, maxLength: 3 }),
      (before, after) => {
        let copy = 0;
        /**
         * Tracks every copy by itself. A shopper who empties a book removes only the copies that the shopper sees.
         */
        const shop = (edits: typeof before, text: string, had: ReadonlySet<string>, letter: string) => {
          const has = new Set(had);
          const writer = writerOf(letter);
          let cart = text;
          for (const { book, adds } of edits) {
            const there = [...has].filter((one) => one.startsWith(book));
            if (adds) has.add(`${book} ${copy++}`);
            else for (const one of there) has.delete(one);
            cart = edited([cart], book, adds ? there.length + 1 : 0, writer, "ada");
          }
          return { text: cart, has };
        };
        const base = shop(before, textOf({ ...EMPTY_CART, by: "ada" }), new Set(), "a");
        const sides = after.map((edits, i) => shop(edits, base.text, base.has, "bcd"[i]!));
        const wanted = new Set<string>();
        for (const { has } of sides)
          for (const one of has) if (!base.has.has(one) || sides.every((side) => side.has.has(one))) wanted.add(one);
        const countOf = (has: ReadonlySet<string>, book: string) =>
          [...has].filter((one) => one.startsWith(book)).length;

        const texts = sides.map(({ text }) => text);
        for (const book of books) {
          expect(unionOf(texts).get(book) ?? 0).toBe(Math.max(...sides.map(({ has }) => countOf(has, book))));
          expect(observedOf(texts).get(book) ?? 0).toBe(countOf(wanted, book));
        }
        expect(shown(texts)).toEqual(observedOf(texts));
      },
    ),
    { numRuns: 150 },
  );
});

test("the last write has the highest time, and among equals the highest operation", () => {
  const written = (at: number, operation: string) => ({ at, operation: operation as OperationId });
  const writes = new Map([
    ["x", written(5, "aa")],
    ["y", written(7, "aa")],
    ["z", written(7, "bb")],
  ]);
  expect(latestOf(["x", "y", "z"], writes)).toBe("z");
  expect(latestOf(["y", "x", "unknown"], writes)).toBe("y");
  expect(latestOf(["unknown"], writes)).toBeUndefined();
});
