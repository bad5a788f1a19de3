/** Homework on static hosting, from the lecturer's link through the students' pages to the exported marks. */

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { type Page, expect } from "@playwright/test";
import { parse } from "csv-parse/sync";
import { zipSync } from "fflate";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { EXERCISES } from "../../app/lab/exercises/index.ts";
import { SOLUTIONS } from "../../app/lab/exercises/testing/solutions.ts";
import { pack } from "../../app/lab/homework/envelope.ts";
import { type Answer, findHandIns, readHandIn, writeHandIn } from "../../app/lab/homework/hand-in.ts";
import {
  type Homework,
  decodeHomework,
  fragmentOfPage,
  idOf,
  lockOf,
  seedOf,
} from "../../app/lab/homework/homework.ts";
import { taskTitle } from "../../app/lab/homework/tasks.ts";
import { rightChoices, runFor } from "../../app/lab/homework/testing/answers.ts";
import type { Move } from "../../app/lab/lessons/lesson.ts";
import { decodeRun, encodeRun } from "../../app/lab/model/time/run-link.ts";
import { assertAccessible, test } from "../support/lab-page.ts";

const KEY = "0123456789abcdef01234567";
const [CHOICE, RUN, CODE] = ["owners", "stale-read", "compare-clocks"] as const;
const homework: Homework = { lock: lockOf(KEY), title: "Week 3", group: "Группа Б", tasks: [CHOICE, RUN, CODE] };
const RIGHT_CODE = SOLUTIONS[CODE].right(0);
/** Other options give another browser context, which shares no storage with the student's. */
const LECTURER = { locale: "en-GB" };

interface Lab {
  readonly tabringLab: { readonly key: string; readonly options: unknown; perform(moves: readonly Move[]): void };
}

const press = (page: Page, name: string | RegExp) => page.getByRole("button", { name }).click();
const follow = (page: Page, name: string) => page.getByRole("link", { name }).click();

async function download(page: Page, button: string): Promise<Buffer> {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, button)]);
  return readFile(await file.path());
}

async function signIn(page: Page, name: string, number: string): Promise<void> {
  await page.getByLabel("Name").fill(name);
  await page.getByLabel("Student number").fill(number);
  await press(page, "Start");
}

async function paste(page: Page, text: string): Promise<void> {
  await page.getByLabel("Or paste").fill(text);
  await press(page, "Add the text");
}

/** Solves all three tasks on the student's pages, with a reload in between, and returns the downloaded hand-in. */
async function workAsStudent(page: Page): Promise<Buffer> {
  const seed = seedOf(homework, "007");
  await signIn(page, "李明", "007");
  await follow(page, taskTitle(CHOICE));
  for (const id of rightChoices(CHOICE, seed).choices) await page.locator(`[data-choice="${id}"]`).check();
  await expect(page.getByTestId("homework-saved")).toHaveText(/^Your answer is in your hand-in/);
  await assertAccessible(page, "[data-testid=homework-task]");

  await follow(page, "Next task");
  await expect(page.getByTestId("homework-task")).toHaveAttribute("data-task", RUN);
  await page.evaluate(
    (moves) => (window as unknown as Lab).tabringLab.perform(moves),
    assignmentNamed(RUN)!.pose(seed).task.moves,
  );
  await expect(page.getByTestId("homework-saved")).toContainText("Solved");
  const reached = await page.getByTestId("assignment-now").innerText();
  await page.reload();
  await expect(page.getByTestId("assignment-now")).toHaveText(reached);
  // An experiment after the solution must not replace it.
  await press(page, "Start again");
  await page.evaluate(() => (window as unknown as Lab).tabringLab.perform([{ do: "crash", node: "a" }]));

  await follow(page, "Next task");
  await page.locator(".cm-content").fill(RIGHT_CODE);
  await press(page, "Check my code");
  await expect(page.getByTestId("exercise-verdict")).toHaveAttribute("data-outcome", "passed");
  await follow(page, "Review and hand in");
  await expect(page.getByTestId("homework-tasks").locator(".state")).toHaveText(["Answered", "✓ Solved", "✓ Solved"]);
  return download(page, "Download the hand-in");
}

test("thirty hand-ins, among them forged and damaged ones, are marked and exported @long", async ({ openPage }) => {
  const files: { name: string; mimeType: string; buffer: Buffer }[] = [];
  const expected: unknown[][] = [];
  const apart: unknown[][] = [];
  /** Adds a file, and the CSV row that it must get. `cells` are the number, the name, the three marks and the total. */
  function add(content: string | Buffer, cells: (string | number)[], notes: RegExp, rows = expected): void {
    const name = `file-${files.length + 1}.txt`;
    files.push({ name, mimeType: "text/plain", buffer: Buffer.from(content) });
    const time = files.length === 1 ? expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d$/) : "";
    rows.push(["Группа Б", ...cells.map(String), expect.stringMatching(notes), name, time]);
  }
  const written = (number: string, name: string, answers: (seed: number) => Record<string, Answer>) =>
    writeHandIn(homework, { number, name }, answers(seedOf(homework, number)));
  const choice = (seed: number) => ({ [CHOICE]: rightChoices(CHOICE, seed) });
  const both = (seed: number) => ({ ...choice(seed), [RUN]: runFor(RUN, seed) });
  const code = (source: string) => () => ({ [CODE]: { source } });
  const NO_CODE = /^No answer to task 3\.$/;
  const UNMARKED = ["", "", "", ""];

  add(await workAsStudent(await openPage(fragmentOfPage("/do", homework))), ['="007"', "李明", 1, 1, 1, 3], /^$/);
  add(written("101", "Loop", code("function compare() { for (;;); }")), [101, "Loop", 0, 0, 0, 0], /clocks: .*loop/);
  add(written("102", "محمد", code(RIGHT_CODE)), [102, "محمد", 0, 0, 1, 1], /^No answer to task 1 and task 2\.$/);
  add(written("103", "Wrong", code('const compare = () => "equal";')), [103, "Wrong", 0, 0, 0, 0], /^No answer/);
  add(written("104", "=1+1", both), [104, "'=1+1", 1, 1, 0, 2], NO_CODE);
  add(Buffer.from(`\uFEFF${written("105", "Фатима", both)}`, "utf16le"), [105, "Фатима", 1, 1, 0, 2], NO_CODE);
  add(written("106", '<b>"A", B</b>', both).replaceAll("\n", "\r\n> "), [106, '<b>"A", B</b>', 1, 1, 0, 2], NO_CODE);

  const claims = { [CHOICE]: { choices: ["a"], points: 1 }, [RUN]: { choices: ["done"] }, [CODE]: "passed" };
  const forged = { number: "107", name: "Claims", homework: idOf(homework), label: "", answers: claims };
  const claimed = `[TABRING-HAND-IN-1]${pack({ ...forged, seed: 1, total: 3 })}[END-OF-HAND-IN]`;
  add(claimed, [107, "Claims", 0, 0, 0, 0], /^Edited: ignored “seed”, “total”, “owners.points” and “compare-clocks”/);
  const copied = () => ({ [RUN]: runFor(RUN, seedOf(homework, "104")) });
  add(written("108", "Copies", copied), [108, "Copies", 0, 0, 0, 0], /different cluster/);
  const altered = (seed: number) => {
    const { run, position } = decodeRun(runFor(RUN, seed).run);
    const options = { ...run.options, parameters: { ...run.options.parameters, r: 1 } };
    return { [RUN]: { run: encodeRun({ run: { ...run, options }, position }) } };
  };
  add(written("109", "Alters", altered), [109, "Alters", 0, 0, 0, 0], /different cluster/);

  add(written("110", "Cut", both).slice(0, -100), [110, "Cut", ...UNMARKED], /^Damaged: its end is missing/);
  add(written("111", "Hit", both).replace(/.\n\[END/, "\n[END"), [111, "Hit", ...UNMARKED], /^Damaged: its checksum/);
  const foreign = writeHandIn({ ...homework, group: "A" }, { number: "112", name: "Other" }, {});
  add(foreign, [112, "Other", ...UNMARKED], /^Belongs to another homework: Week 3 \(A\)/, apart);
  add(written("113", "Twice", choice), [113, "Twice", 1, 0, 0, 1], /^Replaced by the hand-in from file-15/, apart);
  add(written("113", "Twice", both), [113, "Twice", 1, 1, 0, 2], /^Of 2 hand-ins, .* Otherwise: 1\./);
  add(written("113", "Twice", both), [113, "Twice", ...UNMARKED], /^An exact copy of the hand-in from file-15/, apart);
  for (let i = 0; i < 12; i++) {
    const [number, isRight, isSolved] = [String(200 + i), i % 2 === 0, i % 3 === 0];
    const answers = (seed: number) => ({
      [CHOICE]: { choices: rightChoices(CHOICE, seed).choices.slice(isRight ? 0 : 1) },
      [RUN]: runFor(RUN, seed, isSolved),
    });
    const marks = [Number(isRight), Number(isSolved), 0, Number(isRight) + Number(isSolved)];
    add(written(number, `Student ${i}`, answers), [number, `Student ${i}`, ...marks], NO_CODE);
  }
  const long = "12345678901234567890";
  add(written(long, "@Long", both), [`="${long}"`, "'@Long", 1, 1, 0, 2], NO_CODE);
  add("Please find my homework attached.", ["", "", ...UNMARKED], /^Contains no hand-in/, apart);
  expect(files).toHaveLength(30);

  const page = await openPage(fragmentOfPage("/mark", homework, { key: KEY }), LECTURER);
  const progress = page.getByTestId("homework-progress");
  await page.getByTestId("homework-files").setInputFiles(files);
  // A reload in the middle loses nothing.
  await expect(progress).toHaveText(/^Marking (?!1 )\d+ of 25/);
  await page.reload();
  await expect(progress).toHaveText(/^24 of 26 students marked/, { timeout: 120_000 });
  const csv = await download(page, "Export CSV");
  expect([...csv.subarray(0, 3)]).toEqual([0xef, 0xbb, 0xbf]);
  const header = [
    "Group",
    "Student number",
    "Name",
    ...homework.tasks.map(taskTitle),
    "Total",
    "Notes",
    "File",
    "Written at",
  ];
  expect(parse(csv, { bom: true })).toEqual([header, ...expected]);
  expect(parse(await download(page, "Export this list"), { bom: true })).toEqual([header, ...apart]);
  await assertAccessible(page);

  await press(page, "Wrong");
  const opening = page.context().waitForEvent("page");
  await follow(page, "Open the failing history");
  await expect((await opening).getByTestId("story-failure")).toContainText("equal");
  await press(page, "Close");

  await press(page, "李明");
  await expect(page.getByRole("dialog").locator("pre")).toHaveText(RIGHT_CODE);
  await assertAccessible(page, "dialog");
  const [lab] = await Promise.all([page.context().waitForEvent("page"), follow(page, "Open this run in the lab")]);
  await expect(lab.getByTestId("lab-clock")).toBeVisible();
  const { key, options } = assignmentNamed(RUN)!.pose(seedOf(homework, "007"));
  expect(await lab.evaluate(() => (window as unknown as Lab).tabringLab.key)).toBe(key);
  expect(await lab.evaluate(() => (window as unknown as Lab).tabringLab.options)).toEqual(options);
});

test("each group has its own record, which the students' link does not open", async ({ openPage }) => {
  const page = await openPage("#/lab/homework", LECTURER);
  await page.getByLabel("Title").fill("Week 1");
  await page.getByLabel("Group").fill("A");
  await press(page, "Create the link");
  await expect(page.getByRole("alert")).toHaveText("Choose at least one task.");
  await page.getByLabel(taskTitle(CHOICE)).check();
  await assertAccessible(page);
  await press(page, "Create the link");
  await expect(page.getByTestId("homework-reach")).toContainText("only on this computer");
  expect(page.url()).not.toContain("key=");
  const { hash } = new URL(await page.getByTestId("homework-link").inputValue());

  const student = await openPage(hash.replace("/do", "/mark"));
  await expect(student.getByRole("heading")).toHaveText("This page needs the marking link");
  await follow(student, "Do this homework as a student");
  await signIn(student, "First", "1");
  await follow(student, taskTitle(CHOICE));
  await student.locator("[data-choice=a]").check();
  await student.close();

  // The next student at the same computer starts with nothing, and the first one can continue.
  const shared = await student.context().newPage();
  await shared.goto(`/${hash}`);
  await expect(shared.getByRole("button", { name: "Continue as First" })).toBeVisible();
  await assertAccessible(shared);
  await signIn(shared, "Second", "2");
  await expect(shared.getByTestId("homework-tasks")).toContainText("Not started");
  await press(shared, "Change");
  await press(shared, "Continue as First");
  await assertAccessible(shared);
  const handIn = String(await download(shared, "Download the hand-in"));

  await paste(page, handIn);
  await expect(page.getByTestId("homework-progress")).toHaveText("1 of 1 student marked, 0 with notes.");
  await paste(page, handIn);
  await expect(page.getByTestId("homework-notice")).toHaveText("Added 0 rows. Already in the list: 1.");
  await follow(page, "Set these tasks for another group");
  await page.getByLabel("Group").fill("B");
  await press(page, "Create the link");
  await expect(page.getByTestId("homework-progress")).toHaveText("No hand-ins yet.");
  const dataTransfer = await page.evaluateHandle((text) => {
    const dragged = new DataTransfer();
    dragged.items.add(new File([text], "dropped.txt"));
    return dragged;
  }, handIn);
  await page.dispatchEvent("h1", "drop", { dataTransfer });
  await expect(page.getByTestId("homework-apart")).toContainText("Belongs to another homework: Week 1 (A)");
  page.once("dialog", (dialog) => void dialog.accept());
  await press(page, "Delete this homework");
  await expect(page.getByTestId("homework-list").getByRole("link")).toHaveText([/Week 1 \(A\)/]);
  await page.reload();
  await follow(page, "Week 1 (A)");
  await expect(page.getByTestId("homework-results").locator("tbody tr")).toHaveText([/First\s*1\s*0\/1/]);
});

test("a unit's homework is set from its page, and a dropped folder with archives is marked", async ({
  openPage,
}, info) => {
  const page = await openPage("#/lab/lessons", LECTURER);
  await expect(page.getByTestId("units")).toBeVisible();
  await assertAccessible(page);
  await follow(page, "Consistent hashing");
  await expect(page.getByTestId("reading")).toContainText("4.2 Partitioning");
  await assertAccessible(page);
  await follow(page, "Set this homework");
  await press(page, "Create the link");
  const set = /set=(.*)/.exec(await page.getByTestId("homework-link").inputValue())![1]!;
  const unit = decodeHomework(set) as Homework;
  expect(unit).toMatchObject({ title: "Consistent hashing", tasks: ["owners", "key-offline", "preference-list"] });

  const folder = info.outputPath("hand-ins");
  for (const number of ["1", "2"]) {
    const answers = { "key-offline": runFor("key-offline", seedOf(unit, number), number === "1") };
    const text = writeHandIn(unit, { number, name: `Student ${number}` }, answers);
    await mkdir(`${folder}/${number}`, { recursive: true });
    await writeFile(`${folder}/${number}/work.zip`, zipSync({ "hand-in.txt": Buffer.from(text) }));
  }
  // Only the browser itself can put a folder into a drop event.
  const browser = await page.context().newCDPSession(page);
  const data = { items: [], files: [folder], dragOperationsMask: 1 };
  for (const type of ["dragEnter", "dragOver", "drop"] as const)
    await browser.send("Input.dispatchDragEvent", { type, x: 200, y: 80, data });
  const rows = page.getByTestId("homework-results").locator("tbody tr");
  await expect(rows).toHaveText([/Student 1\s*1\s*1\/3/, /Student 2\s*2\s*0\/3/]);
  await page.getByTestId("homework-folder").setInputFiles(folder);
  await expect(page.getByTestId("homework-notice")).toHaveText("Added 0 rows. Already in the list: 2.");
});

test("without storage or a clipboard, both sides are warned and can still hand in and mark", async ({ borrow }) => {
  const page = await (await borrow()).newPage();
  await page.addInitScript(() => {
    const refuse = (): never => {
      throw new DOMException("Blocked", "SecurityError");
    };
    Object.defineProperty(window, "sessionStorage", { get: refuse });
    IDBFactory.prototype.open = refuse;
    Object.defineProperty(navigator, "clipboard", { value: undefined });
  });
  await page.goto(`/${fragmentOfPage("/do", homework, { task: CHOICE })}`);
  await signIn(page, "Blocked", "3");
  await page.locator("[data-choice=a]").check();
  await follow(page, "All tasks");
  await expect(page.getByTestId("homework-tasks")).toContainText("Answered");
  await expect(page.getByRole("alert")).toContainText("storage is blocked or full");
  await press(page, "Copy as text");
  const text = await page.getByLabel("Copy the selected text").inputValue();
  expect(findHandIns(text).map(readHandIn)).toEqual([expect.objectContaining({ name: "Blocked", ignored: [] })]);

  await page.goto(`/${fragmentOfPage("/mark", homework, { key: KEY })}`);
  await paste(page, text);
  await expect(page.getByTestId("homework-progress")).toHaveText(/^1 of 1 student marked/);
  await expect(page.getByRole("alert")).toContainText("storage is blocked or full");
});

test("a homework of 0.4.0 keeps its small Dynamo and takes a roster, and its copy has today's task", async ({
  openPage,
}) => {
  const recorded = await readFile(
    new URL("../../app/lab/homework/testing/release-0.4.0.json", import.meta.url),
    "utf8",
  );
  const { link, markingLink, handIn } = JSON.parse(recorded) as Record<"link" | "markingLink" | "handIn", string>;
  const page = await openPage(markingLink, LECTURER);
  await paste(page, handIn);
  await expect(page.getByTestId("homework-progress")).toContainText("1 of 1 student marked");
  await press(page, "Ada");
  // The code throws the size of its cluster, and today's exercise begins with fewer nodes.
  await expect(page.getByRole("dialog")).toContainText("one of 5 nodes");
  await press(page, "Close");

  const choose = (text: string) =>
    page
      .getByTestId("homework-roster")
      .setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer: Buffer.from(text) });
  await choose("Name\nAda\n");
  await expect(page.getByRole("alert")).toContainText('needs a column "Student number"');
  await choose("Student number;Name\n007;Ada\n008;Bo\n");
  await expect(page.getByTestId("homework-results").locator("tbody tr")).toHaveText([/Ada/, /Bo\s*008\s*0\/1/]);
  await assertAccessible(page);

  await follow(page, "Set these tasks for another group");
  await press(page, "Create the link");
  const copy = await page.getByTestId("homework-link").inputValue();
  for (const [address, exercise] of [
    [copy, "small-dynamo"],
    [new URL(link, copy).href, "first-dynamo"],
  ] as const) {
    await page.goto(address);
    await signIn(page, "Ada", "007");
    await follow(page, "Build a small Dynamo");
    await expect(page.getByRole("main")).toContainText(EXERCISES[exercise].task(1).at(-1)!.replaceAll("`", ""));
  }
});

test("a mistyped number gets nobody else's work or marks, and can be assigned", async ({ openPage }) => {
  const page = await openPage(fragmentOfPage("/do", homework));
  const states = page.getByTestId("homework-tasks").locator(".state");
  await signIn(page, "Ada King", "1001");
  await follow(page, taskTitle(CHOICE));
  await page.locator("[data-choice]").first().check();
  await expect(page.getByTestId("homework-saved")).toHaveText(/^Your answer is in your hand-in/);
  await page.goBack();
  const hers = await download(page, "Download the hand-in");
  await press(page, "Change");
  await signIn(page, "Ben Cole", "1001");
  await expect(page.getByRole("alert")).toContainText("has used this number");
  await press(page, "Start");
  await page.reload();
  await expect(states.first()).toHaveText("Not started");
  const his = await download(page, "Download the hand-in");
  await press(page, "Change");
  await press(page, /Continue as Ada King/);
  await expect(states.first()).toHaveText("Answered");

  const lecturer = await openPage(fragmentOfPage("/mark", homework, { key: KEY }), LECTURER);
  const counted = lecturer.getByTestId("homework-results").locator("tbody tr");
  await paste(lecturer, `${String(hers)}${String(his)}`);
  await expect(counted).toHaveText([/Ada King\s*1001/, /Ben Cole\s*1001/]);
  const buffer = Buffer.from("Student number,Name\n1001,Ada King\n1010,Ben Cole\n");
  await lecturer.getByTestId("homework-roster").setInputFiles({ name: "roster.csv", mimeType: "text/csv", buffer });
  await press(lecturer, "Ben Cole");
  await press(lecturer, "Count it for Ben Cole (1010)");
  await expect(counted).toHaveText([/Ada King\s*1001/, /Ben Cole\s*1010.*Handed in with the number 1001/]);
});
