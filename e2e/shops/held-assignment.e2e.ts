/** Tests a student's votes while the teacher holds the result back, and after it is revealed. */

import { expect, test } from "@playwright/test";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, hasArrived, join, linkOfCode } from "./classroom.ts";

let room: Classroom;
test.beforeEach(async () => (room = await Classroom.open()));
test.afterEach(() => room.dismiss().finally(() => room.close()));

test("a held vote reveals nothing, can be changed, survives a reload, and gets its verdict on release", async () => {
  const [teacher, phone] = [await room.device(WALL), await room.device(PHONE)];
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  await join(phone, await linkOfCode(teacher), "Ada");
  await teacher.getByTestId("teach-hold").check();
  await give(teacher, "hint-keeper", 5);
  const [right] = answerTo(assignmentNamed("hint-keeper")!.pose(5));
  const assertHeld = async () => {
    await expect(phone.getByTestId("assignment-held")).toBeVisible();
    await expect(phone.getByTestId("assignment-outcome")).toHaveCount(0);
    await expect(phone.locator("[data-node] .badge")).toHaveCount(0);
  };

  await phone.locator("[data-choice=none]").check();
  await phone.getByRole("button", { name: "Vote", exact: true }).click();
  await assertHeld();
  await phone.locator(`[data-choice=${right!}]`).check();
  await phone.getByRole("button", { name: "Change my vote" }).click();
  await hasArrived(phone);
  await assertHeld();
  await phone.reload();
  await assertHeld();

  await teacher.getByTestId("teach-step").click();
  await expect(phone.getByTestId("assignment-outcome")).toHaveAttribute("data-right", "true");
  await expect(phone.locator(`[data-choice=${right!}]`)).toBeChecked();
});

test("a student is told only of votes that have arrived, and a vote after the reveal does not count", async () => {
  const [teacher, ada, ben] = [await room.device(WALL), await room.device(PHONE), await room.device(PHONE)];
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  const link = await linkOfCode(teacher);
  await Promise.all([join(ada, link, "Ada"), join(ben, link, "Ben")]);
  await teacher.getByTestId("teach-hold").check();
  await give(teacher, "quorums");
  for (const phone of [ada, ben]) await phone.getByRole("button", { name: "Start" }).click();
  await ada.reload();
  await ada.locator("[data-choice=failed]").click();
  await expect(ada.getByTestId("lesson-held")).toContainText("Your vote is in");

  await teacher.getByTestId("teach-step").click();
  await expect(ben.getByTestId("pupil")).toContainText("a vote no longer counts");
  await ben.locator("[data-choice=failed]").click();
  await teacher.getByRole("button", { name: "Next question" }).click();
  await expect(ada.getByTestId("lesson")).toContainText("Question 2");
  await expect(ada.getByTestId("pupil")).toContainText("Your task");
  // Ben's record reaches the teacher with this vote.
  await expect(ben.getByTestId("lesson")).toContainText("Question 2");
  await ben.locator("[data-choice]").first().click();
  await hasArrived(ben);
  await teacher.getByRole("button", { name: "Question 1" }).click();
  await expect(teacher.locator("[data-right] td")).toHaveText(["1", "1"]);
});
