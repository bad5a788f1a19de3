/** A write that only waits behind its own page's writes must not fail. `TABRING_CPU_SLOWDOWN` sets the CPU's factor. */

import { expect, test } from "../../playwright/index.ts";
import { chromiumLaunch } from "../support/browser.ts";
import { STORE } from "../support/devices.ts";

const PUTS = 10_000;
const SLOWDOWN = Number(process.env["TABRING_CPU_SLOWDOWN"] ?? 4);
const PATIENT = { timeout: 180_000 };

// The test prints a time, so the optimizing compiler stays on.
test.use({ launchOptions: chromiumLaunch() });

for (const role of ["member", "guest"] as const)
  test.describe(() => {
    test.use({ tabringOptions: { ...STORE, capacity: role === "guest" ? 1 : 0 } });

    test(`10,000 puts at once all succeed in a ${role}'s slow tab with a live list @long`, async ({ tabring }) => {
      test.setTimeout(600_000);
      let { link } = tabring;
      if (role === "guest") {
        const limits = { requestsPerSecond: PUTS, bytesPerSecond: 4_000_000 };
        await tabring.server.store.setRole("writer", { write: ["rows/"], limits });
        link = await tabring.guestLink({ role: "writer" });
      }
      const device = await tabring.device(role, { link });
      await device.evaluate(async (store) => {
        await store.ready();
        store
          .bucket("rows")
          .live()
          .subscribe(({ length }) => (document.title = String(length)));
      });
      const session = await device.context.newCDPSession(device.page);
      await session.send("Emulation.setCPUThrottlingRate", { rate: SLOWDOWN });

      const { ms, errors } = await device.evaluate(async (store, length) => {
        const [rows, startedAt] = [store.bucket("rows"), performance.now()];
        const errors: Record<string, number> = {};
        const count = ({ name }: Error) => (errors[name] = (errors[name] ?? 0) + 1);
        await Promise.all(Array.from({ length }, (_, n) => rows.put(`row-${n}`, { n }).catch(count)));
        return { ms: Math.round(performance.now() - startedAt), errors };
      }, PUTS);
      console.log(`${PUTS} puts of a ${role}, with the CPU slowed ${SLOWDOWN} times: ${ms} ms`);
      expect(errors).toEqual({});
      await expect(device.page).toHaveTitle(String(PUTS), PATIENT);
      if (role === "guest") {
        await expect.poll(() => device.evaluate(({ unspread }) => unspread.current), PATIENT).toBe(0);
        expect((await tabring.server.store.bucket("rows").list()).length).toBe(PUTS);
      }
    });
  });
