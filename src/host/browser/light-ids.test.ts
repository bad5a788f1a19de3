import { expect, test } from "vitest";
import { type NodeId, isNodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { lightId, worthGreeting } from "./light-ids.ts";

test("a new node greets the member among light clients, and only members greet light clients", () => {
  const [teacher, tab] = ["a".repeat(32) as NodeId, "b".repeat(32) as NodeId];
  const [phone, other] = [lightId("c".repeat(32)), lightId("d".repeat(32))];
  expect(isNodeId(phone)).toBe(true);
  for (const self of [phone, tab]) expect(worthGreeting(self, [other, teacher])).toEqual([teacher]);
  expect(worthGreeting(phone, [other])).toEqual([]);
  expect(worthGreeting(teacher, [phone, other])).toEqual([phone, other]);
});
