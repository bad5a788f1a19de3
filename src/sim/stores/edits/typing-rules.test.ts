/** The judge's rules for Yjs text and presence, on logs that are written by hand. */

import { expect, test } from "vitest";
import type { EditEvent } from "./edit-log.ts";
import { judge } from "./judge.ts";
import { storyOf } from "./story.ts";

/** A number lets that many seconds pass. */
type Step = EditEvent | number;

function rulesOf(steps: readonly Step[], text = ""): string[] {
  let at = 0;
  const events = [...steps, { type: "note", text: "the end" } as const].flatMap((step) => {
    at += typeof step === "number" ? 1_000 * step : 1;
    return typeof step === "number" ? [] : [{ ...step, at }];
  });
  const log = { disallowed: [], events, finals: [], refusals: [], text };
  const { findings } = judge(log);
  for (const finding of findings) expect(storyOf(log, finding)).not.toEqual([]);
  return findings.map(({ rule }) => rule);
}

const typed: Step = { type: "typed", page: "a", device: "A", id: "a.t1", isKept: true };
const saved = (isSpread: boolean): Step => ({ type: "saved", page: "a", words: 1, isSpread });
const closed = (page = "a"): Step => ({ type: "closed", page });
const discard: Step = { type: "discard", device: "A" };

test.each<[string, Step[], string, string[]]>([
  ["a saved word that is shown", [typed, saved(true)], "a.t1;", []],
  ["a word that was counted until its page crashed", [typed, closed()], "", []],
  ["a flushed word that its user discards", [typed, saved(false), discard, closed()], "", []],
  ["a word that a quorum had before a discard", [typed, saved(true), discard, closed()], "", ["text-missing"]],
  ["a flushed word that is gone", [typed, saved(false), closed()], "", ["text-missing"]],
  ["a word of an open page that is gone", [typed], "", ["text-missing"]],
  ["a word that its device had time to keep", [typed, 3, closed()], "", ["text-missing"]],
  ["a doubled word", [typed], "a.t1;a.t1;", ["text-twice"]],
  ["a part of a word", [typed, closed()], "a.t", ["never-written"]],
  ["a page that lags behind", [typed, { type: "reads", page: "a", text: "" }], "a.t1;", ["text-stale"]],
])("text: %s", (_, steps, text, rules) => expect(rulesOf(steps, text)).toEqual(rules));

const joined = (page: string): Step => ({ type: "joined", page, roster: "presence" });
const sees = (cursors: Record<string, number>, page = "a"): Step => ({
  type: "sees",
  page,
  roster: "presence",
  cursors,
});
const network = (...hosts: string[]): Step => ({
  type: "network",
  groups: hosts.map((host) => ({ hosts: [host], nodes: [], hasServer: false, hasSignaling: true })),
});
const hidden: Step = { type: "visibility", page: "a", isHidden: true };
const listed = sees({ b: 0 });

test.each<[string, Step[], string[]]>([
  ["a page that stays listed", [listed, 60], []],
  ["a page that is never listed", [60], ["unlisted"]],
  ["a brief gap", [listed, 30, sees({}), listed, 30], ["flicker"]],
  ["a brief gap in a hidden tab", [hidden, listed, 30, sees({}), listed, 30], ["flicker"]],
  ["a gap during a partition", [listed, network("A", "B"), 10, sees({}), network("AB"), 20, listed, 60], []],
  ["a gap that outlasts a partition", [listed, network("A", "B"), 10, sees({}), network("AB"), 60], ["unlisted"]],
  ["a cursor that does not move", [listed, { type: "moved", page: "b", cursor: 1 }, 60], ["old-cursor"]],
  ["a closed page that leaves", [listed, closed("b"), 10, sees({}), 60], []],
  ["a closed page that stays", [listed, closed("b"), 60], ["lingers"]],
  ["a closed page that returns", [listed, closed("b"), sees({}), 30, listed, sees({}), 5], ["lingers"]],
  ["a closed page that a hidden tab drops late", [hidden, listed, closed("b"), 180, sees({}), 60], []],
])("presence: %s", (_, steps, rules) =>
  expect(rulesOf([joined("a"), joined("b"), sees({ a: 0 }, "b"), ...steps])).toEqual(rules),
);
