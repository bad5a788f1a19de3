/** One person leaves a browser, with or without signing out, and the next one sits down. */

import type { Browser } from "./browser.ts";
import { formatTokens } from "./history.ts";
import { PERSONS } from "./plan.ts";
import type { World } from "./world.ts";

/** The time for the other tabs to hear of a sign-out, and to delete their data. */
const NOTICE_MS = 100;

const hasBytes = (value: unknown): boolean =>
  value instanceof Uint8Array || (typeof value === "object" && Object.values(value ?? {}).some(hasBytes));

export function switchPerson({ history }: World, browser: Browser): Promise<void> | undefined {
  const { plan, person } = browser;
  const next = PERSONS[plan.type].find((other) => other !== person);
  // Offline, a login's page starts as the user who was last signed in.
  if (next === undefined || (plan.type === "login" && !browser.isOnline)) return undefined;
  if (browser.apps.some(({ store }) => store.unspread.current > 0))
    history.reached("person follows another with unsent writes");
  browser.closeAll("closed");
  browser.person = next;
  return browser.open();
}

export async function signOut(world: World, browser: Browser): Promise<void> {
  const { history, prng, clock } = world;
  const { apps, plan, person, pages } = browser;
  const app = prng.pick(apps);
  if (app === undefined || plan.type === "member" || apps.length < pages.length) return;
  const discardUnsent = prng.chance(0.3);
  const own = history.writes.filter(({ visit }) => visit.browser === plan.name && visit.person === person);
  history.note(`${app.visit.name} signs out${discardUnsent ? " and discards unsent writes" : ""}`);
  if (discardUnsent && app.store.unspread.current > 0) history.reached("sign-out discards writes");
  if (discardUnsent) for (const write of own) write.isGivenUp ||= write.leftAt === undefined;
  if (discardUnsent) world.onDiscard(app.visit);
  browser.isBusy = true;
  const error = await app.store
    .signOut({ discardUnsent })
    .catch((error: unknown) => error as Error & { code?: string });
  if (error !== undefined) {
    browser.isBusy = false;
    history.note(`${app.visit.name} stays signed in: ${error.message}`);
    if (discardUnsent || error.code !== "unsent-writes")
      history.fail("served", `${app.visit.name} cannot sign out: ${String(error)}`);
    return history.reached("sign-out is refused");
  }
  await new Promise<void>((resolve) => void clock.after(NOTICE_MS, resolve));
  for (const { shown, visit, store } of apps) {
    if (store.status.state !== "closed") history.fail("no-leak", `${visit.name} is still open after the sign-out`);
    if (visit !== app.visit && shown.size > 0) history.reached("sign-out empties another tab");
    // A Y.Doc belongs to the application, and cannot be emptied.
    for (const [address, value] of shown)
      if (value !== undefined && !address.startsWith("yjs/"))
        history.fail("no-leak", `${visit.name} shows ${address} = ${formatTokens(value)} after the sign-out`, {
          address,
        });
  }
  // Shared links have one database, in which the other link's data stays.
  const left = plan.type === "link" ? undefined : [...pages[0]!.database!.values].find(([, value]) => hasBytes(value));
  if (left !== undefined) history.fail("no-leak", `${plan.name} keeps ${JSON.stringify(left[0])} after the sign-out`);
  browser.closeAll("closed");
  browser.met.delete(person);
  browser.downloaded.clear();
  browser.isBusy = false;
  await (switchPerson(world, browser) ?? browser.open());
}
