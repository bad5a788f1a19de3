/** Simulated servers as their operator and their clients see them: requests, replies, the status and the disks. */

import { DynamoNode } from "../../core/dynamo-node.ts";
import { type Config, defaultConfig, defaultParameters } from "../../core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Item, TableRequest, TableResult, TableSettings } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { SimulatorOptions } from "../world/simulator-options.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

export const LOG_ONLY: Partial<Config> = { capacity: 0, zone: "seed", tableLogOnly: true };
const WAIT_MS_MAX = 60_000;
const POLL_MS = 10;

export class ServerCluster {
  readonly simulator: Simulator;
  /** The servers that have neither left nor lost their disk. */
  readonly servers = new Set<NodeId>();
  #operations = 0;

  constructor(seed: number, options: Partial<SimulatorOptions> = {}) {
    const calm = { network: calmNetwork, storage: calmStorage };
    this.simulator = new Simulator(seed, { makeNode: (own) => new DynamoNode(own), ...calm, ...options });
  }

  /** Starts a server with an empty disk. */
  add(config: Partial<Config> = {}): NodeId {
    const name = `s${this.simulator.nodes.length}`;
    const node = this.simulator.add({
      name,
      config: { ...defaultConfig, zone: `keeper:${name}`, ...config },
      found: this.servers.size === 0 ? { ...defaultParameters, partitions: 16 } : undefined,
      seeds: [...this.servers],
    });
    this.servers.add(node);
    return node;
  }

  pass(ms: Millis): void {
    this.simulator.runUntil(this.simulator.now + ms);
  }

  until(what: string, holds: () => boolean): void {
    for (let waitedMs = 0; !holds(); waitedMs += POLL_MS) {
      if (waitedMs >= WAIT_MS_MAX) throw new InvariantViolation("convergence", `waited in vain until ${what}`);
      this.pass(POLL_MS);
    }
  }

  untilLinked(nodes: readonly NodeId[]): void {
    const { simulator } = this;
    const reaches = (node: NodeId, peer: NodeId): boolean =>
      simulator.network.isLinked(node, peer) &&
      simulator.inspect(node)!.peers.some((each) => each.node === peer && each.reachability === "up");
    this.until("the servers reach each other", () => nodes.every((a) => nodes.every((b) => a === b || reaches(a, b))));
  }

  operation(): string {
    return String(++this.#operations).padStart(32, "0");
  }

  /** Runs the simulation until the request is answered, and not beyond that moment. */
  ask(node: NodeId, request: TableRequest): TableResult {
    const results: (TableResult | undefined)[] = [];
    this.simulator.table(node, request, undefined, (result) => results.push(result));
    while (results.length === 0) this.simulator.step();
    const [result] = results;
    if (result !== undefined && result.outcome !== "failed") return result;
    throw new InvariantViolation(
      "served",
      `"${request.kind}" at ${this.simulator.nameOf(node)}: ${JSON.stringify(result)}`,
    );
  }

  define(node: NodeId, table: string, settings: Partial<TableSettings> = {}): void {
    this.ask(node, { kind: "define", table, settings: { ...settings, partition: "id" }, operation: this.operation() });
  }

  put(node: NodeId, table: string, item: Item): void {
    this.ask(node, { kind: "write", writes: [{ table, kind: "put", item }], operation: this.operation() });
  }

  /** Stops a server as SIGTERM does. */
  stop(node: NodeId): void {
    this.ask(node, { kind: "resign" });
    this.simulator.closeInOrder(node);
    this.until("the server has stopped", () => !this.simulator.running.includes(node));
  }

  remove(node: NodeId, by: NodeId): void {
    this.simulator.changeMembership(by, { kind: "remove", node, force: true, planned: undefined }, (refusal) => {
      if (refusal !== undefined) throw new InvariantViolation("departure", `a removal is refused: ${refusal.code}`);
    });
  }

  /** The servers whose tables would have this text after a power failure. */
  disksWith(text: string): NodeId[] {
    return [...this.servers].filter((node) => {
      const disk = this.simulator.diskOf(node);
      return [...disk.tables].some(([key, value]) => value?.includes(text) && disk.flushedTable(key)?.includes(text));
    });
  }

  /** Replaces a text in the tables on a disk, and leaves the checksums valid. */
  falsify(node: NodeId, text: string, by: string): void {
    const { tables } = this.simulator.diskOf(node);
    for (const [key, value] of tables) tables.set(key, value?.replaceAll(text, by));
  }

  /** Whether every server's status shows this many working voters in every group, and none missing. */
  hasVoters(count: number): boolean {
    return [...this.servers].every((node) =>
      this.simulator
        .tablesOf(node)
        ?.hosted?.inUse.every(
          ({ view }) => view?.reached.length === count && view.missing.length === 0 && !view.oldSeats,
        ),
    );
  }
}
