/**
 * Reports how fast guests join one real server with its default limits, and what idle guests cost the members. All
 * links are loopback WebSockets. The server and the member tabs share this process, and the guests share a second one.
 * Throughput is YCSB workload A, measured before the guests join, while they are linked, and after they have left.
 *
 *     npm run bench:guests -- [--guests 250] [--tabs 1] [--seconds 10]
 */

import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { availableParallelism, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type TabringServer, startServer } from "../src/server/store-server.ts";
import type { GuestInvite, Store } from "../src/api.ts";
import { type System, closedLoop, load } from "./closed-loop.ts";
import { joinGuests, openMember } from "./guest-crowd.ts";

const KEYS = 1_000;
const text = { type: "string" } as const;
const { values } = parseArgs({ options: { guests: text, tabs: text, seconds: text } });

function option(name: keyof typeof values, fallback: number, min: number): number {
  const value = Number(values[name] ?? fallback);
  if (!Number.isInteger(value) || value < min) throw new Error(`--${name} must be a whole number, at least ${min}.`);
  return value;
}

const [guests, tabs, seconds] = [option("guests", 250, 1), option("tabs", 1, 0), option("seconds", 10, 1)];

/** Each put reads first, so that it replaces the stored versions. */
function systemOf(store: Store): System {
  return {
    get: async (key) => (await store.get(key)).siblings[0]?.value ?? undefined,
    put: async (key, value) => void (await store.put(key, value, { context: (await store.get(key)).context })),
  };
}

/** The rate per second of processor time varies less on a busy machine. */
async function throughput(system: System): Promise<{ perSecond: number; perCpuSecond: number }> {
  const before = process.cpuUsage();
  const round = { workload: "a", keys: KEYS, seed: 1, inFlight: 32, durationMs: 1_000 * seconds } as const;
  const { gets, puts, elapsedMs } = await closedLoop(system, round);
  const [used, count] = [process.cpuUsage(before), gets.length + puts.length];
  return { perSecond: (1e3 * count) / elapsedMs, perCpuSecond: (1e6 * count) / (used.user + used.system) };
}

async function withGuests<T>({ store }: TabringServer, invite: GuestInvite, measure: () => Promise<T>): Promise<T> {
  const crowd = fork(fileURLToPath(import.meta.url), process.argv.slice(2));
  const exited = once(crowd, "exit");
  try {
    crowd.send(invite);
    const [times] = (await Promise.race([once(crowd, "message"), exited])) as unknown[];
    if (!Array.isArray(times)) throw new Error("The guests' process failed.");
    const [half, all] = [times[guests >> 1], times.at(-1)].map((ms: number) => (ms / 1_000).toFixed(1));
    console.log(`${guests} guests joined and read a key in ${all} s (median ${half} s).`);
    const result = await measure();
    console.log(`${store.guests().length} guests were linked to the server at the end of the measurement.`);
    return result;
  } finally {
    crowd.kill();
    await exited;
  }
}

async function report(server: TabringServer, member: Store): Promise<void> {
  const system = systemOf(member);
  await server.store.setRole("pupil", { read: ["class/now"] });
  await server.store.bucket("class").put("now", "lesson 1");
  const invite = await server.store.grant({ role: "pupil", expiresMs: 3_600_000 });
  await load(system, [...Array(KEYS).keys()]);
  // The first round warms up the compiler.
  await throughput(system);
  const before = await throughput(system);
  const linked = await withGuests(server, invite, () => throughput(system));
  const after = await throughput(system);
  for (const [rate, unit] of [
    ["perSecond", "second"],
    ["perCpuSecond", "processor second"],
  ] as const) {
    const [first, second, third] = [before, linked, after].map((round) => Math.round(round[rate]));
    const ratio = ((2 * linked[rate]) / (before[rate] + after[rate])).toFixed(2);
    console.log(`Requests per ${unit}: ${first} before, ${second} with guests, ${third} after; ratio ${ratio}.`);
  }
  console.log(`Member tabs: ${tabs}. Load average: ${loadavg()[0]!.toFixed(1)} on ${availableParallelism()} cores.`);
}

if (process.send !== undefined) {
  process.once("disconnect", () => process.exit());
  const [invite] = (await once(process, "message")) as [GuestInvite];
  process.send(await joinGuests(invite, guests));
} else {
  const dataFolder = await mkdtemp(join(tmpdir(), "tabring-guests-"));
  const server = await startServer({ port: 0, dataFolder, capacity: 1 });
  const members: Store[] = [];
  try {
    await server.store.ready();
    while (members.length < tabs) members.push(await openMember(server.invite));
    await report(server, members[0] ?? server.store);
  } finally {
    await Promise.all([server, ...members].map((each) => each.close()));
    await rm(dataFolder, { recursive: true });
  }
}
