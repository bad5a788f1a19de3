/**
 * Kills tabs in the middle of writes and checkpoints: first some tabs, and finally all at once. Afterwards every
 * acknowledged write must be present, no value may be torn or spurious, and no hint may remain (Amazon DynamoDB, ATC
 * 2022, section 6: power-off tests).
 *
 * A crashed renderer loses its memory and leaves transactions unfinished. The operating system's caches survive, so
 * losing those is tested in the simulator instead.
 */

import { expect, test } from "@playwright/test";
import { type DiskCluster, openDiskCluster } from "../support/disk-cluster.ts";
import { type Tab, idsOf, waitUntil } from "../support/tabs.ts";

const TABS = 5;
/** The number of concurrent puts in each tab. */
const LANES = 8;
/** The number of acknowledged writes to wait for before and after killing tabs. */
const WRITES = 200;

declare global {
  interface Window {
    /** Reports an acknowledged write to the test process, which survives when the page is killed. */
    acknowledged?: (key: string) => Promise<void>;
    writing?: boolean;
  }
}

let cluster: DiskCluster;
const acknowledged = new Set<string>();
let runs = 0;

test.beforeEach(async () => {
  cluster = await openDiskCluster(TABS);
  acknowledged.clear();
  await cluster.context.exposeBinding("acknowledged", (_, key: string) => void acknowledged.add(key));
});
test.afterEach(() => cluster.close());

/** Writes continuously through this tab, and reports each acknowledgement. */
async function writeOn(tab: Tab): Promise<void> {
  const run = `run-${++runs}`;
  await tab.page.evaluate(
    ({ run, lanes }) => {
      const { store } = window.tabring!;
      window.writing = true;
      // Lower the journal's limits, so that only a few entries stay in it and checkpoints run constantly. Payloads are
      // kept only on disk, not in memory.
      const bodies = { bodyFromBytes: 300, bodiesKeptBytes: 0 };
      Object.assign(window.journal!.limits, { foldAboveBytes: 20_000, bytesMax: 60_000, foldWrites: 16, ...bodies });
      const lane = async (first: number): Promise<void> => {
        for (let n = first; window.writing; n += lanes) {
          const key = `power/${run}-${n}`;
          try {
            await store.put(key, new TextEncoder().encode(`value of ${key}`));
            await window.acknowledged!(key);
          } catch {
            // The write may or may not have taken effect, because other tabs are being killed. Move on to the next key.
          }
        }
      };
      for (let first = 0; first < lanes; first++) void lane(first);
    },
    { run, lanes: LANES },
  );
}

async function manyMoreAcknowledged(): Promise<void> {
  const before = acknowledged.size;
  await waitUntil(() => acknowledged.size >= before + WRITES, { what: `${WRITES} more writes are acknowledged` });
}

async function killAll(tabs: readonly Tab[]): Promise<void> {
  await Promise.all(tabs.map((tab) => cluster.killTab(tab)));
}

/** Counts the checkpointed records and pages, and the journal entries that await a checkpoint, across all databases. */
function journalCounts(tab: Tab): Promise<Record<"records" | "journal", number>> {
  return tab.page.evaluate(async () => {
    const done = <T>(request: IDBRequest<T>) =>
      new Promise<T>((resolve) => (request.onsuccess = () => resolve(request.result)));
    const counts = { records: 0, journal: 0 };
    for (const { name = "" } of await indexedDB.databases()) {
      if (!/\/\d+$/.test(name)) continue;
      const database = await done(indexedDB.open(name));
      // Skip the sentinels and the entry that reserves space.
      const range = IDBKeyRange.lowerBound(65_536);
      for (const store of ["records", "pages", "journal"] as const)
        counts[store === "pages" ? "records" : store] += await done(
          database.transaction(store).objectStore(store).count(range),
        );
      database.close();
    }
    return counts;
  });
}

/** The highest acknowledged key number for each call of `writeOn`. */
function runsOf(keys: Iterable<string>): Map<string, number> {
  const highest = new Map<string, number>();
  for (const key of keys) {
    const [, run = "", n = ""] = /^power\/(run-\d+)-(\d+)$/.exec(key) ?? [];
    highest.set(run, Math.max(highest.get(run) ?? 0, Number(n)));
  }
  return highest;
}

/** Reads these keys from all replicas, and returns the values of each. */
function readAll(tab: Tab, keys: readonly string[]): Promise<[string, string[]][]> {
  return tab.page.evaluate(async (keys) => {
    const { store } = window.tabring!;
    const read: [string, string[]][] = [];
    let next = 0;
    const lane = async (): Promise<void> => {
      while (next < keys.length) {
        const key = keys[next++]!;
        const { values } = await store.get(key, { r: 3, timeoutMs: 20_000 });
        read.push([key, values.map((value) => new TextDecoder().decode(value))]);
      }
    };
    await Promise.all(Array.from({ length: 16 }, lane));
    return read;
  }, keys);
}

// Paper: E15.
test("after tabs were killed while writing, every acknowledged write is there and none is torn", async () => {
  test.setTimeout(240_000);
  const ids = await idsOf(cluster.tabs);
  for (const tab of cluster.tabs) await writeOn(tab);
  await waitUntil(async () => Object.values(await journalCounts(cluster.tabs[0]!)).every((count) => count > 0), {
    what: "the journals are being folded",
  });

  for (let round = 0; round < 2; round++) {
    await manyMoreAcknowledged();
    await killAll(cluster.tabs.slice(0, 2));
    await manyMoreAcknowledged();
    for (let i = 0; i < 2; i++) await writeOn(await opened());
  }
  await cluster.settled();
  await manyMoreAcknowledged();
  await killAll([...cluster.tabs]);

  for (let i = 0; i < TABS; i++) await cluster.openTab();
  await cluster.settled();
  expect(await idsOf(cluster.tabs), "the same nodes, with their disks").toEqual(ids);
  await waitUntil(async () => (await cluster.hints()) === 0, { what: "all hints are handed over" });

  // Also check the writes that were in flight when their tab was killed. Each must be either complete or absent.
  const keys = [...runsOf(acknowledged)].flatMap(([run, highest]) =>
    Array.from({ length: highest + 4 * LANES }, (_, n) => `power/${run}-${n}`),
  );
  for (const tab of cluster.tabs.slice(0, 2)) {
    const wrong = (await readAll(tab, keys)).filter(([key, values]) =>
      values.length === 0 ? acknowledged.has(key) : values.length > 1 || values[0] !== `value of ${key}`,
    );
    expect(wrong).toEqual([]);
  }
  expect(acknowledged.size).toBeGreaterThan(5 * WRITES - 1);
});

/** Opens one more tab, and waits until its store is ready. */
async function opened(): Promise<Tab> {
  const tab = await cluster.openTab();
  await tab.opened();
  await tab.page.evaluate(() => window.tabring!.store.ready());
  return tab;
}
