/**
 * Tests a class from scanning the QR code to the next morning, with phones on plain HTTP. Also tests class links that
 * were mangled while being shared.
 */

import { type Page, expect as plainExpect, test } from "@playwright/test";
import { fragmentOf, parseInvite } from "../../app/shared/invite.ts";
import { answerTo } from "../../app/lab/assignments/assignment.ts";
import { assignmentNamed } from "../../app/lab/assignments/index.ts";
import { pausePage } from "../../playwright/renderer.ts";
import { REFUSED, REPAIRED } from "../../src/client/open/testing/invite-variants.ts";
import { Classroom, PHONE, WALL, give, hasArrived, inspect, join, linkOfCode, weakWifi } from "./classroom.ts";
import { FULL } from "../support/full.ts";

const expect = plainExpect.configure({ timeout: 60_000 });
const [PHONES, MISHAPS] = FULL ? [30, 10] : [3, 3];
// prettier-ignore
const NAMES = [
  "Ada", "Ada", "Zoë O’Neil", "Ben", "Chidi", "Dora", "Emil", "Fatma", "Goran", "Hana", "Inês", "Jonas", "Kofi", "Lena",
  "Mina", "Nils", "Ольга", "Pavel", "Quinn", "Rosa", "Sana", "Tomás", "Uma", "Vera", "Wei", "Xenia", "Yuki", "<b>Al",
  "Anne-Marie", "Max K.",
].slice(0, PHONES);
const HAND_IN = `document.querySelector('[data-testid="assignment-check"]').click()`;

let room: Classroom;
test.beforeAll(async () => (room = await Classroom.open()));
test.afterEach(() => room.dismiss());
test.afterAll(() => room.close());

async function stopAndContinue(teacher: Page, pages: readonly Page[], meanwhile?: () => Promise<void>): Promise<void> {
  await teacher.getByRole("button", { name: "Stop the class" }).click();
  for (const page of pages) await expect(page.getByTestId("pupil-stopped")).toBeVisible();
  await meanwhile?.();
  await teacher.getByRole("button", { name: "Continue the class" }).click();
  for (const page of pages) await expect(page.getByTestId("pupil-stopped")).toBeHidden();
}

for (const keeper of FULL ? ["server", "teacher's tab"] : ["server"])
  test(`each answer reaches the ${keeper} once though phones freeze, reload or lose the server @long`, async () => {
    test.slow(FULL);
    let teacher = await room.device(WALL);
    await teacher.goto(
      room.here + (keeper === "server" ? fragmentOf({ ...room.server.invite, class: "teacher" }) : ""),
    );
    if (keeper !== "server") await teacher.getByTestId("start-class").click();
    const link = await linkOfCode(teacher);
    expect(link.split("#")[0]).toBe(room.forPhones);

    const phones: Page[] = [];
    const wifis = new Map<Page, Awaited<ReturnType<typeof weakWifi>>>();
    for (const [i, name] of NAMES.entries()) {
      const phone = await room.device(PHONE);
      if (i < MISHAPS && i % 3 === 2) wifis.set(phone, await weakWifi(phone));
      await join(phone, link, name);
      phones.push(phone);
    }
    const [ada, namesake] = phones as [Page, Page];
    await expect(teacher.getByTestId("teach-roster")).toHaveAttribute("data-here", `${PHONES}`);
    await expect(namesake.getByTestId("pupil-more")).toHaveText("Ada (2)");
    const cartOf = (page: Page) => page.locator('[data-cart]:not([data-cart=""])').getAttribute("data-cart");
    expect(await cartOf(ada)).not.toBe(await cartOf(namesake));
    expect(await ada.evaluate(() => isSecureContext)).toBe(false);
    await ada.getByTestId("invite-code").click();
    expect(await linkOfCode(ada)).toBe(link);

    // Stopping the class preserves half-typed text, and also reaches a pupil who has deliberately disconnected the
    // shop.
    await namesake.evaluate(() => window.tabring!.store.faults.cutOff());
    await ada.getByTestId("cart-id-input").fill("half a wo");
    await stopAndContinue(teacher, phones, async () => {
      await expect(ada.locator("#stopped-title")).toBeFocused();
      await inspect(ada, "stopped");
      for (const key of ["Escape", "Escape", "Tab"]) await ada.keyboard.press(key);
      await expect(ada.getByTestId("pupil-stopped")).toBeVisible();
    });
    await expect(ada.getByTestId("cart-id-input")).toHaveValue("half a wo");

    await give(teacher, "hint-keeper", 5);
    const right = answerTo(assignmentNamed("hint-keeper")!.pose(5));
    const recoveries: (() => Promise<unknown>)[] = [];
    for (const [i, phone] of phones.entries()) {
      await phone.locator(`[data-choice="${phone === namesake ? "none" : right[0]!}"]`).check();
      const wifi = wifis.get(phone);
      if (wifi !== undefined) {
        await wifi(false);
        await phone.getByTestId("assignment-check").dblclick();
        await expect(phone.getByTestId("assignment-kept")).toHaveAttribute("data-delivery", "waiting");
        await expect(phone.getByTestId("assignment-outcome")).toBeInViewport();
        recoveries.push(async () => {
          // By now the store has put the answer into its outbox, which must not count as saved in the class.
          await expect(phone.getByTestId("assignment-kept")).toHaveAttribute("data-delivery", "waiting");
          await wifi(true);
        });
      } else if (i >= MISHAPS) await phone.getByTestId("assignment-check").click();
      else if (i % 3 === 0) recoveries.push((await pausePage(phone, HAND_IN)).resume);
      else await Promise.all([phone.waitForEvent("load"), phone.evaluate(`${HAND_IN}; location.reload()`)]);
    }
    const roster = teacher.getByTestId("teach-roster");
    await expect(roster).toHaveAttribute("data-answered", `${PHONES - recoveries.length}`);
    if (FULL) await expect(roster).toHaveAttribute("data-here", `${PHONES - recoveries.length}`);
    await inspect(teacher, "teacher");
    await inspect(phones[2]!, "task");
    await teacher.reload();
    for (const recover of recoveries) await recover();
    for (const phone of phones) await hasArrived(phone);
    await ada.getByTestId("assignment-see").click();
    const keepers = () =>
      ada.evaluate(() => {
        const { world, nodes } = window.tabringLab!.scene;
        return nodes.filter(({ id }) => (world.viewOf(id)?.hintsOwed ?? 0) > 0).map(({ name }) => name);
      });
    await expect.poll(keepers).toEqual(right);

    // The next morning: all pages have been closed, and the server restarts.
    for (const page of [teacher, ...phones]) await page.close();
    await room.restartServer();
    teacher = await teacher.context().newPage();
    await teacher.goto(room.here);
    await teacher.getByTestId("continue-class").click();
    await teacher.getByTestId("teach-step").click();
    await expect(teacher.getByTestId("teach-right")).toContainText(`${PHONES - 1} of ${PHONES} were right at first`);
    if (FULL) await inspect(teacher, "answers");
    const back = await ada.context().newPage();
    await back.goto(link);
    await back.getByRole("button", { name: "Continue as Ada" }).click();
    await expect(back.getByTestId("assignment-kept")).toHaveAttribute("data-delivery", "arrived");
    await teacher.getByTestId("teach-by-name").click();
    const rows = teacher.getByTestId("teach-answers").locator("tbody tr");
    await expect(rows.and(teacher.locator('[data-tries="1"]'))).toHaveCount(PHONES);
    const names = await rows.locator("th").allInnerTexts();
    expect(names.sort()).toEqual(NAMES.with(1, "Ada (2)").sort());
    await expect(teacher.locator('[data-right="false"] th')).toHaveText("Ada (2)");
    console.log(`${names.length} answers under ${new Set(names).size} names, after ${MISHAPS} interruptions`);

    // A pupil's second tab joins the class automatically, even while the first tab is frozen.
    await pausePage(back);
    const second = await ada.context().newPage();
    await second.goto(`${room.forPhones}#/lab/lessons`);
    await stopAndContinue(teacher, [second]);
    await give(teacher, "partitioning");
    const lesson = second.getByTestId("lesson");
    await expect(lesson).toHaveAttribute("data-lesson", "partitioning");
    await lesson.getByRole("button", { name: "Start" }).click();
    await lesson.locator("[data-choice]").first().click();
    await hasArrived(second);
    await expect(teacher.getByTestId("teach-roster")).toHaveAttribute("data-answered", "1");

    // Teacher and pupil are notified of a newer build in the cluster. This test can fake one only through the server.
    if (keeper !== "server") return;
    const builds = room.server.store.channel<string>("shop-build");
    const notices = () => Promise.all([teacher, second].map((page) => page.getByTestId("newer-version").isVisible()));
    expect(await notices()).toEqual([false, false]);
    await expect
      .poll(() => {
        // Send on every poll, because a channel may lose messages.
        builds.send(`the-next-build ${Date.now()}`);
        return notices();
      })
      .toEqual([true, true]);
  });

if (FULL)
  test("a pupil stays a member during a task, and a new tab sends the answer of a closed one @long", async () => {
    const [teacher, first] = [await room.device(WALL), await room.device(PHONE)];
    await teacher.goto(room.here);
    await teacher.getByTestId("start-cluster").click();
    await teacher.getByTestId("invite-code").click();
    expect(await linkOfCode(teacher)).toContain(room.forPhones);
    // Only a class link of an earlier release, which contains the secret, makes a pupil a member.
    const link = room.here + fragmentOf({ ...parseInvite(teacher.url())!, class: "pupil" });
    await teacher.getByTestId("teach").click();
    await teacher.getByTestId("teach-enlarge").click();
    await inspect(teacher, "code");
    await teacher.keyboard.press("Escape");
    const wifi = await weakWifi(first);
    await join(first, link, "Ben");
    await expect(first.getByTestId("catalogue")).toHaveAttribute("data-phase", "ready");
    await inspect(first, "joined");
    await give(teacher, "hint-keeper");
    await first.locator('[data-choice="none"]').check();
    await expect
      .poll(() => first.evaluate(() => window.tabring?.store.status))
      .toMatchObject({ role: "member", reachable: 2 });
    await wifi(false);
    await first.getByTestId("assignment-check").click();
    await inspect(first, "waiting");
    await first.close();
    await wifi(true);
    const second = await first.context().newPage();
    await second.goto(`${room.here}#/lab/lessons`);
    await hasArrived(second);
    await second.getByTestId("pupil-more").click();
    await second.getByTestId("pupil-name").fill("Benny");
    await second.keyboard.press("Enter");
    await expect(teacher.getByTestId("teach-roster").locator("li")).toHaveText("✓ Benny");
    await second.getByTestId("pupil-more").click();
    await second.getByTestId("pupil-leave").click();
    await teacher.getByTestId("teach-start-over").click();
    await expect(teacher.getByTestId("teach-roster").locator("li")).toHaveCount(0);
  });

test("a class link that was passed on leads to the class or says why not, pasted or opened @long", async () => {
  const invite = { cluster: "class-7b", secret: `${"a_B-9z".repeat(7)}w`, light: true, class: "pupil" } as const;
  const link = room.forPhones + fragmentOf(invite);
  const page = await room.device(PHONE);
  const paste = async (text: string): Promise<void> => {
    await page.goto(`${room.forPhones}#/`);
    await page.getByTestId("invite-input").fill(text);
    await page.keyboard.press("Enter");
  };
  const variants = [
    ...Object.entries(REPAIRED).map(([name, change]) => ({ name, change, reason: undefined })),
    ...Object.entries(REFUSED).map(([name, [change, reason]]) => ({ name, change, reason })),
  ].filter(({ name }) => FULL || ["a line break", "%23", "a cut in the secret"].includes(name));
  let opened = 0;
  for (const { name, change, reason } of variants) {
    const text = change(link);
    const assertOutcome = async (): Promise<void> => {
      if (reason !== undefined) return expect(page.getByRole("alert").first(), name).toContainText(reason);
      await expect(page.getByTestId("pupil-name"), name).toBeVisible();
      expect(parseInvite(page.url()), name).toEqual(invite);
    };
    await paste(text);
    await assertOutcome();
    // Only text that still starts with the page's address can also be opened through the address bar.
    if (!text.startsWith(room.forPhones)) continue;
    await page.goto("about:blank");
    await page.goto(text);
    await assertOutcome();
    opened++;
  }
  console.log(`${variants.length} variants pasted, ${opened} of them also opened as an address`);

  await page.goto(room.here);
  await page.getByTestId("invite-input").waitFor();
  await inspect(page, "start");
  await page.getByTestId("invite-input").fill(link);
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "Open it there" }).click();
  await page.getByTestId("pupil-name").press("Enter");
  await expect(page.getByRole("alert")).toContainText("type a name");
  await inspect(page, "join");
});
