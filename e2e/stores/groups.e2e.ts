/** A user joins and leaves a group while its page is open. The delays are attached to the report, and not asserted. */

import { randomBytes } from "node:crypto";
import { expect, test } from "../../playwright/index.ts";
import config from "../support/login-page/playwright.config.ts";

test.use({ tabringOptions: { ...(config.use!.tabringOptions as object), timeoutMs: 60_000 } });

test("an open page gains and loses a group without a reload, and returns after its session ends", async ({
  tabring,
}) => {
  const { store: server } = tabring.server;
  const expenses = server.bucket<string>("expenses");
  await server.setRole("user", { write: ["notes/", "expenses/{scope}/"] });
  await server.setScopes("ada", ["flat", ...Array.from({ length: 500 }, (_, i) => `group-${i}`)]);
  await expenses.put("trip/hotel", "240");
  const ada = await tabring.device("ada", { throttle: {} });
  await tabring.online();
  const states = await (
    await ada.store()
  ).evaluateHandle((store) => {
    const all: { readonly shown: string; readonly at: number }[] = [];
    const list = store.bucket("expenses").live({ prefix: "trip/" });
    list.subscribe((entries) =>
      all.push({ shown: list.error?.name ?? entries.map(({ key }) => key).join(), at: Date.now() }),
    );
    return all;
  });
  const shows = (shown: string) => expect.poll(() => states.evaluate((all) => all.at(-1)?.shown)).toBe(shown);
  const timed = async (type: string, change: () => Promise<unknown>, shown: string): Promise<void> => {
    const calledAt = Date.now();
    await change();
    await shows(shown);
    const at = await states.evaluate(
      (all, last) => all[all.findLastIndex((each) => each.shown !== last) + 1]!.at,
      shown,
    );
    test.info().annotations.push({ type, description: `${at - calledAt} ms` });
  };
  await shows("AccessError");
  await timed("joined", () => server.addScopes("ada", ["trip"]), "trip/hotel");
  expect(await ada.evaluate(({ status }) => status.guest!.scopes.length)).toBe(502);

  const secret = randomBytes(30_000).toString("hex");
  const before = ada.traffic.received;
  await timed(
    "removed",
    () => server.removeScopes("ada", ["trip"]).then(() => expenses.put("trip/gift", secret)),
    "AccessError",
  );
  // This reply follows anything that the server has pushed on the same link.
  await ada.evaluate(async (store) => void (await store.bucket("expenses").get("flat/rent", { r: 1 })));
  expect(ada.traffic.received - before).toBeLessThan(30_000);
  await timed("joined again", () => server.addScopes("ada", ["trip"]), "trip/gift,trip/hotel");
  expect(ada.traffic.received - before).toBeGreaterThan(30_000);

  const { grant } = server.guests()[0]!;
  await server.endSessions("ada");
  await expect.poll(() => server.guests().map((guest) => guest.grant === grant)).toEqual([false]);
  await ada.evaluate((store) => store.renewGrant());
  await expenses.delete("trip/gift");
  await shows("trip/hotel");
  expect(ada.errors).toEqual([]);
});
