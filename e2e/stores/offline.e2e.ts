/**
 * Tests that the data a page shows stays usable offline, both for a sixth member and for a light client on plain HTTP.
 * Each runs in its own browser profile.
 */

import { type Browser, chromium, expect, test } from "@playwright/test";
import { briefLaunch } from "../support/browser.ts";
import { type Cluster, Tab, inviteParts, openCluster } from "../support/cluster.ts";

/** A host name that resolves to the test's own server but is not a secure origin. */
const PLAIN_HOST = "cards.test";
const KEYS = Array.from({ length: 30 }, (_, i) => `card-${10 + i}`);

let cluster: Cluster;
let browser: Browser;
test.beforeAll(async () => {
  cluster = await openCluster({ tabs: 5 });
  browser = await chromium.launch(briefLaunch(`--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`));
});
test.afterAll(() => Promise.all([browser.close(), cluster.close()]));

const shown = ({ page }: Tab, name: string) =>
  page.evaluate((bucket) => {
    const live = window.tabring!.store.bucket<string>(bucket).live();
    live.subscribe(() => undefined);
    return live.current.map(({ value }) => value);
  }, name);

const unspread = ({ page }: Tab) => page.evaluate(() => window.tabring!.store.unspread.current);

const appendToAll = ({ page }: Tab, name: string, text: string) =>
  page.evaluate(
    async (given) => {
      const cards = window.tabring!.store.bucket<string>(given.name);
      const edits = given.keys.map((key) => cards.update(key, (old = key) => old + given.text));
      return (await Promise.all(edits)).filter(({ result }) => result.reached).length;
    },
    { name, text, keys: KEYS },
  );

for (const role of ["light", "member"] as const)
  test(`an offline ${role} tab edits all 30 entries, reloads, and delivers each edit once`, async () => {
    const other = cluster.tabs[0]!;
    const withSuffix = (suffix: string) => KEYS.map((key) => key + suffix);
    await appendToAll(other, role, "");

    // Simulate going offline by blocking WebSockets. Without the server the page finds no peers, but its files still
    // load, as they would from a service worker.
    let isOffline = false;
    const context = await browser.newContext();
    await context.routeWebSocket(/./, (socket) => void (isOffline ? socket.close() : socket.connectToServer()));
    const address = role === "light" ? `${cluster.invite.replace("localhost", PLAIN_HOST)}&light` : cluster.invite;
    const open = async (): Promise<Tab> => {
      const opened = new Tab(await context.newPage());
      await opened.page.goto(address);
      await opened.opened();
      return opened;
    };
    let tab = await open();
    expect(await tab.page.evaluate(() => "locks" in navigator)).toBe(role === "member");
    const members = role === "member" ? 6 : 5;
    await expect.poll(() => tab.status(), { timeout: 120_000 }).toMatchObject({ role, state: "online", members });
    await expect.poll(() => shown(tab, role)).toEqual(KEYS);

    isOffline = true;
    await tab.cutOff();
    expect(await appendToAll(tab, role, "+1")).toBe(0);
    await tab.reload();
    await tab.opened();
    expect([await shown(tab, role), await unspread(tab)]).toEqual([withSuffix("+1"), 30]);
    expect(await appendToAll(tab, role, "+2")).toBe(0);
    expect([await shown(tab, role), await unspread(tab)]).toEqual([withSuffix("+1+2"), 30]);
    expect(await shown(other, role)).not.toContain(`${KEYS[0]}+1`);

    if (role === "light") {
      // Another tab in the same browser delivers the outbox entries of a tab that has closed.
      const second = await open();
      await tab.close();
      tab = second;
      expect(await shown(tab, role)).toEqual(withSuffix("+1+2"));
    }
    isOffline = false;
    await expect.poll(() => unspread(tab), { timeout: 90_000 }).toBe(0);
    const stored = await other.page.evaluate(
      async ({ name, keys }) => {
        const reads = await Promise.all(keys.map((key) => window.tabring!.store.bucket<string>(name).get(key)));
        return reads.map(({ values, siblings }) => [values, siblings[0]?.dots.length]);
      },
      { name: role, keys: KEYS },
    );
    expect(stored).toEqual(withSuffix("+1+2").map((value) => [[value], 1]));
    expect([await shown(tab, role), tab.uncaught]).toEqual([withSuffix("+1+2"), []]);

    // Logging out delivers the pending writes and deletes all of the cluster's local databases.
    await tab.cutOff();
    expect(await appendToAll(tab, role, "+3")).toBe(0);
    const left = await tab.page.evaluate(async (name) => {
      await window.tabring!.store.close();
      const { handedOver } = await window.forgetCluster!(name);
      return [handedOver, (await indexedDB.databases()).filter((database) => database.name?.includes(name))];
    }, inviteParts(cluster.server.invite).cluster);
    expect(left).toEqual([true, []]);
    await expect.poll(() => shown(other, role)).toEqual(withSuffix("+1+2+3"));
    await context.close();
  });
