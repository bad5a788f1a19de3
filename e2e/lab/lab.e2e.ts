/**
 * Tests the lab's simulated world, served from static files alone: the drawings match the simulation, and each button
 * has the effect that its label describes.
 */

import { gzipSync } from "node:zlib";
import { type Page, expect } from "@playwright/test";
import type { Key, NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { LabNode, LabWorld } from "../../app/lab/model/worlds/world.ts";
import { chooseNode, look, pass, test } from "../support/lab-page.ts";

declare global {
  interface Window {
    /** The lab session, which the page exposes for tests. */
    tabringLab?: {
      readonly frame: { readonly now: number };
      readonly scene: {
        readonly world: LabWorld;
        readonly now: number;
        readonly nodes: readonly LabNode[];
        readonly cuts: readonly unknown[];
        readonly upcoming: number;
      };
      readonly hash: string;
      idOf(name: string): NodeId | undefined;
    };
  }
}

/** Slightly above the page's gzipped size. The node and the simulator make up more than half of the page. */
const PAGE_BYTES_MAX = 260_000;

let page: Page;
test.beforeEach(async ({ openLab }) => {
  page = await openLab();
});

async function open(fragment: string): Promise<void> {
  await page.goto(`/${fragment}`);
  await expect(page.getByTestId("lab-clock")).toBeVisible();
}
async function choose(node: string): Promise<void> {
  await chooseNode(page, node);
}
async function act(name: string): Promise<void> {
  await page.locator(`[data-act="${name}"]`).click();
}
const stateOf = (node: string) => page.locator(`[data-node="${node}"]`);

test("each token is drawn for its owner, and the walk of a key is its preference list", async () => {
  for (const key of ["carts/ada", "carts/ben", "sessions/x", "anything at all"]) {
    await page.getByTestId("lab-key").fill(key);
    const { owners, list, nodes } = await page.evaluate((key) => {
      const lab = window.tabringLab!;
      const id = lab.idOf("a")!;
      const { world, nodes } = lab.scene;
      return {
        owners: world.listsAt(id).map(({ owners }) => owners[0]!),
        list: world.preferenceListAt(id, key as Key)!,
        nodes: nodes.map(({ id, name }) => [id, name] as const),
      };
    }, key);
    const names = new Map(nodes);
    const arcs = await page
      .locator("[data-testid=lab-ring] [data-owner]")
      .evaluateAll((all) => all.map((arc) => arc.getAttribute("data-owner")));
    expect(arcs).toEqual(owners.filter((owner, i) => owner !== owners[i - 1]).map((owner) => names.get(owner)));
    const walk = await page.locator("[data-testid=lab-walk] tbody tr td:nth-child(2)").allInnerTexts();
    expect(walk).toEqual([...list.owners, ...list.fallbacks].map((node) => names.get(node)!.toUpperCase()));
    for (const [place, node] of [...list.owners, ...list.fallbacks].entries())
      await expect(page.locator(`[data-node="${names.get(node)!}"]`)).toHaveAccessibleName(
        new RegExp(`number ${place + 1} of the walk`),
      );
  }
});

test("the ring draws the messages on their way, and each can be dropped, delayed and duplicated", async () => {
  await page.getByTestId("lab-put").click();
  await page.getByTestId("lab-step").click();
  const underWay = () =>
    page.evaluate(() =>
      window.tabringLab!.scene.world.flightsUnderWay.map(({ id, kind, fate }) => ({ id, kind, fate })),
    );
  const drawn = () =>
    page.locator("[data-flight]").evaluateAll((all) => all.map((each) => Number(each.getAttribute("data-flight"))));
  const writes = (await underWay()).filter(({ kind }) => kind === "replica-put").map(({ id }) => id);
  expect(writes).toHaveLength(2);
  expect((await drawn()).sort()).toEqual(writes.sort());
  await look(page, "Messages");
  await page.locator(`[data-flight="${writes[0]!}"]`).click();
  await expect(page.getByTestId("lab-flight")).toHaveAttribute("data-fate", "under-way");
  const arrival = () =>
    page.evaluate(
      (id) => window.tabringLab!.scene.world.flights.find((flight) => flight.id === id)!.arrivesAt!,
      writes[0]!,
    );
  const before = await arrival();
  await act("delay");
  expect(await arrival()).toBe(before + 1_000);
  await act("duplicate");
  expect(
    await page.evaluate(
      (id) => window.tabringLab!.scene.world.flights.filter(({ copyOf }) => copyOf === id).length,
      writes[0]!,
    ),
  ).toBe(1);
  await act("drop");
  await expect(page.getByTestId("lab-flight")).toHaveAttribute("data-fate", "dropped");
  expect(await drawn()).not.toContain(writes[0]);
  await page.getByTestId("lab-draw-all").check();
  await pass(page, 1);
  for (let i = 0; i < 3; i++) await page.getByTestId("lab-step").click();
  expect((await drawn()).sort()).toEqual((await underWay()).map(({ id }) => id).sort());
});

test("the waterfall of a request shows every node that was asked, and marks answers that came too late", async () => {
  await page.getByTestId("lab-put").click();
  await pass(page, 1);
  await look(page, "Request");
  await expect(page.getByTestId("lab-outcome")).toHaveAttribute("data-outcome", "ok");
  const legs = page.getByTestId("lab-waterfall").locator("li");
  await expect(legs).toHaveCount(2);
  await expect(page.getByTestId("lab-waterfall")).toContainText("too late to count");
  const asked = await page.evaluate(() => {
    const { world } = window.tabringLab!.scene;
    return world.trace.filter(
      ({ event }) => event.what === "sent" && event.kind === "replica-put" && event.role === "counted",
    ).length;
  });
  expect(asked).toBe(await legs.count());
});

test("two blind writes stay side by side until a writer who has read both replaces them", async () => {
  const put = async (node: string, value: string, context: string) => {
    await choose(node);
    await look(page, "Key");
    await page.getByTestId("lab-value").fill(value);
    await page.getByTestId("lab-context").selectOption(context);
    await page.getByTestId("lab-put").click();
    await pass(page, 1);
  };
  await put("c", "left", "none");
  await put("d", "right", "none");
  await look(page, "Versions");
  await expect(page.getByTestId("lab-siblings")).toHaveAttribute("data-count", "2");
  await expect(page.locator("[data-sibling=true]")).toHaveCount(2);
  await expect(page.locator(".value .differs")).toHaveText(["left", "right"]);
  await look(page, "Key");
  await choose("a");
  await page.getByTestId("lab-get").click();
  await pass(page, 1);
  await put("a", "both", "seen");
  await look(page, "Versions");
  await expect(page.getByTestId("lab-siblings")).toHaveAttribute("data-count", "1");
  await expect(page.locator("[data-version=both]")).toHaveAttribute("data-sibling", "true");
  await expect(page.getByTestId("lab-versions").locator(".edge")).toHaveCount(2);
});

test("each fault button has its effect, and hints are kept until their owner is back", async () => {
  await look(page, "Node");
  await choose("c");
  await act("crash");
  await expect(stateOf("c")).toHaveAttribute("data-state", "down");
  await pass(page, 12);
  await choose("b");
  await look(page, "Key");
  await page.getByTestId("lab-put").click();
  await pass(page, 2);
  await look(page, "Hints");
  await expect(page.getByTestId("lab-hints")).toHaveAttribute("data-count", "1");
  // The hint's box shows the node that stores the hint, the target and the hint's age, and that no delivery has been
  // attempted yet. The box disappears once c has the write.
  const box = page.locator("[data-hint]");
  await expect(box).toHaveCount(1);
  await expect(box).toHaveAttribute("data-hint", /^[a-z] c carts\/ada$/);
  await expect(box).toHaveAttribute("data-tries", "0");
  await expect(box).toContainText(/for \d/);
  await look(page, "Node");
  await choose("c");
  await act("restart");
  await expect(stateOf("c")).toHaveAttribute("data-state", "running");
  await pass(page, 20);
  await look(page, "Hints");
  await expect(page.getByTestId("lab-hints")).toHaveAttribute("data-count", "0");
  await expect(box).toHaveCount(0);

  await look(page, "Node");
  await choose("d");
  await act("freeze");
  await expect(stateOf("d")).toHaveAttribute("data-state", "frozen");
  await act("thaw");
  await expect(stateOf("d")).toHaveAttribute("data-state", "running");
  const node = () => page.evaluate(() => window.tabringLab!.scene.nodes.find(({ name }) => name === "d")!);
  for (const [button, field, sick, well] of [
    ["hide", "hidden", true, false],
    ["slow", "networkSlowness", 20, 1],
    ["gray", "grayMs", Infinity, 0],
    ["disk-full", "diskFull", true, false],
    ["disk-slow", "diskSlowness", 50, 1],
    ["skew", "clockSkewMs", -3_600_000, 0],
  ] as const) {
    await act(button);
    expect((await node())[field]).toBe(sick);
    await act(button === "hide" ? "unhide" : button);
    expect((await node())[field]).toBe(well);
  }
  await act("cut");
  expect(await page.evaluate(() => window.tabringLab!.scene.cuts.length)).toBe(8);
  await act("heal");
  await act("cut-one-way");
  expect(await page.evaluate(() => window.tabringLab!.scene.cuts.length)).toBe(4);
  await act("heal");
  await act("flip-bit");
  await look(page, "Key");
  await expect(page.getByTestId("lab-walk")).toContainText("damaged");
  await look(page, "Node");
  await act("join");
  await expect(stateOf("n1")).toHaveAttribute("data-state", "running");
  await choose("d");
  await act("wipe");
  await expect(stateOf("d")).toHaveCount(0);
  await expect(stateOf("n2")).toBeVisible();
});

test("if a node leaves during a cut, the two sides see different rings until the network heals", async () => {
  await look(page, "World");
  for (const name of ["A", "B"]) await page.getByRole("button", { name, exact: true }).last().click();
  await page.getByTestId("lab-cut").click();
  await look(page, "Plan");
  await page.getByTestId("lab-change-node").selectOption("b");
  await page.getByTestId("lab-preview").click();
  await page.getByTestId("lab-commit").click();
  await pass(page, 8);
  await look(page, "Gossip");
  await expect(page.getByTestId("lab-views")).not.toHaveAttribute("data-views", "1");
  await look(page, "World");
  await page.getByTestId("lab-heal").click();
  await pass(page, 60);
  await look(page, "Gossip");
  await expect(page.getByTestId("lab-views")).toHaveAttribute("data-views", "1");
  // All four remaining nodes have seen the membership change. The count may also include b, which announced it.
  await expect(page.getByTestId("lab-spread")).toHaveAttribute("data-nodes", /^[45]$/);
  await expect(page.getByTestId("lab-spread")).toContainText(/\d rounds? of gossip,\s+\d+ messages/);
  expect(await page.evaluate(() => window.tabringLab!.scene.nodes.find(({ name }) => name === "b")!.state)).toBe(
    "gone",
  );
});

test("a plan shows what would move before it is made, and then that is what moves", async () => {
  await choose("a");
  await look(page, "Plan");
  await page.getByTestId("lab-change-node").selectOption("e");
  await page.getByTestId("lab-preview").click();
  const planned = Number(await page.getByTestId("lab-plan").getAttribute("data-moves"));
  const owned = () =>
    page.evaluate(() => {
      const lab = window.tabringLab!;
      return lab.scene.world.listsAt(lab.idOf("a")!).map(({ owners }) => owners.join());
    });
  const before = await owned();
  await page.getByTestId("lab-commit").click();
  await pass(page, 60);
  const after = await owned();
  const moved = after.flatMap((owners, i) => owners.split(",").filter((owner) => !before[i]!.includes(owner))).length;
  expect(moved).toBe(planned);
  expect(planned).toBeGreaterThan(0);
  expect(await page.evaluate(() => window.tabringLab!.scene.nodes.find(({ name }) => name === "e")!.state)).toBe(
    "gone",
  );
});

test("going back or opening a link repeats the run, and an action in the past discards what followed", async ({
  openPage,
}) => {
  await page.getByTestId("lab-put").click();
  await pass(page, 3);
  const hash = () => page.evaluate(() => window.tabringLab!.hash);
  const scrub = (to: number) =>
    page.getByTestId("lab-scrub").evaluate((range: HTMLInputElement, to) => {
      range.value = String(to);
      range.dispatchEvent(new Event("change", { bubbles: true }));
    }, to);
  const end = await page.evaluate(() => window.tabringLab!.scene.now);
  const then = await hash();
  await scrub(0);
  expect(await hash()).not.toBe(then);
  await scrub(end);
  expect(await hash()).toBe(then);

  await look(page, "World");
  await page.getByTestId("lab-share").click();
  await expect(page.getByText(/^Copied|address bar/)).toBeVisible();
  const link = page.url();
  const other = await openPage(new URL(link).hash);
  await expect(other.getByTestId("lab-clock")).toHaveText(await page.getByTestId("lab-clock").innerText());
  expect(await other.evaluate(() => window.tabringLab!.hash)).toBe(then);

  await scrub(500);
  await look(page, "Key");
  await page.getByTestId("lab-get").click();
  expect(await page.evaluate(() => window.tabringLab!.scene.upcoming)).toBe(0);
  await pass(page, 3);
  expect(await hash()).not.toBe(then);
});

test("a broken link is reported, and an impossible world is refused", async () => {
  await open("#/lab?run=1.AAAA");
  await expect(page.getByTestId("lab-broken")).toContainText("Nothing was changed");
  await look(page, "World");
  await page.getByTestId("lab-n").fill("9");
  await page.getByTestId("lab-r").fill("8");
  await page.getByTestId("lab-w").fill("1");
  await page.getByTestId("lab-size").fill("0");
  await page.getByTestId("lab-begin").click();
  // The form's own validation rejects values that are out of range.
  expect(await page.getByTestId("lab-size").evaluate((field: HTMLInputElement) => field.checkValidity())).toBe(false);
  await page.getByTestId("lab-size").fill("6");
  await page.getByTestId("lab-begin").click();
  expect(await page.evaluate(() => window.tabringLab!.scene.nodes.length)).toBe(6);
  await expect(page.locator("[data-node]")).toHaveCount(6);
});

test("time passes while the lab plays, and stops when it is paused", async () => {
  await page.getByTestId("lab-put").click();
  await page.getByTestId("lab-play").click();
  await expect.poll(() => page.evaluate(() => window.tabringLab!.frame.now)).toBeGreaterThan(20);
  await expect(page.getByTestId("lab-paused")).toHaveCount(0);
  await page.getByTestId("lab-play").click();
  await expect(page.getByTestId("lab-paused")).toBeVisible();
  const stopped = await page.getByTestId("lab-clock").innerText();
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  await expect(page.getByTestId("lab-clock")).toHaveText(stopped);
});

test("the free lab runs from the start, and each action in the menu of a node shows at the ring", async () => {
  await page.goto("/#/lab/free");
  await expect(page.getByTestId("lab-play")).toHaveText("Pause");
  await page.getByTestId("lab-play").click();
  const narration = page.getByTestId("lab-narration");
  for (const [node, action, told, drawn] of [
    ["c", "Cut off", "separating C from A, B, D and E", '[data-node=c][data-group="1"]'],
    ["a", "Write here", "is saved", "[data-tags=e] [data-tag=hint]"],
    ["c", "Heal the network", "healed", "[data-tags=c] [data-tag=copy]"],
    ["d", "Crash", "D has crashed", "[data-node=d] .cross"],
    ["b", "Read here", "B has read “book 1”", "[data-node=b].chosen"],
    ["d", "Restart", "D has restarted", "[data-node=d][data-state=running]"],
  ] as const) {
    await stateOf(node).click();
    await page.getByRole("dialog").getByText(action).click();
    await expect(stateOf(node)).toBeFocused();
    await pass(page, 10);
    await expect(narration).toContainText(told);
    await expect(page.locator(drawn)).toBeVisible();
  }
  await stateOf("e").press("Enter");
  await page.getByText("More…").press("Enter");
  await expect(page.getByTestId("lab-node-state")).toContainText("E is running");
  await expect(page.getByRole("dialog")).toHaveCount(0);
});

test("the first page loads only the node, the simulator and the tour, without Yjs", async ({ browser, files }) => {
  const fresh = await browser.newPage();
  const loaded: Promise<Buffer>[] = [];
  fresh.on("response", (response) => loaded.push(response.body()));
  await fresh.goto(`${files.address}#/lab`);
  await expect(fresh.getByTestId("tour")).toBeVisible();
  const bodies = await Promise.all(loaded);
  const bytes = bodies.reduce((sum, body) => sum + gzipSync(body, { level: 9 }).length, 0);
  console.log(`the lab's page: ${(bytes / 1_000).toFixed(1)} kB gzipped, in ${bodies.length} files`);
  expect(bytes).toBeLessThan(PAGE_BYTES_MAX);
  expect(bodies.some((body) => body.includes("Yjs was already imported"))).toBe(false);
  await fresh.close();
});
