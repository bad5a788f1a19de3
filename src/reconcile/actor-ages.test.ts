/** Values that drop old actors must read like values that keep them all, whatever old siblings arrive. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sample } from "../base/testing/sample.ts";
import { type Era, birthOf, lineOf } from "./actor-ages.ts";
import { EMPTY_RECORD, changed, mergeRecords } from "./field-record.ts";
import * as sets from "./observed-remove-set.ts";
import { OwnActors } from "./own-actors.ts";
import { recordFromJson, recordToJson } from "./record-format.ts";
import { type OwnSteps, redate } from "./redating.ts";
import { writersIn } from "./stored-writers.ts";
import * as counters from "./up-down-counter.ts";

const HORIZON = 3;
const eraOf = (day: number, isComplete = false): Era => ({ generation: day + HORIZON, floor: day, isComplete });

interface Kind<State> {
  empty: State;
  change: (state: State, choice: number, token: number, actors: OwnActors) => State;
  merge: (a: State, b: State) => State;
  toJson: (state: State) => unknown;
  fromJson: (json: unknown) => State | undefined;
  show: (state: State) => unknown;
}

const kindOf = <State>(kind: Kind<State>) => kind as Kind<unknown>;

const KINDS: Record<string, Kind<unknown>> = {
  counter: kindOf<counters.Shares>({
    empty: new Map(),
    change: (shares, _, token, actors) => counters.added(shares, token, actors)!,
    merge: counters.mergeShares,
    toJson: counters.sharesToJson,
    fromJson: counters.sharesFromJson,
    show: counters.totalOf,
  }),
  set: kindOf<sets.ObservedSet>({
    empty: { seen: new Map(), items: new Map() },
    change: (set, choice, _, actors) =>
      choice % 3 === 0 ? sets.excluded(set, [choice % 7]) : sets.included(set, [choice % 7], actors),
    merge: sets.mergeSets,
    toJson: sets.setToJson,
    fromJson: sets.setFromJson,
    show: sets.itemsOf,
  }),
  record: kindOf({
    empty: EMPTY_RECORD,
    change(record, choice, token, actors) {
      const text = choice % 4 === 0 ? undefined : String(token);
      const change = { name: `field ${choice % 7}`, text, at: token, replaces: () => true };
      return changed(record, [change], () => actors.next([...record.seen]), actors.era);
    },
    merge: mergeRecords,
    toJson: recordToJson,
    fromJson: recordFromJson,
    show: ({ fields }: typeof EMPTY_RECORD) =>
      Object.fromEntries([...fields].map(([name, writes]) => [name, writes.map(({ text }) => text)])),
  }),
};

/** A visit makes a change online, and then perhaps another that arrives some days later. */
const visit = fc.record({
  choice: fc.nat(83),
  lateChoice: fc.nat(83),
  lateDays: fc.constantFrom(0, 0, 1, 2, 5, 12, 30),
  reloads: fc.boolean(),
});

function run(
  kind: Kind<unknown>,
  days: readonly (typeof visit extends fc.Arbitrary<infer V> ? V : never)[][],
  ages: boolean,
) {
  let [ids, tokens, siblings] = [0, 0, [kind.empty]];
  const copy = (state: unknown): unknown => JSON.parse(JSON.stringify(kind.toJson(state)));
  const read = () => siblings.reduce(kind.merge);
  const unsent: { day: number; json: unknown; steps: OwnSteps[] }[] = [];
  const [shown, sizes] = [[] as unknown[], [] as number[]];
  for (const [index, visits] of days.entries()) {
    const day = index + 1;
    for (const { json, steps } of unsent.filter((write) => write.day === day)) {
      for (const own of steps) if (birthOf(own.actor) < day) redate(json, own, eraOf(day).generation);
      siblings.push(kind.fromJson(json));
    }
    for (const { choice, lateChoice, lateDays, reloads } of visits) {
      const actors = new OwnActors(() => `id${++ids}`);
      const change = (state: unknown, what: number, era: Era) => {
        const runs = actors.newRuns();
        const json = copy(runs(() => kind.change(state, what, ++tokens, actors), undefined, ages ? era : undefined));
        return { json, steps: runs.steps() };
      };
      siblings = [kind.fromJson(change(read(), choice, eraOf(day, true)).json)];
      if (reloads) actors.forget();
      const lateEra = reloads ? { generation: 0, floor: 0 } : eraOf(day);
      if (lateDays > 0) unsent.push({ day: day + lateDays, ...change(read(), lateChoice, lateEra) });
    }
    shown.push(kind.show(read()));
    sizes.push(writersIn(new TextEncoder().encode(JSON.stringify(copy(read()))))!.size);
  }
  return { shown, sizes };
}

test.each(Object.keys(KINDS))("a %s reads the same with and without its old actors, and stays small", async (name) => {
  const days = fc.array(fc.array(visit, { minLength: 1, maxLength: 3 }), { minLength: 80, maxLength: 80 });
  await fc.assert(
    fc.property(days, (visits) => {
      const [aging, keeping] = [run(KINDS[name]!, visits, true), run(KINDS[name]!, visits, false)];
      expect(aging.shown).toEqual(keeping.shown);
      expect(aging.sizes.at(-1)).toBeLessThan(keeping.sizes.at(-1)! / 2);
    }),
    { numRuns: sample(10) },
  );
});

/** Twenty page loads on day 1 add an item each, and a later one leaves a notice. */
function crowdedSet() {
  let ids = 0;
  const add = (set: sets.ObservedSet, item: number, era: Era) => {
    const actors = new OwnActors(() => `id${++ids}`);
    return actors.newRuns()(() => sets.included(set, [item], actors), undefined, era);
  };
  let old = KINDS.set!.empty as sets.ObservedSet;
  for (let item = 0; item < 20; item++) old = add(old, item, { generation: 1, floor: 0 });
  return { add, old, noticed: add(sets.excluded(old, [0, 1]), 20, eraOf(10)) };
}

test("the line is drawn only a horizon after its notice, and only by a writer that has read from a server", () => {
  const { add, noticed } = crowdedSet();
  const lineAfter = (era: Era) => lineOf(add(noticed, 21, era).seen);
  expect([eraOf(13, true), eraOf(14), eraOf(14, true)].map(lineAfter)).toEqual([0, 0, 10]);
});

test("removed items that a stored value has merged back in are dropped again", () => {
  const { add, old, noticed } = crowdedSet();
  const aged = add(noticed, 21, eraOf(14, true));
  const union = { seen: new Map([...old.seen, ...aged.seen]), items: new Map([...old.items, ...aged.items]) };
  expect(sets.itemsOf(union)).toContain(0);
  expect(sets.itemsOf(sets.setFromJson(sets.setToJson(union))!)).toEqual(sets.itemsOf(aged));
});

test.each(Object.entries(KINDS))(
  "a %s that has an actor under its old and its new name counts it once",
  async (_, kind) => {
    const choices = fc.array(fc.nat(27), { minLength: 1, maxLength: 4 });
    const property = fc.property(choices, choices, (sent, unsent) => {
      const actors = new OwnActors(() => "id");
      const own = { actor: "0.id", after: 0, sum: 0 };
      let tokens = 0;
      const after = (state: unknown, all: number[]) =>
        all.reduce(
          (last, choice) =>
            actors.newRuns()(() => kind.change(last, choice, ++tokens, actors), undefined, { generation: 0, floor: 0 }),
          state,
        );
      const redated = (state: unknown) => {
        const json: unknown = JSON.parse(JSON.stringify(kind.toJson(state)));
        redate(json, own, 5);
        return kind.fromJson(json);
      };
      // The first and last changes add something, so that both copies have the actor and the second is ahead.
      const earlier = after(kind.empty, [1, ...sent]);
      const later = after(earlier, [...unsent, 1]);
      expect(kind.toJson(redated(kind.merge(later, redated(earlier))))).toEqual(kind.toJson(redated(later)));
    });
    await fc.assert(property, { numRuns: sample(200) });
  },
);
