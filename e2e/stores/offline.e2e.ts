/**
 * Tests that the data a page shows stays usable offline, both for a light client on plain HTTP and for a sixth member.
 * Each runs on its own device.
 */

import { type Device, expect, test } from "../../playwright/index.ts";
import { PLAIN_HTTP, overPlainHttp } from "../support/plain-http.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const KEYS = Array.from({ length: 30 }, (_, i) => `card-${10 + i}`);
const withSuffix = (suffix: string) => KEYS.map((key) => key + suffix);

// `forgetCluster` gives a member 15 seconds to leave. A busy machine needs longer to hand over 256 partitions.
const quorum = { partitions: 16 };
test.use({ ...PLAIN_HTTP, tabringOptions: { staticFolder: TEST_PAGES, path: "store/", quorum, timeoutMs: 120_000 } });

const shown = (device: Device, name: string) =>
  device.evaluate((store, bucket) => {
    const live = store.bucket<string>(bucket).live();
    live.subscribe(() => undefined);
    return live.current.map(({ value }) => value);
  }, name);

const unspread = (device: Device) => device.evaluate((store) => store.unspread.current);

const appendToAll = (device: Device, name: string, text: string) =>
  device.evaluate(
    async (store, given) => {
      const cards = store.bucket<string>(given.name);
      const edits = given.keys.map((key) => cards.update(key, (old = key) => old + given.text));
      return (await Promise.all(edits)).filter(({ result }) => result.reached).length;
    },
    { name, text, keys: KEYS },
  );

test("an offline light client or member edits 30 entries, reloads, and delivers each edit once @long", async ({
  tabring,
}) => {
  const other = await tabring.device("other");
  // Tabs that join together claim the same tokens, and need time to correct that.
  while (other.tabs.length < 5) await tabring.online().then(() => other.newTab());
  await tabring.online();

  for (const role of ["light", "member"] as const)
    await test.step(role, async () => {
      await appendToAll(other, role, "");
      const link = role === "light" ? `${overPlainHttp(tabring.link)}&light` : tabring.link;
      const device = await tabring.device(role, { link });
      expect(await device.page.evaluate(() => "locks" in navigator)).toBe(role === "member");
      await tabring.online();
      expect(await device.evaluate(({ status }) => [status.role, status.members])).toEqual([
        role,
        role === "light" ? 5 : 6,
      ]);
      await expect.poll(() => shown(device, role)).toEqual(KEYS);

      await device.setOffline(true);
      expect(await appendToAll(device, role, "+1")).toBe(0);
      await device.page.reload();
      expect([await shown(device, role), await unspread(device)]).toEqual([withSuffix("+1"), 30]);
      expect(await appendToAll(device, role, "+2")).toBe(0);
      expect([await shown(device, role), await unspread(device)]).toEqual([withSuffix("+1+2"), 30]);
      expect(await shown(other, role)).not.toContain(`${KEYS[0]}+1`);

      if (role === "light") {
        // Another tab in the same browser delivers the outbox entries of a tab that has closed.
        await device.store(await device.newTab());
        await device.page.close();
        expect(await shown(device, role)).toEqual(withSuffix("+1+2"));
      }
      await device.setOffline(false);
      await expect.poll(() => unspread(device), { timeout: 90_000 }).toBe(0);
      const stored = await other.evaluate(
        async (store, { name, keys }) => {
          const reads = await Promise.all(keys.map((key) => store.bucket<string>(name).get(key)));
          return reads.map(({ values, siblings }) => [values, siblings[0]?.dots.length]);
        },
        { name: role, keys: KEYS },
      );
      expect(stored).toEqual(withSuffix("+1+2").map((value) => [[value], 1]));
      expect([await shown(device, role), device.errors]).toEqual([withSuffix("+1+2"), []]);

      // Logging out delivers the pending writes and deletes all of the cluster's local databases.
      await device.setOffline(true);
      expect(await appendToAll(device, role, "+3")).toBe(0);
      await device.evaluate((store) => store.close());
      await device.setOffline(false);
      const left = await device.page.evaluate(async (name) => {
        const { handedOver } = await window.forgetCluster!(name);
        return [handedOver, (await indexedDB.databases()).filter((database) => database.name?.includes(name))];
      }, tabring.server.invite.cluster);
      expect(left).toEqual([true, []]);
      await expect.poll(() => shown(other, role)).toEqual(withSuffix("+1+2+3"));
      await device.close();
    });
});
