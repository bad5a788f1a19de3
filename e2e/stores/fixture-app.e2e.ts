/** Tests `tabring/playwright` on an application that has its own server, a login and a service worker. */

import { existsSync } from "node:fs";
import { FixtureCluster } from "../../playwright/fixture-cluster.ts";
import { tabringOptionsOf } from "../../playwright/fixture-options.ts";
import { type AppSetup, type Device, type StartApp, expect, test } from "../../playwright/index.ts";
import { startServer } from "../../src/server/store-server.ts";
import config from "../support/login-page/playwright.config.ts";
import { addNote, expectNotes } from "../support/notes.ts";

const OPTIONS = { ...(config.use!.tabringOptions as object), timeoutMs: 60_000 };
test.use({ tabringOptions: OPTIONS, serviceWorkers: "allow" });

/** The service worker has not stored this path, so only the server can answer. */
const canFetch = ({ page }: Device): Promise<boolean> =>
  page.evaluate(() => fetch("/grant").then(Boolean, () => false));
const personOf = (device: Device) => device.evaluate(({ status }) => status.person);

test("devices sign in to the application's server, and faults also cut their HTTP requests", async ({ tabring }) => {
  const { server } = tabring;
  const stored = async (key: string) => (await server.store.bucket("notes").get(key)).value;
  const [ada, bob] = [await tabring.device("ada"), await tabring.device("bob")];
  await tabring.online();
  expect([ada.page.url(), (await ada.newTab("?second")).url()]).toEqual([
    server.address.href,
    `${server.address}?second`,
  ]);
  await ada.tabs[1]!.close();
  expect(await personOf(ada)).not.toBe(await personOf(bob));
  await ada.page.evaluate(async () => void (await navigator.serviceWorker.ready));

  await ada.setOffline(true);
  expect(await canFetch(ada)).toBe(false);
  await ada.reopen();
  expect(await canFetch(ada)).toBe(false);
  await addNote(ada.page, "offline");
  await expect.poll(() => ada.evaluate((store) => store.unspread.current)).toBe(1);
  expect(await stored("offline")).toBeUndefined();

  await tabring.partition([bob]);
  await ada.setOffline(false);
  expect([await canFetch(ada), await canFetch(bob)]).toEqual([true, false]);
  await tabring.converged([ada, server]);
  expect(await stored("offline")).toBe("offline");
  await expectNotes([bob.page], []);
  await bob.throttle({});
  await tabring.heal();
  await expectNotes([bob.page], ["offline"]);
  expect(bob.traffic.received).toBeGreaterThan(0);

  await server.stop();
  expect(await canFetch(bob)).toBe(false);
  await addNote(bob.page, "stopped");
  await server.start();
  const phone = await tabring.device("phone", { user: "ada" });
  await tabring.converged();
  expect(await stored("stopped")).toBe("stopped");
  await expectNotes([phone.page], ["offline", "stopped"]);
  expect(await personOf(phone)).toBe(await personOf(ada));
  const visitor = await tabring.device("visitor", { user: null });
  expect(await visitor.context.cookies()).toEqual([]);
});

test("an application that ignores its setup is rejected by name, and closed", async ({ browser }, testInfo) => {
  const wrong: [StartApp, string][] = [
    [async () => undefined as never, "did not return a `store`"],
    [({ dataFolder }) => startServer({ port: 0, dataFolder }), "Pass `http`"],
    [({ http }) => startServer({ http, dataFolder: testInfo.outputPath("own") }), "Pass `dataFolder`"],
    [() => Promise.reject(new Error("its own error")), "its own error"],
  ];
  for (const [start, message] of wrong) {
    let given!: AppSetup;
    const app: StartApp = (setup) => start((given = setup));
    const opened = FixtureCluster.open({ app }, { browser, baseURL: undefined, step: (_, body) => body() });
    await expect(opened).rejects.toThrow(message);
    expect([given.http.listening, given.http.listenerCount("upgrade"), existsSync(given.dataFolder)]).toEqual([
      false,
      0,
      false,
    ]);
  }
  expect(() => tabringOptionsOf({ ...OPTIONS, capacity: 1 }, ".")).toThrow("`capacity` would have no effect");
});
