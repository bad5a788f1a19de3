/** For tests: an in-memory cluster with a "stock" table, and helpers for table tests. */

import { onTestFinished } from "vitest";
import type { Store, Table } from "../../../api.ts";
import { MemoryCluster, nodeId } from "../../../../testing/memory-cluster.ts";
import type { StoreParts } from "../../parts.ts";

export interface Book {
  readonly isbn: string;
  readonly left?: number;
  readonly title?: string;
  readonly tags?: readonly string[];
  readonly size?: { readonly pages: number };
}

export const stockOf = (store: Store): Table<Book> => store.table<Book>("stock");

export class TableCluster extends MemoryCluster {
  /** Nodes 1 to `size`, without a table yet. It closes when the test ends. */
  static async bare(size: number, partsOf?: (n: number, cluster: TableCluster) => Partial<StoreParts>) {
    const cluster = new TableCluster("tables");
    onTestFinished(() => cluster.close());
    cluster.partsOf = (n) => partsOf?.(n, cluster) ?? {};
    for (let n = 1; n <= size; n++) await cluster.open(n);
    return cluster;
  }

  /** A cluster with the table "stock", after its voters have been assigned. */
  static async stocked(...given: Parameters<typeof TableCluster.bare>): Promise<TableCluster> {
    const cluster = await TableCluster.bare(...given);
    await cluster.run(cluster.at(1).setTable("stock", { partition: "isbn" }));
    await cluster.clock.pass(5_000);
    return cluster;
  }

  /** The store that node `n` was last opened as. */
  at(n: number): Store {
    return this.stores.findLast(({ status }) => status.node === nodeId(n))!;
  }

  stock(n: number): Table<Book> {
    return stockOf(this.at(n));
  }

  run<Result>(call: Promise<Result>): Promise<Result> {
    return this.clock.during(call);
  }

  /** The error of a call that must fail. */
  failure<Failure extends Error = Error>(call: Promise<unknown>): Promise<Failure> {
    return this.run(call).then(
      (result) => Promise.reject(new Error(`The call gave ${JSON.stringify(result)}.`)),
      (error: unknown) => error as Failure,
    );
  }

  /** Partitions these nodes from all others, without notifying any node. */
  cutOff(...nodes: readonly number[]): void {
    const others = [...this.disks.keys()].filter((n) => !nodes.includes(n));
    for (const a of nodes) for (const b of others) this.hub.cut(nodeId(a), nodeId(b));
  }

  /** The node numbers of the leader and of all voters, as node `n` sees them. */
  votes(n: number): { leader: number; seats: number[] } {
    const { leader = "0", reached, missing } = this.at(n).status.tables!;
    const seats = [...reached, ...missing].map(({ node }) => Number.parseInt(node, 16)).sort();
    return { leader: Number.parseInt(leader, 16), seats };
  }

  /** The keys of the table rows on the disk of node `n`. */
  rowsOf(n: number): string[] {
    return (this.disks.get(n)?.stores.meta.keys() ?? []).filter((key) => key.startsWith("table/"));
  }
}
