/**
 * An act of some seeds: the application's second release is deployed while pages of the first stay open. Old pages may
 * refuse writes, which the model of the first act forbids, so this act has its own data (`price-page.ts`) and its own
 * checker (`checkers/prices.ts`).
 */

import type { Application } from "./application.ts";
import type { Browser } from "./browser.ts";
import { PriceChecker } from "./checkers/prices.ts";
import { drain } from "./ending.ts";
import { FAULTS } from "./faults.ts";
import { GUESTS } from "./plan.ts";
import { PricePage } from "./price-page.ts";
import type { World } from "./world.ts";

const KEYS = ["tea", "jam", "oil", "rye"];
const PAUSES_MS = [0, 1, 10, 30, 100, 200, 500, 1_500, 4_000];
/** None of these faults may lose a write whose call has resolved. */
const STRIKES = ["silence", "silence", "slow-link", "reload", "crash", "tabs", "eviction"];

export async function deployRelease(world: World, browsers: readonly Browser[]): Promise<void> {
  const { prng, clock, history, network } = world;
  const [server] = world.servers as [Application];
  const checker = new PriceChecker(history);
  for (const browser of browsers) browser.closeAll("closed");
  await world.wait(Promise.all(GUESTS.map((guest) => server.store.setRole(guest, { write: ["prices/"] }))));
  for (const key of KEYS.slice(1)) await world.wait(new PricePage(world, server, 1, checker).write(key));
  await world.wait(Promise.all(browsers.map((browser) => browser.open())));
  await drain(world, browsers);

  // Each browser loads the old release until it gets the new one, and its open pages keep theirs.
  const updated = new Set(browsers.slice(1).filter(() => prng.chance(0.6)));
  const pages = new Map<Application, PricePage>();
  const strikes = STRIKES.filter((name) => name === "silence" || world.plan.faults.includes(name));
  for (let left = prng.between(25, 50); left > 0; left--) {
    for (const browser of browsers)
      for (const app of browser.apps.filter((each) => !pages.has(each))) {
        pages.set(app, new PricePage(world, app, updated.has(browser) ? 2 : 1, checker));
        if (prng.chance(0.7)) pages.get(app)!.follow();
      }
    const browser = prng.pick(browsers)!;
    const app = prng.pick(browser.apps);
    if (prng.chance(0.05)) updated.add(browser);
    if (prng.chance(0.3)) Promise.resolve(FAULTS[prng.pick(strikes)!]!.strike(world, browser)).catch(history.onError);
    else if (app !== undefined) void pages.get(app)!.write(prng.pick(KEYS)!);
    await clock.pass(prng.pick(PAUSES_MS)!);
    history.throwIfFailed();
  }

  for (const browser of browsers) {
    network.setSilence(browser.line, "none");
    browser.line.latencyMs = 1;
    browser.line.bytesPerMs = Infinity;
  }
  // A page that began to load while its link was silent may give up.
  await world.expect(
    () => browsers.every(({ pages, apps }) => pages.length === apps.length),
    "served",
    () => "a page does not open",
  );
  for (const browser of browsers)
    if (!browser.pages.some(({ member }) => member !== undefined || browser.plan.type !== "member"))
      void browser.open();
  await drain(world, browsers);
  const reader = new PricePage(world, server, 2, checker);
  for (const key of KEYS) {
    const { siblings } = await world.wait(server.store.get(`prices/${key}`));
    const isNew = siblings.map(({ value }) => new TextDecoder().decode(value!).includes('"version":2'));
    if (new Set(isNew).size > 1) history.reached("releases write one record concurrently");
    checker.checkFinal(key, await world.wait(reader.read(key)));
  }
  history.throwIfFailed();
}
