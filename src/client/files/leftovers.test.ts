/** In a cluster that forgets, the server removes expired values and unused uploads that no client looks at. */

import { expect, onTestFinished, test, vi } from "vitest";
import { SET_ASIDE_KEYS, SET_ASIDE_VALUES } from "../../core/extensions/forgetting/set-aside.ts";
import { withDeadline } from "../../core/dynamo/replica/deadline.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { files } from "../../files.ts";
import { CHUNK, blobOf, internalsOf, keysOf, printOf } from "./testing/file-world.ts";
import { newSealKey } from "../store/access/secret.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import type { Store } from "../api.ts";
import { removeLeftovers } from "./leftovers.ts";
import type { StoreParts } from "../store/parts.ts";

const HOUR_MS = 3_600_000;
/** Enough for a few rounds of the scrub, and then for the horizon. */
const FORGOTTEN_MS = 90_000;
const photos = (store: Store) => files(store, "photos", { autoCollect: false });
const bytes = (text: string) => new TextEncoder().encode(text);

async function world() {
  const cluster = new MemoryCluster("leftovers");
  const { clock } = cluster;
  onTestFinished(() => cluster.close());
  const [device, switches] = [new MemoryDevice(), { isRemoving: true }];
  const serverParts = (): Partial<StoreParts> => ({
    zone: "keeper:1",
    isServer: true,
    forgetAfterMs: 30_000,
    device: undefined,
    onLeftovers: (...given) => (switches.isRemoving ? removeLeftovers(...given) : undefined),
  });
  cluster.partsOf = (n) => (n === 1 ? serverParts() : { device: device.disk() });
  const server = await cluster.open(1);
  const visit = () => cluster.open(cluster.stores.length + 1, true);
  const onDisk = () => cluster.disks.get(1)!.recordKeys.all().sort();
  /** A visitor leaves after the first two of six chunks. */
  const abandon = async (blob: Blob): Promise<void> => {
    const visitor = await visit();
    const saved = internalsOf(visitor)[1].files;
    const get = saved.get.bind(saved);
    const stopped = new Promise<void>((resolve) =>
      vi.spyOn(saved, "get").mockImplementation((file, index) => {
        if (index === 5) resolve();
        return index < 2 ? get(file, index) : new Promise(() => undefined);
      }),
    );
    void photos(visitor)
      .put("a", blob)
      .catch(() => undefined);
    await clock.during(stopped);
    await clock.during(visitor.close());
  };
  return { cluster, clock, server, switches, visit, onDisk, abandon };
}

test("an unread value is deleted a day after its deadline, and one that only looks expired stays", async () => {
  const { cluster, clock, server, onDisk } = await world();
  await clock.during(server.put("s/old", bytes("x"), { expiresMs: HOUR_MS }));
  await clock.during(server.put("s/recent", bytes("x"), { expiresMs: 3 * HOUR_MS }));
  await clock.during(server.put("s/raw", withDeadline(bytes("x"), 1)));
  await clock.during(server.close());
  await clock.pass(26 * HOUR_MS);
  // A jump of the clock ages nothing.
  (await cluster.open(1)).faults.skewClock(24 * HOUR_MS);
  await clock.pass(FORGOTTEN_MS);
  expect(onDisk()).toEqual(["s/raw", "s/recent"]);
});

test.each([false, true])("the chunks of replaced and deleted files go (clocks forgotten first: %s)", async (isLate) => {
  const { clock, server, switches, visit, onDisk } = await world();
  switches.isRemoving = !isLate;
  const visitor = await visit();
  for (const [seed, name] of ["kept", "kept", "gone"].entries())
    await clock.during(photos(visitor).put(name, blobOf(100, seed)));
  await clock.during(photos(visitor).delete("gone"));
  await clock.during(visitor.close());
  await clock.during(server.purge());
  await clock.pass(5_000);
  expect(onDisk()).not.toContain("photos/files/gone");
  switches.isRemoving = true;
  await clock.pass(FORGOTTEN_MS);
  // Retired chunks are kept for ten minutes.
  server.faults.skewClock(HOUR_MS);
  await clock.pass(FORGOTTEN_MS);
  expect(onDisk().map((key) => key.split("/", 3).join("/"))).toEqual(
    ["$chunks", "files", "uploads"].map((part) => `photos/${part}/kept`),
  );
  expect(await printOf(await clock.during(photos(server).get("kept")))).toBe(await printOf(blobOf(100, 1)));
});

test.each([false, true])("the chunks of a deleted sealed file go (clocks forgotten first: %s)", async (isLate) => {
  const { clock, server, switches, visit, onDisk } = await world();
  switches.isRemoving = !isLate;
  const seal = newSealKey();
  const sealed = (store: Store) => files(store, "photos", { seal, autoCollect: false });
  const visitor = await visit();
  const blob = blobOf(2 * CHUNK + 1);
  for (const name of ["gone", "restored"]) await clock.during(sealed(visitor).put(name, blob));
  const { values } = await clock.during(server.get("photos/files/restored"));
  for (const name of ["gone", "restored"]) await clock.during(sealed(visitor).delete(name));
  await clock.during(visitor.close());
  await clock.during(server.put("photos/files/restored", values[0]!));
  if (isLate) await clock.during(server.purge());
  switches.isRemoving = true;
  const keysOfGone = () => onDisk().filter((key) => key.includes("/gone"));
  // With whole chunks, a round of the scrub takes minutes. A purge reads all records at once.
  const sweep = () => clock.during(server.purge()).then(() => clock.pass(3_000));
  await sweep();
  // Downloads that are in progress get ten minutes.
  expect(keysOfGone().filter((key) => /\/[012]$/.test(key))).toHaveLength(3);
  server.faults.skewClock(HOUR_MS);
  await sweep();
  await sweep();
  expect(keysOfGone()).toEqual([]);
  expect(await printOf(await clock.during(sealed(server).get("restored")))).toBe(await printOf(blob));
});

test("an abandoned upload goes, and its device sends the whole file when it returns after all", async () => {
  const { clock, server, visit, onDisk, abandon } = await world();
  const blob = blobOf(5 * CHUNK + 1);
  await abandon(blob);
  await clock.pass(FORGOTTEN_MS);
  expect(await clock.during(keysOf(server, "$chunks/"))).toHaveLength(2);
  server.faults.skewClock(24 * HOUR_MS);
  await clock.pass(2 * FORGOTTEN_MS);
  expect(onDisk()).toEqual([]);
  await visit();
  await clock.pass(15_000);
  expect(await printOf(await clock.during(photos(server).get("a")))).toBe(await printOf(blob));
});

test("a manifest that was set aside is not restored without its chunks", async () => {
  const { clock, server } = await world();
  await clock.during(photos(server).put("a", blobOf(100)));
  const { values } = await clock.during(server.get("photos/files/a"));
  const id = "1".repeat(32);
  await clock.during(server.put(SET_ASIDE_VALUES + id, values[0]!));
  await clock.during(server.put(SET_ASIDE_KEYS + id, bytes("photos/files/a")));
  await clock.during(photos(server).delete("a"));
  await clock.during(photos(server).collect({ retainMs: 0 }));
  const [entry] = await clock.during(server.setAside());
  await expect(clock.during(entry!.restore())).rejects.toThrow(/lacks its chunk.*Nothing was restored/);
  expect(await clock.during(photos(server).list())).toEqual([]);
});
