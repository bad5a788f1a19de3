import { expect, test } from "vitest";
import { BLOB, type DeviceEntry, READ_ANYWAY_MAX, UNREAD } from "../driver/device-disk.ts";
import { DeviceDatabase, forgetDevice } from "./device-database.ts";

test("a Blob is kept beside the database, and goes with its name or with the device", async () => {
  const cluster = crypto.randomUUID();
  const [disk, name] = [new DeviceDatabase(cluster), `\uffff\uffffa/é #?${BLOB}`];
  const texts = async () => Promise.all((await disk.read(name)).map(([, blob]) => (blob as Blob).text()));
  const hasCache = async () => (await caches.keys()).some((each) => each.includes(cluster));
  await disk.write([[name, undefined]], false);
  expect([await texts(), await hasCache()]).toEqual([[], false]);
  await disk.write(
    [
      [name, new Blob(["tea"])],
      ["other", 1],
    ],
    false,
  );
  expect([await texts(), await disk.read("")]).toEqual([["tea"], [["other", 1]]]);
  await disk.write([[name, undefined]], false);
  expect(await texts()).toEqual([]);
  disk.close();
  await forgetDevice(cluster);
  expect(await hasCache()).toBe(false);
});

test("a read leaves out the values under its lazy prefix only if there are many", async () => {
  const cluster = crypto.randomUUID();
  const disk = new DeviceDatabase(cluster);
  const many = Array.from({ length: READ_ANYWAY_MAX }, (_, i): DeviceEntry => [`b/${1_000 + i}`, i]);
  await disk.write([["a", "first"], ...many, ["c", "last"]], false);
  expect(await disk.read("", "b/")).toEqual(await disk.read(""));
  await disk.write([["b/more", 0]], false);
  const unread = [...many, ["b/more"]].map(([name]) => [name, UNREAD]);
  expect(await disk.read("", "b/")).toEqual([["a", "first"], ...unread, ["c", "last"]]);
  disk.close();
  await forgetDevice(cluster);
});
