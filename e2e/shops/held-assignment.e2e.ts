/** Tests a student's assignment card while the teacher holds the result back. */

import { expect, test } from "@playwright/test";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, hasArrived, join, linkOfCode } from "./classroom.ts";

let room: Classroom;
test.beforeAll(async () => (room = await Classroom.open()));
test.afterEach(() => room.dismiss());
test.afterAll(() => room.close());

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
