import { expect, test } from "vitest";
import type { Actor, Key, OperationId } from "../../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, update } from "../../../core/dynamo/replica/dvvset.ts";
import { entriesOf, partialKeysIn } from "./large-keys.ts";

const key = "large/key" as Key;
const MIB = new Uint8Array(1_048_576);

function piled(actor: string, mib: number): DvvSet {
  let set = EMPTY;
  for (let i = 0; i < mib; i++)
    set = update(set, [], actor as Actor, {
      operation: `${actor}${i}` as OperationId,
      at: 0,
      value: MIB,
      checksum: 0,
    }).set;
  return set;
}

test("replicas whose merge would exceed a chunk stay separate entries, and the key counts as whole", () => {
  const replies = ["a", "b", "c"].map((actor) => ({ key, set: piled(actor, 100) }));
  const entries = entriesOf([...replies, ...replies]);
  expect([entries.map(({ set }) => set.siblings.length), partialKeysIn(entries)]).toEqual([[100, 100, 100], []]);
});

test("a part is reported even if another replica has replaced its siblings", () => {
  const part = piled("a", 129);
  const replies = [part, update(part, part.clock, "b" as Actor, piled("b", 1).siblings[0]!).set];
  expect(partialKeysIn(entriesOf(replies.map((set) => ({ key, set }))))).toEqual([key]);
});
