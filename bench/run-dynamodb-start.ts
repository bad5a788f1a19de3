/**
 * `npm run bench:start`: the built package's command beside dynalite, in alternating rounds. It measures the time from
 * the command to the first usable table, and then puts and gets. Both keep their data in memory, except the ordinary
 * server, whose start is listed for comparison.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { COUNTERS } from "../src/client/dynamodb/testing/requests.ts";
import { DynamoDbLoad } from "./dynamodb-load.ts";
import { type Endpoint, installDynalite, startBuiltCommand, startInstalledDynalite } from "./dynamodb-servers.ts";
import { median, sum } from "./figures.ts";
import { Scope } from "./scope.ts";

const PARTITIONS = 100;
const TURN_MS = 400;
/** Of each kind, for each round. */
const WARM_UP_REQUESTS = 600;
const SETTINGS = [["put", 1] as const, ["put", 32] as const, ["get", 1] as const, ["get", 32] as const];

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "5" }, "start-only": { type: "boolean" } },
});
const rounds = Array.from({ length: Number(values.rounds) }, (_, round) => round);
const inTurn = <Each>(all: readonly Each[], round: number) => (round % 2 === 0 ? all : all.toReversed());

function clientOf(scope: Scope, { endpoint, region, credentials }: Endpoint): DynamoDB {
  // With all of these given, the SDK takes no address or key from the environment. A retry would hide a failure.
  const client = new DynamoDB({ endpoint, region, credentials, defaultsMode: "legacy", maxAttempts: 1 });
  scope.defer(async () => client.destroy());
  return client;
}

type Start = (scope: Scope) => Promise<Endpoint>;

async function timedStart(start: Start): Promise<{ ms: number; cpuMs: number }> {
  const scope = new Scope();
  try {
    const startedAt = performance.now();
    const server = await start(scope);
    const client = clientOf(scope, server);
    await client.createTable(COUNTERS);
    while ((await client.describeTable({ TableName: COUNTERS.TableName })).Table?.TableStatus !== "ACTIVE")
      await sleep(1);
    return { ms: performance.now() - startedAt, cpuMs: (await server.cpuMicros()) / 1_000 };
  } finally {
    await scope.close();
  }
}

async function compareStarts(starts: Readonly<Record<string, Start>>): Promise<void> {
  const all = Object.entries(starts).map(([name, start]) => ({
    name,
    start,
    ms: [] as number[],
    cpuMs: [] as number[],
  }));
  // The first round also loads the SDK's own code, and fills the file cache.
  for (const { start } of all) await timedStart(start);
  for (const round of rounds)
    for (const each of inTurn(all, round)) {
      const { ms, cpuMs } = await timedStart(each.start);
      each.ms.push(Math.round(ms));
      each.cpuMs.push(Math.round(cpuMs));
    }
  console.log(`From the command to the first table, median of ${rounds.length} rounds:`);
  console.table(
    all.map(({ name, ms, cpuMs }) => {
      return { server: name, ms: median(ms), range: `${Math.min(...ms)}-${Math.max(...ms)}`, "CPU ms": median(cpuMs) };
    }),
  );
}

async function compareRequests(scope: Scope, starts: Readonly<Record<string, Start>>): Promise<void> {
  const all = [];
  for (const [name, start] of Object.entries(starts)) {
    const server = await start(scope);
    const load = new DynamoDbLoad(clientOf(scope, server), PARTITIONS);
    await load.load();
    for (const request of ["put", "get"] as const)
      for (let sent = 0; sent < WARM_UP_REQUESTS * rounds.length;)
        sent += (await load.play(request, 32, TURN_MS)).latenciesMs.length;
    all.push({ name, server, load });
  }
  const rows = [];
  for (const [request, inFlight] of SETTINGS) {
    const tallies = all.map((each) => ({ ...each, rates: [] as number[], counts: [] as number[], cpuMicros: 0 }));
    for (const round of rounds)
      for (const each of inTurn(tallies, round)) {
        const before = await each.server.cpuMicros();
        const { latenciesMs, elapsedMs } = await each.load.play(request, inFlight, TURN_MS);
        each.cpuMicros += (await each.server.cpuMicros()) - before;
        each.counts.push(latenciesMs.length);
        each.rates.push((1_000 * latenciesMs.length) / elapsedMs);
      }
    for (const { name, rates, counts, cpuMicros } of tallies) {
      const figures = { "per second": Math.round(median(rates)), "CPU µs each": Math.round(cpuMicros / sum(counts)) };
      rows.push({ request, "in flight": inFlight, server: name, ...figures });
    }
  }
  for (const { load } of all) await load.checkAll();
  console.table(rows);
}

const scope = new Scope();
try {
  const main = await installDynalite(scope);
  const inMemory: Record<string, Start> = {
    "tabring dynamodb-dev": (own) => startBuiltCommand(own, () => ["dynamodb-dev"]),
    dynalite: (own) => startInstalledDynalite(own, main),
  };
  const ordinary: Start = (own) => startBuiltCommand(own, (data) => ["--keep", "--dynamodb", "--data", data]);
  await compareStarts({ ...inMemory, "tabring --keep --dynamodb": ordinary });
  if (values["start-only"] !== true) await compareRequests(scope, inMemory);
} finally {
  await scope.close();
}
