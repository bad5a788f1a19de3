import { expect, test } from "vitest";
import type { Actor, OperationId } from "../../dynamo/protocol/identifiers.ts";
import { EMPTY, update } from "../../dynamo/replica/dvvset.ts";
import { verdictOn } from "./verdict.ts";

const version = (name: string, value: Uint8Array | null) => ({
  operation: name as OperationId,
  at: 0,
  value,
  checksum: 0,
});

test.each([
  { replaced: "value", past: "confirmed", fate: "kept" },
  { replaced: "tombstone", past: "confirmed", fate: "deleted" },
  { replaced: "tombstone", past: "unknown", fate: "setAside" },
  { replaced: "tombstone", past: "unsent", fate: "kept" },
] as const)("a value that has replaced the keeper's $replaced, and is $past: $fate", ({ replaced, past, fate }) => {
  const theirs = update(EMPTY, [], "a" as Actor, version("first", replaced === "value" ? new Uint8Array() : null)).set;
  const own = update(theirs, theirs.clock, "b" as Actor, version("second", new Uint8Array())).set;
  const { kept, deleted, setAside } = verdictOn(own, theirs, () => past);
  expect({ kept: kept.siblings, deleted, setAside }).toEqual({
    kept: [],
    deleted: [],
    setAside: [],
    [fate]: own.siblings,
  });
});
