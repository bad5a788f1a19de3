import { expect, test, vi } from "vitest";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { BLOCKS_MAX } from "../../client/dynamodb/seen-writes.ts";
import { SavedWrites } from "./saved-writes.ts";

const id = (number: number) => number.toString(16).padStart(13, "0").padEnd(32, "f");

async function opened() {
  const storage = new MemoryStorage();
  await storage.open();
  const reopen = () => storage.commit([], "strict").then(() => SavedWrites.open(storage, { wall: () => Date.now() }));
  return { storage, reopen, writes: await reopen() };
}

test("after a stop, every write is known with an index from before it, and none is lost", async () => {
  const { writes, reopen } = await opened();
  for (let n = 0; n < 1_500; n++) writes.add(id(n), 100 + n);
  await writes.close();
  const again = await reopen();
  expect([0, 1_023, 1_499, 1_500].map((n) => again.sinceOf(id(n)))).toEqual([100, 100, 1_124, undefined]);
  expect(again.lostSince).toBeUndefined();
});

test("after a crash, the open block counts as lost for 15 minutes, also across a further restart", async () => {
  const { writes, reopen } = await opened();
  for (let n = 0; n < 1_500; n++) writes.add(id(n), 100 + n);
  const crashed = await reopen();
  expect([crashed.sinceOf(id(0)), crashed.sinceOf(id(1_499)), crashed.lostSince]).toEqual([100, undefined, 1_124]);
  crashed.add(id(2_000), 5_000);
  await crashed.close();
  const again = await reopen();
  expect(again.lostSince).toBe(1_124);
  vi.spyOn(Date, "now").mockReturnValue(Date.now() + 16 * 60_000);
  expect(again.lostSince).toBeUndefined();
});

test("a block whose commit failed is saved with the next, and only the newest blocks are kept", async () => {
  const { storage, writes, reopen } = await opened();
  for (let n = 0; n <= BLOCKS_MAX; n++) {
    if (n === 5) vi.spyOn(storage, "commit").mockRejectedValueOnce(new Error("The disk is full."));
    writes.add(id(n), n * 2_000);
    await storage.commit([], "strict");
  }
  await writes.close();
  for (const each of [writes, await reopen()])
    expect([0, 1, 4, BLOCKS_MAX].map((n) => each.sinceOf(id(n)))).toEqual([undefined, 2_000, 8_000, 256_000]);
});
