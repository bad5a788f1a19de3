/**
 * `npm run tables:healing -- [--mib 100] [--mbit 100]`
 *
 * Three servers hold this many MiB of 10 kB items. A follower crashes, and an empty server on a line of this rate
 * starts at the same moment. A caller writes four times a second. Prints the simulated time until a new write is on the
 * disks of three voters, and until the new server has its copy, with and without a log replica.
 */

import { defaultConfig, defaultParameters } from "../../core/dynamo/protocol/config.ts";
import type { ItemWrite, TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { DISK_PREFIX } from "../../core/tables/raft/table-disk.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { assert } from "../../base/assert.ts";
import { CommandLine } from "../run-arguments.ts";
import { rateOf } from "../world/lines.ts";
import { Simulator } from "../world/simulator.ts";
import { calmNetwork } from "../world/virtual-network.ts";
import { calmStorage } from "../world/virtual-storage.ts";

const WRITE_MS = 250;
const TEXT = "x".repeat(10_000);
const line = new CommandLine("npm run tables:healing -- [--mib 100] [--mbit 100]", process.argv.slice(2), {
  flags: [],
  values: ["mib", "mbit"],
});
const [bytes, kbit] = [(line.number("mib", 1, 120) ?? 100) * 1_048_576, (line.number("mbit", 1) ?? 100) * 1_000];

function measure(logReplicaAboveBytes: number): string {
  const makeNode = (options: ConstructorParameters<typeof DynamoNode>[0]) => new DynamoNode(options);
  const simulator = new Simulator(1, { makeNode, network: calmNetwork, storage: calmStorage });
  const config = { ...defaultConfig, logReplicaAboveBytes, tableVotes: "servers", capacity: 0, zone: "seed" } as const;
  const pass = (ms: number): void => simulator.runUntil(simulator.now + ms);
  const leader = simulator.add({ name: "s", config, found: { ...defaultParameters, partitions: 16 }, seeds: [] });
  const addServer = (name: string) => simulator.add({ name, config, seeds: [leader] });
  let operations = 0;
  const operation = (): string => String(++operations).padStart(32, "0");
  const commit = (request: TableRequest): number => {
    const results: (TableResult | undefined)[] = [];
    simulator.table(leader, request, 10_000, (result) => results.push(result));
    while (results.length === 0) simulator.step();
    assert(results[0]?.outcome === "written", "every write must succeed");
    return results[0].report.index;
  };
  const put = (count: number): number => {
    const item = (i: number): ItemWrite => ({ table: "t", kind: "put", item: { id: `${operations} ${i}`, TEXT } });
    return commit({ kind: "batch", writes: Array.from({ length: count }, (_, i) => item(i)), operation: operation() });
  };
  pass(5_000);
  commit({ kind: "define", table: "t", settings: { partition: "id" }, operation: operation() });
  const [, lost] = [addServer("t"), addServer("u")];
  pass(5_000);
  const { log } = simulator.tablesOf(leader)!.group!.replica;
  while (log.rows.bytes < bytes) put(25);
  pass(5_000);
  assert(log.config.now.length === 3, "three servers must vote");

  const start = simulator.now;
  simulator.crash(lost);
  const added = addServer("v");
  simulator.network.setRate(added, rateOf(kbit, kbit));
  const seconds = (): string => ((simulator.now - start) / 1_000).toFixed(1);
  let healedAfter: string | undefined;
  let copiedAfter: string | undefined;
  while (healedAfter === undefined || copiedAfter === undefined) {
    const index = put(1);
    pass(WRITE_MS);
    const voters = log.committedConfig.now.map(({ node }) => simulator.diskOf(node));
    const disks = voters.filter((disk) => typeof disk.flushedTable(`${DISK_PREFIX}log/${index}`) === "string");
    if (disks.length === 3) healedAfter ??= seconds();
    if (simulator.tablesOf(added)?.group?.replica.log.hasRows === true) copiedAfter ??= seconds();
  }
  return `writes on three disks after ${healedAfter} s, the copy complete after ${copiedAfter} s`;
}

process.stdout.write(`with a log replica: ${measure(defaultConfig.logReplicaAboveBytes)}\n`);
process.stdout.write(`without:            ${measure(Infinity)}\n`);
