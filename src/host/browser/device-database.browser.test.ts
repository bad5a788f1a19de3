import { expect, test } from "vitest";
import { BLOB, type DeviceEntry, UNLISTED } from "../driver/device-disk.ts";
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

test("a read of names leaves out the values, and includes Blobs among the unlisted names", async () => {
  const cluster = crypto.randomUUID();
  const disk = new DeviceDatabase(cluster);
  const names = ["a", "b/1", `${UNLISTED}c`, `${UNLISTED}d${BLOB}`];
  await disk.write(
    names.map((name): DeviceEntry => [name, new Blob(["tea"])]),
    false,
  );
  const listed = [...(await disk.read("b/", true)), ...(await disk.read(UNLISTED, true))];
  expect(listed).toEqual(names.slice(1).map((name) => [name, null]));
  disk.close();
  await forgetDevice(cluster);
});
