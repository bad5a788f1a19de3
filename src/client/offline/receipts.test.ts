/** The receipts of two tabs that share a disk. `lost-writes.test.ts` covers what they are for. */

import { expect, test } from "vitest";
import type { Actor, Key, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import type { ClusterContact } from "./cluster-contact.ts";
import { DeviceWriter } from "./device-writer.ts";
import { type Receipt, Receipts } from "./receipts.ts";

const KEY = "notes/a" as Key;

function tabOn(device: MemoryDevice, name: string) {
  const disk = device.disk();
  const host = { self: () => name as NodeId, wall: () => 0, after: () => () => undefined };
  const writer = new DeviceWriter(host, () => undefined);
  writer.open(disk);
  const contact = { isLight: true, servers: ["server"] } as unknown as ClusterContact;
  const receipts = new Receipts(host, contact, writer, () => disk);
  const acknowledge = (counter: number) => {
    const actor = name as Actor;
    const context = counter > 1 ? [{ actor, counter: counter - 1 }] : [];
    const write = { operation: `${counter}` as OperationId, value: Uint8Array.of(counter), at: 0, since: 0 };
    receipts.add(KEY, { ...write, context, actor, w: undefined }, [{ actor, counter }], undefined);
    return writer.flush();
  };
  return { receipts, acknowledge };
}

const operationsOf = (receipts: Receipt[]) => receipts.map(({ operation }) => operation);

test("a tab's later write of a key takes the place of its earlier one", async () => {
  const { receipts, acknowledge } = tabOn(new MemoryDevice(), "a");
  for (const counter of [1, 2, 3]) await acknowledge(counter);
  expect(operationsOf(await receipts.read(KEY))).toEqual(["3"]);
});

test.each(["drops", "changes"])("a tab that %s a receipt leaves the next one of another tab", async (what) => {
  const device = new MemoryDevice();
  const [writing, trimming] = [tabOn(device, "a"), tabOn(device, "b")];
  await writing.acknowledge(1);
  const [old] = await trimming.receipts.read(KEY);
  await writing.acknowledge(2);
  trimming.receipts.replace(old!, what === "changes" ? { ...old!, since: 1 } : undefined);
  expect(operationsOf(await trimming.receipts.read(KEY))).toContain("2");
});

test("writes that return after a restore leave only the last receipt", async () => {
  const { receipts, acknowledge } = tabOn(new MemoryDevice(), "a");
  for (const counter of [3, 1, 2, 3, 4]) await acknowledge(counter);
  await expect.poll(async () => operationsOf(await receipts.read(KEY))).toEqual(["4"]);
});
