/** The only server is restored while a page that is a member sleeps. The page has the writes that the backup lacks. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { add, counter } from "../../crdt.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { backupOf } from "../testing/disk-backup.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

const ALONE = { r: 1, w: 1 };
const notesOf = (store: Store) => store.bucket<string>("notes", ALONE);
const votesOf = (store: Store) => store.bucket("votes", { ...counter(), ...ALONE });

test.each([
  ["ran on", 0],
  ["started once more", 1],
  ["started twice more", 2],
])("both histories merge if the server %s after its backup", async (_, starts) => {
  const cluster = await TableCluster.bare(2, (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {}));
  const [server, page] = [() => cluster.at(1), cluster.at(2)];
  const put = async (key: string, value: string) => {
    const { context } = await server().get(key, { r: 1 });
    await server().put(key, new TextEncoder().encode(value), { context, w: 1 });
  };
  const write = async (value: string, ...keys: string[]) => {
    for (const key of keys)
      await cluster.run(
        notesOf(server())
          .put(key, value)
          .then(() => put(`raw/${key}`, value)),
      );
    await cluster.run(votesOf(server()).update("tea", add(1)));
    await cluster.clock.pass(5_000);
  };
  await write("old", "both", "lost", "new", "deleted");
  const backup = backupOf(cluster.disks.get(1)!);
  const list = notesOf(page).live();
  onTestFinished(list.subscribe(() => undefined));
  for (let i = 0; i < starts; i++) {
    await cluster.run(server().close());
    await cluster.open(1);
  }
  await write("lost", "both", "lost", "fresh");
  await cluster.run(notesOf(server()).delete("deleted"));
  await cluster.run(votesOf(page).update("tea", add(10)));
  await cluster.clock.pass(5_000);
  cluster.hub.cut(nodeId(1), nodeId(2));
  await cluster.run(server().close());
  cluster.disks.set(1, backup);
  await cluster.start(1);
  await cluster.clock.pass(20_000);
  await write("new", "both", "new", "fresh");
  cluster.hub.heal();
  await cluster.clock.pass(90_000);
  const expected = { both: "new", fresh: "new", lost: "lost", new: "new" };
  expect(Object.fromEntries(list.current.map(({ key, value }) => [key, value]))).toEqual(expected);
  // Each node is read by itself, so that no read repair helps.
  cluster.hub.cut(nodeId(1), nodeId(2));
  await cluster.clock.pass(20_000);
  for (const store of [server(), page]) {
    const siblings = async (key: string) =>
      (await cluster.run(store.get(`raw/${key}`, { r: 1 }))).values
        .map((bytes) => new TextDecoder().decode(bytes))
        .sort();
    expect([await siblings("both"), await siblings("fresh"), await siblings("lost")]).toEqual([
      ["lost", "new"],
      ["lost", "new"],
      ["lost"],
    ]);
    expect((await cluster.run(notesOf(store).get("deleted"))).value).toBeUndefined();
    expect((await cluster.run(votesOf(store).get("tea"))).value?.total).toBe(13);
  }
});
