/** Tests injecting faults into real tabs from the lab. Each fault must take effect in the tab, and can be cleared. */

import { type Page, expect, test } from "@playwright/test";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { FaultName } from "../../src/client/api.ts";
import { SHOP, type SharedTabring, openDevice, openShared } from "../support/devices.ts";
import { type Tab, type Tabs, waitUntil } from "../support/tabs.ts";
import { chooseNode } from "../support/lab-page.ts";
import { TabsLab, act, held } from "./tabs-lab.ts";

// The tests share a cluster. Each test has its own lab page and its own key.
let tabring: SharedTabring;
let cluster: Tabs;
let tabsLab: TabsLab;
let lab: Page;
let cart: string;

test.beforeAll(async ({ browser }) => {
  tabring = await openShared(browser, SHOP);
  cluster = await openDevice(tabring);
  await cluster.growTo(4, { shop: true });
});
test.afterAll(() => tabring.dispose());
test.beforeEach(async () => {
  tabsLab = await TabsLab.open(tabring.server, cluster);
  ({ lab, cart } = tabsLab);
});
test.afterEach(async () => {
  await endFaults();
  await cluster.settled();
  await tabsLab.close();
});

const faultsOf = (tab: Tab): Promise<readonly FaultName[]> =>
  tab.page.evaluate(() => window.tabring!.store.status.faults);

/** Clears the faults of all tabs with the button at the top of the lab. */
async function endFaults(): Promise<void> {
  const button = lab.getByTestId("lab-end-faults");
  await waitUntil(
    async () => {
      // The button disappears once the lab learns that the last fault has ended, which may be just before the click.
      if ((await button.count()) > 0) await button.click({ timeout: 1_000 }).catch(() => undefined);
      return (await Promise.all(cluster.tabs.map(faultsOf))).every((faults) => faults.length === 0);
    },
    { what: "all faults have ended" },
  );
}

/** The tabs that own the key, with their names in the lab. */
async function ownersOf(key: string): Promise<readonly { readonly tab: Tab; readonly name: string }[]> {
  const list = await cluster.tabs[0]!.preferenceList(key);
  const owners = list.filter(({ role }) => role === "owner");
  return Promise.all(
    owners.map(async ({ node }) => {
      const tab = await cluster.tabOf(node);
      return { tab, name: await tabsLab.nameOf(tab) };
    }),
  );
}

async function choose(name: string): Promise<void> {
  await chooseNode(lab, name);
  await tabsLab.look("Node");
}

async function press(name: string): Promise<void> {
  await lab.locator(`[data-act="${name}"]`).click();
}

/** The duration and outcome of the latest answered request for this key. */
function lastAnswer(key: string): Promise<{ readonly tookMs: number; readonly outcome: string } | undefined> {
  return lab.evaluate((key) => {
    const { trace } = window.tabringLab!.scene.world;
    const answered = trace.findLast((record) => record.key === key && record.event.what === "answered");
    const asked = trace.find(({ request, event }) => request === answered?.request && event.what === "asked");
    if (answered?.event.what !== "answered" || asked === undefined) return undefined;
    return { tookMs: answered.at - asked.at, outcome: answered.event.outcome };
  }, key);
}

test("added latency shows in the waterfall until the line at the top of the page ends it @long", async () => {
  const [writer] = await ownersOf(cart);
  await choose(writer!.name);
  await press("latency");
  await expect.poll(() => faultsOf(writer!.tab)).toEqual(["latency"]);
  await expect(lab.getByTestId("lab-faults-on")).toContainText("300 ms of added latency");
  await expect(writer!.tab.page.getByTestId("status-faults")).toContainText("slow messages");
  await tabsLab.look("Key");
  await lab.getByTestId("lab-key").fill(cart);
  await lab.getByTestId("lab-value").fill("late");
  await lab.getByTestId("lab-put").click();
  await tabsLab.look("Request");
  await expect(lab.getByTestId("lab-outcome")).toContainText(`put ${cart}`);
  await expect(lab.getByTestId("lab-outcome")).toHaveAttribute("data-outcome", "ok");
  // The writer's end of the link adds 300 ms in each direction.
  expect((await lastAnswer(cart))?.tookMs).toBeGreaterThanOrEqual(590);
  const stored = async (): Promise<number[]> =>
    [...(await lab.getByTestId("lab-waterfall").innerText()).matchAll(/stored after (\d+) ms/g)].map(([, ms]) =>
      Number(ms),
    );
  await expect.poll(async () => Math.max(...(await stored()))).toBeGreaterThanOrEqual(590);

  await lab.getByTestId("lab-end-faults").click();
  await expect.poll(() => faultsOf(writer!.tab)).toEqual([]);
  await expect(lab.getByTestId("lab-faults-on")).toHaveCount(0);
  await act(lab, { do: "put", node: writer!.name, key: "notes/prompt", value: "prompt", context: "none" });
  await expect.poll(async () => (await lastAnswer("notes/prompt"))?.outcome).toBe("ok");
});

test("while a tab is frozen another one keeps its writes, and it gets them when it runs again @long", async () => {
  const [writer, frozen] = await ownersOf(cart);
  const node = await frozen!.tab.node();
  const seen = async (): Promise<string | undefined> =>
    (await writer!.tab.nodes()).find((each) => each.node === node)?.reachability;
  await choose(frozen!.name);
  await press("freeze");
  await expect(lab.locator(`[data-node="${frozen!.name}"]`)).toHaveAttribute("data-state", "frozen");
  await expect(frozen!.tab.page.getByTestId("status-faults")).toContainText("frozen");
  await waitUntil(async () => (await seen()) === "down", { what: "the others take it for down" });
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "meanwhile", context: "none" });
  await waitUntil(async () => (await lastAnswer(cart))?.outcome === "ok", { what: "the put is answered" });
  await waitUntil(async () => (await cluster.hints()) > 0, { what: "another tab keeps a hint for it" });
  expect(await held(lab, [frozen!.name], cart)).toEqual([undefined]);
  await press("thaw");
  await expect(lab.locator(`[data-node="${frozen!.name}"]`)).toHaveAttribute("data-state", "running");
  await waitUntil(async () => (await seen()) === "up", { what: "the others see it again" });
  await waitUntil(async () => (await held(lab, [frozen!.name], cart))[0]?.join() === "meanwhile", {
    what: "the hint has come home",
    timeoutMs: 60_000,
  });
});

test("a full disk refuses writes that others keep, and the last write wins even by a slow clock", async () => {
  const [writer, sick] = await ownersOf(cart);
  await choose(sick!.name);
  await press("disk-full");
  await expect.poll(() => faultsOf(sick!.tab)).toEqual(["disk-full"]);
  // The same button clears the fault, but only once the lab knows about the fault, so wait for that.
  await expect(lab.getByTestId("lab-faults-on")).toContainText("has a full disk");
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "elsewhere", context: "none" });
  await waitUntil(async () => (await lastAnswer(cart))?.outcome === "ok", { what: "the put is answered" });
  const refused = (id: string): Promise<boolean> =>
    lab.evaluate(
      (id) =>
        window.tabringLab!.scene.world.trace.some(
          ({ node, event }) => node === id && event.what === "note" && event.note === "storage-failed",
        ),
      id,
    );
  const sickId = await sick!.tab.node();
  await waitUntil(() => refused(sickId), { what: "the trace tells that its disk refused" });
  expect((await sick!.tab.get(cart)).values).toEqual(["elsewhere"]);
  expect(await held(lab, [sick!.name], cart)).toEqual([undefined]);
  await press("disk-full");
  await waitUntil(async () => (await held(lab, [sick!.name], cart))[0]?.join() === "elsewhere", {
    what: "it gets what it missed",
    timeoutMs: 60_000,
  });

  // Set the node's clock back by an hour.
  await press("skew");
  await expect.poll(() => faultsOf(sick!.tab)).toEqual(["clock"]);
  await act(lab, { do: "bucket", node: writer!.name, bucket: "last", policy: "last-write-wins" });
  await waitUntil(
    () => sick!.tab.page.evaluate(() => window.tabring!.store.buckets().some(({ name }) => name === "last")),
    {
      what: "it has heard of the bucket",
    },
  );
  await writer!.tab.put("last/x", "first", { w: 3 });
  await act(lab, {
    do: "put",
    node: sick!.name,
    key: "last/x",
    value: "second, by a clock that is behind",
    context: "none",
  });
  await waitUntil(async () => (await lastAnswer("last/x"))?.outcome === "ok", { what: "the put is answered" });
  expect((await writer!.tab.get("last/x")).values).toEqual(["second, by a clock that is behind"]);
});

test("a dropped, duplicated or delayed write is recorded, and a read repairs the dropped one", async () => {
  await waitUntil(async () => (await cluster.hints()) === 0, { what: "no hint is left", timeoutMs: 60_000 });
  const [writer, reader] = await ownersOf(cart);
  const [from, to] = [await writer!.tab.node(), await reader!.tab.node()];
  const fatesOf = (key: string): Promise<readonly string[]> =>
    lab.evaluate(
      ({ from, to, key }) =>
        window
          .tabringLab!.scene.world.flights.filter(
            (flight) => flight.kind === "replica-put" && flight.from === from && flight.to === to && flight.key === key,
          )
          .sort((a, b) => a.id - b.id)
          .map(({ fate }) => fate),
      { from, to, key: key as Key },
    );
  await tabsLab.look("Messages");
  await lab.getByTestId("lab-catch-from").selectOption(writer!.name);
  await lab.getByTestId("lab-catch-to").selectOption(reader!.name);
  await lab.getByTestId("lab-catch-kind").selectOption("replica-put");
  await press("catch-drop");
  await expect(lab.getByTestId("lab-catch-waiting")).toHaveAttribute("data-count", "1");
  await expect.poll(() => faultsOf(writer!.tab)).toEqual(["message"]);
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "dropped once", context: "none", w: 2 });
  await waitUntil(async () => (await fatesOf(cart))[0] === "dropped", {
    what: "the recording tells of the dropped one",
  });
  await expect(lab.getByTestId("lab-catch-waiting")).toHaveAttribute("data-count", "0");
  await act(lab, { do: "get", node: writer!.name, key: cart, r: 3 });
  await waitUntil(async () => (await held(lab, [reader!.name], cart))[0]?.join() === "dropped once", {
    what: "it was sent again, or repaired by the read",
  });

  await press("catch-duplicate");
  await expect(lab.getByTestId("lab-catch-waiting")).toContainText("doubles its next replica-put");
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "twice", context: "none", w: 3 });
  await waitUntil(async () => (await fatesOf(cart)).length >= 3, { what: "both are drawn" });
  await press("catch-delay");
  await expect(lab.getByTestId("lab-catch-waiting")).toContainText("delays by 1000 ms its next");
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "late", context: "none", w: 1 });
  await waitUntil(async () => (await fatesOf(cart)).includes("late"), { what: "one is late" });
  await expect.poll(async () => (await reader!.tab.get(cart)).values).toEqual(["dropped once", "late", "twice"]);
});

test("the tabs work without the server and find it again, and one button ends all faults @long", async () => {
  const seeds = (): Promise<(string | undefined)[]> =>
    Promise.all(cluster.tabs.map(async (tab) => (await tab.status())?.seed));
  await tabsLab.look("World");
  await lab.getByTestId("lab-server").click();
  await waitUntil(async () => (await seeds()).every((seed) => seed === "connecting"), {
    what: "all have left the server",
  });
  await expect(lab.getByTestId("lab-server")).toHaveAttribute("data-down", "true");
  const [writer] = await ownersOf(cart);
  await act(lab, { do: "put", node: writer!.name, key: cart, value: "without it", context: "none", w: 3 });
  await waitUntil(async () => (await lastAnswer(cart))?.outcome === "ok", { what: "the put is answered" });
  await lab.getByTestId("lab-server").click();
  await waitUntil(async () => (await seeds()).every((seed) => seed === "connected"), { what: "all have it again" });

  const [a = "", b = "", c = "", d = ""] = await tabsLab.names();
  await act(lab, { do: "freeze", node: a, forMs: 3_600_000 });
  await act(lab, { do: "latency", nodes: [a, b], byMs: 50 });
  await act(lab, { do: "disk-full", node: b, full: true });
  await act(lab, { do: "skew", node: c, byMs: 1_000 });
  // Node `a` is frozen and sends no tree requests, so no reply triggers this fault and it stays pending.
  await act(lab, { do: "catch", from: d, to: a, kind: "tree-reply", how: "drop", byMs: 0 });
  await act(lab, { do: "cut", side: [d], other: [c] });
  await act(lab, { do: "loss", perMille: 10 });
  await act(lab, { do: "server", down: true });
  await expect(lab.getByTestId("lab-faults-on")).toHaveAttribute("data-count", "4");
  const all = (): Promise<number[]> => Promise.all(cluster.tabs.map(async (tab) => (await faultsOf(tab)).length));
  await expect.poll(all).toEqual([4, 4, 4, 4]);
  await endFaults();
});

test("a cut leaves a hint that is delivered after the heal, and the lab closes and opens a tab @long", async () => {
  const names = await tabsLab.names();
  const [first, second] = await ownersOf(cart);
  const [{ name: writer, tab: writerTab }, { name: away, tab: awayTab }] = [first!, second!];
  const awayId = await awayTab.node();
  const others = await lab.evaluate(
    (away) => window.tabringLab!.scene.nodes.map(({ name }) => name).filter((name) => name !== away),
    away,
  );
  expect(await act(lab, { do: "cut", side: [away], other: others })).toBe(true);
  await waitUntil(() => awayTab.page.evaluate(() => window.tabring!.store.faults.current !== "none"), {
    what: "the tab is cut",
  });
  await waitUntil(() => lab.evaluate(() => window.tabringLab!.scene.cuts.length > 0), { what: "the cut is drawn" });
  await waitUntil(async () => (await writerTab.nodes()).find(({ node }) => node === awayId)?.reachability === "down", {
    what: "the others take it for down",
  });
  await act(lab, { do: "put", node: writer, key: cart, value: "while away", context: "none" });
  await tabsLab.look("Hints");
  await expect(lab.getByTestId("lab-hints")).not.toHaveAttribute("data-count", "0", { timeout: 20_000 });
  expect(await cluster.hints()).toBeGreaterThan(0);
  await act(lab, { do: "heal" });
  await expect(lab.getByTestId("lab-hints")).toHaveAttribute("data-count", "0", { timeout: 60_000 });
  await waitUntil(async () => (await held(lab, [away], cart))[0]?.join() === "while away", {
    what: "the hint has come home",
    timeoutMs: 60_000,
  });

  // Actions that real tabs do not support are disabled, with an explanation.
  await tabsLab.look("Node");
  await chooseNode(lab, names[0]!);
  await expect(lab.locator('[data-act="crash"]')).toBeDisabled();
  await expect(lab.getByTestId("lab-limits")).toBeVisible();
  await lab.locator('[data-act="close"]').click();
  await expect(lab.locator(`[data-node="${names[0]}"]`)).toHaveAttribute("data-state", "down");
  await expect(cluster.tabs[0]!.page.getByTestId("node-closed")).toBeVisible();
  await lab.locator('[data-act="restart"]').click();
  await expect(lab.locator(`[data-node="${names[0]}"]`)).toHaveAttribute("data-state", "running");
  await cluster.settled({ members: 4 });
});
