/** A member tab remembers which buckets keep history. */

import { expect, onTestFinished, test } from "vitest";
import type { OpenStoreOptions, Store } from "../api.ts";
import { newCluster, openStore } from "./open-store.ts";

const HOUR = { keepMs: 3_600_000 };
type History = OpenStoreOptions["history"];

/** A tab that has overwritten the value 1 in two buckets since `moment`. */
async function withHistory() {
  const options = { ...newCluster(), seeds: [], found: true, quorum: { partitions: 4 } };
  let store: Store | undefined;
  onTestFinished(() => store?.close());
  const open = async (history?: History) => {
    await store?.close();
    store = await openStore({ ...options, ...(history && { history }) });
    await store.ready();
    return store;
  };
  const first = await open({ prices: HOUR, notes: HOUR });
  for (const name of ["prices", "notes"]) await first.bucket(name).put("a", 1);
  const moment = Date.now() + 20;
  await expect.poll(() => Date.now()).toBeGreaterThan(moment + 20);
  for (const name of ["prices", "notes"]) await first.bucket(name).put("a", 2);
  return { open, moment };
}

test.each<[string, History]>([
  ["without `history`", undefined],
  ["with only another bucket", { notes: HOUR }],
  ["with a further bucket", { prices: HOUR, notes: HOUR, carts: HOUR }],
  ["to end another bucket's history", { notes: { keepMs: 0 } }],
])("a tab that is opened once %s can still rewind a bucket", async (_, history) => {
  const { open, moment } = await withHistory();
  await (await open(history)).bucket("prices").put("a", 3);
  const store = await open({ prices: HOUR });
  await store.rewind("prices", moment);
  expect((await store.bucket("prices").get("a")).value).toBe(1);
});

test("a history that has been ended stays ended, and covers nothing earlier if it begins again", async () => {
  const { open, moment } = await withHistory();
  await open({ prices: { keepMs: 0 }, notes: { keepMs: 0 } });
  await expect((await open()).rewind("prices", moment)).rejects.toThrow("it keeps no history");
  await expect((await open({ prices: HOUR })).rewind("prices", moment)).rejects.toThrow("the earliest moment");
});
