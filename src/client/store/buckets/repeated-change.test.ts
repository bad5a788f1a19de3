/** Tests a second run of functions that read more than their argument. */

import { expect, test } from "vitest";
import { Unrepeatable } from "../../offline/draft.ts";
import { repeatedChange } from "./repeated-change.ts";

interface Page {
  text: string;
  now: number;
  readonly id: () => string;
}

/** Runs the change on `base`, and on `theirs` after the page has cleared its field and time has passed. */
function rerun<Value>(base: Value, theirs: Value, change: (value: Value, page: Page) => Value, isWaiting = false) {
  let ids = 0;
  const page: Page = { text: "tea", now: 1e12, id: () => `id${++ids}` };
  const repeated = repeatedChange<Value>(() => isWaiting);
  const on = (value: Value) =>
    repeated(
      () => structuredClone(value),
      (copy) => change(copy!, page),
    );
  on(base);
  Object.assign(page, { text: "", now: 2e12 });
  return on(theirs);
}

test.each<[string, (items: string[], page: Page) => string[], string[]]>([
  ["is pure", (items) => [...items, `${items.length}`], ["a", "b", "2"]],
  ["appends a field", (items, { text }) => [...items, text], ["a", "b", "tea"]],
  ["modifies its argument", (items, { text }) => (items.unshift(text), items), ["tea", "a", "b"]],
  ["skips an empty field", (items, { text }) => (text ? [...items, text] : items), ["a", "b", "tea"]],
  ["keeps the last two", (items, { text }) => [...items, text].slice(-2), ["b", "tea"]],
  ["removes a chosen item", (items, { text }) => items.filter((item) => item !== text.slice(2)), ["b"]],
  ["mixes a field and an id", (items, { text, id }) => [...items, `${text}-${id()}`], ["a", "b", "tea-id1"]],
  ["declines a full list", (items, { id }) => (items.length < 2 ? [...items, id()] : items), ["a", "b"]],
])("a function that %s has its first meaning on another list", (_, change, expected) => {
  expect(rerun(["a"], ["a", "b"], change)).toEqual(expected);
});

test("a new item keeps its first id, text and time, and gets its new position", () => {
  const added = rerun<object[]>([], [{}], (items, { id, text, now }) => [
    ...items,
    { id: id(), text, now, at: items.length },
  ]);
  expect(added).toEqual([{}, { id: "id1", text: "tea", now: 1e12, at: 1 }]);
});

test("while the call waits, the id is that of the last run, which the caller may have noted", () => {
  let noted = "";
  const items = rerun<object[]>([], [{}], (old, { id, text }) => [...old, { id: (noted = id()), text }], true);
  expect(items).toEqual([{}, { id: noted, text: "tea" }]);
});

test("a count goes on beside a timestamp, and a random name is used once", () => {
  const change = (old: Record<string, number>, { now, id }: Page) => ({
    ...old,
    count: old["count"]! + 1,
    now,
    [id()]: 1,
  });
  expect(rerun({ count: 1, now: 1 }, { count: 5, now: 7 }, change)).toEqual({ count: 6, now: 1e12, id1: 1 });
});

test("typed text is appended to the new text", () => {
  expect(rerun("a ", "a b ", (old, { text }) => old + text)).toBe("a b tea");
});

test.each<[string, (count: number, page: Page) => number]>([
  ["adds", (count, { text }) => count + text.length],
  ["multiplies by", (count, { text }) => count * text.length],
  ["takes the maximum with", (count, { text }) => Math.max(count, text ? 2 : 9)],
  ["throws without", (count, { text }) => count + /tea/.exec(text)!.length],
])("a function that %s a cleared field is not guessed at", (_, change) => {
  expect(() => rerun(1, 5, change)).toThrow(Unrepeatable);
});

test("a function that now picks what somebody else has written leaves that alone", () => {
  const upsert = (items: string[], { text }: Page) => [
    ...items.filter((item) => item[0] !== (text[0] ?? "j")),
    text || "jam",
  ];
  expect(() => rerun([], ["juice"], upsert)).toThrow(Unrepeatable);
  expect(() => rerun("", "bob", (seat, { text }) => seat || text)).toThrow(Unrepeatable);
  const remove = (old: Record<string, number>, { text }: Page) => (delete old[text || "jam"], old);
  expect(rerun<Record<string, number>>({ tea: 1 }, { tea: 1, jam: 2 }, remove)).toEqual({ jam: 2 });
});

test("a timestamp is recognized although the clock ticks between all runs", () => {
  let now = Date.now();
  const change = ({ count }: { count: number; at: string }, { text }: Page) => ({
    count: count + 1,
    at: new Date(text ? 0 : now++).toISOString(),
  });
  expect(rerun({ count: 1, at: "a" }, { count: 5, at: "b" }, change)).toEqual({
    count: 6,
    at: new Date(0).toISOString(),
  });
});
