import { expect, test, vi } from "vitest";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryStorage } from "./memory-storage.ts";
import { NodeDisk } from "./node-disk.ts";

test("long listings that end together are reported in separate tasks, and a short one does not wait", async () => {
  const keys = Array.from({ length: 256 }, (_, i) => `notes/${i}` as Key);
  const storage = Object.assign(new MemoryStorage(), {
    listKeys: ({ countMax }: { countMax: number }) => Promise.resolve(keys.slice(0, countMax)),
  });
  const tasks: (() => void)[] = [];
  const nextTask = () => new Promise<void>((resolve) => tasks.push(resolve));
  const reported: unknown[] = [];
  const disk = new NodeDisk(
    storage,
    { now: () => 0, wall: () => 0, after: () => () => {}, nextTask },
    {},
    { ended: (event) => reported.push("ticket" in event && event.ticket), stored() {}, refusalChanged() {} },
  );
  for (const [ticket, countMax] of [256, 256, 50].entries())
    void disk.listKeys({ kind: "list-keys", ticket, range: { from: "", before: "z", reverse: false, countMax } });
  await vi.waitFor(() => expect([reported, tasks.length]).toEqual([[2, 0], 1]));
  tasks.pop()!();
  await vi.waitFor(() => expect(reported).toEqual([2, 0, 1]));
});
