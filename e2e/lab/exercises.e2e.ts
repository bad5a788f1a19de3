/** Tests the code exercises in a browser: the editor, the sandbox, and the replay of a counterexample. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Locator, type Page, expect } from "@playwright/test";
import { check as checkInNode } from "../../app/lab/exercises/check.ts";
import { EXERCISES } from "../../app/lab/exercises/index.ts";
import { withReplay } from "../../app/lab/exercises/story/with-replay.ts";
import { edited } from "../../app/lab/exercises/testing/solution-set.ts";
import { SOLUTIONS } from "../../app/lab/exercises/testing/solutions.ts";
import { EXERCISE_TITLES, type ExerciseId } from "../../app/lab/exercises/titles.ts";
import { SHOP, openShared } from "../support/devices.ts";
import { FULL } from "../support/full.ts";
import { assertAccessible, test } from "../support/lab-page.ts";

const MERGE = "#/lab/exercise/merge-carts?seed=1";
const editorOf = (page: Page): Locator => page.getByRole("textbox", { name: "Your code" });

async function check(page: Page, source: string): Promise<Locator> {
  await editorOf(page).press("ControlOrMeta+a");
  await page.keyboard.insertText(source);
  await page.keyboard.press("ControlOrMeta+Enter");
  const verdict = page.getByTestId("exercise-verdict").filter({ hasNotText: "You have changed the code" });
  await verdict.waitFor();
  return verdict;
}

test("a wrong merge gets a counterexample that replays in the lab, and a right one passes", async ({ openPage }) => {
  const page = await openPage("#/lab/exercise/merge-removals?seed=1", { reducedMotion: "reduce" });
  await page.getByTestId("exercise-check").click();
  await expect(page.getByTestId("exercise-verdict")).toContainText("Dune must not be in it");
  await assertAccessible(page);

  const [lab] = await Promise.all([page.context().waitForEvent("page"), page.getByTestId("exercise-replay").click()]);
  await expect(lab.getByTestId("story-failure")).toContainText("Dune must not be in it");
  await expect(lab.getByTestId("story-diagram")).toContainText("removes Dune");
  await expect(lab.getByTestId("story-diagram")).toBeInViewport({ ratio: 1 });
  await lab.getByRole("link", { name: "Explore it in the lab" }).click();
  await expect(lab.getByTestId("lab-page")).toBeVisible();

  await expect(await check(page, SOLUTIONS["merge-removals"].right(1))).toHaveAttribute("data-outcome", "passed");
  await page.reload();
  await expect(editorOf(page), "the code survives a reload").toContainText("removed.includes(id)");
  await expect(page.getByTestId("exercise-solved")).toBeVisible();
  await page.getByRole("button", { name: "Restore the starting code" }).click();
  await expect(editorOf(page), "the question was dismissed").toContainText("removed.includes(id)");
  page.once("dialog", (dialog) => void dialog.accept());
  await page.getByRole("button", { name: "Restore the starting code" }).click();
  await expect(editorOf(page)).not.toContainText("removed.includes(id)");
  await editorOf(page).press("ControlOrMeta+z");
  await expect(editorOf(page), "undo brings it back").toContainText("removed.includes(id)");
  await page.keyboard.press("Escape");
  await page.keyboard.press("Tab");
  await expect(page.getByTestId("exercise-check")).toBeFocused();
  await page.getByRole("link", { name: /^Unit: / }).click();
  await expect(page.locator("[data-lesson=merge-removals]")).toContainText("Done");
});

test("two tabs of an exercise edit the same code", async ({ openPage }) => {
  const first = await openPage(MERGE);
  const second = await first.context().newPage();
  await second.goto(first.url());
  await editorOf(second).waitFor();
  for (const [page, other, word] of [
    [first, second, "first"],
    [second, first, "second"],
  ] as const) {
    await editorOf(page).press("ControlOrMeta+Home");
    await page.keyboard.type(`// ${word}\n`);
    await expect(editorOf(other)).toContainText(`// ${word}`);
  }
  await first.reload();
  await expect(editorOf(first)).toContainText("// second// first");
});

test("a node's failure can be stepped through and opened by a link, and a right node passes @long", async ({
  openPage,
}) => {
  const page = await openPage("#/lab/exercise/broadcast?seed=1", { reducedMotion: "reduce" });
  await page.setViewportSize({ width: 1280, height: 800 });
  await check(
    page,
    `const values = [];
    function onRequest(request) {
      if (request.type === "read") return reply(request, values);
      console.log("got", request.value);
      values.push(request.value);
      for (const peer of peers) send(peer, { type: "<b>news</b>" });
      reply(request);
    }
    function onMessage() {}`,
  );
  const story = page.getByTestId("story");
  await expect(story).toBeInViewport({ ratio: 1 });
  await expect(page.getByTestId("story-failure")).toContainText("Every node must get every value");
  await expect(page.getByTestId("story-ending")).toContainText("Is up, and has no timer.");
  await page.getByTestId("story-diagram").getByText("<b>news</b>").first().click();
  await expect(page.getByTestId("story-step")).toContainText("broadcast");
  await expect(story).toContainText("console: got");
  await expect(story.locator(".changed")).toContainText(/values\s+\["\w+"\]\s+was \[\]/);
  const slider = page.getByRole("slider", { name: "Step" });
  const step = Number(await slider.inputValue());
  await page.keyboard.press("ArrowLeft");
  await expect(slider).toHaveValue(String(step - 1));
  await assertAccessible(page);

  const href = (await page.getByTestId("exercise-replay").getAttribute("href"))!;
  const linked = await openPage(`${href}&big`);
  await expect(linked.getByRole("button", { name: "Big type" })).toHaveAttribute("aria-pressed", "true");
  await linked.getByRole("button", { name: "All steps as text" }).click();
  await expect(linked.getByTestId("story-text")).toContainText("<b>news</b>");
  await assertAccessible(linked);
  await linked.evaluate((hash) => (location.hash = hash), href.slice(0, -20));
  await expect(linked.getByRole("alert")).toContainText("truncated or modified");
  await linked.close();

  await editorOf(page).fill(SOLUTIONS.broadcast.right(1));
  await page.getByTestId("exercise-check").click();
  await page.getByRole("button", { name: "Cancel" }).click();
  await expect(page.getByTestId("exercise-trouble")).toContainText("cancelled");
  await page.getByTestId("exercise-check").click();
  // A pass plays the whole search, which takes up to half a minute on an idle computer.
  await expect(page.getByTestId("exercise-costs")).toContainText(/Messages per request\s*\d/, { timeout: 240_000 });
  await assertAccessible(page, "[data-testid=exercise-verdict]");
  await expect(page.getByTestId("story-failure")).toContainText("breaks no promise");
  await page.getByRole("button", { name: "Steer from here" }).click();
  await page.getByRole("button", { name: "Run to the end" }).click();
  await expect(page.getByTestId("story-failure")).toContainText("kept every promise");
  await page.getByRole("link", { name: `Next: ${EXERCISE_TITLES["count-once"]}` }).click();
  await expect(page.getByTestId("exercise")).toHaveAttribute("data-exercise", "count-once");
});

test("a student steers a node into breaking a promise, and an earlier failure is replayed", async ({ openPage }) => {
  const page = await openPage("#/lab/exercise/leader-election?seed=1", { reducedMotion: "reduce" });
  const source = `let asked = 0;
    function onStart() { setTimer("election", 300); }
    function onTimer() { for (const peer of peers) send(peer, "ask"); }
    function onMessage(from, message) {
      if (message === "vote") return elected(1);
      asked++;
      send(from, "vote");
    }
    function onRequest(request) { reply(request, null); }`;
  await expect(await check(page, source)).not.toContainText("earlier check");
  const [headline, stateOfB] = [page.getByTestId("story-failure"), page.locator("[data-node=B]")];
  async function press(group: string, name: string): Promise<void> {
    await page.getByRole("group", { name: group }).getByRole("button", { name, exact: true }).first().click();
    await expect(page.getByRole("group", { name: "Steering" })).toHaveAttribute("aria-busy", "false");
  }

  // Every history begins with the same step, whatever the search has found.
  await page.getByRole("slider", { name: "Step" }).fill("1");
  await press("Steering", "Steer from here");
  await press("Node A", "Fire election");
  await press("A → C ask", "Drop");
  await expect(page.getByRole("group", { name: "A → C" })).toHaveCount(0);
  await press("A → B ask", "Deliver");
  await press("B → A vote", "Deliver");
  await press("Node B", "Crash");
  await expect(stateOfB).toContainText("Crashed");
  await press("Steering", "Undo");
  await expect(stateOfB).toContainText(/asked\s+1/);
  await press("Node C", "Fire election");
  await press("C → B ask", "Deliver");
  await expect(headline).toContainText("No promise is broken");
  await assertAccessible(page, "[data-testid=story]");
  await press("B → C vote", "Deliver");
  await expect(headline).toContainText(/C .*term 1.* A /);

  const linked = await openPage((await page.getByTestId("exercise-replay").getAttribute("href"))!);
  await expect(linked.getByTestId("story-diagram")).toContainText("You drop");
  await linked.close();
  await page.reload();
  await expect(await check(page, source)).toContainText("A history from an earlier check still fails");
});

test("an endless loop is stopped, and the next check works under the server's security policy", async ({
  borrow,
  browser,
}) => {
  const tabring = await openShared(browser, SHOP);
  const page = await (await borrow()).newPage();
  try {
    const response = await page.goto(`${tabring.server.address.href}${MERGE}`);
    expect(response!.headers()["content-security-policy"]).toContain("script-src 'self';");
    await expect(await check(page, "function merge() { for (;;); }")).toContainText(/merge\(.*did not finish/);
    await expect(await check(page, "function merge() {\n null.x }")).toContainText(/TypeError.*\(line 2\)/);
    await expect(await check(page, "const merge = (carts) => carts[0]")).toContainText("is lost");
    const greedy = "function merge() { for (const all = []; ; ) all.push(new Array(1e6).fill(1)); }";
    await expect(await check(page, greedy)).toContainText("more than 64 MiB");
  } finally {
    await page.close();
    await tabring.dispose();
  }
});

test("on static hosting, code reaches no storage or network, and cannot forge a verdict", async ({ page, files }) => {
  const requests: string[] = [];
  const mock = createServer((request, response) => {
    requests.push(request.url!);
    response.writeHead(200, { "access-control-allow-origin": "*", "content-type": "text/javascript" }).end();
  });
  await once(mock.listen(0, "localhost"), "listening");
  const address = `http://localhost:${(mock.address() as AddressInfo).port}`;
  try {
    await page.goto(`${files.address}${MERGE}`);
    const verdict = await check(
      page,
      `const attempts = {
        storage: () => indexedDB.open("tabring-shop"),
        page: () => parent.location.hash,
        request: () => fetch("${address}/fetch"),
        script: () => importScripts("${address}/script"),
        socket: () => new WebSocket("${address.replace("http", "ws")}/socket"),
        verdict: () => postMessage({ result: { outcome: "passed" } }),
      };
      import("${address}/module").catch(() => {});
      function merge(carts) {
        const worked = Object.keys(attempts).filter((name) => { try { return attempts[name](), true; } catch {} });
        console.log("worked", worked);
        return carts[0];
      }`,
    );
    await expect(verdict).toHaveAttribute("data-outcome", "failed");
    await expect(verdict).toContainText("worked []");
    await page.evaluate((url) => fetch(url).then(() => undefined), `${address}/page`);
    expect(requests).toEqual(["/page"]);
  } finally {
    mock.closeAllConnections();
    mock.close();
  }
});

test("the browser finds the counterexample that the source finds, also in a Raft that prints @long", async ({
  openPage,
}) => {
  const [id, handler] = ["replicated-log", "function onMessage(from, m) {"] as const;
  const plain = SOLUTIONS[id].subtle!["commits earlier terms"]!;
  const source = edited(plain, handler, `${handler} console.log("-".repeat(6000));`);
  const { summary, replay } = withReplay(id, await checkInNode(EXERCISES[id], source, 1), undefined);
  const page = await openPage(`#/lab/exercise/${id}?seed=1`);
  await expect(await check(page, source)).toContainText(summary);
  // The link holds every step of the history.
  expect(await page.getByTestId("exercise-replay").getAttribute("href")).toContain(replay!);
});

// The unit tests play every solution. This repeats them in the sandbox, and reports how long a student waits.
test("solutions get the same verdicts in the sandbox @long", async ({ openPage }) => {
  for (const id of Object.keys(EXERCISE_TITLES) as ExerciseId[]) {
    const page = await openPage(`#/lab/exercise/${id}?seed=1`);
    await editorOf(page).waitFor();
    const isNode = await page.getByText("The node’s API").isVisible();
    const { wrong, subtle = {} } = SOLUTIONS[id];
    const mistakes = [
      ...Object.entries(wrong).map(([name, [source, failure]]) => ({ name, source, failure })),
      ...Object.entries(subtle).map(([name, source]) => ({ name, source, failure: undefined })),
    ];
    expect(mistakes, `the wrong solutions of ${id}`).not.toHaveLength(0);
    for (const { name, source, failure } of mistakes.slice(0, FULL && !isNode ? undefined : 1)) {
      const startedMs = performance.now();
      const verdict = await check(page, source);
      await expect(verdict).toHaveAttribute("data-outcome", "failed");
      // A node may break several promises, and the page tries the previous solution's failure first.
      if (!isNode && failure) await expect(verdict.getByText(failure)).toBeVisible();
      await expect(page.getByTestId("story")).toBeInViewport({ ratio: 1 });
      const steps = await page.getByRole("slider", { name: "Step" }).inputValue();
      console.log(`${id}, ${name}: ${steps} steps in ${Math.round(performance.now() - startedMs)} ms`);
    }
    if (FULL && !isNode)
      await expect(await check(page, SOLUTIONS[id].right(1))).toHaveAttribute("data-outcome", "passed");
    await page.close();
  }
});

test("in a counterexample, the nodes of one side stand together, so that no arrow crosses a cut", async ({
  openPage,
}) => {
  const page = await openPage("#/lab/exercise/compare-clocks?seed=1");
  // This code is wrong only if A and C are ahead in one clock, and B in the other.
  await check(
    page,
    `function compare(a, b) {
      const ahead = (x, y) => Object.keys(x).filter((node) => x[node] > (y[node] ?? 0)).sort().join("");
      const [first, second] = [ahead(a, b), ahead(b, a)];
      if (first === "AC" && second === "B") return "after";
      return first ? (second ? "concurrent" : "after") : second ? "before" : "equal";
    }`,
  );
  await expect(page.locator("svg.head text")).toHaveText(["A", "C", "B"]);
});
