/** An archive among other nodes: leaders that are tabs, and guests. */

import { expect, test } from "vitest";
import { refusedAs } from "../../client/store/access/testing/classroom.ts";
import { ArchiveCluster } from "./testing/archive-cluster.ts";

// A tab leads only while no server can, so the server receives these entries when it returns.
test("writes that a tab committed as the leader are restored", async () => {
  const cluster = await ArchiveCluster.recording(86_400_000, "shared");
  for (const n of [2, 3, 4]) await cluster.open(n);
  const moments = [await cluster.setLeft(1)];
  cluster.cutOff(1);
  moments.push(await cluster.setLeft(2, 2), await cluster.setLeft(3, 3));
  expect([2, 3, 4]).toContain(cluster.votes(2).leader);
  cluster.hub.heal();
  await cluster.clock.pass(5_000);
  expect(await cluster.leftAt(moments)).toEqual([1, 2, 3]);
});

test("a guest with every right to both tables can neither list the history nor restore", async () => {
  const cluster = await ArchiveCluster.recording();
  const [owner, at, both] = [cluster.at(1), await cluster.setLeft(1), ["stock", "copy"]];
  await cluster.run(owner.setRole("clerk", { tables: { read: both, write: both } }));
  const guest = await cluster.guest(9, await cluster.run(owner.grant({ role: "clerk", expiresMs: 3_600_000 })));
  for (const call of [() => guest.tableHistory("stock"), () => guest.restoreTable("stock", "copy", { at })])
    expect(await cluster.failure(call())).toMatchObject(refusedAs("members-only"));
  expect(await cluster.run(owner.tables())).toHaveLength(1);
});

test("a server that was cut off during a restore frees the name when it is back, even if nobody writes", async () => {
  const cluster = await ArchiveCluster.recording();
  await cluster.setLeft(1);
  for (const n of [2, 3]) await cluster.startServer(n);
  const at = await cluster.setLeft(2);
  cluster.files(1).isFull = true;
  cluster.files(2).beforeRead = (name) =>
    name.endsWith(".snapshot")
      ? new Promise<void>((done) => cluster.clock.after(2_000, done)).then(() => cluster.cutOff(2))
      : undefined;
  expect(await cluster.leftAt([at])).toEqual(["interrupted"]);
  await cluster.clock.pass(60_000);
  cluster.hub.heal();
  await cluster.clock.pass(30_000);
  await cluster.run(cluster.at(1).setTable("copy-1", { partition: "id" }));
});
