import { expect, test } from "vitest";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import { cacheLimits } from "./cache-limits.ts";

test("the cache takes a 64th of the device's memory, from 16 to 256 MiB", () => {
  const mebibytes = [0.25, 2, 8, 64].map((deviceMemory) => cacheLimits({ deviceMemory }).cachedBytesMax / 2 ** 20);
  expect(mebibytes).toEqual([16, 32, 128, 256]);
});

test("a browser that does not report its memory gets the defaults", () => {
  expect(defaultConfig).toMatchObject(cacheLimits({}));
});
