/**
 * Checks each assignment at many seeds: the simulation has an answer, a student can give it, and it differs
 * between seeds.
 */

import { describe, expect, test } from "vitest";
import { sampleOf } from "../../../src/base/testing/sample.ts";
import type { Key } from "../../../src/core/dynamo/protocol/identifiers.ts";
import { validateAction } from "../model/worlds/actions.ts";
import { labPlaceIn } from "../place.ts";
import { answerTo, answerWords, Draws, isRight, played } from "./assignment.ts";
import { assignmentNamed, assignments, retiredAssignments } from "./index.ts";

const SEEDS = Array.from({ length: 8 }, (_, i) => i);

/** The answers at SEEDS in released versions, to which stored answers refer. */
const RELEASED: Readonly<Record<string, string>> = {
  owners: "bef acd bcd bcd acd bcd acd bdg",
  acknowledged: "ok failed failed ok failed ok ok ok",
  "hint-keeper": "a b e e a e b e",
  "lacking-owner": "d none none a none none d e",
  "versions-found": "1 2 1 2 1 1 1 3",
};

test("make-versions asks for the same number of versions as in released versions", () => {
  const wanted = SEEDS.map((seed) => /exactly (\d)/.exec(assignmentNamed("make-versions")!.pose(seed).question)![1]);
  expect(wanted.join(" ")).toBe("4 3 2 4 3 4 2 4");
});

test("no practice address accepts the seeds above 9999, which homework uses", () => {
  expect(labPlaceIn("#/lab/assignment/owners?seed=9999&answers")).toMatchObject({ seed: 9_999 });
  expect(labPlaceIn("#/lab/assignment/owners?seed=10000")).toBeUndefined();
  expect(labPlaceIn("#/lab/assignment/owners?seed=10000&answers")).toBeUndefined();
});

test("there are at least four assignments, and each is found by its id", () => {
  expect(assignments.length).toBeGreaterThanOrEqual(4);
  for (const assignment of assignments) expect(assignmentNamed(assignment.id)).toBe(assignment);
});

describe.each([...assignments, ...retiredAssignments])("$id", (assignment) => {
  const all = SEEDS.map((seed) => {
    const posed = assignment.pose(seed);
    return { seed, posed, answer: answerTo(posed) };
  });

  test("has an answer at each seed that a student can give", () => {
    for (const { seed, posed, answer } of all) {
      expect(answer.length, `seed ${seed}`).toBeGreaterThan(0);
      for (const move of [...posed.before, ...posed.task.moves])
        if (move.do !== "wait") expect(validateAction(move)).toBeUndefined();
      if (posed.task.by === "doing") {
        expect(answerTo({ ...posed, task: { ...posed.task, moves: [] } })).toEqual([]);
        continue;
      }
      const ids = posed.task.choices.map(({ id }) => id);
      expect(new Set(ids).size).toBe(ids.length);
      for (const id of answer) expect(ids).toContain(id);
      if (!posed.task.several) expect(answer, `seed ${seed}: ${posed.question}`).toHaveLength(1);
      expect(answerWords(posed, answer)).not.toBe("");
    }
  });

  if (assignment.id in RELEASED)
    test("has the same answers as in released versions", () => {
      expect(all.map(({ answer }) => answer.join("")).join(" ")).toBe(RELEASED[assignment.id]);
    });

  test("has the same answer for the same seed, and different answers between seeds", () => {
    expect(answerTo(assignment.pose(3))).toEqual(all[3]!.answer);
    expect(assignment.pose(3).question).toBe(all[3]!.posed.question);
    expect(new Set(all.map(({ posed, answer }) => answerWords(posed, answer))).size).toBeGreaterThan(1);
  });
});

test("the answers follow the protocol: who keeps a hint, who owns a key, and when a put is accepted", () => {
  for (const seed of sampleOf(SEEDS.slice(0, 4))) {
    const hint = assignmentNamed("hint-keeper")!.pose(seed);
    const world = played(hint.options, []);
    const list = world.preferenceListAt(world.nodes[0]!.id, hint.key as Key)!;
    const nameOf = (id: string) => world.nodes.find((node) => node.id === id)!.name;
    expect(answerTo(hint)).toEqual([nameOf(list.fallbacks[0]!)]);

    const owners = assignmentNamed("owners")!.pose(seed);
    expect(answerTo(owners)).toHaveLength(owners.options.parameters.n);

    const acknowledged = assignmentNamed("acknowledged")!.pose(seed);
    const cut = acknowledged.task.moves.find((move) => move.do === "cut")!;
    const put = acknowledged.task.moves.find((move) => move.do === "put")!;
    expect(answerTo(acknowledged)).toEqual([cut.side.length >= put.w! ? "ok" : "failed"]);
  }
});

test("an answer is right if it has exactly the right choices, in any order", () => {
  expect(isRight(["b", "a"], ["a", "b"])).toBe(true);
  expect(isRight(["a"], ["a", "b"])).toBe(false);
  expect(isRight([], [])).toBe(true);
});

test("draws depend on the seed and on the assignment", () => {
  const drawn = (name: string, seed: number) => {
    const draws = new Draws(name, seed);
    return Array.from({ length: 20 }, () => draws.below(10));
  };
  expect(drawn("a", 1)).toEqual(drawn("a", 1));
  expect(drawn("a", 1)).not.toEqual(drawn("a", 2));
  expect(drawn("a", 1)).not.toEqual(drawn("b", 1));
  expect(new Set(drawn("a", 1)).size).toBeGreaterThan(3);
  expect(new Draws("a", 1).some([1, 2, 3], 3).sort()).toEqual([1, 2, 3]);
});
