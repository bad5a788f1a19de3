/** Tests the separate limit for chunks of files. `replica.test.ts` covers the other limits. */

import { expect, test } from "vitest";
import type { Key } from "../protocol/identifiers.ts";
import { KeyCache } from "./key-cache.ts";

test("only the latest chunks of files and those in use stay cached, and they displace no other key", () => {
  const cache = new KeyCache({ cachedRecordsMax: 20, cachedBytesMax: 1_000 });
  const chunks = Array.from({ length: 40 }, (_, index) => `photos/$chunks/a/id/${index}`);
  for (const key of ["carts/ada", ...chunks]) {
    const state = cache.add(key as Key);
    if (key !== chunks[0]) state.waiting = undefined;
    if (key === chunks[1]) state.storesInFlight = 1;
    cache.shrink();
  }
  expect(cache.all().map(({ key }) => key)).toEqual(["carts/ada", chunks[0], chunks[1], ...chunks.slice(-14)]);
});
