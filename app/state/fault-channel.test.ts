import { expect, test } from "vitest";
import fc from "fast-check";
import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import { FaultChannel, parseFaultMessage, type Sides } from "./fault-channel.ts";

const A = "a".repeat(32) as NodeId;
const B = "b".repeat(32) as NodeId;

test("the tabs of a cluster hear of a split and of its end, and the tabs of another cluster do not", async () => {
  const heard: unknown[] = [];
  const elsewhere: unknown[] = [];
  const from = new FaultChannel("one", { split: () => {}, heal: () => {} });
  const healed = new Promise<void>((resolve) => {
    const to = new FaultChannel("one", {
      split: (sides: Sides) => heard.push(sides),
      heal: () => {
        to.close();
        resolve();
      },
    });
  });
  const other = new FaultChannel("two", { split: (sides) => elsewhere.push(sides), heal: () => {} });
  from.split([[A], [B]]);
  from.heal();
  await healed;
  from.close();
  other.close();
  expect(heard).toEqual([[[A], [B]]]);
  expect(elsewhere).toEqual([]);
});

test("a tab that opens later learns which tab is cut off, and forgets it when that tab closes", async () => {
  const heard: unknown[] = [];
  const quiet = { split: () => {}, heal: () => {} };
  const cut = new FaultChannel("three", quiet);
  cut.setCutOff(A);
  const late = new FaultChannel("three", {
    ...quiet,
    met: () => heard.push("met"),
    cutOff: (node, isCutOff) => heard.push([node, isCutOff]),
  });
  await expect.poll(() => heard).toEqual(["met", [A, true]]);
  cut.close();
  await expect.poll(() => heard.at(-1)).toEqual([A, false]);
  late.close();
});

test("any other message on the channel is ignored", () => {
  const bad = [
    null,
    1,
    "heal",
    {},
    { kind: "split" },
    { kind: "split", sides: [[A]] },
    { kind: "split", sides: [[A], ["x"]] },
  ];
  for (const data of bad) expect(parseFaultMessage(data)).toBeUndefined();
  fc.assert(fc.property(fc.anything(), (data) => parseFaultMessage(data)?.kind !== "split"));
});
