/** Tests a lecture on plain HTTP: joining by the short code, two votes, the projector view, groups and their export. */

import { readFile } from "node:fs/promises";
import { type Page, expect as plainExpect, test } from "@playwright/test";
import { planFragment, readPlan } from "../../app/class/plans/plan.ts";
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
  await expect(teacher.getByTestId("teach-stage")).toBeInViewport({ ratio: 1 });
  await expect(teacher.getByTestId("qr")).not.toBeInViewport();
  await inspect(teacher, "question");
  await card.getByRole("button", { name: "Start" }).click();
  await vote(wrong);
  await teacher.getByTestId("teach-show").click();
  await expect(votesFor(wrong)).toHaveText(["1", "1"]);
  await ada.reload();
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
  // Ada is in the middle of the animation, and Ben has not left the introduction.
  const allAreAt = async (round: number): Promise<void> => {
    for (const phone of [ada, ben]) {
      await expect(phone.getByTestId("lesson")).toContainText(rounds[round]!.question);
      await expect(phone.getByTestId("lesson")).toHaveAttribute("data-step", "predict");
    }
  };
  await teacher.getByRole("button", { name: "Next question" }).click();
  await allAreAt(1);
  await teacher.getByRole("button", { name: "Question 1" }).click();
  await allAreAt(0);
  await teacher.getByRole("button", { name: "Question 3" }).click();
  await allAreAt(2);
  await Promise.all([ben.reload(), teacher.reload()]);
  await allAreAt(2);
  await ben.locator("[data-choice]").first().click();
  await hasArrived(ben);
  await expect(teacher.getByTestId("teach-question")).toHaveText(rounds[2]!.question);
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

  await teacher.reload();
  const earlier = teacher.getByTestId("teach-group").filter({ hasText: "2 students" });
  await earlier.getByTestId("teach-by-name").click();
  await inspect(teacher, "groups", "teach-answers");
  const [download] = await Promise.all([teacher.waitForEvent("download"), earlier.getByTestId("teach-export").click()]);
  const lines = (await readFile(await download.path(), "utf8")).trim().split("\r\n");
  expect(lines.slice(1)).toEqual([
    expect.stringMatching(/^Group 1,[\d-]{10},'=1\+1,,[\d :-]{16},3,1,\d,\d,{9}[^,]/),
    expect.stringMatching(/^Group 1,[\d-]{10},Ada,"=""007""",[\d :-]{16},3,1,0,1,/),
  ]);
});

test("a saved plan asks the teacher's own question, and a failing history goes on the projector @long", async () => {
  const teacher = await openClass();
  const ada = await room.device(PHONE);
  await join(ada, await linkOfCode(teacher), "Ada");
  const plan = teacher.getByTestId("teach-plan");
  const text = "Is <b>CAP</b> a choice?";
  await plan.getByTestId("plan-which").selectOption("20");
  await plan.getByRole("button", { name: "Write a question" }).click();
  await plan.getByLabel("Question", { exact: true }).fill(text);
  await plan.getByLabel("Answer A").fill("Always");
  await plan.getByLabel("Answer B").fill("In a partition");
  await plan.getByLabel("The right one").selectOption("B");
  await inspect(teacher, "plan", "teach-plan");
  await plan.getByRole("button", { name: "Save in the plan" }).click();
  await plan.getByRole("button", { name: `Move up: ${text}` }).click();
  await teacher.keyboard.press("Enter");
  const [file] = await Promise.all([teacher.waitForEvent("download"), plan.getByText("Save as a file").click()]);
  const read = readPlan(await readFile(await file.path(), "utf8"));
  if (!("plan" in read)) throw new Error(read.fault);
  const colleague = await room.device(WALL);
  await colleague.goto(room.here + planFragment(read.plan));
  await expect(colleague.getByRole("listitem").first()).toHaveText(text);
  await colleague.getByRole("button", { name: "Save in this browser" }).click();
  await expect(colleague.getByRole("status")).toContainText("Saved");
  await inspect(colleague, "plan-link");

  await teacher.reload();
  await teacher.getByRole("button", { name: "Next: your question" }).click();
  await expect(ada.getByRole("heading", { level: 1 })).toHaveText(text);
  for (const name of ["Always", "In a partition"]) await ada.getByRole("button", { name }).click();
  await hasArrived(ada);
  await teacher.getByRole("button", { name: "Reveal the answer" }).click();
  await expect(teacher.getByTestId("teach-right")).toContainText("0 of 1 were right at first, 1 in the end");
  await expect(ada.getByTestId("own-question")).toContainText("The answer is B. Your first vote was A.");
  await inspect(ada, "own-question");

  await give(teacher, "compare-clocks");
  const check = async (body: string): Promise<void> => {
    await ada.getByRole("textbox", { name: "Your code" }).fill(`function compare() { ${body} }`);
    await ada.getByTestId("exercise-check").click();
  };
  await check("throw 1");
  await expect(teacher.getByTestId("teach-error")).toHaveText("! Code throws 1");
  await expect(teacher.getByTestId("teach-roster")).toHaveAttribute("data-answered", "0");
  await check('return "equal"');
  await expect(teacher.getByTestId("teach-failed")).toHaveText("✗ Failed 1");
  await teacher.getByRole("button", { name: "Show a failing history (1)" }).click();
  const history = teacher.getByTestId("teach-history");
  await expect(history.getByTestId("story")).toBeInViewport({ ratio: 1 });
  await expect(history).not.toContainText("Ada");
  await inspect(teacher, "history");
  await history.getByRole("button", { name: "Show the name" }).click();
  await expect(history).toContainText("by Ada");
  await teacher.getByTestId("teach-replay").fill(`${room.here}#/lab/replay?of=2.damaged`);
  await teacher.keyboard.press("Enter");
  await expect(history.getByRole("alert")).toContainText("cannot be opened");
});
