/** Items that expire while a transaction locks them, or while a split moves them. */

import { expect, test } from "vitest";
import type { Item, TableRequest } from "../../core/tables/table-request.ts";
import { CalmTables } from "./calm-tables.ts";

/** Three servers with slow links, and a feed of the table "leases". */
function leases() {
  const cluster = new CalmTables(3, 0);
  const { simulator } = cluster;
  const settings = { partition: "id", expires: "until", partitions: { splitAtBytes: 1_000, max: 2 } };
  cluster.ask({ kind: "define", table: "leases", settings, ...cluster.newOperation() });
  cluster.define("plain");
  cluster.wait(3_000);
  const put = (items: readonly Item[], tables = ["leases"]): TableRequest => ({
    kind: "write",
    writes: tables.flatMap((table) => items.map((item) => ({ table, kind: "put", item }) as const)),
    ...cluster.newOperation(),
  });
  const deletes: unknown[] = [];
  const follow = (since?: string): void =>
    void simulator.table(simulator.nodes[0]!, { kind: "changes", table: "leases", since }, 5_000, (reply) => {
      if (reply?.outcome !== "changes") throw new Error(`The feed ended with ${JSON.stringify(reply)}.`);
      deletes.push(...reply.changes.flatMap(({ key, text }) => (text === undefined ? key.id : [])));
      follow(reply.cursor);
    });
  follow();
  cluster.wait(1_000);
  for (const node of simulator.nodes) simulator.network.moveAway(node, 50);
  /** Items are deleted only when a request arrives. */
  const keepReading = (): void => {
    for (let i = 0; i < 200; i++) {
      const keys = [{ table: "leases", key: { id: 1_000 + i } }];
      simulator.table(simulator.nodes[0]!, { kind: "get", keys, isEventual: false }, 5_000, () => undefined);
      cluster.wait(40);
    }
  };
  return { cluster, simulator, put, deletes, keepReading, now: simulator.wallAt(simulator.nodes[0]!) };
}

test("an item does not expire between the two phases of the transaction that renews it", () => {
  const { cluster, simulator, put, deletes, keepReading, now } = leases();
  const until = now + 2_000;
  cluster.ask(put([1, 2].map((id) => ({ id, until }))));
  cluster.wait(until - 150 - simulator.wallAt(simulator.nodes[0]!));
  simulator.table(simulator.nodes[0]!, put([{ id: 1 }], ["leases", "plain"]), 5_000, () => undefined);
  keepReading();
  expect(deletes).toEqual([2]);
});

test("items that expire during a split are deleted once", () => {
  const { cluster, put, deletes, keepReading, now } = leases();
  const ids = Array.from({ length: 25 }, (_, id) => id);
  cluster.ask(put(ids.map((id) => ({ id, until: now + 1_000 + 100 * id }))));
  keepReading();
  expect(cluster.groups).toBe(2);
  expect(deletes.toSorted((a, b) => Number(a) - Number(b))).toEqual(ids);
});
