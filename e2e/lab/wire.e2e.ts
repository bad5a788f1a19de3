/** Tests the message log: its filters alone and combined, its counts, and keyboard use. */

import { type Page, expect } from "@playwright/test";
import { assertAccessible, look, numbersOf, pass, test } from "../support/lab-page.ts";

interface Told {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly role: string | undefined;
  readonly key: string | undefined;
  readonly fate: string;
}

/** Reads the messages directly from the simulated world, bypassing the UI. */
async function told(page: Page): Promise<Told[]> {
  return page.evaluate(() => {
    const { world, nodes } = window.tabringLab!.scene;
    const names = new Map(nodes.map(({ id, name }) => [id, name]));
    return world.flights.map(({ id, from, to, kind, role, key, fate }) => {
      return { id, from: names.get(from)!, to: names.get(to)!, kind, role, key, fate };
    });
  });
}

/** Checks that exactly the matching messages are counted, and that the first page lists them. */
async function assertShown(page: Page, fits: (flight: Told) => boolean): Promise<readonly Told[]> {
  const all = await told(page);
  const wanted = all.filter(fits);
  await expect(page.getByTestId("lab-wire-count")).toHaveAttribute("data-fitting", String(wanted.length));
  await expect(page.getByTestId("lab-wire-count")).toHaveAttribute("data-total", String(all.length));
  const shown = await numbersOf(page, "[data-testid=lab-flights] button", "data-message");
  expect(shown).toHaveLength(Math.min(40, wanted.length));
  expect(shown.every((id) => wanted.some((flight) => flight.id === id))).toBe(true);
  return wanted;
}

/** Performs three puts: one without faults, one that loses a message, and one while a node is cut off. */
async function makeHistory(page: Page): Promise<void> {
  await page.getByTestId("lab-put").click();
  await pass(page, 1);
  await page.getByTestId("lab-key").fill("carts/bob");
  await page.getByTestId("lab-put").click();
  await page.getByTestId("lab-step").click();
  await page.locator("[data-flight]").first().click();
  await look(page, "Messages");
  await page.locator('[data-act="drop"]').click();
  await pass(page, 1);
  await look(page, "Key");
  await page.getByTestId("lab-put").click();
  await page.getByTestId("lab-step").click();
  await page.locator("#ring-node-c").focus();
  await page.keyboard.press("x");
  await pass(page, 3);
}

test("filters by outcome, kind, node and key show exactly the matching messages, alone and together", async ({
  openLab,
}) => {
  const page = await openLab();
  await makeHistory(page);
  await look(page, "Messages");
  const isLoud = ({ kind }: Told): boolean => !/^(ping|pong|probe|gossip|load|light|view|statistics)/.test(kind);
  await page.getByTestId("lab-wire-fate").selectOption("any");
  await assertShown(page, isLoud);
  await page.getByTestId("lab-draw-all").check();
  await assertShown(page, () => true);
  await page.getByTestId("lab-draw-all").uncheck();
  for (const fate of ["lost", "dropped", "arrived", "late"] as const) {
    await page.getByTestId("lab-wire-fate").selectOption(fate);
    const found = await assertShown(page, (flight) => isLoud(flight) && flight.fate === fate);
    if (fate === "dropped" || fate === "arrived") expect(found.length).toBeGreaterThan(0);
  }
  await page.getByTestId("lab-wire-fate").selectOption("any");
  await page.getByTestId("lab-wire-key").fill("BOB");
  await assertShown(page, ({ key }) => key === "carts/bob");
  await page.getByText("By kind and node").click();
  const isWrite = ({ kind, role }: Told): boolean =>
    kind === "replica-put-reply" ||
    (kind === "replica-put" && role !== "hint" && role !== "handoff" && role !== "repair");
  await page.getByTestId("lab-wire").getByRole("button", { name: "write", exact: true }).click();
  const writes = await assertShown(page, (flight) => flight.key === "carts/bob" && isWrite(flight));
  const { from } = writes[0]!;
  await page.getByTestId("lab-wire-from").selectOption({ label: from.toUpperCase() });
  const sent = await assertShown(
    page,
    (flight) => flight.key === "carts/bob" && isWrite(flight) && flight.from === from,
  );
  await page.getByTestId("lab-wire-either").check();
  const both = await assertShown(
    page,
    (flight) => flight.key === "carts/bob" && isWrite(flight) && (flight.from === from || flight.to === from),
  );
  expect(both.length).toBeGreaterThanOrEqual(sent.length);
  await page.getByTestId("lab-wire-key").fill("no such key");
  await assertShown(page, () => false);
  await expect(page.getByTestId("lab-wire")).toContainText("No message fits");
  await page.getByTestId("lab-wire-clear").click();
  await assertShown(page, (flight) => isLoud(flight) && (flight.fate === "under-way" || flight.fate === "held"));
  await page.getByTestId("lab-wire-fate").selectOption("any");
  const all = await assertShown(page, isLoud);
  await assertAccessible(page, "#panel");
  for (let shown = 40; shown < all.length; shown += 40) await page.getByTestId("lab-wire-more").click();
  await expect(page.locator("[data-testid=lab-flights] button")).toHaveCount(all.length);
  await expect(page.getByTestId("lab-wire-more")).toHaveCount(0);
});

test("the keyboard alone reaches a filter and a message, and the filter is still set afterwards", async ({
  openLab,
}) => {
  const page = await openLab();
  await page.getByTestId("lab-put").click();
  await pass(page, 1);
  await look(page, "Messages");
  await page.getByTestId("lab-wire-fate").focus();
  await page.keyboard.press("ArrowDown");
  await expect(page.getByTestId("lab-wire-fate")).toHaveValue("any");
  await page.keyboard.press("Tab");
  await page.keyboard.type("ada");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  const write = page.getByTestId("lab-wire").getByRole("button", { name: "write", exact: true });
  for (let tabs = 0; tabs < 12 && !(await write.evaluate((node) => node === document.activeElement)); tabs++)
    await page.keyboard.press("Tab");
  await page.keyboard.press("Space");
  await expect(write).toHaveAttribute("aria-pressed", "true");
  const first = page.locator("[data-testid=lab-flights] button").first();
  await first.focus();
  await page.keyboard.press("Enter");
  const [id] = await numbersOf(page, "[data-testid=lab-flights] [aria-pressed=true]", "data-message");
  expect((await told(page)).find((flight) => flight.id === id)!.kind).toMatch(/^replica-put/);
  await look(page, "Key");
  await look(page, "Messages");
  await expect(page.getByTestId("lab-wire-fate")).toHaveValue("any");
  await expect(page.getByTestId("lab-wire-key")).toHaveValue("ada");
  await expect(write).toHaveAttribute("aria-pressed", "true");
});
