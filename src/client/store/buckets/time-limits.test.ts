/** A call ends within its `timeoutMs`, however many requests and waits it consists of. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Bucket } from "../../api.ts";
import { TimedOutError } from "../../../base/errors.ts";
import { MemoryDevice } from "../../../host/driver/device-disk.ts";
import { LeapingClock } from "../../../host/driver/leaping-clock.ts";
import { loadedWithin } from "../../../host/driver/time-limit.ts";
import { Driver } from "../../../host/driver/driver.ts";
import { json } from "../json.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";

type Call = (bucket: Bucket<number>, key: string, options: { timeoutMs: number }) => Promise<unknown>;

const operation = "1".repeat(32);
const CALLS: Readonly<Record<string, Call>> = {
  get: (bucket, key, options) => bucket.get(key, options),
  put: (bucket, key, options) => bucket.put(key, 1, options),
  "put with an id": (bucket, key, options) => bucket.put(key, 1, { ...options, operation }),
  delete: (bucket, key, options) => bucket.delete(key, options),
  create: (bucket, key, options) => bucket.create(key, 1, options),
  update: (bucket, key, options) => bucket.update(key, (count = 0) => count + 1, options),
};

test.each([
  ["a member", "silent"],
  ["a member", "down"],
  ["a light client", "silent"],
  ["a light client", "down"],
  ["a light client", "never up"],
  ["a light client with a cache", "silent"],
  ["a light client with a cache", "never up"],
])("each call of %s ends in time while its links are %s", async (role, links) => {
  const cluster = await OfflineCluster.of(4);
  const device = role.endsWith("cache") ? new MemoryDevice() : null;
  const tab = role === "a member" ? cluster.tabs[3]! : await cluster.light(device);
  await cluster.setOffline(tab, true, links === "silent" ? 0 : 20_000);
  if (links === "never up") await cluster.reload(tab);
  const buckets = [tab.store.bucket<number>("plain"), tab.store.bucket("strict", { codec: json<number>() })];
  const late: string[] = [];
  const calls = buckets.flatMap((bucket) =>
    Object.entries(CALLS).flatMap(([name, call]) =>
      // Calls on one key queue behind each other, and a key with an accent is looked up in both Unicode forms.
      [name, `${name} café`, "shared"].flatMap((key) =>
        [7_000, 300].map(async (timeoutMs) => {
          const { tookMs } = await cluster.timed(() => call(bucket, key, { timeoutMs }));
          if (tookMs > timeoutMs) late.push(`${name} of "${key}" took ${tookMs} of ${timeoutMs} ms`);
        }),
      ),
    ),
  );
  await cluster.during(Promise.all(calls));
  expect(late).toEqual([]);
});

test("the put of an offline light client ends within the default limit", async () => {
  const cluster = await OfflineCluster.of(2);
  const phone = await cluster.light(null);
  await cluster.setOffline(phone, true);
  const writing = cluster.timed(() => phone.store.bucket("notes").put("a", 1));
  const { outcome, tookMs } = await cluster.during(writing);
  expect(outcome).toMatchObject({ code: "quorum" });
  expect(tookMs).toBeLessThanOrEqual(15_000);
});

test("a timeout ends only the wait of a queued call, and the calls keep their order", async () => {
  const cluster = await OfflineCluster.of(3);
  const tab = cluster.tabs[0]!;
  const notes = tab.store.bucket<string>("notes");
  await cluster.setOffline(tab, true, 0);
  const append = (text: string, timeoutMs: number) => notes.update("a", (old = "") => old + text, { timeoutMs });
  const [, second] = await cluster.during(
    Promise.allSettled([append("1", 9_000), append("2", 50), append("3", 30_000)]),
  );
  expect(second).toMatchObject({ value: { value: "12", result: { local: true } } });
  await cluster.setOffline(tab, false);
  expect((await cluster.during(notes.get("a", { r: 3 }))).values).toEqual(["123"]);
});

test("a put with an id is sent although the read that checks the id stalls", async () => {
  const cluster = await OfflineCluster.of(3);
  const notes = cluster.tabs[0]!.store.bucket<number>("notes");
  await cluster.during(notes.put("a", 0));
  const get = vi.spyOn(Driver.prototype, "get").mockReturnValue(new Promise(() => undefined));
  onTestFinished(() => get.mockRestore());
  expect(await cluster.during(notes.put("a", 1, { operation, timeoutMs: 60_000 }))).toMatchObject({ reached: true });
  expect(get).toHaveBeenCalled();
});

test("loading a lazy chunk counts against the call's timeout", async () => {
  const clock = new LeapingClock();
  const loading = (ms: number) => new Promise((resolve) => void clock.after(ms, () => resolve("code")));
  expect(await clock.during(loadedWithin(clock, 1_000, loading(300)))).toEqual(["code", 700]);
  await expect(clock.during(loadedWithin(clock, 1_000, loading(3_000)))).rejects.toThrow(TimedOutError);
});
