import { expect, test } from "vitest";
import type { Actor } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { clockText } from "./paper-clock.ts";

const textOf = (actors: string) =>
  clockText(
    actors.split(" ").map((actor) => ({ actor: actor as Actor, counter: 2 })),
    (actor) => actor.slice(0, -1),
  );

test("the actors of one tab share an entry, and a long clock is summarized", () => {
  expect(textOf("C1 A1 A2")).toBe("[A:4 C:2]");
  expect(textOf("A7m1 B7m1 C7m1 D7m1 E7m1 F1 A1")).toBe("[A:2 F:2 A7m:2 B7m:2 others:6]");
});
