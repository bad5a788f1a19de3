/**
 * Solves each question from what the ring draws, as a student would, and compares the result with the answer. It also
 * checks that the drawing does not print the answer, and that every wrong answer gets a hint.
 */

import { describe, expect, test } from "vitest";
import { sample } from "../../../src/base/testing/sample.ts";
import { firstOwners } from "../model/views/first-owners.ts";
import { tokenOf } from "../../state/hash.ts";
import { tagsOf } from "../bench/node-tags.ts";
import { arcsOf } from "../bench/ring-geometry.ts";
import { nodeLabel } from "../node-label.ts";
import { type Choosing, type Posed, answerTo, isRight, played } from "./assignment.ts";
import { assignmentNamed, assignments } from "./index.ts";

const SMALL_SEEDS = sample(15);
const SEEDS = [...Array.from({ length: SMALL_SEEDS }, (_, i) => i + 1), 2 ** 32 - 1];

/** What `RingStage.svelte` draws when the task opens. */
function pictureOf(posed: Posed) {
  const world = played(posed.options, posed.before);
  const lists = world.listsAt(world.nodes.find(({ state }) => state === "running")!.id);
  const arcs = arcsOf(firstOwners(lists, world.nodes));
  const pinned = arcs.findIndex(({ to }) => tokenOf(posed.key, lists.length) < to);
  const clockwise = [...arcs.slice(pinned), ...arcs.slice(0, pinned)];
  return {
    walk: [...new Set(clockwise.map(({ owner }) => world.nodes.find(({ id }) => id === owner)!.name))],
    tags: world.nodes.flatMap((node) =>
      tagsOf(node, world, posed.key, posed).map((tag) => ({ ...tag, at: node.name })),
    ),
  };
}

type Solver = (picture: ReturnType<typeof pictureOf>, question: string) => readonly string[];

const SOLVERS: Readonly<Record<string, Solver>> = {
  owners: ({ walk }) => walk.slice(0, 3),
  "hint-keeper": ({ walk }) => [walk[3]!],
  "lacking-owner": ({ walk, tags }) => {
    const hints = tags.filter(({ kind }) => kind === "hint").map(({ words }) => words.at(-1)!.toLowerCase());
    const lacking = walk.slice(0, 3).filter((name) => hints.includes(name));
    return lacking.length === 0 ? ["none"] : lacking;
  },
  acknowledged: (_, question) => {
    const [, side, w] = /cuts (.+) off .* W = (\d)/.exec(question)!;
    return [side!.match(/[A-Z]/g)!.length >= Number(w) ? "ok" : "failed"];
  },
  "versions-found": (_, question) => {
    const sinceLastRead = question.split("reads and then").at(-1)!;
    return [String(sinceLastRead.match(/writes V/g)!.length)];
  },
};

test("every multiple-choice assignment has a solver here", () => {
  const choosing = assignments.filter((each) => each.pose(1).task.by === "choosing").map(({ id }) => id);
  expect(choosing.sort()).toEqual(Object.keys(SOLVERS).sort());
});

describe.each(Object.entries(SOLVERS))("%s", (id, solve) => {
  test.each(SEEDS)("at seed %i, the picture leads to the answer without printing it", (seed) => {
    const posed = assignmentNamed(id)!.pose(seed);
    const task = posed.task as Choosing;
    const picture = pictureOf(posed);
    const right = answerTo(posed);
    expect(posed.question.match(/carts\/[a-z]+/g)).toEqual([posed.key]);
    expect([...solve(picture, posed.question)].sort()).toEqual(right);

    // The owners' numbers, the Key panel's list and differing copies would each name the right nodes.
    if (task.choices.some((choice) => choice.words === nodeLabel(picture.walk[0]!))) {
      expect(posed.without).toBe("owners");
      expect(posed.panel).not.toBe("key");
    }
    const copies = picture.tags.filter(({ kind }) => kind !== "hint");
    expect(new Set(copies.map(({ words }) => words)).size).toBeLessThanOrEqual(1);

    for (const choice of task.choices)
      if (!isRight([choice.id], right)) expect(task.hint([choice.id], right)).toMatch(/^[A-Z].{30,}[.?]$/);
  });
});

test("a hint addresses the mistake that was made", () => {
  const hintAt = (id: string) => {
    const posed = assignmentNamed(id)!.pose(1);
    const hint = (...chosen: string[]) => (posed.task as Choosing).hint(chosen, answerTo(posed));
    return { hint, walk: pictureOf(posed).walk, crashed: posed.task.moves.find((move) => move.do === "crash")?.node };
  };
  const owners = hintAt("owners");
  expect(owners.hint(...owners.walk.slice(0, 2))).toContain("You chose 2 nodes");
  expect(owners.hint(...owners.walk.slice(1, 4))).toContain("the arc under the pin");
  expect(owners.hint(owners.walk[0]!, ...owners.walk.slice(2, 4))).toContain("You have the first owner");
  const keeper = hintAt("hint-keeper");
  expect(keeper.hint(keeper.crashed!)).toContain("has crashed");
  expect(keeper.hint(keeper.walk.find((name) => name !== keeper.crashed)!)).toContain("is an owner");
  expect(keeper.hint(keeper.walk[4]!)).toContain("first after the three owners");
});
