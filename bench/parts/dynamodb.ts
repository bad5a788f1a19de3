/** Sends the same requests of the AWS SDK to `tabring --dynamodb` and to dynalite, in alternating turns. */

import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDbLoad, PARTITION_ITEMS, REQUESTS, type RequestName, type Turn } from "../dynamodb-load.ts";
import { DYNALITE_VERSION, type Endpoint, startDynalite, startTabring } from "../dynamodb-servers.ts";
import { median, percentile, sum } from "../figures.ts";
import type { Job } from "../rounds.ts";

/** This many items stay well below the size limit of tables. */
const KEYS_MAX = 5_000;
const TURNS_PER_ROUND = 3;
const WARM_UP_IN_FLIGHT = 32;
/** A count, not a duration, so that a slow machine also measures compiled code. */
const WARM_UP_REQUESTS_PER_MS = 3;

export interface EndpointFigures {
  /** The median of the turns. */
  readonly perSecond: number;
  /** These three cover all turns together, so that they include rare work such as snapshots and compactions. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuMicros: number;
}

export interface DynamoDbRow {
  readonly kind: "dynamodb";
  readonly request: RequestName;
  readonly inFlight: number;
  readonly keys: number;
  readonly dynaliteVersion: string;
  readonly tabring: EndpointFigures;
  readonly dynalite: EndpointFigures;
  /** Tabring's throughput divided by dynalite's in the adjacent turn: the median, and the lowest and highest. */
  readonly ratio: number;
  readonly spread: readonly [number, number];
}

interface Contender {
  readonly load: DynamoDbLoad;
  readonly server: Endpoint;
}

type BilledTurn = Turn & { readonly cpuMicros: number };

const rateOf = ({ latenciesMs, elapsedMs }: Turn): number => latenciesMs.length / (elapsedMs / 1_000);

function figuresOf(turns: readonly BilledTurn[]): EndpointFigures {
  const all = turns.flatMap(({ latenciesMs }) => latenciesMs);
  return {
    perSecond: median(turns.map(rateOf)),
    p50Ms: percentile(all, 0.5),
    p99Ms: percentile(all, 0.99),
    cpuMicros: sum(turns.map(({ cpuMicros }) => cpuMicros)) / all.length,
  };
}

async function prepared({ tabs, plan, progress }: Job, server: Endpoint, partitions: number): Promise<Contender> {
  const { endpoint, region, credentials } = server;
  // With all of these given, the SDK takes no address or key from the environment. A retry would hide a failure.
  const client = new DynamoDBClient({
    endpoint,
    region,
    credentials,
    defaultsMode: "legacy",
    maxAttempts: 1,
    requestHandler: { httpAgent: { keepAlive: true, maxSockets: Infinity } },
  });
  tabs.scope.defer(async () => client.destroy());
  const load = new DynamoDbLoad(client, partitions);
  await load.load();
  for (const name of REQUESTS) {
    progress(`warming up: ${name}`);
    for (let sent = 0; sent < WARM_UP_REQUESTS_PER_MS * plan.roundMs;)
      sent += (await load.play(name, WARM_UP_IN_FLIGHT, plan.roundMs / 2)).latenciesMs.length;
  }
  return { load, server };
}

async function billed({ load, server }: Contender, ...setting: Parameters<DynamoDbLoad["play"]>): Promise<BilledTurn> {
  const before = await server.cpuMicros();
  const turn = await load.play(...setting);
  return { ...turn, cpuMicros: (await server.cpuMicros()) - before };
}

export async function* dynamodb(job: Job): AsyncGenerator<DynamoDbRow> {
  const { tabs, plan } = job;
  const partitions = Math.ceil(Math.min(plan.keys / 10, KEYS_MAX) / PARTITION_ITEMS);
  const tabring = await prepared(job, await startTabring(tabs.scope), partitions);
  job.progress(`installing dynalite ${DYNALITE_VERSION}`);
  const dynalite = await prepared(job, await startDynalite(tabs.scope), partitions);

  const settings = REQUESTS.flatMap((request) =>
    plan.inFlight
      .slice(0, 2)
      .map((inFlight) => ({ request, inFlight, ours: [] as BilledTurn[], theirs: [] as BilledTurn[] })),
  );
  for (let turn = 0; turn < TURNS_PER_ROUND * plan.rounds; turn++) {
    job.progress(`turn ${turn + 1}`);
    for (const { request, inFlight, ours, theirs } of settings) {
      const order = [[tabring, ours] as const, [dynalite, theirs] as const];
      for (const [contender, turns] of turn % 2 === 0 ? order : order.toReversed())
        turns.push(await billed(contender, request, inFlight, plan.roundMs / 2));
    }
  }
  for (const { load } of [tabring, dynalite]) await load.checkAll();

  for (const { ours, theirs, ...setting } of settings) {
    const ratios = ours.map((turn, i) => rateOf(turn) / rateOf(theirs[i]!));
    yield {
      kind: "dynamodb",
      ...setting,
      keys: partitions * PARTITION_ITEMS,
      dynaliteVersion: DYNALITE_VERSION,
      tabring: figuresOf(ours),
      dynalite: figuresOf(theirs),
      ratio: median(ratios),
      spread: [Math.min(...ratios), Math.max(...ratios)],
    };
  }
}
