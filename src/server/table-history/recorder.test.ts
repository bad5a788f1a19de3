/** The hourly verification, and the limit on changes that wait for the disk. */

import { expect, test } from "vitest";
import { ArchiveCluster } from "./testing/archive-cluster.ts";

test("the hourly verification finds damage that no restore has met, and later moments are safe from it", async () => {
  const cluster = await ArchiveCluster.recording();
  const { now, wall, after } = cluster.clock;
  await cluster.stopServer(1);
  await cluster.startServer(1, {
    clock: { now, wall, after: (ms, run) => after(ms === 3_600_000 ? 20_000 : ms, run) },
  });
  for (const round of [1, 2]) {
    await cluster.setLeft(round);
    await cluster.clock.pass(2_000);
    const name = cluster
      .files()
      .named(round === 1 ? ".log" : ".snapshot")
      .at(-1)!;
    cluster.files().contents.get(name)![10]! ^= 1;
    await cluster.clock.pass(20_000);
    expect(cluster.notices.splice(0)).toEqual([expect.stringContaining(name)]);
  }
  expect(await cluster.leftAt([cluster.wall() - 1, await cluster.setLeft(3)])).toEqual([2, 3]);
});

test("changes beyond the backlog's limit become a gap, and recording resumes when there is space", async () => {
  const cluster = await ArchiveCluster.recording();
  await cluster.stopServer(1);
  await cluster.startServer(1, { pendingWeightMax: 10_000 });
  cluster.files().isFull = true;
  const moments = [await cluster.setLeft(1)];
  await cluster.run(cluster.stock(1).put({ isbn: "large", title: "x".repeat(10_000) }));
  moments.push(await cluster.setLeft(2));
  await cluster.clock.pass(2_000);
  cluster.files().isFull = false;
  await cluster.clock.pass(30_000);
  moments.push(cluster.wall() - 1, await cluster.setLeft(3));
  expect(await cluster.leftAt(moments)).toEqual([1, "not-covered", 2, 3]);
});
