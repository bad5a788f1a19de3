/**
 * Measures large tables on real servers, each in its own process and with its data on disk. A pause is the longest turn
 * of a server's event loop, which may hold several steps and a garbage collection. It is reported in elapsed time and
 * in CPU time of the main thread, which other programs disturb less. Requires Linux.
 *
 *     npm run bench:size -- [--mib 100] [--item-bytes 1000] [--rounds 6]
 */

import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ChildServer } from "../src/server/testing/child-server.ts";
import { Prng } from "../src/base/prng.ts";
import { TablesFullError, openStore, parseInvite } from "../src/node.ts";
import { Scope } from "./scope.ts";

const MIB = 1_048_576;
/** What an item counts towards the limit, apart from its text. */
const ITEM_OVERHEAD = 190;
const BATCH_ITEMS = 100;
const WRITERS = 32;
const ROUND_WRITES = 4_000;
const PATIENT = { timeoutMs: 60_000 };

/** Runs in each server before its own code. Every request starts a new period for the pauses. */
const PROBE = `
import { openSync, readSync } from "node:fs";
import { createServer } from "node:http";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc");
const ms = ({ user, system }) => (user + system) / 1000;
const [schedstat, buffer] = [openSync("/proc/thread-self/schedstat"), Buffer.alloc(64)];
const threadNanos = () => parseInt(buffer.toString("latin1", 0, readSync(schedstat, buffer, 0, 64, 0)));
const clocks = () => [performance.now(), threadNanos() / 1e6];
let [last, pauses] = [clocks(), [0, 0]];
setInterval(() => {
  const now = clocks();
  [pauses, last] = [pauses.map((pause, i) => Math.max(pause, now[i] - last[i])), now];
}, 5).unref();
const probe = createServer(({ url }, response) => {
  if (url === "/collected") collect(), collect();
  const { heapUsed, external, rss } = process.memoryUsage();
  response.setHeader("connection", "close");
  response.end(JSON.stringify({ pauses, cpuMs: ms(process.cpuUsage()), live: heapUsed + external, rss }));
  [last, pauses] = [clocks(), [0, 0]];
});
probe.unref().listen(0, "127.0.0.1", () => console.log("Probe on port", probe.address().port));
`;

interface Reading {
  readonly pauses: readonly [elapsedMs: number, cpuMs: number];
  readonly cpuMs: number;
  readonly live: number;
  readonly rss: number;
}

const flag = { type: "string" } as const;
const { values } = parseArgs({ options: { mib: flag, "item-bytes": flag, rounds: flag } });

function option(name: keyof typeof values, fallback: number, max: number): number {
  const value = Number(values[name] ?? fallback);
  if (!Number.isInteger(value) || value < 1 || value > max) throw new Error(`--${name} must be from 1 to ${max}.`);
  return value;
}

const [mib, rounds] = [option("mib", 100, 120), option("rounds", 6, 100)];
const text = "x".repeat(option("item-bytes", 1_000, 8_000));
const count = Math.ceil((mib * MIB) / (text.length + ITEM_OVERHEAD) / (10 * BATCH_ITEMS)) * 10 * BATCH_ITEMS;
const itemOf = (id: number) => ({ id, team: id % 100, text });
const prng = Prng.fromNumber(1);
const scope = new Scope();

async function start(folder: string, ...more: string[]) {
  const child = await ChildServer.start(
    folder,
    ["--port", "0", "--data", join(folder, "data"), "--keep", ...more],
    PROBE,
  );
  scope.defer(() => child.ended("SIGKILL"));
  const probe = `http://127.0.0.1:${await child.printed(/Probe on port (\d+)\s/)}/`;
  const store = await openStore(parseInvite(await child.invite())!);
  scope.defer(() => store.close());
  await store.ready();
  await store.setTable("items", { partition: "id" }, PATIENT);
  const read = async (path = "") => (await (await fetch(probe + path)).json()) as Reading;
  return { folder, child, store, table: store.table<ReturnType<typeof itemOf>>("items"), read };
}

type Server = Awaited<ReturnType<typeof start>>;

const pauseOf = ({ pauses }: Reading): string =>
  `pause ${pauses[1].toFixed(0)} ms CPU, ${pauses[0].toFixed(0)} ms elapsed`;
const secondsSince = (at: number): string => `${((performance.now() - at) / 1_000).toFixed(1)} s`;

async function phase<Result>(name: string, server: Server, work: () => Promise<Result>): Promise<Result> {
  await server.read();
  const at = performance.now();
  const result = await work();
  console.log(`${name}: ${secondsSince(at)}; ${pauseOf(await server.read())}`);
  return result;
}

async function showMemory(when: string, server: Server): Promise<void> {
  const { live, rss } = await server.read("collected");
  console.log(`memory ${when}: ${(live / MIB).toFixed(0)} MiB live, ${(rss / MIB).toFixed(0)} MiB resident`);
}

async function fill({ store, table }: Server, from: number, to: number): Promise<void> {
  for (let id = from; id < to; id += BATCH_ITEMS) {
    const writes = Array.from({ length: BATCH_ITEMS }, (_, i) => ({ table, put: itemOf(id + i) }));
    await store.batch(writes, PATIENT);
  }
}

async function write({ table }: Server, writes: number, nextId: () => number): Promise<void> {
  const writer = async (): Promise<void> => {
    for (let i = 0; i < writes / WRITERS; i++) await table.put(itemOf(nextId()), PATIENT);
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

/** The servers take turns, so that both meet the same load on the machine. */
async function compare(name: string, empty: Server, large: Server, writes: number, nextId: (at: Server) => number) {
  const totals = [empty, large].map((server) => ({ server, ms: 0, cpuMs: 0, pauseMs: 0 }));
  for (let round = 0; round < rounds; round++)
    for (const total of totals) {
      const { server } = total;
      const [before, at] = [await server.read(), performance.now()];
      await write(server, writes, () => nextId(server));
      total.ms += performance.now() - at;
      const after = await server.read();
      total.cpuMs += after.cpuMs - before.cpuMs;
      total.pauseMs = Math.max(total.pauseMs, after.pauses[1]);
    }
  const [base, own] = [totals[0]!, totals[1]!];
  console.log(
    `${name}: ${((1_000 * rounds * writes) / own.ms).toFixed(0)} a second, ` +
      `${((100 * base.ms) / own.ms).toFixed(0)}% of the empty server's rate, ` +
      `${((100 * base.cpuMs) / own.cpuMs).toFixed(0)}% by CPU time; ` +
      `pause ${own.pauseMs.toFixed(0)} ms CPU`,
  );
}

async function measureWrites(large: Server): Promise<number> {
  await showMemory("when empty", large);
  for (const [from, to] of [
    [0, 1],
    [1, 5],
    [5, 10],
  ] as const) {
    await phase(`fill to ${(mib * to) / 10} MiB`, large, () => fill(large, (count * from) / 10, (count * to) / 10));
    await showMemory("then", large);
  }
  const empty = await start(await scope.folder("empty"));
  for (const server of [empty, large]) await write(server, ROUND_WRITES, () => prng.below(100));
  await compare("random overwrites", empty, large, ROUND_WRITES, (at) => prng.below(at === large ? count : 100));
  // An insert checks more than an overwrite, so the empty server must insert too.
  let [items, few] = [count, 100];
  const inserts = WRITERS * Math.ceil(count / 20 / rounds / WRITERS);
  await compare("inserts", empty, large, inserts, (at) => (at === large ? items++ : few++));
  await showMemory("after the writes", large);
  await empty.store.close();
  await empty.child.ended("SIGKILL");
  return items;
}

async function restart({ store, child, folder }: Server): Promise<Server> {
  await store.close();
  await child.ended("SIGKILL");
  const at = performance.now();
  const server = await start(folder);
  console.log(`from a kill to the first write: ${secondsSince(at)}, ${(await server.read()).cpuMs.toFixed(0)} ms CPU`);
  return server;
}

async function measureArchive(server: Server, items: number): Promise<void> {
  const { store } = server;
  const chunks: Uint8Array[] = [];
  await phase("export", server, async () => {
    for await (const chunk of store.export()) chunks.push(chunk);
  });
  await phase("drop, until the next write", server, async () => {
    await store.dropTable("items", PATIENT);
    await store.setTable("items", { partition: "id" }, PATIENT);
  });
  const { tables } = await phase("restore", server, () =>
    store.restore(async function* () {
      yield* chunks;
    }),
  );
  if (tables[0]?.written !== items) throw new Error(`${tables[0]?.written} of ${items} items were restored.`);
}

async function addServer(first: Server): Promise<void> {
  const second = await start(await scope.folder("second"), "--metrics", "--invite", await first.child.invite());
  await second.read();
  const metrics = new URL("/metrics", await second.child.invite());
  while (!/^tabring_tables_bytes [1-9]/m.test(await (await fetch(metrics)).text())) {
    await write(first, WRITERS, () => prng.below(count));
    await sleep(1_000);
  }
  await sleep(1_000);
  console.log(`the second server: ${pauseOf(await second.read())}`);
}

try {
  console.log(`${count} items of ${text.length} bytes; load average ${loadavg()[0]!.toFixed(1)}`);
  const first = await start(await scope.folder("large"));
  const items = await measureWrites(first);
  const server = await restart(first);
  const { store, table } = server;
  await store.setTable("items", { partition: "id", indexes: { teams: { partition: "team" } } }, PATIENT);
  await phase("index build", server, () => table.query(1, { index: "teams", limit: 1, ...PATIENT }));
  await measureArchive(server, items);
  await phase("copy to a second server, during writes", server, () => addServer(server));
  await fill(server, items, Infinity).catch((error: unknown) => {
    if (!(error instanceof TablesFullError)) throw error;
    console.log(`${error.name}: ${error.message}`);
  });
  console.log(`a delete is then written: ${(await table.delete({ id: items }, PATIENT)).written}`);
} finally {
  await scope.close();
}
