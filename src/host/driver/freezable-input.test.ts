import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { FreezableInput, HELD_BYTES_MAX, HELD_MAX, type Happening } from "./freezable-input.ts";

const message: Happening = {
  kind: "message-received",
  from: "a".repeat(32) as NodeId,
  epoch: 1,
  message: { kind: "ping", sequence: 1, epoch: 1 },
};

function opened(): { readonly input: FreezableInput; readonly taken: Happening[] } {
  const [input, taken]: [FreezableInput, Happening[]] = [new FreezableInput(), []];
  input.open((event) => taken.push(event));
  return { input, taken };
}

test("events pass immediately, queue in order while the input is frozen, and are released on thaw", () => {
  const { input, taken } = opened();
  input.give({ kind: "wake" });
  expect([taken.length, input.isFrozen]).toEqual([1, false]);
  input.freeze();
  const all: Happening[] = [message, { kind: "wake" }, { kind: "stored", ticket: 1 }, message];
  for (const each of all) expect(input.give(each)).toBe(true);
  input.freeze();
  expect([taken.length, input.isFrozen]).toEqual([1, true]);
  input.thaw();
  expect([taken.slice(1), input.isFrozen]).toEqual([all, false]);
  input.thaw();
  expect(taken).toHaveLength(5);
});

test("if the input is frozen again during a thaw, the remaining events wait for the next thaw", () => {
  const input = new FreezableInput();
  const taken: Happening[] = [];
  input.open((event) => {
    taken.push(event);
    if (event.kind === "wake") input.freeze();
  });
  input.freeze();
  for (const each of [message, { kind: "wake" }, message] as const) input.give(each);
  input.thaw();
  expect([taken.length, input.isFrozen]).toEqual([2, true]);
  input.thaw();
  expect(taken).toHaveLength(3);
});

test("while frozen, messages are limited by number and by bytes, other events are not", () => {
  const many = opened().input;
  many.freeze();
  for (let i = 0; i < HELD_MAX; i++) {
    many.give({ kind: "wake" });
    expect(many.give(message, 1)).toBe(true);
  }
  expect([many.give(message, 1), many.give({ kind: "wake" })]).toEqual([false, true]);

  const large = opened().input;
  large.freeze();
  large.give(message, HELD_BYTES_MAX - 5);
  expect([large.give(message, 6), large.give(message, 5), large.give(message, 1)]).toEqual([false, true, false]);
  large.thaw();
  large.freeze();
  expect(large.give(message, HELD_BYTES_MAX)).toBe(true);
});
