/** A page that cannot reach its server may found a cluster and create tables of its own. */

import { expect, test } from "vitest";
import { TableCluster } from "./testing/table-cluster.ts";

const [SERVER, PAGE] = [1, 2];
const KEEPER = { zone: "keeper:1", isServer: true };

test.each([
  { stays: "the server's, which came first", order: [SERVER, PAGE], keepsSince: 0, winner: SERVER },
  { stays: "the server's, which came later", order: [PAGE, SERVER], keepsSince: 0, winner: SERVER },
  { stays: "the page's, which are older than the server", order: [PAGE, SERVER], keepsSince: Infinity, winner: PAGE },
])("when two clusters merge, one's tables stay and the others are left behind: $stays", async (given) => {
  const { order, keepsSince, winner } = given;
  const partsOf = (n: number) => (n === SERVER ? { ...KEEPER, keepsSince } : { expects: { partitions: 16 } });
  const cluster = await TableCluster.bare(1, partsOf);
  await cluster.run(cluster.at(SERVER).close());
  await cluster.run((await cluster.open(PAGE)).goOnWithout([]));
  await cluster.run(cluster.at(PAGE).close());
  for (const n of order) {
    const store = await cluster.open(n);
    await cluster.run(store.setTable("stock", { partition: "isbn" }));
    await cluster.run(cluster.stock(n).put({ isbn: `${n}` }));
    await cluster.run(store.close());
  }
  for (const n of [SERVER, PAGE]) await cluster.open(n);
  await cluster.clock.pass(30_000);
  for (const n of [SERVER, PAGE])
    expect((await cluster.run(cluster.stock(n).scan())).items).toEqual([{ isbn: `${winner}` }]);
  const left = await cluster.run(cluster.at(SERVER).leftBehind());
  expect(left.filter(({ table }) => table === "stock")).toMatchObject([
    { item: { isbn: `${winner === SERVER ? PAGE : SERVER}` } },
  ]);
});
