/** A page that is a member returns after the server has forgotten, with values that the server does not have. */

import { expect, test } from "vitest";
import type { StoreEvents } from "../api.ts";
import { backupOf } from "../testing/disk-backup.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const server = (n: number) => (n === 1 ? { zone: "keeper:1", isServer: true, forgetAfterMs: 30_000 } : {});

test("values that a restored server has lost are set aside, and can be restored or discarded on any node", async () => {
  const cluster = await TableCluster.bare(2, server);
  await cluster.clock.pass(5_000);
  const backup = backupOf(cluster.disks.get(1)!);
  await cluster.run(cluster.at(2).bucket<string>("notes").put("a", "wanted"));
  await cluster.run(cluster.at(2).put("raw/b", bytes("unwanted")));
  await cluster.run(cluster.at(2).put("raw/c", bytes("for a day"), { expiresMs: 86_400_000 }));
  const { expiresAt } = await cluster.run(cluster.at(2).get("raw/c"));
  for (const n of [2, 1]) await cluster.run(cluster.at(n).close());
  cluster.disks.set(1, backup);
  await cluster.start(1);
  await cluster.clock.pass(90_000);
  await cluster.start(2);
  const warnings: StoreEvents["warning"][] = [];
  cluster.at(2).on("warning", (warning) => warnings.push(warning));
  await cluster.clock.pass(20_000);
  expect(warnings).toEqual([{ kind: "set-aside", key: "", count: 3 }]);
  expect(await cluster.run(cluster.at(2).bucket("notes").list())).toEqual([]);

  const entries = await cluster.run(cluster.at(1).setAside());
  expect(entries.map(({ key }) => key)).toEqual(["notes/a", "raw/b", "raw/c"]);
  const [a, b, c] = entries;
  expect(await cluster.run(b!.read())).toEqual(bytes("unwanted"));
  for (const call of [() => a!.restore(), () => a!.restore(), () => b!.discard(), () => c!.restore()])
    await cluster.run(call());
  expect(await cluster.run(cluster.at(2).setAside())).toEqual([]);
  expect((await cluster.run(cluster.at(2).bucket("notes").get("a"))).value).toBe("wanted");
  expect((await cluster.run(cluster.at(2).get("raw/b"))).values).toEqual([]);
  expect(Math.abs((await cluster.run(cluster.at(2).get("raw/c"))).expiresAt! - expiresAt!)).toBeLessThan(1_000);
});

test("a page that was offline delivers its writes, loses what was deleted, and sets nothing aside", async () => {
  const cluster = await TableCluster.bare(2, server);
  const notes = (n: number) => cluster.at(n).bucket<string>("notes");
  for (const key of ["gone", "kept"]) await cluster.run(notes(2).put(key, "old"));
  const list = notes(2).live();
  const stop = list.subscribe(() => undefined);
  await cluster.clock.pass(5_000);
  cluster.cutOff(2);
  await cluster.clock.pass(40_000);
  await cluster.run(notes(1).delete("gone"));
  await cluster.run(notes(2).put("offline", "new"));
  await cluster.clock.pass(90_000);
  cluster.hub.heal();
  await cluster.clock.pass(60_000);
  expect(list.current.map(({ key }) => key)).toEqual(["kept", "offline"]);
  stop();
  expect((await cluster.run(notes(1).list())).map(({ key }) => key)).toEqual(["kept", "offline"]);
  expect(await cluster.run(cluster.at(1).setAside())).toEqual([]);
});
