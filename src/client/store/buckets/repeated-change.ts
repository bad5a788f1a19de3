/**
 * Runs the function of an `update` again without changing what the user meant. A function may read a text field that
 * has been cleared since, the time or a random id. So before it gets a new value, it is given its first value once
 * more. If it returns something else than at its call, the parts that differ are taken from the first result. If they
 * cannot be placed in the new result, the call rejects. If it has resolved, its first result becomes a conflict.
 */

import { Unrepeatable } from "../../offline/draft.ts";
import type { TextHistory } from "../../values/text-history.ts";
import { assertStorable, isJson } from "../json.ts";
import { clearedSince, resultOf, runOnPlaceholder } from "./cleared-fields.ts";

/** The clock can tick between two runs, which makes a timestamp look as if it depended on the value. */
const COMPARISONS_MAX = 3;
const TIMESTAMP_MIN = 1e9;
const NOW_MS = 5_000;

/** One place in the inputs and results of a function. */
interface Runs<Part = unknown> {
  /** The first input, and its result at the call. */
  readonly base: Part;
  readonly mine: Part;
  /** Two results for the first input now. */
  readonly again: Part;
  readonly twice: Part;
  /** The new input, and its result now. */
  readonly theirs: Part;
  readonly fresh: Part;
}

interface Snapshot {
  /** Undefined if the value is undefined, or cannot be compared. */
  readonly text: string | undefined;
  readonly isJson: boolean;
}

/** Each call of `input` must return a new copy of the value, because the function may modify it. */
export type Repeated<Value> = (input: () => Value | undefined, run: (value: Value | undefined) => Value) => Value;

/** The first input of a function, and its result at the call. */
interface FirstRun<Value> {
  readonly input: () => Value | undefined;
  readonly result: Snapshot;
}

/** See `Terms.shrink`. */
type Shrinking<Value> = Repeated<Value> & { readonly shrink: (history: TextHistory) => boolean };

/** `isOpaque` means that values have a history that their JSON does not show. */
export function repeatedChange<Value>(isWaiting: () => boolean, isOpaque = false): Shrinking<Value> {
  let first: FirstRun<Value> | (() => FirstRun<Value>) | undefined;
  let isCleared: (() => boolean) | undefined;
  const shrink = (history: TextHistory): boolean => {
    if (typeof first === "object" && first.result.isJson && !isOpaque) first = inHistory(history, first) ?? first;
    return typeof first === "function";
  };
  const repeated: Repeated<Value> = (input, run) => {
    if (first === undefined) {
      const value = run(input());
      first = { input, result: snapshotOf(value) };
      if (!first.result.isJson || isOpaque) isCleared = clearedSince(value, () => run(input()));
      return value;
    }
    const { input: firstInput, result: mine } = typeof first === "function" ? first() : first;
    const canCombine = mine.isJson && !isOpaque;
    if (!canCombine && isWaiting()) {
      if (isCleared?.()) throw new Unrepeatable();
      return run(input());
    }
    const probe = (): string | undefined => {
      try {
        return snapshotOf(run(firstInput())).text;
      } catch {
        throw new Unrepeatable();
      }
    };
    for (let tries = 1; ; tries++) {
      const again = probe();
      // The run on the new value always comes last, for programs that note in a variable what their function has found.
      if (again === mine.text) return run(input());
      if (!canCombine) throw new Unrepeatable();
      const twice = probe();
      const base = textOf(firstInput());
      const theirs = textOf(input());
      const fresh = textOf(run(input()));
      try {
        const texts = { base, mine: mine.text, again, twice, theirs, fresh };
        return combined(
          mapped(texts, (text) => text && (JSON.parse(text) as unknown)),
          isWaiting(),
        ) as Value;
      } catch (error) {
        if (tries === COMPARISONS_MAX) throw error;
      }
    }
  };
  return Object.assign(repeated, { shrink });
}

/** Returns a function that reads the run from `history`. Undefined if JSON would change its input. */
function inHistory<Value>(history: TextHistory, { input, result }: FirstRun<Value>) {
  const value = input();
  const given = value === undefined ? { text: "", isJson: true } : snapshotOf(value);
  if (!given.isJson || given.text === undefined || result.text === undefined) return undefined;
  return readerOf<Value>(history.add(given.text), history.add(result.text));
}

function readerOf<Value>(input: () => string, result: () => string): () => FirstRun<Value> {
  return () => {
    const text = input();
    return { input: () => (text ? (JSON.parse(text) as Value) : undefined), result: { text: result(), isJson: true } };
  };
}

/** An application's function, with a check for the case that it has had no result at its call. */
export class CalledChange<Value> {
  readonly #change: (value: Value | undefined) => Value;
  readonly shrink: Shrinking<Value>["shrink"];
  readonly #repeated: Repeated<Value>;
  #state: "not run" | "no result" | "has result" = "not run";
  #isCleared: (() => boolean) | undefined;

  constructor(change: (value: Value | undefined) => Value, repeated: Shrinking<Value>) {
    this.shrink = repeated.shrink;
    this.#change = change;
    this.#repeated = repeated;
  }

  /** Must be called before the call returns to the page, while the fields still have their text. */
  readonly onCalled = (): void => {
    if (this.#state === "has result") return;
    const onNothing = () => this.#change(undefined);
    const onPlaceholder = () => runOnPlaceholder(this.#change);
    const result = this.#state === "not run" ? resultOf(onNothing) : undefined;
    this.#isCleared =
      result === undefined ? clearedSince(onPlaceholder(), onPlaceholder) : clearedSince(result, onNothing);
  };

  readonly run: Repeated<Value> = (input, run) => {
    if (this.#state === "has result") return this.#repeated(input, run);
    if (this.#isCleared?.()) throw new Unrepeatable();
    this.#state = "no result";
    const value = this.#repeated(input, run);
    if (value !== undefined) this.#state = "has result";
    return value;
  };
}

function snapshotOf(value: unknown): Snapshot {
  let isPlain = true;
  function replacer(this: Record<string, unknown>, name: string, part: unknown): unknown {
    isPlain &&= part === undefined || isJson(this[name]);
    return part instanceof Set || part instanceof Map ? [...part] : typeof part === "bigint" ? `${part}` : part;
  }
  try {
    assertStorable(value);
    return { text: JSON.stringify(value, replacer), isJson: isPlain };
  } catch {
    return { text: undefined, isJson: false };
  }
}

const textOf = (value: unknown): string | undefined => JSON.stringify(value);
const isSame = (a: unknown, b: unknown): boolean => textOf(a) === textOf(b);
const isObject = (part: unknown): boolean => typeof part === "object" && part !== null && !Array.isArray(part);

function mapped<From, To>(runs: Runs<From>, each: (part: From) => To): Runs<To> {
  return Object.fromEntries(Object.entries(runs).map(([name, part]) => [name, each(part as From)])) as never;
}

/** What the function would have returned for the new input at the time of its call. */
function combined(runs: Runs, isWaiting: boolean): unknown {
  const { base, mine, again, theirs, fresh } = runs;
  if (isSame(mine, again)) return fresh;
  // Once the call has resolved, its caller may be using an id from the first result.
  const isRandom = differsByChance(runs);
  if (isRandom && isWaiting) return fresh;
  const areAll = (test: (part: unknown) => boolean) =>
    [mine, again, fresh].every(test) && Object.values(runs).every((part) => part === undefined || test(part));
  if (areAll(isObject))
    return combinedFields(
      mapped(runs, (part) => new Map(Object.entries(part ?? {}))),
      isWaiting,
    );
  const items =
    areAll(Array.isArray) &&
    combinedItems(
      mapped(runs, (part) => (part ?? []) as unknown[]),
      isWaiting,
    );
  if (items) return items;
  if (isSame(theirs, base)) return mine;
  if (isSame(mine, base)) return theirs;
  if (isNow(again) && isNow(fresh)) return mine;
  if (isRandom) return fresh;
  if (areAll((part) => typeof part === "string")) {
    const text = mapped(runs, (part) => (part ?? "") as string);
    const suffixOf = (result: string) => result.slice(text.base.length);
    const appends = [text.mine, text.again].every((result) => result.startsWith(text.base));
    // With nothing before and nothing added now, the function may just as well fill an empty part.
    if (appends && text.again !== "" && text.fresh === text.theirs + suffixOf(text.again))
      return text.theirs + suffixOf(text.mine);
  }
  // The function overwrites this part, as with a timestamp. An empty result may just be a product with a cleared field.
  // Any other number may be a maximum, or a sum that has reached its limit.
  if (again === fresh && (typeof again === "number" ? again >= TIMESTAMP_MIN : Boolean(again))) return mine;
  throw new Unrepeatable();
}

/** Whether this is the current time, in milliseconds or as text. A function sees the page's clock, not the store's. */
function isNow(part: unknown): boolean {
  const time = typeof part === "string" ? Date.parse(part) : part;
  return typeof time === "number" && Math.abs(time - Date.now()) < NOW_MS;
}

/** Whether the first result differs from a present one only in words that differ from run to run. */
function differsByChance({ mine, again, twice }: Runs): boolean {
  const [first, second, third] = [mine, again, twice].map((part) => (textOf(part) ?? "").split(/([^\p{L}\p{N}]+)/u));
  if (first!.length !== second!.length || second!.length !== third!.length) return false;
  return first!.every((word, at) => word === second![at] || second![at] !== third![at]);
}

function combinedFields(runs: Runs<ReadonlyMap<string, unknown>>, isWaiting: boolean): unknown {
  const { mine, again, theirs, fresh } = runs;
  // A field whose name is a random id exists only under its first name.
  const inventsNames = [...again.keys()].some((name) => !mine.has(name));
  const names = new Set([...(inventsNames ? [] : fresh.keys()), ...theirs.keys(), ...mine.keys()]);
  const fields = [...names].map(
    (name) =>
      [
        name,
        inventsNames && !mine.has(name) && !runs.base.has(name)
          ? theirs.get(name)
          : combined(
              mapped(runs, (part) => part.get(name)),
              isWaiting,
            ),
      ] as const,
  );
  return Object.fromEntries(fields.filter(([, part]) => part !== undefined));
}

function combinedItems(runs: Runs<readonly unknown[]>, isWaiting: boolean): unknown[] | undefined {
  const { base, mine, again, theirs, fresh } = runs;
  const made = placesBeyond(mine, base);
  const dropped = placesBeyond(base, mine);
  const news = placesBeyond(theirs, base);
  // The function might not have added an item that somebody else has added since.
  if (made.some((at) => news.some((to) => isSame(mine[at], theirs[to])))) return undefined;
  const isSameEdit = isSame([made, dropped], [placesBeyond(again, base), placesBeyond(base, again)]);
  if (isSameEdit && made.length > 0) {
    // The function still adds or changes the same items, so it shows where they belong in the new array.
    const places = placesBeyond(fresh, theirs);
    const gone = placesBeyond(theirs, fresh);
    if (places.length !== made.length) return undefined;
    // It now picks an item of somebody else, which it may not have picked at its call.
    if (gone.filter((at) => news.includes(at)).length > dropped.length) return undefined;
    return fresh.map((item, to) => {
      const from = made[places.indexOf(to)];
      if (from === undefined) return item;
      const inputs = {
        base: dropped.includes(from) ? base[from] : undefined,
        theirs: gone.includes(to) ? theirs[to] : undefined,
      };
      return combined({ ...mapped(runs, (items) => items[from]), ...inputs, fresh: item }, isWaiting);
    });
  }
  const added = made.map((at) => mine[at]);
  if (isSame(mine, [...base, ...added])) return [...theirs, ...added];
  if (isSame(mine, [...added, ...base])) return [...added, ...theirs];
  // Otherwise the first result must have removed or replaced items that the new array still has.
  const places = dropped.map((at) => theirs.findIndex((item) => isSame(item, base[at])));
  const applied = (items: readonly unknown[], where: readonly number[]) =>
    items.flatMap((item, at) => (where.includes(at) ? added.slice(where.indexOf(at), where.indexOf(at) + 1) : [item]));
  const isPlaced = !places.includes(-1) && new Set(places).size === places.length;
  return isPlaced && isSame(applied(base, dropped), mine) ? applied(theirs, places) : undefined;
}

/** The places of the items that `others` does not have, or not as often. */
function placesBeyond(items: readonly unknown[], others: readonly unknown[]): number[] {
  const counts = new Map<string | undefined, number>();
  for (const text of others.map(textOf)) counts.set(text, (counts.get(text) ?? 0) + 1);
  return items
    .map(textOf)
    .flatMap((text, at) => (counts.set(text, (counts.get(text) ?? 0) - 1).get(text)! < 0 ? at : []));
}
