import { expect, test } from "vitest";
import { lightParts } from "./light-parts.ts";

test("light clients and guests keep the named merges that were passed to openStore", async () => {
  const merges = { first: (siblings: readonly Uint8Array[]) => siblings[0]! };
  expect((await lightParts({ cluster: "todo", seeds: [], merges })).merges).toBe(merges);
});
