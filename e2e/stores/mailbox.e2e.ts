/** Devices that are never open together, and a server with a mailbox. */

import { join } from "node:path";
import { type Device, type Tabring, expect, test } from "../../playwright/index.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

// The text may add that another device can have more, if one crashes before it has told the server that it has not.
const expectSafe = (device: Device) =>
  expect.poll(() => device.evaluate((store) => store.safety.current.state)).toBe("safe");

test.describe("in the server's own cluster", () => {
  test.use({ tabringOptions: { staticFolder: join(TEST_PAGES, "writes"), mailbox: true } });

  async function visit(tabring: Tabring, name: string): Promise<Device> {
    const device = await tabring.device(name);
    await device.page.waitForFunction(() => "writes" in window);
    await expectSafe(device);
    return device;
  }

  test("every kind of write reaches a new device, after a crash and a restart of the server", async ({ tabring }) => {
    const ada = await visit(tabring, "ada");
    await ada.page.evaluate(() => window.writes.prepare());
    await expectSafe(ada);
    await ada.close();
    const bob = await visit(tabring, "bob");
    await bob.setOffline(true);
    await bob.page.evaluate(() => window.writes.startAll(0));
    await expect.poll(() => bob.evaluate((store) => store.safety.current.state)).toBe("device-only");
    await bob.setOffline(false);
    await expectSafe(bob);
    await bob.crash();
    await tabring.server.restart();
    const { page } = await visit(tabring, "carol");
    const expected = await page.evaluate(() => window.writes.expected());
    expect(await page.evaluate(() => window.writes.read())).toEqual(expected);
  });
});

test.describe("in a cluster that a page has created", () => {
  test.use({ tabringOptions: { staticFolder: join(TEST_PAGES, "boards"), mailbox: true } });

  test("devices leave and delete it from their lists, without meeting", async ({ tabring, browser }) => {
    const home = tabring.server.address.href;
    const [ada, bob, carol] = await Promise.all([1, 2, 3].map(async () => (await browser.newContext()).newPage()));
    const safety = (page = ada!) => page.evaluate(() => window.openBoard.safety.current.state);
    const follow = async (page: typeof ada, link: string, state: string) => {
      await page!.goto(home);
      await page!.evaluate(async (href) => {
        window.openBoard = await window.library.openStore({ ...window.library.parseInvite(href)!, remember: true });
      }, link);
      await expect.poll(() => safety(page)).toBe(state);
    };
    const forget = (page: typeof ada, everywhere: boolean) =>
      page!.evaluate(async (isDelete) => {
        const [board] = await window.library.knownClusters({ remembered: true });
        return window.library.forgetCluster(board!.cluster, { everywhere: isDelete });
      }, everywhere);

    await ada!.goto(home);
    const link = await ada!.evaluate(async () => {
      const { inviteLink, newCluster, openStore } = window.library;
      window.openBoard = await openStore(newCluster({ name: "Launch" }));
      await window.openBoard.bucket("cards").put("a", "print flyers");
      return inviteLink(window.openBoard.invite, location.href).href;
    });
    await expect.poll(safety).toBe("safe");
    await ada!.reload();
    await expect(forget(ada, false), "the last device is asked").rejects.toThrow("only copy");

    await follow(bob, link, "safe");
    await bob!.evaluate(async () => {
      window.openBoard.faults.cutOff();
      await window.openBoard.bucket("cards").put("b", "book a room");
    });
    await bob!.reload();
    expect(await forget(bob, false)).toMatchObject({ handedOver: true, otherDevices: 1, mailbox: "kept" });

    await follow(carol, link, "safe");
    const keys = () =>
      window.openBoard
        .bucket("cards")
        .list()
        .then((all) => all.map(({ key }) => key));
    expect(await carol!.evaluate(keys)).toEqual(["a", "b"]);
    await carol!.reload();
    await tabring.server.stop();
    await expect(forget(carol, true)).rejects.toThrow("Nothing was deleted");
    await tabring.server.start();
    await carol!.reload();
    expect(await forget(carol, true)).toMatchObject({ deleted: [0], otherDevices: 1, mailbox: "deleted" });

    await follow(ada, link, "deleted");
    expect(await ada!.evaluate(keys)).toEqual(["a"]);
    for (const page of [ada, bob, carol]) await page!.context().close();
  });
});
