/** Tests a student's votes while the teacher holds the result back, and after it is revealed. */

import { expect, test } from "@playwright/test";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, hasArrived, join, linkOfCode, weakWifi } from "./classroom.ts";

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

/** Ben's connection can be switched off. Both students are at the first question, whose answer is "failed". */
async function heldLesson() {
  const [teacher, ada, ben] = [await room.device(WALL), await room.device(PHONE), await room.device(PHONE)];
  const setWifi = await weakWifi(ben);
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  const link = await linkOfCode(teacher);
  await Promise.all([join(ada, link, "Ada"), join(ben, link, "Ben")]);
  await teacher.getByTestId("teach-hold").check();
  await give(teacher, "quorums");
  for (const phone of [ada, ben]) await phone.getByRole("button", { name: "Start" }).click();
  return { teacher, ada, ben, setWifi };
}

test("a student is told only of votes that have arrived, and a reload keeps the question", async () => {
  const { teacher, ada, ben, setWifi } = await heldLesson();
  await setWifi(false);
  await ben.locator("[data-choice=failed]").click();
  await expect(ben.getByTestId("lesson-held")).toContainText("has not arrived yet");
  await ada.locator("[data-choice=failed]").click();
  await expect(ada.getByTestId("lesson-held")).toContainText("Your vote is in");
  await hasArrived(ada);
  await teacher.getByTestId("teach-step").click();
  await teacher.getByRole("button", { name: "Next question" }).click();
  await expect(ada.getByTestId("lesson")).toContainText("Question 2");
  await expect(ada.getByTestId("pupil")).toContainText("Your task");

  await give(teacher, "read-repair");
  await ada.getByRole("button", { name: "Start" }).click();
  await ada.reload();
  await expect(ada.getByTestId("lesson")).toHaveAttribute("data-step", "predict");
});

test("a vote after the reveal does not count, even from a phone that was cut off", async () => {
  const { teacher, ada, ben, setWifi } = await heldLesson();
  await setWifi(false);
  await teacher.getByTestId("teach-step").click();
  await expect(ada.getByTestId("pupil")).toContainText("a vote no longer counts");
  for (const phone of [ada, ben]) await phone.locator("[data-choice=failed]").click();
  await setWifi(true);
  await expect(ben.getByTestId("pupil")).toContainText("arrived after the answer was revealed", { timeout: 60_000 });
  await expect(teacher.locator("[data-right] td")).toHaveText(["0", "0"]);
});
