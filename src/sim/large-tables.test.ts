/** Tests who keeps a copy of large tables, and which size limit applies, on complete nodes. */

import { expect, test } from "vitest";
import { defaultConfig } from "../core/dynamo/protocol/config.ts";
import type { ItemWrite, TableRequest, TableResult } from "../core/tables/table-request.ts";
import { calmCluster } from "./testing/calm-cluster.ts";

function serverWithTable() {
  const { simulator, nodes } = calmCluster(["keeper:s"]);
  const server = nodes[0]!;
  let operations = 0;
  const operation = (): string => String(++operations).padStart(32, "0");
  const pass = (ms: number): void => simulator.runUntil(simulator.now + ms);
  const ask = (what: TableRequest): TableResult => {
    const results: (TableResult | undefined)[] = [];
    simulator.table(server, what, 10_000, (result) => results.push(result));
    while (results.length === 0) simulator.step();
    return results[0]!;
  };
  const write = (...writes: ItemWrite[]) => ask({ kind: "batch", writes, operation: operation() });
  pass(5_000);
  ask({ kind: "define", table: "t", settings: { partition: "id", expires: "until" }, operation: operation() });
  return { simulator, server, pass, ask, write };
}

test("tabs get neither copies nor votes while the tables are large, even after a switch to shared", () => {
  const { simulator, server, pass, ask, write } = serverWithTable();
  const text = "x".repeat(250_000);
  const put = (id: number) => write({ table: "t", kind: "put", item: { id, text } });
  const addTab = (name: string) => simulator.add({ name, config: { ...defaultConfig, zone: name }, seeds: [server] });
  const tabs = ["a", "b", "c"].map(addTab);
  const views = () => tabs.map((tab) => simulator.inspect(tab)!.tables!);
  pass(5_000);
  expect(views().filter(({ role }) => role === "following")).toHaveLength(2);

  for (let id = 0; id < 136; id++) expect(put(id).outcome).toBe("written");
  expect(ask({ kind: "set-votes", rule: "shared" }).outcome).toBe("written");
  pass(5_000);
  for (const view of views()) expect(view).toMatchObject({ role: "away", bytes: 0, needed: 1, tableVotes: "servers" });
  expect(put(136)).toEqual({ outcome: "failed", failure: { code: "full" } });

  write(...Array.from({ length: 135 }, (_, id): ItemWrite => ({ table: "t", kind: "delete", item: { id } })));
  pass(10_000);
  for (const view of views()) expect(view).toMatchObject({ items: 2, needed: 3, tableVotes: "shared" });
});

test("a write sees no expired item, even if their deletion takes several slices", () => {
  const { simulator, server, pass, write } = serverWithTable();
  const until = simulator.tablesOf(server)!.group!.replica.host.wall + 5_000;
  const put = (id: number): ItemWrite => ({ table: "t", kind: "put", item: { id, until: until + id } });
  for (const from of [0, 1_000, 2_000]) write(...Array.from({ length: 1_000 }, (_, i) => put(from + i)));
  pass(10_000);
  const result = write({ table: "t", kind: "update", item: { id: 2_999 }, change: { set: { n: 1 } } });
  expect(result).toMatchObject({ items: [{ text: '{"id":2999,"n":1}' }] });
  expect(simulator.inspect(server)!.tables!.items).toBe(2);
});
