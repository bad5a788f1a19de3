/** A server without its tables links to a tab before its own start is flushed. The tab sends its status only once. */

import { expect, test } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { encodeTableRow } from "../../../host/driver/table-row.ts";
import { nodeId } from "../../../testing/memory-cluster.ts";
import { TableCluster } from "./testing/table-cluster.ts";

test.each([
  ["a salvage has marked the loss", 0],
  ["nothing shows the loss", 0],
  ["a salvage has marked it, and the tab sends more statuses than the server queues", 32],
])("both learn of it if %s", async (how, tables) => {
  let flushMs = 0;
  const cluster = await TableCluster.stocked(2, (n, { clock, disks }) => {
    const storage = new MemoryStorage({ disk: disks.get(n)! });
    const commit = storage.commit.bind(storage);
    storage.commit = async (...given) => {
      if (flushMs > 0 && n === 1) await new Promise<void>((resolve) => void clock.after(flushMs, resolve));
      return commit(...given);
    };
    return { zone: n === 1 ? "keeper:1" : "tab", isServer: n === 1, storage };
  });
  for (let n = 0; n < tables; n++) {
    await cluster.run(cluster.at(1).setTable(`table-${n}`, { partition: "id", partitions: { splitAtBytes: 3_000 } }));
    await cluster.run(cluster.at(1).table(`table-${n}`).put({ id: 1 }));
  }
  await cluster.clock.pass(20_000);
  cluster.cutOff(1);
  await cluster.run(cluster.at(1).close());
  await cluster.clock.pass(20_000);
  const disk = cluster.disks.get(1)!;
  disk.apply(cluster.rowsOf(1).map((key) => ({ store: "meta", key, value: null })));
  if (how.includes("salvage")) disk.apply([{ store: "meta", key: "table/0/state", value: encodeTableRow("{}") }]);
  cluster.hub.heal();
  flushMs = 500;
  const starting = cluster.start(1);
  await cluster.clock.pass(100);
  cluster.hub.transports.get(nodeId(2))!.connect(nodeId(1));
  await cluster.run(starting);
  await cluster.clock.pass(20_000);
  expect(cluster.at(1).status.tables).toMatchObject({ doubtful: true, available: false });
  expect(cluster.at(2).status.tables).toMatchObject({ leader: undefined, available: false });
});
