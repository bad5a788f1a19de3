import { expect, test } from "vitest";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { RUNS } from "../../host/driver/shared-runs.ts";
import { Prng } from "../../base/prng.ts";
import { DeviceWriter } from "./device-writer.ts";
import { withEarlierEntries } from "./migrations/earlier-entries.ts";
import { SAVED_LIMITS, SharedRecords } from "./shared-records.ts";
import { savedRecords } from "./testing/saved-records.ts";

const bytesOf = (text: string) => new TextEncoder().encode(text);
const textOf = (saved?: { record: Uint8Array }) => saved && new TextDecoder().decode(saved.record);
const keyOf = (i: number) => `notes/${1_000 + i}` as Key;
const settled = () => new Promise((resolve) => setImmediate(resolve));

/** A browser whose transactions run in the order of their calls, and whose test decides when each tab goes on. */
function browser(limits = SAVED_LIMITS) {
  const device = new MemoryDevice();
  const state = { wall: 1_000_000, tabs: 0, transactions: 0 };
  async function open() {
    const [id, raw] = [`tab${state.tabs++}` as NodeId, device.disk()];
    const [timers, replies] = [new Set<() => void>(), [] as (() => void)[]];
    const reply = <Result>(result: Promise<Result>) =>
      new Promise<void>((resolve) => replies.push(resolve)).then(() => result);
    const call = <Result>(result: Promise<Result>) => (result.catch(() => undefined), reply(result));
    const disk = withEarlierEntries({
      ...raw,
      read: (...range) => call(raw.read(...range)),
      write: (...changes) => (state.transactions++, call(raw.write(...changes))),
    });
    const after = (_: number, work: () => void) => (timers.add(work), () => void timers.delete(work));
    const writer: DeviceWriter = new DeviceWriter({ after }, () => records.clear());
    const host = { after, wall: () => ++state.wall, self: () => id, playsDevice: () => false, usedAt: () => 0 };
    const records = new SharedRecords(writer, host, limits);
    const step = async (): Promise<void> => {
      const [timer] = timers;
      if (replies.length > 0) for (const each of replies.splice(0)) each();
      else if (timers.delete(timer!)) timer!();
      await settled();
    };
    const finish = async (): Promise<void> => {
      await settled();
      while (timers.size + replies.length > 0) await step();
    };
    const save = async (changes: readonly (readonly [Key, string | undefined])[]): Promise<void> => {
      for (const [key, text] of changes) {
        const saved = { record: bytesOf(text ?? ""), usedAt: ++state.wall, since: 0 };
        records.set(key, text === undefined ? undefined : () => saved);
      }
      writer.flush().catch(() => undefined);
      await settled();
    };
    writer.open(disk);
    records.open(disk);
    const reading = disk.read("");
    await step();
    records.load(await reading);
    return { records, step, finish, save };
  }
  const onDisk = () => new Map(Array.from(savedRecords(device.values), ([key, saved]) => [key, textOf(saved)]));
  return { device, state, open, onDisk };
}

const notes = (count: number, text = "x".repeat(100)) =>
  Array.from({ length: count }, (_, i) => [keyOf(i), `${i} ${text}`] as const);

test("2,000 records take two transactions and a few pages, and a change rewrites one page", async () => {
  const { device, state, open, onDisk } = browser();
  const tab = await open();
  await tab.save(notes(2_000));
  await tab.finish();
  expect([state.transactions, device.values.size, onDisk()]).toEqual([2, 20, new Map(notes(2_000))]);
  const before = [...device.values.keys()];
  await tab.save([[keyOf(7), undefined]]);
  await tab.finish();
  expect(before.filter((name) => !device.values.has(name))).toHaveLength(1);
  const { records } = await open();
  expect([records.keys("notes/100").length, records.has(keyOf(7)), textOf(records.get(keyOf(1_999)))]).toEqual([
    9,
    false,
    notes(2_000)[1_999]![1],
  ]);
});

test("a removed record leaves no byte on the disk, also if its tab closes before the checkpoint", async () => {
  const { device, open } = browser();
  const hasSecret = () =>
    [...device.values.values()].some((run) => Buffer.from((run as Uint8Array[])[0]!).includes("secret"));
  const tab = await open();
  await tab.save([...notes(3), [keyOf(3), "secret"]]);
  await tab.finish();
  await tab.save([[keyOf(3), undefined]]);
  expect(hasSecret()).toBe(true);
  await (await open()).finish();
  expect(hasSecret()).toBe(false);
});

test.each([1, 2, 3, 4, 5, 6])(
  "tabs that write, pack and crash at any moment lose no record (seed %i)",
  async (seed) => {
    const { device, open, onDisk } = browser();
    const random = Prng.fromNumber(seed);
    const model = new Map<string, string>();
    const tabs = [await open(), await open(), await open()];
    for (let i = 0; i < 400; i++) {
      const [at, action] = [random.below(tabs.length), random.below(20)];
      if (action === 0) tabs[at] = await open();
      else if (action > 3) await tabs[at]!.step();
      else {
        const changes = Array.from({ length: 1 + random.below(8) }, () => {
          return [keyOf(random.below(60)), `${i} ${"x".repeat(random.below(3_000))}`] as const;
        });
        await tabs[at]!.save(changes);
        for (const [key, text] of changes) model.set(key, text);
      }
      expect(onDisk()).toEqual(model);
    }
    for (const tab of tabs) await tab.finish();
    await (await open()).finish();
    const stored = [...device.values.values()].reduce((sum: number, run) => sum + (run as number[])[3]!, 0);
    expect([stored, onDisk()]).toEqual([model.size, model]);
    for (const tab of tabs) {
      await Promise.all([tab.records.sync(), tab.finish()]);
      expect(new Map(tab.records.keys("").map((key) => [key, textOf(tab.records.get(key))]))).toEqual(model);
    }
  },
);

test("a checkpoint evicts the records that were saved first, whichever tab has saved them", async () => {
  const { open, onDisk } = browser({ ...SAVED_LIMITS, records: 64 });
  const [first, second] = [await open(), await open()];
  await first.save(notes(40));
  await second.save(notes(70).slice(40));
  await second.finish();
  expect(onDisk()).toEqual(new Map(notes(70).slice(8)));
});

test("a full disk keeps the saved records, unless one of them should have changed", async () => {
  const { device, open, onDisk } = browser();
  const [tab, other] = [await open(), await open()];
  await tab.save(notes(3));
  await tab.finish();
  await other.save([[keyOf(9), "of another tab"]]);
  device.isFull = true;
  await tab.save([[keyOf(5), "new"]]);
  await tab.finish();
  expect([...onDisk().keys()]).toEqual([0, 1, 2, 9].map(keyOf));
  device.isFull = false;
  await other.save([[keyOf(8), "not known to the first"]]);
  device.isFull = true;
  await tab.save([[keyOf(1), "changed"]]);
  await tab.finish();
  expect(device.values.size).toBe(0);
});

test("the records of 0.6.0 move into pages in one transaction, and stay readable on a full disk", async () => {
  const { device, state, open, onDisk } = browser();
  for (const [key, text] of notes(300)) device.values.set(`cache/${key}\0`, { record: bytesOf(text), usedAt: 5 });
  const before = structuredClone(device.values);
  device.isFull = true;
  const full = await open();
  await full.finish();
  expect([device.values, full.records.keys("").length]).toEqual([before, 300]);

  [device.isFull, state.transactions] = [false, 0];
  const [tab, slow] = [await open(), await open()];
  await tab.finish();
  expect([state.transactions, onDisk()]).toEqual([1, new Map(notes(300))]);
  expect([...device.values.keys()].filter((name) => !name.startsWith(RUNS))).toEqual([]);
  expect(tab.records.get(keyOf(0))).toMatchObject({ usedAt: 5, since: 0 });

  await tab.save([[keyOf(0), "newer"]]);
  await tab.finish();
  // A tab of 0.6.0 is still open, and saves a record.
  device.values.set(`cache/${keyOf(1)}\0`, { record: bytesOf("by the old tab"), usedAt: 6, since: 0 });
  await slow.finish();
  expect(onDisk()).toEqual(new Map([...notes(300), [keyOf(0), "newer"], [keyOf(1), "by the old tab"]]));
});
