import { expect, test } from "vitest";
import type { Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { DeviceWriter } from "./device-writer.ts";
import { OpenPages, SILENT_MS_MAX } from "./open-pages.ts";
import { type Row, rowOf } from "./outbox-row.ts";

/** The pages of one browser, with a clock that only `pass` advances. */
function browser() {
  const device = new MemoryDevice();
  const timers = new Set<{ at: number; work: () => void; page: { isFrozen: boolean } }>();
  let now = 1_000;
  const open = (node: string) => {
    const page = { isFrozen: false, changes: 0 };
    const after = (ms: number, work: () => void) => {
      const timer = { at: now + ms, work, page };
      timers.add(timer);
      return () => void timers.delete(timer);
    };
    const host = { self: () => node as NodeId, now: () => now, wall: () => now, after };
    const [writer, disk] = [new DeviceWriter(host, () => undefined), device.disk()];
    const pages = new OpenPages(host, writer, () => page.changes++);
    writer.open(disk);
    disk.open({ changed: (entries) => page.isFrozen || pages.load(entries, true), forgotten: () => undefined });
    const write = (): Row => {
      const removal = { value: null, context: [], operation: "delete" as OperationId, at: now, w: undefined };
      const row = { ...rowOf("notes/a" as Key, removal), holder: pages.name };
      pages.claim(row);
      return row;
    };
    const find = (row: Row) => (pages.count(row, 1), pages.load([...device.values], false));
    return Object.assign(page, { pages, write, find, close: () => (pages.close(), writer.close()) });
  };
  const pass = async (ms: number) => {
    for (const end = now + ms; now < end; await Promise.resolve()) {
      now += 100;
      for (const timer of [...timers])
        if (timer.at <= now && !timer.page.isFrozen && timers.delete(timer)) timer.work();
    }
  };
  const [writer, other] = [open("writer"), open("other")];
  const row = writer.write();
  other.find(row);
  return { device, timers, open, pass, writer, other, row };
}

test("a page keeps its entry for as long as it answers, and nothing is stored for that", async () => {
  const { device, pass, other, row } = browser();
  await pass(60_000);
  expect([other.pages.isElsewhere(row), other.changes, device.values.size]).toEqual([true, 0, 0]);
});

test("a frozen page is taken for gone, and knows that when it wakes", async () => {
  const { pass, writer, other, row } = browser();
  await pass(10_000);
  expect(writer.pages.hasStalledSince(row.at)).toBe(false);
  writer.isFrozen = true;
  await pass(SILENT_MS_MAX + 1_000);
  expect([other.pages.isElsewhere(row), other.changes, writer.pages.hasStalledSince(row.at)]).toEqual([false, 1, true]);
  writer.isFrozen = false;
  await pass(1_000);
  expect([row.at, writer.write().at].map((at) => writer.pages.hasStalledSince(at))).toEqual([true, false]);
});

test("a page that was frozen while it waited for an answer asks again", async () => {
  const { open, pass, writer, row } = browser();
  const late = Object.assign(open("late"), { isFrozen: true });
  late.find(row);
  await pass(10_000);
  late.isFrozen = false;
  await pass(10_000);
  expect([late.pages.isElsewhere(row), late.changes, writer.pages.isOwn(row)]).toEqual([true, 0, true]);
});

test("the entry of a closed page is free at once, also at the next visit, and its note goes with it", async () => {
  const { device, timers, open, pass, writer, other, row } = browser();
  writer.close();
  const next = open("next");
  next.find(row);
  expect([other, next].map(({ pages }) => pages.isElsewhere(row))).toEqual([false, false]);
  for (const { pages } of [other, next]) pages.count(row, -1);
  await pass(2_000);
  expect([device.values.size, timers.size]).toEqual([0, 0]);
});

test("a member's next page does not wait for the page that had its node id", () => {
  const { open, writer, row } = browser();
  writer.isFrozen = true;
  const pages = [open("writer"), open("stranger")];
  for (const page of pages) page.find(row);
  expect(pages.map((page) => page.pages.isElsewhere(row))).toEqual([false, true]);
});
