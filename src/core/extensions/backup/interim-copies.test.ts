import { expect, test } from "vitest";
import { Ring } from "../../dynamo/ring/ring.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../../dynamo/testing/stub-environment.ts";
import { InterimCopies } from "./interim-copies.ts";

/** Node 1 and partition 0, of which node 2 is the other owner. */
function setUp() {
  const shape = { nodes: 2, n: 2, r: 1, w: 1 };
  const env = new StubEnvironment(nodeNamed(1), viewOf(shape));
  const forest = { root: () => 7 };
  const copies = new InterimCopies(env, forest);
  const isOutsideWith = (...holders: number[]): boolean => {
    env.ring = new Ring(viewOf({ ...shape, holds: (node) => holders.includes(node) }));
    copies.onRing();
    return copies.isOutsideQuorum(0);
  };
  return { forest, isOutsideWith };
}

test("an owner that counted while nobody held the partition has records outside the quorum until it holds it", () => {
  const { isOutsideWith } = setUp();
  expect([isOutsideWith(), isOutsideWith(2), isOutsideWith(2)]).toEqual([false, true, true]);
  expect([isOutsideWith(1, 2), isOutsideWith(2)]).toEqual([false, false]);
});

test("an owner has no records outside the quorum once it has handed them over and dropped them", () => {
  const { forest, isOutsideWith } = setUp();
  expect([isOutsideWith(), isOutsideWith(2)]).toEqual([false, true]);
  forest.root = () => 0;
  expect(isOutsideWith(2)).toBe(false);
  forest.root = () => 7;
  expect(isOutsideWith(2)).toBe(false);
});

test("an ordinary new owner has acknowledged nothing", () => {
  expect(setUp().isOutsideWith(2)).toBe(false);
});
