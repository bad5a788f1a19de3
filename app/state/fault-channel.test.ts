import { expect, onTestFinished, test } from "vitest";
import * as fc from "fast-check";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { FaultChannel, parseFaultMessage } from "./fault-channel.ts";

const A = "a".repeat(32) as NodeId;
const B = "b".repeat(32) as NodeId;

function tab(cluster: string) {
  const [faults, nodes]: [unknown[], unknown[]] = [[], []];
  const channel = new FaultChannel(cluster, { fault: (fault) => faults.push(fault), met: (node) => nodes.push(node) });
  onTestFinished(() => channel.close());
  return { channel, faults, nodes };
}

test("the tabs of a cluster hear of a split and of its end, and the tabs of another cluster do not", async () => {
  const [from, to, other] = [tab("one"), tab("one"), tab("two")];
  const faults = [{ kind: "split", sides: [[A], [B]] }, { kind: "heal" }] as const;
  for (const fault of faults) from.channel.send(fault);
  await expect.poll(() => to.faults).toEqual(faults);
  expect(other.faults).toEqual([]);
});

test("two tabs learn each other's nodes, whichever opens first", async () => {
  const early = tab("three");
  early.channel.introduce(A);
  const late = tab("three");
  late.channel.introduce(B);
  await expect.poll(() => [early.nodes.at(-1), late.nodes.at(-1)]).toEqual([B, A]);
});

test("any other message on the channel is ignored", async () => {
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
  await fc.assert(fc.property(fc.anything(), (data) => parseFaultMessage(data)?.kind !== "split"));
});
