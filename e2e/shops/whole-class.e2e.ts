/** Tests that votes and code belong to their students: in a class of 25, and on a shared computer. */

import { readFile } from "node:fs/promises";
import { type Page, expect as plainExpect, test } from "@playwright/test";
import { parse } from "csv-parse/sync";
import { lessonNamed } from "../../app/lab/lessons/index.ts";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, hasArrived, join, linkOfCode } from "./classroom.ts";

const expect = plainExpect.configure({ timeout: 60_000 });
const STUDENTS = 25;

let room: Classroom;
let teacher: Page;
test.beforeEach(async () => {
  room = await Classroom.open();
  teacher = await room.device(WALL);
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
});
test.afterEach(() => room.dismiss().finally(() => room.close()));

test("25 students vote, change their minds and reload, and the CSV has each vote @long", async () => {
  test.slow();
  const link = await linkOfCode(teacher);
  const { choices } = lessonNamed("quorums")!.rounds[0]!;
  const [right, wrong] = ["failed", Object.keys(choices).find((id) => id !== "failed")!];
  // Every fifth student votes only after the reveal.
  const VOTES = [[right], [wrong], [wrong, right], [right, wrong], []];
  const students = Array.from({ length: STUDENTS }, (_, i) => ({ name: `Zoë ${i + 10}`, votes: VOTES[i % 5]! }));
  await teacher.getByTestId("teach-hold").check();
  const phones: Page[] = [];
  for (const { name } of students) {
    phones.push(await room.device(PHONE));
    await join(phones.at(-1)!, link, name);
  }
  await give(teacher, "quorums");
  for (const [i, phone] of phones.entries()) {
    await phone.getByRole("button", { name: "Start" }).click();
    for (const choice of students[i]!.votes) {
      await phone.locator(`[data-choice="${choice}"]`).click();
      await expect(phone.getByTestId("lesson-held")).toBeVisible();
      if (i % 2 === 0) await phone.reload();
      await hasArrived(phone);
    }
    if (i === 12) await teacher.reload();
  }
  await teacher.getByTestId("teach-step").click();
  for (const phone of phones.filter((_, i) => students[i]!.votes.length === 0)) {
    await expect(phone.getByTestId("pupil")).toContainText("a vote no longer counts");
    await phone.locator(`[data-choice="${right}"]`).click();
  }
  await teacher.reload();
  await expect(teacher.getByTestId("teach-group")).toContainText(`${STUDENTS} students`);
  const [download] = await Promise.all([teacher.waitForEvent("download"), teacher.getByTestId("teach-export").click()]);
  const rows = parse<Record<string, string>>(await readFile(await download.path()), { columns: true, bom: true });
  const cells = rows.map((row) =>
    [row["Student"], row["Answered"], row["Right at first"], row["Right at last"]].join(),
  );
  expect(cells.sort()).toEqual(
    students.map(({ name, votes }) =>
      [name, ...[votes.length > 0, votes[0] === right, votes.at(-1) === right].map(Number)].join(),
    ),
  );
});

test("the next student at a computer does not get the previous one's code @long", async () => {
  const link = await linkOfCode(teacher);
  const laptop = await room.device(WALL);
  const editor = laptop.getByRole("textbox", { name: "Your code" });
  await join(laptop, link, "Ada");
  await give(teacher, "compare-clocks");
  await editor.fill("// Ada's solution");
  const leave = async () => {
    await laptop.getByTestId("pupil-more").click();
    await laptop.getByTestId("pupil-leave").click();
    await laptop.goto(link);
  };
  await leave();
  await laptop.getByTestId("pupil-name").fill("Ben");
  await laptop.keyboard.press("Enter");
  await expect(editor).toContainText("function compare");
  await leave();
  await laptop.getByRole("button", { name: "Continue as Ada" }).click();
  await expect(editor).toHaveText("// Ada's solution");
});
