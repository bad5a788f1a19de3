/** Tests the budget of the files on a device. */

import { expect, test } from "vitest";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { DeviceFiles } from "./device-files.ts";

const MIB = 2 ** 20;

function deviceWith(unsent: readonly string[]) {
  let time = 0;
  const files = new DeviceFiles(
    () => ++time,
    () => 0,
    async ({ key }) => unsent.includes(key),
  );
  const device = new MemoryDevice();
  files.open(device.disk());
  const fileOf = (name: string, size = 0) => ({ key: name as Key, prefix: `${name}/`, count: 1, size });
  const add = async (name: string, size: number) => {
    const room = await files.admit(fileOf(name, size));
    if (size <= room) await files.put(fileOf(name, size), 0, new Uint8Array(1));
    return room;
  };
  const has = (...names: string[]) => Promise.all(names.map(async (name) => !!(await files.get(fileOf(name), 0))));
  return { files, fileOf, add, has };
}

test("the least recently used file is evicted, but no unsent one", async () => {
  const { files, fileOf, add, has } = deviceWith(["unsent"]);
  for (const name of ["unsent", "used", "unused"]) await add(name, 80 * MIB);
  await files.touch(fileOf("used", 80 * MIB));
  await add("new", 80 * MIB);
  expect(await has("unsent", "used", "unused", "new")).toEqual([true, true, false, true]);
});

test("a file that cannot fit beside the unsent ones evicts nothing", async () => {
  const { add, has } = deviceWith(["a", "b"]);
  for (const name of ["a", "b"]) await add(name, 100 * MIB);
  await add("cached", MIB);
  expect(await add("large", 100 * MIB)).toBe(56 * MIB);
  expect(await has("cached", "large")).toEqual([true, false]);
});
