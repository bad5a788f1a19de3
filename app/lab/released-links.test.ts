/**
 * The addresses of releases up to 0.4.0, which live on in slides and plans. None of them names a panel. Links to runs
 * are tested in app/lab/model/time.
 */

import { expect, test } from "vitest";
import { READY_PLANS, taskOfStep } from "../class/plans/plan.ts";
import { unitNamed } from "./course/units.ts";
import { labPlaceIn } from "./place.ts";

const TASKS = {
  lesson:
    "amnesia cart dots durability gossip gray-failure hinted-handoff hot-key hot-partition last-ticket " +
    "last-write-wins leaving merkle-trees partitioning placements quorums read-repair sleeping-leader stale-read " +
    "vector-clocks zones",
  assignment:
    "acknowledged hint-keeper key-offline lacking-owner lose-write make-versions owners returning-book stale-read " +
    "table-offline three-siblings versions-found",
  exercise:
    "broadcast choose-quorum compare-clocks count-once counter merge-carts merge-removals preference-list register " +
    "small-dynamo",
};

test.each(Object.entries(TASKS))("every released %s opens, and can be a step of a plan", (kind, ids) => {
  expect(ids.split(" ").filter((id) => taskOfStep(`#/lab/${kind}/${id}`) === undefined)).toEqual([]);
});

test.each(["hashing", "quorums", "causality", "crdts", "repair", "consensus"])(
  "the released unit %s has a page and a plan",
  (id) => {
    expect(labPlaceIn(`#/lab/unit/${id}`)).toEqual({ page: "unit", id: unitNamed(id)?.id });
    expect(READY_PLANS.get(id)?.steps[0]).toMatch(/^#\/lab\/lesson\//);
  },
);

test("every other released page has its address", () => {
  const pages = ["free", "homework", "lessons", "paper", "plan", "question", "replay", "room", "tabs", "trace"];
  expect(pages.map((page) => labPlaceIn(`#/lab/${page}`)?.page)).toEqual(pages);
});
