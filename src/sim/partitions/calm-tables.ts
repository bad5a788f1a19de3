/** A cluster without random faults, for measurements and scenarios with partitioned tables. */

import { assert } from "../../base/assert.ts";
import { DynamoClient, DynamoNode } from "../../core/dynamo-node.ts";
import { type Config, defaultConfig, parametersFrom } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { KeyPart, TableRequest, TableResult, TableSettings } from "../../core/tables/table-request.ts";
import type { SimulatorOptions } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";
import { catalogOf, leadersIn } from "./groups-at-rest.ts";

export class CalmTables {
  readonly simulator: Simulator;
  #operations = 0;
  #since = 0;

  constructor(servers: number, tabs: number, options: Partial<SimulatorOptions> = {}) {
    this.simulator = new Simulator(1, {
      makeNode: (own, light) => (light ? new DynamoClient(own) : new DynamoNode(own)),
      network: calmNetwork,
      storage: calmStorage,
      ...options,
    });
    for (let i = 0; i < servers + tabs; i++)
      this.add(i < servers ? { capacity: 0, zone: "seed", tableVotes: "servers" } : {});
    this.wait(3_000);
  }

  add(own: Partial<Config>, light = false): NodeId {
    const { hosts, nodes } = this.simulator;
    const name = `n${hosts.length}`;
    const found = hosts.length === 0 ? parametersFrom({ n: 3, r: 2, w: 2, partitions: 16 }) : undefined;
    return this.simulator.add({ name, config: { ...defaultConfig, zone: name, ...own }, found, seeds: nodes, light });
  }

  wait(ms: Millis): void {
    this.simulator.runUntil(this.simulator.now + ms);
  }

  newOperation(): { readonly operation: string; readonly since: number } {
    return { operation: String(++this.#operations).padStart(32, "0"), since: this.#since };
  }

  /** Runs the simulation until the reply arrives. */
  ask(request: TableRequest, node = this.simulator.nodes[0]!, timeoutMs = 5_000): TableResult {
    const replies: TableResult[] = [];
    this.simulator.table(node, request, timeoutMs, (reply) => replies.push(reply!));
    while (replies.length === 0) this.simulator.step();
    const reply = replies[0]!;
    if ("report" in reply && reply.report.group === undefined) this.#since = reply.report.index;
    return reply;
  }

  define(table: string, partitions?: TableSettings["partitions"]): void {
    const reply = this.ask({
      kind: "define",
      table,
      settings: { partition: "id", partitions },
      ...this.newOperation(),
    });
    assert(reply.outcome === "written", `the table ${table} was not created`);
  }

  /** A request that adds 1 to each of these items in each of these tables. */
  increment(tables: readonly string[], ids: readonly KeyPart[]): TableRequest {
    const writes = tables.flatMap((table) =>
      ids.map((id) => ({ table, kind: "update", item: { id }, change: { add: { count: 1 } } }) as const),
    );
    return { kind: ids.length > 1 ? "batch" : "write", writes, ...this.newOperation() };
  }

  /** The number of groups of all partitioned tables. */
  get groups(): number {
    return catalogOf(leadersIn(this.simulator).get(0)!).tables.flatMap(({ partitions }) => partitions).length;
  }
}
