/** A page that cannot reach its server may found a cluster and create tables of its own. */

import { expect, test } from "vitest";
import { TableCluster } from "./testing/table-cluster.ts";

const [SERVER, PAGE] = [1, 2];
const KEEPER = { zone: "keeper:1", isServer: true };

test.each([
  ["the server's", SERVER, PAGE],
  ["the page's", PAGE, SERVER],
])("when two clusters merge, the older tables stay and the others are left behind: %s", async (_, first, second) => {
  const cluster = await TableCluster.bare(1, (n) => (n === SERVER ? KEEPER : { expects: { partitions: 16 } }));
  await cluster.run(cluster.at(SERVER).close());
  await cluster.run((await cluster.open(PAGE)).goOnWithout([]));
  await cluster.run(cluster.at(PAGE).close());
  for (const n of [first, second]) {
    const store = await cluster.open(n);
    await cluster.run(store.setTable("stock", { partition: "isbn" }));
    await cluster.run(cluster.stock(n).put({ isbn: `${n}` }));
    await cluster.run(store.close());
  }
  for (const n of [SERVER, PAGE]) await cluster.open(n);
  await cluster.clock.pass(30_000);
  for (const n of [SERVER, PAGE])
    expect((await cluster.run(cluster.stock(n).scan())).items).toEqual([{ isbn: `${first}` }]);
  const left = await cluster.run(cluster.at(SERVER).leftBehind());
  expect(left.filter(({ table }) => table === "stock")).toMatchObject([{ item: { isbn: `${second}` } }]);
});
