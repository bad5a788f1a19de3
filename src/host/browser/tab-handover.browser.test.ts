import { expect, onTestFinished, test, vi } from "vitest";
import { DeviceDatabase, deviceName, forgetDevice } from "./device-database.ts";

function pages() {
  const cluster = crypto.randomUUID();
  const disks = [0, 1, 2].map(() => new DeviceDatabase(cluster));
  onTestFinished(async () => {
    vi.restoreAllMocks();
    for (const disk of disks) disk.close();
    await forgetDevice(cluster);
  });
  const [first, second, third] = disks.map(({ handover }) => handover);
  return { first: first!, second: second!, third: third!, item: `${deviceName(cluster)}/handover` };
}

test("a value reaches the next page, and not the one after it", async () => {
  const { first, second, third, item } = pages();
  first.leave({ tea: 1 });
  expect([await second.take(), await third.take(), sessionStorage.getItem(item)]).toEqual([
    { tea: 1 },
    undefined,
    null,
  ]);
});

test("only one of two tabs with a copy of sessionStorage gets the value", async () => {
  const { first, second, third, item } = pages();
  first.leave("tea");
  const copy = sessionStorage.getItem(item)!;
  const taking = second.take();
  sessionStorage.setItem(item, copy);
  expect((await Promise.all([taking, third.take()])).filter(Boolean)).toEqual(["tea"]);
});

test.each([11_000, -11_000])("a value is void when the clock has moved by %i ms", async (byMs) => {
  const { first, second } = pages();
  first.leave("tea");
  vi.spyOn(Date, "now").mockReturnValue(Date.now() + byMs);
  expect(await second.take()).toBeUndefined();
});
