/** Without a keeping server, an export has all that the page can show, and says whether others may have more. */

import { expect, onTestFinished, test, vi } from "vitest";
import { files } from "../../../files.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { ExportOptions, Store } from "../../api.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import { closingDevices } from "../../testing/closing-devices.ts";
import { extensionHost } from "../extension-host.ts";

const CARDS = Array.from({ length: 60 }, (_, i) => [`k${i}`, i] as const);

async function exported(store: Store, options?: ExportOptions) {
  const archive = store.export(options);
  const chunks: Uint8Array[] = [];
  for await (const chunk of archive) chunks.push(chunk);
  return { bytes: Buffer.concat(chunks), verdict: { complete: archive.complete, unreached: archive.unreached } };
}

async function restored(bytes: Uint8Array) {
  const { stores, clock } = await MemoryCluster.of(2, "target");
  const store = stores[0]!;
  onTestFinished(async () => void (await Promise.all(stores.map((each) => each.close()))));
  const { archive } = await clock.during(store.restore(bytes));
  const cards = await clock.during(store.bucket<number>("cards").list());
  return { store, clock, archive, cards: new Map(cards.map(({ key, value }) => [key, value])) };
}

test("a member that opens alone exports all records at once, and says who may have more", async () => {
  const { at, run, pass, close, open } = await closingDevices(6, { dormantAfterMs: 45_000 });
  await run(at(2).bucket("cards").putMany(CARDS));
  await pass(5_000);
  await close(6, 5, 4, 3, 1);
  await pass(5_000);
  await close(2);
  const store = await open(1, { passMs: 1_000 });
  const { bytes, verdict } = await run(exported(store));
  expect(store.status.dormant).toBe(0);
  expect(verdict).toEqual({ complete: false, unreached: expect.arrayContaining([nodeId(2)]) as unknown });
  expect(await restored(bytes)).toMatchObject({ archive: verdict, cards: new Map(CARDS) });

  await pass(70_000);
  expect((await run(exported(store))).verdict).toEqual({ complete: false, unreached: [nodeId(2)] });
  await expect(run(exported(store, { incomplete: "refuse" }))).rejects.toMatchObject({ unread: [nodeId(2)] });
  await open(2, { passMs: 20_000 });
  const whole = await run(exported(store));
  expect(whole.verdict).toEqual({ complete: true, unreached: [] });
  expect(await store.verifyArchive(whole.bytes)).toMatchObject({ ...whole.verdict, records: CARDS.length });
});

test.each([false, true])("an offline light client exports its cache and outbox (reloaded: %s)", async (isReloaded) => {
  const cluster = await OfflineCluster.of(3);
  await cluster.during(cluster.tabs[0]!.store.bucket("cards").putMany(CARDS));
  const tab = await cluster.light();
  await cluster.during(tab.store.bucket("cards").list());
  await cluster.setOffline(tab, true);
  await cluster.during(tab.store.bucket("cards").update("k1", () => 100));
  await cluster.during(tab.store.bucket("cards").delete("k2"));
  await cluster.during(files(tab.store, "files").put("note", new Blob(["unsent"])));
  await cluster.pass(1_000);
  if (isReloaded) await cluster.reload(tab);
  const { bytes, verdict } = await cluster.during(exported(tab.store));
  expect(verdict.complete).toBe(false);
  const { store, clock, cards } = await restored(bytes);
  expect(cards).toEqual(new Map([...CARDS.filter(([key]) => key !== "k2"), ["k1", 100]]));
  expect(await (await clock.during(files(store, "files").get("note")))!.text()).toBe("unsent");
});

test("an export has a file that its page is still reading", async () => {
  const cluster = await OfflineCluster.of(3);
  const tab = await cluster.light();
  await cluster.setOffline(tab, true);
  const text = "unread ".repeat(300_000);
  const { device } = extensionHost(tab.store, "files").files();
  // The put stops after it has saved the Blob, and before its first chunk.
  vi.spyOn(device.files, "put").mockReturnValue(new Promise(() => {}));
  files(tab.store, "files")
    .put("note", new Blob([text]))
    .catch(() => undefined);
  await cluster.pass(1_000);
  expect([...device.outbox.keys()].flatMap((key) => device.outbox.rowsOf(key))).toMatchObject([
    { file: { isUncut: true } },
  ]);
  const { store, clock } = await restored((await cluster.during(exported(tab.store))).bytes);
  expect(await clock.during((await clock.during(files(store, "files").get("note")))!.text())).toBe(text);
});
