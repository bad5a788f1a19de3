import { expect, test } from "vitest";
import type { Key } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import { defaultLabOptions } from "../worlds/options.ts";
import { SimulatedWorld } from "../worlds/simulated-world.ts";
import { keepsExtraCopy } from "./key-copies.ts";

const KEY = "carts/ada" as Key;

test.each([
  ["off, as by default, only the owners have a key", undefined, 0],
  ["on, the fallbacks have it too, and are told apart from its owners", 1_000_000, 2],
])("with extra copies %s", (_, copyBytesMax, extras) => {
  const world = new SimulatedWorld({ ...defaultLabOptions, copyBytesMax });
  world.act({ do: "put", node: "a", key: KEY, value: "book", context: "none" });
  world.runUntil(world.now + 5_000);
  const { owners, fallbacks } = world.preferenceListAt(world.idOf("a"), KEY)!;
  const holders = world.nodes.map(({ id }) => id).filter((id) => world.recordsOf(id, KEY).record !== undefined);
  expect(new Set(holders.filter((id) => !keepsExtraCopy(world, id, KEY)))).toEqual(new Set(owners));
  expect(holders).toHaveLength(owners.length + extras);
  const traced = world.trace.flatMap(({ node, event }) => (event.what === "stored" && event.isExtra ? [node] : []));
  expect(new Set(traced)).toEqual(new Set(fallbacks.slice(0, extras)));
});
