/** Tests that `tabring/playwright` works with relative URLs, a test's own routes, logins and prepared data. */

import { mkdir, readFile, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Route } from "@playwright/test";
import { WebSocketServer } from "ws";
import { tabringOptionsOf } from "../../playwright/fixture-options.ts";
import { type StartApp, expect, test } from "../../playwright/index.ts";
import { startServer } from "../../src/server/store-server.ts";
import { openShared } from "../support/devices.ts";
import { app as startApp } from "../support/login-page/app.ts";
import config from "../support/login-page/playwright.config.ts";
import { addNote, expectNotes } from "../support/notes.ts";

/** Adds a WebSocket of the application's own. */
const app: StartApp = (setup) => {
  const chat = new WebSocketServer({ noServer: true });
  setup.http.on("upgrade", (request, socket, head) => {
    if (request.url === "/chat") chat.handleUpgrade(request, socket, head, (own) => own.on("error", () => {}));
  });
  return startApp(setup);
};
const OPTIONS = { ...(config.use!.tabringOptions as object), app, timeoutMs: 60_000, trace: "off" } as const;
test.use({ tabringOptions: OPTIONS });

test("relative URLs work, and no route, WebSocket or `page.request` gets through a cut", async ({ tabring }) => {
  const ada = await tabring.device("ada", { user: null });
  const { page, context } = ada;
  await page.goto("/?orders");
  await expect(page).toHaveURL("/?orders");
  const canFetch = () => page.evaluate(() => fetch("/cluster").then(Boolean, () => false));
  const handlers = [
    (route: Route) => route.continue(),
    (route: Route) => route.fallback(),
    (route: Route) =>
      route.fetch().then(
        (response) => route.fulfill({ response }),
        () => route.abort(),
      ),
  ];
  const connect = () =>
    page.evaluateHandle(async () => {
      const socket = new WebSocket("/chat");
      await new Promise((resolve) => (socket.onopen = socket.onclose = resolve));
      return socket;
    });
  const isOpen = (socket: WebSocket) => socket.readyState === WebSocket.OPEN;
  const expectAllWays = async (areOpen: boolean) => {
    const ways = [
      await page.request.get("/cluster").then(Boolean, () => false),
      await (await connect()).evaluate(isOpen),
    ];
    for (const owner of [page, context])
      for (const handler of handlers) {
        await owner.route("**/cluster", handler);
        ways.push(await canFetch());
        await owner.unrouteAll();
        ways.push(await canFetch());
      }
    expect(ways).toEqual(ways.map(() => areOpen));
  };
  for (const cut of [() => ada.setOffline(true), () => tabring.partition([ada])]) {
    const socket = await connect();
    await cut();
    await expectAllWays(false);
    await expect.poll(() => socket.evaluate(isOpen)).toBe(false);
    await tabring.heal();
    await expectAllWays(true);
  }
});

test("a service worker stays offline after `unrouteAll`", async ({ tabring }) => {
  const ada = await tabring.device("ada", { user: null, context: { serviceWorkers: "allow" } });
  await ada.page.evaluate(async () => void (await navigator.serviceWorker.ready));
  const canFetch = () => ada.context.serviceWorkers()[0]!.evaluate(() => fetch("/grant").then(Boolean, () => false));
  expect(await canFetch()).toBe(true);
  await ada.setOffline(true);
  await ada.context.unrouteAll();
  expect(await canFetch()).toBe(false);
});

test("the waits leave out a signed-out device, but report a store that does not open", async ({ tabring }) => {
  const ada = await tabring.device("ada", { user: null });
  const { page } = ada;
  const soon = { timeoutMs: 1_500 };
  await tabring.converged();
  await expect(tabring.online([ada], { timeoutMs: 500 })).rejects.toThrow("ada has no open store");

  await page.route("**/grant", (route) => route.fulfill({ body: "nonsense" }));
  await Promise.all([page.waitForEvent("pageerror"), page.goto("/sign-in?name=ada")]);
  await expect(tabring.online(undefined, soon)).rejects.toThrow(/ada has no open store.*did not return a grant/);
  await page.unrouteAll();

  const signOuts = [
    () => ada.evaluate((store) => store.signOut()),
    () => ada.context.clearCookies().then(() => page.reload()),
    () => page.route("**/grant", (route) => route.fulfill({ body: "" }), { times: 1 }).then(() => page.reload()),
  ];
  for (const signOut of signOuts) {
    await page.goto("/sign-in?name=ada");
    await tabring.online();
    expect(await page.getByLabel("Note").isEnabled()).toBe(true);
    await signOut();
    await tabring.converged();
  }

  await page.reload();
  await tabring.online();
  await page.route("**/cluster", (route) => route.abort());
  await page.reload();
  await expect(tabring.online(undefined, soon)).rejects.toThrow("ada has no open store");
});

test("random faults load no page while its HTTP requests are cut", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const { faults } = await tabring.randomFaults({
    seed: 1,
    durationMs: 1,
    faults: ["offline", "reload"],
    actions: { add: ({ page }, { id }) => addNote(page, id) },
    check: () => expect(ada.page.getByRole("listitem").first()).toBeVisible(),
  });
  expect(faults[1]!.startMs).toBeGreaterThanOrEqual(faults[0]!.endMs!);
});

test("a test starts from a copy of prepared data, and a wrong folder is rejected", async ({ browser }, testInfo) => {
  const root = testInfo.outputPath();
  const open = (dataFrom: string) => openShared(browser, tabringOptionsOf({ ...OPTIONS, dataFrom }, root));
  const dataFolder = join(root, "outer/data");
  const server = await startServer({ port: 0, dataFolder, capacity: 1, quorum: { partitions: 16 } });
  try {
    await server.store.bucket("notes").put("prepared", "prepared");
    await expect(open("outer/data")).rejects.toThrow("a running server uses");
  } finally {
    await server.close();
  }
  const contents = async () =>
    Promise.all((await readdir(dataFolder)).map((name) => readFile(join(dataFolder, name), "hex").catch(() => name)));
  const before = await contents();

  const tabring = await open("outer/data");
  try {
    await tabring.server.store.bucket("notes").put("new", "new");
    await tabring.server.restart();
    await expectNotes([(await tabring.device("ada")).page], ["new", "prepared"]);
  } finally {
    await tabring.dispose();
  }
  expect(await contents()).toEqual(before);

  await mkdir(join(root, "other"));
  await expect(open("other")).rejects.toThrow("has no tabring.db");
  await writeFile(join(root, "other/tabring.db"), "This is no database.");
  await expect(open("other")).rejects.toThrow("the server could not start from");
  await expect(open("other/tabring.db")).rejects.toThrow("is not a folder");
  await expect(open("missing")).rejects.toThrow(/dataFrom.*missing, which does not exist/);
  await expect(open("outer")).rejects.toThrow("where the server did not look");
});
