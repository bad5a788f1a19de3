/** Tests what the holder of a class link or a read-only cart link can and cannot do, on plain HTTP and on HTTPS. */

import { type Page, expect as plainExpect, test } from "@playwright/test";
import { fragmentOf, guestInvite, newInvite, parseInvite } from "../../app/shared/invite.ts";
import { PUPIL, TO_PUPILS, TO_TEACHER } from "../../app/shared/roles.ts";
import { FULL } from "../support/full.ts";
import { Classroom, PHONE, WALL, give, hasArrived, inspect, join, linkOfCode } from "./classroom.ts";

const expect = plainExpect.configure({ timeout: 60_000 });
const BY_MEMBER = expect.stringContaining("A member refused");

let room: Classroom;
test.beforeEach(async () => (room = await Classroom.open()));
test.afterEach(() => room.dismiss().finally(() => room.close()));

async function open(link: string, size = PHONE): Promise<Page> {
  const page = await room.device(size);
  await page.goto(link);
  return page;
}

const teachAt = (address: string) => open(address + fragmentOf({ ...room.server.invite, class: "teacher" }), WALL);
const isRefused = (page: Page, reason: string) =>
  expect(page.getByTestId("no-access")).toHaveAttribute("data-reason", reason);
const personOf = async (page: Page) =>
  (await (await page.waitForFunction(() => window.tabring?.store.status.person)).jsonValue())!;

async function pupil(link: string, name: string): Promise<Page> {
  const page = await room.device(PHONE);
  await join(page, link, name);
  return page;
}

async function answer(page: Page): Promise<void> {
  await page.locator('[data-choice="none"]').check();
  await page.getByTestId("assignment-check").click();
  await hasArrived(page);
}

async function assertHidesSecret(page: Page): Promise<void> {
  const fields = await page.locator("input").evaluateAll((all: HTMLInputElement[]) => all.map(({ value }) => value));
  expect([page.url(), await page.content(), ...fields].join()).not.toContain(room.server.invite.secret);
}

/** Opens a guest link with a store that skips its own checks. */
async function openUnchecked(link: string, members: number): Promise<Page> {
  const page = await open(link.replace("#", "store/?unchecked#"));
  await page.waitForFunction(
    (n) => window.tabring?.store.nodes().filter((node) => node.reachability === "up").length === n,
    members,
  );
  await page.evaluate(() => window.tabring!.store.ready());
  return page;
}

/** Returns "allowed" or the error's message. */
function attempt(page: Page, call: "get" | "put" | "delete", key: string, value: unknown = []): Promise<string> {
  return page.evaluate(
    ([name, target, text]) => {
      const { store } = window.tabring!;
      const options = { timeoutMs: 30_000 };
      const request =
        name === "get"
          ? store.get(target, { ...options, r: 1 })
          : name === "put"
            ? store.put(target, new TextEncoder().encode(text), { ...options, w: 1 })
            : store.delete(target, { ...options, w: 1 });
      return request.then(() => "allowed", String);
    },
    [call, key, JSON.stringify(value)] as const,
  );
}

/** Tries to read and change a classmate's data, to act as the teacher, and to change the cluster's members. */
async function assertConfined(eve: Page, teacher: Page, classmate: string): Promise<void> {
  const now = { n: Number.MAX_SAFE_INTEGER, frozen: true };
  const linkKey = await teacher.evaluate(async () => (await window.tabring!.store.bucket("links").list())[0]!.key);
  for (const key of [`answers/${classmate}`, `carts/${classmate}`, "pupils/a", "class/removed", `links/${linkKey}`])
    for (const call of ["get", "put", "delete"] as const)
      expect(await attempt(eve, call, key), `${call} ${key}`).toEqual(BY_MEMBER);
  expect(await attempt(eve, "put", "class/now", now)).toEqual(BY_MEMBER);

  const denied = await teacher.evaluateHandle(() => {
    const kinds: string[] = [];
    window.tabring!.store.on("trace", ({ note }) => note.what === "guest-denied" && kinds.push(note.message));
    return kinds;
  });
  const members = () =>
    teacher.evaluate(() =>
      window.tabring!.store.inspector.view!.view!.members.map(({ node, departure }) => [node, departure]),
    );
  const before = await members();
  const refusals = await eve.evaluate(
    async ([channels, state]) => {
      const { store } = window.tabring!;
      const self = store.status.node;
      const hold = { n: 0, isOn: false, place: "", revealed: 0 };
      for (const name of channels) store.channel(name).send({ kind: "call", now: state, hold });
      store.channel("access-relay").send({ id: "1", call: "setRole", args: ["pupil", { write: ["/"] }] });
      store.channel("shop-build").send(`forged ${Date.now()}`);
      const { parameters, members: all } = store.inspector.view!.view!;
      const departure = { standing: "removed", by: self, at: Date.now() } as const;
      const rest = { claims: undefined, buckets: undefined, wanted: [], wantsClaims: false, wantsBuckets: false };
      const removed = all.map((member) => ({ ...member, version: member.version + 100, departure }));
      for (const entries of [[{ ...all[0]!, node: self }], removed])
        window.sendUnchecked!({ kind: "gossip-news", parameters, members: entries, ...rest });
      const calls = [...all.map(({ node }) => store.remove(node, { force: true })), store.setRole("pupil", {})];
      return Promise.all(
        calls.map((call) =>
          call.then(
            () => "allowed",
            (error: { reason: string }) => error.reason,
          ),
        ),
      );
    },
    [[TO_PUPILS, TO_TEACHER, "class"], now] as const,
  );
  expect(refusals).toEqual(["members-only", "members-only", "members-only"]);
  await expect.poll(async () => (await denied.jsonValue()).filter((kind) => kind === "gossip-news")).toHaveLength(2);
  expect(await denied.jsonValue()).toContain("channel-message");
  expect(await members()).toEqual(before);
}

for (const [scheme, tag] of [
  ["http", "@full"],
  ["https", "@long"],
] as const)
  test(`on ${scheme}, members confine a pupil to its own answers, also while the server is down ${tag}`, async () => {
    const address = room.forPhones.replace("http", scheme);
    const teacher = await teachAt(scheme === "http" ? room.here : address);
    const link = await linkOfCode(teacher);
    expect(link.split("#")[0]).toBe(address);
    await assertHidesSecret(teacher);
    const ada = await pupil(link, "Ada");
    const classmate = await personOf(ada);
    expect(await ada.evaluate(() => isSecureContext)).toBe(scheme === "https");

    const curious = await open(link.replace("&class", "&teach"));
    await expect(curious.getByTestId("teacher-only")).toBeVisible();
    await curious.goto("about:blank");
    await curious.goto(address + new URL(teacher.url()).hash);
    await expect(curious.getByTestId("teacher-only")).toBeVisible();
    await curious.close();

    const eve = await openUnchecked(link, 2);
    const own = `answers/${await personOf(eve)}`;
    const overheard = await eve.evaluateHandle(
      ([channel, person]) => {
        const { store } = window.tabring!;
        const heard: unknown[] = [];
        store.channel(channel).on((message) => heard.push(message));
        store
          .bucket("answers")
          .live(person)
          .subscribe((value) => value && heard.push(value));
        store
          .bucket("answers")
          .live()
          .subscribe((entries) => heard.push(...entries.filter(({ key }) => key === person)));
        return heard;
      },
      [TO_TEACHER, classmate] as const,
    );
    const name = "<img src=x onerror=alert(1)>";
    expect(await attempt(eve, "put", own, [{ id: "e", name, stamp: 1, answers: [] }])).toBe("allowed");
    expect(await attempt(eve, "put", own, { not: "a record" })).toBe("allowed");
    await expect(teacher.getByTestId("teach-roster").locator("bdi")).toHaveText([name, "Ada"]);

    for (const seed of [1, 2]) {
      if (seed === 2) {
        expect(room.server.store.status).toMatchObject({ state: "online", members: 2 });
        // Links that the server relays would end with it.
        await teacher.waitForFunction(() => window.tabring!.store.status.relayedPeers === 0);
        await room.server.close();
      }
      await assertConfined(eve, teacher, classmate);
      // A forged call would have covered Ada's page, and its sequence number would outrank this task.
      await give(teacher, "hint-keeper", seed);
      await ada.waitForURL(new RegExp(`seed=${seed}`));
      await expect(ada.getByTestId("assignment-kept")).toBeHidden();
      await answer(ada);
    }
    await teacher.getByTestId("teach-freeze").click();
    await expect(teacher.getByTestId("teach-locked")).toBeVisible();
    expect(await attempt(eve, "put", own)).toEqual(BY_MEMBER);
    await teacher.getByTestId("teach-whom").selectOption({ label: name });
    await teacher.getByTestId("teach-remove").click();
    await eve.waitForFunction(() => window.tabring!.store.status.guest?.access === "revoked");
    await expect(teacher.getByTestId("teach-roster").locator("li")).toHaveText(["✓ Ada"]);
    expect(await overheard.jsonValue()).toEqual([]);
    for (const page of [teacher, ada]) await expect(page.getByTestId("newer-version")).toBeHidden();
    expect(JSON.stringify(await ada.context().storageState({ indexedDB: true }))).not.toContain(
      room.server.invite.secret,
    );
  });

test("a teacher on plain HTTP keeps one link, closes it and removes a pupil, and an old link opens @long", async () => {
  const teacher = await teachAt(room.forPhones);
  const link = await linkOfCode(teacher);
  await teacher.reload();
  expect(await linkOfCode(teacher)).toBe(link);
  expect(await teacher.evaluate(() => window.tabring!.store.status.role)).toBe("light");
  const ada = await pupil(link, "Ada");
  const { cluster, secret } = room.server.invite;
  const old = await pupil(`${room.forPhones}#/shop?cluster=${cluster}&secret=${secret}&light&class`, "Olga");
  await expect(teacher.getByTestId("teach-old-links")).toContainText("1 student");

  await teacher.getByTestId("teach-close-link").click();
  await expect(teacher.getByTestId("teach-closed")).toBeVisible();
  const late = await open(link);
  await late.getByTestId("pupil-name").fill("Ben");
  await late.keyboard.press("Enter");
  await isRefused(late, "revoked");
  await teacher.getByTestId("teach-way-back").click();
  await ada.goto(await linkOfCode(teacher));
  await ada.getByTestId("back-to-class").click();
  await inspect(teacher, "closed", "teach-closed");
  await give(teacher, "hint-keeper");
  for (const page of [ada, old]) await answer(page);

  await teacher.reload();
  await teacher.getByTestId("teach-whom").selectOption({ label: "Ada" });
  await inspect(teacher, "removing", "teach-remove");
  await teacher.getByTestId("teach-remove").click();
  await isRefused(ada, "revoked");
  await inspect(ada, "removed");
  await teacher.getByTestId("teach-open-link").click();
  const next = await linkOfCode(teacher);
  for (const page of [ada, late]) {
    await page.goto(next);
    await page.getByTestId("pupil-continue").click();
  }
  await isRefused(ada, "revoked");
  await expect(teacher.getByTestId("teach-roster").locator("bdi")).toHaveText(["Ben", "Olga"]);
});

test("a read-only link shows one cart live until its owner stops sharing @long", async () => {
  const owner = await open(room.here + fragmentOf(room.server.invite), WALL);
  await owner.getByTestId("add-to-cart").first().click();
  await owner.getByTestId("cart-share").click();
  await owner.getByRole("button", { name: "Create a read-only link" }).click();
  const link = await linkOfCode(owner);
  await inspect(owner, "sharing", "cart-sharing");
  const viewers = [await open(link), await open(link.replace("http", "https"))];
  for (const viewer of viewers) await expect(viewer.getByTestId("cart-item")).toHaveCount(1);
  await owner.getByTestId("add-to-cart").nth(1).click();
  await expect(owner.getByTestId("cart-item")).toHaveCount(2);
  const total = await owner.getByTestId("cart-total").innerText();
  for (const viewer of viewers) await expect(viewer.getByTestId("cart-total")).toHaveText(total);
  await assertHidesSecret(viewers[0]!);
  await inspect(viewers[0]!, "shared-cart");

  const eve = await openUnchecked(link, 2);
  const key = `carts/${await owner.getByTestId("cart-id").innerText()}`;
  expect(await attempt(eve, "get", key)).toBe("allowed");
  expect(await attempt(eve, "put", key)).toEqual(BY_MEMBER);
  expect(await attempt(eve, "get", `${key}x`)).toEqual(BY_MEMBER);
  await eve.goto(link.replace("&view", ""));
  await isRefused(eve, "other-role");

  await owner.reload();
  await owner.getByTestId("cart-share").click();
  await owner.getByRole("button", { name: "Stop sharing" }).click();
  for (const viewer of viewers) await isRefused(viewer, "revoked");
  await inspect(viewers[0]!, "unshared");
});

if (FULL) {
  test("pupils use the whole shop, and the teacher's shop hides the secret @full", async () => {
    const teacher = await teachAt(room.here);
    const link = await linkOfCode(teacher);
    const [ada, ben] = [await pupil(link, "Ada"), await pupil(link, "Ben")];
    await ada.getByTestId("add-to-cart").first().click();
    await expect(ada.getByTestId("cart")).toHaveAttribute("data-kept", "confirmed");
    await inspect(ada, "pupil-shop", "invite-open");
    await inspect(teacher, "open");
    await ada.getByTestId("check-out").click();
    await expect(ben.getByTestId("bestseller")).toHaveCount(1);
    for (const page of [ada, ben]) {
      await page.getByTestId("cart-id-input").fill("pair");
      await page.getByTestId("cart-id-open").click();
    }
    await ada.getByTestId("add-to-cart").first().click();
    await expect(ben.getByTestId("cart-item")).toHaveCount(1);
    await ada.getByTestId("rare-open").click();
    await ada.getByTestId("rare-buy").click();
    await expect(ben.getByTestId("rare-book")).toHaveAttribute("data-buyer", "Ada");
    const second = await follow(ada, "Open a new tab");
    await expect(second.getByTestId("pupil-more")).toHaveText("Ada");
    await expect(second.getByTestId("cart-item")).toHaveCount(1);
    const lab = await follow(ben, "See it in the lab");
    await expect(lab.getByTestId("lab-tabs-status")).toBeVisible();

    const shop = await follow(teacher, "Open it in a new tab");
    await expect(shop.getByTestId("bestseller")).toHaveCount(1);
    await assertHidesSecret(shop);
    await shop.getByTestId("home").click();
    await shop.getByTestId("continue-class").waitFor();
    await assertHidesSecret(shop);
    await shop.goBack();
    await shop.getByRole("button", { name: "Show the link" }).click();
    await expect(shop.getByTestId("invite-link")).toHaveValue(new RegExp(room.server.invite.secret));
  });

  test("an expired link and one from before a new secret say so, and the new link keeps the pupil @full", async () => {
    const teacher = await teachAt(room.here);
    const link = await linkOfCode(teacher);
    const ada = await pupil(link, "Ada");
    const { grant } = await room.server.store.grant({ role: PUPIL, expiresMs: 1_000 });
    const other = await open(
      room.forPhones + fragmentOf({ ...guestInvite(parseInvite(link)!, grant), class: "teacher" }),
    );
    await other.getByTestId("teacher-only").waitFor();
    await inspect(other, "teacher-only");
    await other.goto(other.url().replace("&teach", ""));
    await isRefused(other, "expired");
    await inspect(other, "expired");
    await other.close();

    await room.restartServer({ newSecret: true });
    await teacher.goto(room.here + fragmentOf({ ...room.server.invite, class: "teacher" }));
    await isRefused(ada, "invalid-grant");
    await expect(teacher.getByTestId("qr-link")).not.toHaveText(link);
    await ada.goto(await linkOfCode(teacher));
    await ada.getByTestId("pupil-continue").click();
    await give(teacher, "hint-keeper");
    await answer(ada);
    await expect(teacher.getByTestId("teach-roster").locator("li")).toHaveText("✓ Ada");
  });

  test("a class without a server admits a guest from the same browser @full", async () => {
    const teacher = await open(room.here, WALL);
    // The start page has a server here, so the test opens a link as earlier releases made it.
    const invite = { ...newInvite(), sameBrowser: true };
    await teacher.evaluate((cluster) => sessionStorage.setItem(`tabring-founding-${cluster}`, "yes"), invite.cluster);
    await teacher.evaluate((fragment) => void (location.hash = fragment), fragmentOf(invite));
    await expect(teacher.getByTestId("catalogue")).toHaveAttribute("data-phase", "ready");
    await teacher.getByTestId("home").click();
    await teacher.getByRole("button", { name: "Teach with" }).click();
    const ada = await follow(teacher, "Try it as a student");
    await ada.getByTestId("pupil-name").fill("Ada");
    await ada.keyboard.press("Enter");
    await personOf(ada);
    await give(teacher, "hint-keeper");
    await answer(ada);
  });
}

/** Clicks a link that opens a new tab. */
async function follow(page: Page, name: string): Promise<Page> {
  const [tab] = await Promise.all([page.context().waitForEvent("page"), page.getByRole("link", { name }).click()]);
  return tab;
}
