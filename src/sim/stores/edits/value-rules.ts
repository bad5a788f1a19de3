/** The rules for the values of one key: their items, their order, and what pages showed and were told. */

import type { Items, Logged, Shown } from "./edit-log.ts";
import { type KeyHistory, countIn, idOf, isAcknowledgedBefore, precedes } from "./key-history.ts";
import type { Finding } from "./verdict.ts";

type Found = Omit<Finding, "key">;

const textOf = (items: Items | undefined): string => (items === undefined ? "nothing" : `[${items.join(" ")}]`);
const showings = ({ events }: KeyHistory): Logged<Shown>[] => events.filter((event) => event.type === "shown");

/** Finds the items that no edit has, that are a cleared field, or that a function produced after its call resolved. */
export function* neverWritten(history: KeyHistory): Generator<Found> {
  const { key, values } = history.final;
  const items = new Set([
    ...values.flat(),
    ...history.log.refusals.flatMap((refusal) => (refusal.key === key ? (refusal.value ?? []) : [])),
    ...showings(history).flatMap(({ value }) => value ?? []),
  ]);
  for (const item of items) {
    const [edit = history.edits.find((it) => it.items.has(item))] = history.editsIn([item]);
    const id = edit?.id ?? idOf(item);
    if (edit !== undefined && item !== "" && (item === id || edit.items.get(item) !== false)) continue;
    const why = edit === undefined ? "which nobody wrote" : `which the ${edit.kind} function produced after its call`;
    yield { rule: "never-written", id, message: `${key} has had the item "${item}", ${why}` };
  }
}

/** An item follows the earlier items of its page, and those that were acknowledged before its call. */
export function* outOfOrder(history: KeyHistory): Generator<Found> {
  const edits = history.editsIn(history.final.value);
  for (const [i, edit] of edits.entries()) {
    const { id, key } = edit;
    const later = edits.slice(0, i).find((it) => precedes(edit, it));
    if (later !== undefined)
      yield { rule: "order", id, message: `${key} has ${id} after ${later.id}, which followed it` };
  }
}

/** A live value loses an acknowledged edit only to a write that replaces it, or to an announced conflict. */
export function* stepsBack(history: KeyHistory): Generator<Found> {
  const latest = new Map<string, Logged<Shown>>();
  for (const now of showings(history)) {
    const { page, key, by, value, isConfirmed, at } = now;
    if (by !== "live" || !isConfirmed) continue;
    const before = latest.get(page);
    latest.set(page, now);
    if (before === undefined) continue;
    const lost = history
      .editsIn(before.value)
      .filter((edit) => edit.kind !== "title" && isAcknowledgedBefore(edit, before) && !edit.toldTo.has(page))
      .find((edit) => countIn(value, edit.id) === 0 && !history.overwrites.some((it) => it !== edit && it.at <= at));
    if (lost !== undefined)
      yield {
        rule: "steps-back",
        id: lost.id,
        message: `${page} stopped showing ${lost.id} in ${key} at ${at} ms, without a conflict`,
      };
  }
}

/**
 * Once the cluster is at rest, a page's live value is what it reads, and after the last edit that is the final value.
 */
export function* stale(history: KeyHistory): Generator<Found> {
  const live = new Map<string, Items | undefined>();
  const last = history.edits.find(({ isLast }) => isLast);
  for (const { page, key, by, value, at } of showings(history)) {
    if (by === "live") live.set(page, value);
    if (by !== "review") continue;
    const expected = last !== undefined && last.at < at ? history.final.value : value;
    for (const shown of live.has(page) ? [value, live.get(page)] : [value]) {
      if (textOf(shown) === textOf(expected)) continue;
      const id = idOf((expected ?? shown)!.at(-1)!);
      yield {
        rule: "stale",
        id,
        message: `${page} keeps showing ${key} = ${textOf(shown)} instead of ${textOf(expected)}`,
      };
    }
  }
}

/** Each page that reads a key at rest must have been told of its hidden edits, and a writer that they are its own. */
export function* untold(history: KeyHistory): Generator<Found> {
  for (const event of history.events) {
    if (event.type === "shown") {
      const { page, key, value, values = [] } = event;
      const edit = history.editsIn(values.flat()).find((it) => countIn(value, it.id) === 0 && !it.toldTo.has(page));
      if (edit !== undefined)
        yield {
          rule: "unannounced",
          id: edit.id,
          message: `${page} has read ${key}, but was not told that ${edit.id} is hidden`,
        };
    } else if (event.type === "conflict" && !event.own) {
      const { page, key, hidden } = event;
      const edit = history.editsIn(hidden.flatMap((items) => items.slice(-1))).find((it) => it.page === page);
      if (edit !== undefined)
        yield {
          rule: "not-own",
          id: edit.id,
          message: `${page} was told of its hidden ${edit.id} in ${key} with own: false`,
        };
    }
  }
}
