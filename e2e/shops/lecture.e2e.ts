/** Tests a lecture on plain HTTP: joining by the short code, two votes, the projector view, groups and their export. */

import { readFile } from "node:fs/promises";
import { type Page, expect as plainExpect, test } from "@playwright/test";
import { lessonNamed } from "../../app/lab/lessons/index.ts";
import { fragmentOf } from "../../app/shared/invite.ts";
import { Classroom, PHONE, WALL, give, hasArrived, inspect, join, linkOfCode } from "./classroom.ts";

const expect = plainExpect.configure({ timeout: 60_000 });

let room: Classroom;
test.beforeEach(async () => (room = await Classroom.open()));
test.afterEach(async () => {
  await room.dismiss().finally(() => room.close());
});

async function openClass(): Promise<Page> {
  const teacher = await room.device(WALL);
  await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
  return teacher;
}

test("a short code leads to the guest link, also after a server restart, until the class is closed", async () => {
  const teacher = await openClass();
  const code = await teacher.getByTestId("teach-code").innerText();
  const link = await linkOfCode(teacher);
  await inspect(teacher, "joining");
  const address = `http://${await teacher.getByTestId("teach-address").innerText()}`;
  const laptop = await room.device(WALL);
  const enter = async (text: string): Promise<void> => {
    await laptop.goto(address);
    await laptop.getByTestId("join-code").fill(text);
    await laptop.keyboard.press("Enter");
  };
  await enter("abc");
  await expect(laptop.getByRole("alert")).toContainText("8 letters and digits");
  await enter("2222 2222");
  await expect(laptop.getByRole("alert")).toContainText("No open class has this code");
  await inspect(laptop, "wrong-code");

  await room.restartServer();
  await teacher.waitForResponse((response) => response.url().endsWith("/join") && response.ok());
  await enter(` ${code.toLowerCase()} `);
  await expect(laptop).toHaveURL(link);
  expect(await laptop.evaluate(() => isSecureContext)).toBe(false);

  const withdrawn = teacher.waitForResponse((response) => response.request().postData()?.includes('"close"') === true);
  await teacher.getByTestId("teach-close-link").click();
  await withdrawn;
  await enter(code);
  await expect(laptop.getByRole("alert")).toContainText("No open class has this code");
  await teacher.getByTestId("teach-open-link").click();
  await expect(teacher.getByTestId("teach-code")).not.toHaveText(code);
});

test("a class votes twice before the result is revealed, and the next group starts clean @long", async () => {
  const teacher = await openClass();
  const link = await linkOfCode(teacher);
  const [ada, ben] = [await room.device(PHONE), await room.device(PHONE)];
  await join(ada, link, "Ada", "007");
  await join(ben, link, "=1+1");
  await expect(ada.getByTestId("light-meaning")).not.toBeInViewport();

  const { rounds, discuss } = lessonNamed("quorums")!;
  const [right, wrong] = ["failed", Object.keys(rounds[0]!.choices).find((id) => id !== "failed")!];
  const card = ada.getByTestId("lesson");
  const vote = async (choice: string): Promise<void> => {
    await card.locator(`[data-choice="${choice}"]`).click();
    await hasArrived(ada);
  };
  const votesFor = (choice: string) =>
    teacher.getByTestId("teach-tally").getByRole("row", { name: rounds[0]!.choices[choice]! }).locator("td");
  await teacher.getByTestId("teach-hold").check();
  await give(teacher, "quorums");
  await expect(teacher.getByTestId("teach-question")).toHaveText(rounds[0]!.question);
  await expect(teacher.getByTestId("teach-ring")).toBeInViewport({ ratio: 1 });
  await expect(teacher.getByTestId("qr")).not.toBeInViewport();
  await inspect(teacher, "question");
  await card.getByRole("button", { name: "Start" }).click();
  await vote(wrong);
  await teacher.getByTestId("teach-show").click();
  await expect(votesFor(wrong)).toHaveText(["1", "1"]);
  await ada.reload();
  await card.getByRole("button", { name: "Start" }).click();
  await expect(card).toContainText(/vote is in/i);
  await vote(right);
  await expect(votesFor(right)).toHaveText(["0", "1"]);
  await expect(votesFor(wrong)).toHaveText(["1", "0"]);
  await expect(card).toHaveAttribute("data-step", "predict");
  await expect(teacher.locator("[data-right]")).toHaveCount(0);
  await inspect(teacher, "two-votes");

  await teacher.getByTestId("teach-step").click();
  await expect(teacher.locator("[data-right] th")).toContainText(rounds[0]!.choices[right]!);
  await expect(card).toHaveAttribute("data-step", /do|compare/);
  await card.getByTestId("lab-finish").click();
  await card.getByTestId("lab-next").click();
  await expect(card).toContainText(rounds[1]!.question.slice(0, 16));
  await teacher.getByRole("button", { name: "Next question" }).click();
  await expect(teacher.getByTestId("teach-question")).toHaveText(rounds[1]!.question);
  await expect(teacher.getByTestId("teach-tally")).toBeHidden();
  await teacher.getByRole("button", { name: "Reveal the answer" }).click();
  await expect(teacher.getByTestId("teach-discuss")).toContainText(discuss!);
  await inspect(teacher, "revealed");
  expect(teacher.url() + (await teacher.content())).not.toContain(room.server.invite.secret);

  await teacher.getByTestId("teach-new-group").fill("Tuesday");
  await teacher.keyboard.press("Enter");
  await expect(ada.getByTestId("pupil-other-group")).toContainText("Tuesday");
  await inspect(ada, "other-group");
  await ada.getByRole("button", { name: "Join it as Ada" }).click();
  await expect(teacher.getByTestId("teach-roster").locator("li")).toHaveText(["Ada"]);
  await expect(card, "the next group's student starts the lesson afresh").toHaveAttribute("data-step", "intro");
  await teacher.getByTestId("teach-next").click();
  await expect(ada).toHaveURL(/#\/lab$/);
  await give(teacher, "counter");
  await expect(ada).toHaveURL(/exercise\/counter/);
  await expect(teacher.getByTestId("teach-wall")).toContainText("Self-reported");

  await teacher.reload();
  const earlier = teacher.getByTestId("teach-group").filter({ hasText: "2 students" });
  await earlier.getByTestId("teach-by-name").click();
  await inspect(teacher, "groups", "teach-answers");
  const [download] = await Promise.all([teacher.waitForEvent("download"), earlier.getByTestId("teach-export").click()]);
  const lines = (await readFile(await download.path(), "utf8")).trim().split("\r\n");
  expect(lines.slice(1)).toEqual([
    expect.stringMatching(/^Group 1,[\d-]{10},'=1\+1,,,2,0,0,0,/),
    expect.stringMatching(/^Group 1,[\d-]{10},Ada,"=""007""",[\d :-]{16},2,1,0,1,/),
  ]);
});
