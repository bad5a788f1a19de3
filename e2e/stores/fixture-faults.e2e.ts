/** Tests `randomFaults` of `tabring/playwright`: that each fault is real, and what a run reports. */

import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { FixtureDevice } from "../../playwright/fixture-device.ts";
import { FAULTS } from "../../playwright/fixture-faults.ts";
import { type FaultName, type RandomFaultsOptions, expect, test } from "../../playwright/index.ts";
import { Prng } from "../../src/base/prng.ts";
import { STORE } from "../support/devices.ts";

test.use({ tabringOptions: { ...STORE, capacity: 1, quorum: { partitions: 16 }, timeoutMs: 60_000 } });

/** With this seed, two actions begin well before the first fault. */
const BRIEF = { seed: 22, durationMs: 1, faultMsMax: 200, actions: { idle: async () => {} }, check() {} };

test("each built-in fault has its effect, and undoes it", async ({ tabring }) => {
  const { server } = tabring;
  const device = (await tabring.device("ada")) as FixtureDevice;
  const during = async (name: FaultName, hold: () => Promise<void>) => {
    await tabring.converged();
    const prng = Prng.fromNumber(1);
    await FAULTS[name].inject({ tabring, device, devices: [device], prng, hold, interrupt() {}, setTarget() {} });
    await tabring.converged();
  };
  let sockets = 0;
  device.page.on("websocket", () => sockets++);
  const isOnServer = async (key: string) => (await server.store.inspector.recordsOf(`n/${key}`)).record !== undefined;

  for (const name of ["silent link", "lost replies", "offline", "partition"] as const) {
    let socketsBefore = 0;
    await during(name, async () => {
      socketsBefore = sockets;
      const answered = await device.evaluate(
        async (store, key) => (await store.bucket("n").put(key, 1, { w: 2, timeoutMs: 700 })).report.answered,
        name,
      );
      expect(answered, name).not.toContain(server.store.status.node);
      await expect.poll(() => isOnServer(name), name).toBe(name === "lost replies");
      expect(await device.page.evaluate(() => navigator.onLine), name).toBe(name !== "offline");
    });
    expect(await isOnServer(name), name).toBe(true);
    if (name !== "silent link") expect(sockets, name).toBeGreaterThan(socketsBefore);
  }

  const goodbyes = () => device.page.evaluate(() => document.cookie);
  const sayGoodbye = (text: string) =>
    device.page.evaluate((text) => addEventListener("pagehide", () => (document.cookie = `goodbye=${text}`)), text);
  await sayGoodbye("reload");
  await during("reload", async () => {});
  expect(await goodbyes()).toBe("goodbye=reload");
  await sayGoodbye("crash");
  await during("crash", async () => expect(device.tabs).toEqual([]));
  expect(await goodbyes()).toBe("goodbye=reload");
  await during("server restart", () => expect(fetch(server.address)).rejects.toThrow("fetch failed"));
});

test("an action that a reload, a crash or a custom fault ends is reported as interrupted", async ({ tabring }) => {
  await tabring.device("ada");
  const reopen: RandomFaultsOptions["customFaults"] = {
    reopen: (device, { interrupt }) => (interrupt(), device.reopen()),
  };
  for (const chosen of [{ faults: ["reload"] }, { faults: ["crash"] }, { faults: [], customFaults: reopen }] as const) {
    const { actions, faults } = await tabring.randomFaults({
      ...BRIEF,
      ...chosen,
      actions: { wait: async ({ page }, { id }) => (id === "ada-2" ? page.getByText("never shown").click() : id) },
    });
    expect(faults.map(({ name, target }) => [name, target])).toEqual([[chosen.faults[0] ?? "reopen", "ada"]]);
    expect(actions.slice(0, 2).map(({ outcome, result, error }) => [outcome, result, error])).toEqual([
      ["completed", "ada-1", undefined],
      ["interrupted", undefined, expect.any(Error)],
    ]);
  }
});

test("an action that waits for the store of a tab that crashes is interrupted at once", async ({ tabring }) => {
  await tabring.device("ada");
  const { actions } = await tabring.randomFaults({
    ...BRIEF,
    faults: [],
    customFaults: { none: async (_, { interrupt }) => interrupt() },
    actions: {
      async wait(device, { id, signal }) {
        if (id !== "ada-2") return;
        if (!signal.aborted) await once(signal, "abort");
        await device.page.goto("about:blank");
        const waiting = device.store();
        await Promise.allSettled([waiting, device.crash().then(() => device.reopen())]);
        await waiting;
      },
    },
  });
  expect(actions[1]).toMatchObject({ outcome: "interrupted", error: { name: "NotReadyError" } });
});

test("an assertion about a page that a fault has closed counts as interrupted", async ({ tabring }) => {
  await tabring.device("ada");
  const { actions } = await tabring.randomFaults({
    ...BRIEF,
    faults: [],
    customFaults: { reopen: (device, { interrupt }) => (interrupt(), device.reopen()) },
    actions: {
      async look({ page }, { id }) {
        if (id !== "ada-2") return;
        await page.waitForEvent("close");
        await expect(page.locator("body"), "the page is saved").toHaveAttribute("data-saved", "true");
      },
    },
  });
  expect(actions[1]).toMatchObject({ outcome: "interrupted", error: { message: expect.stringMatching(/is saved/) } });
});

test("an action's own error fails the run with its schedule, even during an interruption", async ({ tabring }) => {
  await tabring.device("ada");
  const run = (buggy: RandomFaultsOptions["actions"][string]) =>
    tabring.randomFaults({ ...BRIEF, faults: ["reload"], actions: { buggy } });
  await expect(run(({ page }) => page.getByText("never shown").click({ timeout: 1 }))).rejects.toThrow(
    /Timeout 1ms.*seed 22, in the action "buggy" \(ada-1\)/s,
  );
  await expect(run((_, { signal }) => once(signal, "abort").then(() => void JSON.parse("{")))).rejects.toMatchObject({
    name: "SyntaxError",
    message: expect.stringMatching(/reload: ada.*`seed: 22`.*does not fix a browser's timing/s),
  });
  await expect(run((_, { signal }) => once(signal, "abort"))).rejects.toThrow("No action completed");
});

test("wrong options of randomFaults are rejected by name", async ({ tabring }) => {
  await expect(tabring.randomFaults(BRIEF)).rejects.toThrow("no open device");
  const ada = await tabring.device("ada");
  const wrong = {
    seed: [undefined, -1, 0.5, "1"],
    actions: [undefined, {}, [() => {}], { add: 1 }],
    check: [undefined],
    devices: [[], [ada, ada], [tabring.server], ada],
    durationMs: [0, Number.NaN],
    faultMsMax: [-1],
    faults: [[], ["flood"], "crash"],
    customFaults: [{ crash() {} }, { flood: 1 }],
    minutes: [1],
  };
  for (const [name, values] of Object.entries(wrong))
    for (const value of values)
      await expect(tabring.randomFaults({ ...BRIEF, [name]: value })).rejects.toThrow(`\`${name}\``);
});

test("the manual's example fails with a resurrected item, and prints every fault and the seed", ({}, testInfo) => {
  const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
  const flags = ["-c", pathOf("../support/union-cart"), "--reporter=list", "--output", testInfo.outputPath()];
  const { status, stdout } = spawnSync(
    process.execPath,
    [pathOf("../../node_modules/@playwright/test/cli.js"), "test", ...flags],
    { encoding: "utf8", env: { ...process.env, FORCE_COLOR: "0" } },
  );
  expect(stdout).toMatch(/Error: resurrected items.*"book-\d+".*seed 1, in `check`.*`seed: 1`/s);
  for (const name of Object.keys(FAULTS)) expect(stdout).toContain(` ${name}: `);
  expect(status).toBe(1);
});
