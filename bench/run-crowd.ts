/**
 * Reports what a crowd of visitors costs its servers, for Tabring and for y-websocket. The visitors follow one list of
 * 100 keys. They join, receive writes, idle, and return after the first server was killed and started again. The run
 * fails if a visitor stays away, a write fails or is lost, or a change is not delivered.
 *
 * Each server has its own process, and all visitors of a library share another. That process needs far more CPU than
 * the server, so compare CPU times and counts, not wall times.
 *
 *     npm run bench:crowd -- [--guests 2000] [--servers 1] [--seconds 20] [--only tabring|y-websocket]
 */

import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type CrowdSystem, type Usage, type Visitor, traffic } from "./crowd/system.ts";

const KEYS = 100;
const WRITES = 10;
const JOINS_AT_ONCE = 50;
/** Tabring's links become quiet after ten seconds without traffic. */
const SETTLE_MS = 11_000;
/** Tabring's clients move to their own server within 30 s, and leave the old one 2 s later. */
const SPREAD_MS = 35_000;
const GIVE_UP_MS = 300_000;

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { guests: text, servers: text, seconds: text, only: text } });

function option(name: keyof typeof values, fallback: number): number {
  const value = Number(values[name] ?? fallback);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be a whole number, at least 1.`);
  return value;
}

const [guests, servers, seconds] = [option("guests", 2_000), option("servers", 1), option("seconds", 20)];
const valueOf = (name: string): string => name.padEnd(100, ".");

async function allShow(visitors: readonly Visitor[], key: string, value: string): Promise<void> {
  const until = performance.now() + GIVE_UP_MS;
  for (let left = visitors; (left = left.filter((each) => each.shows(key) !== value)).length > 0; await setTimeout(50))
    if (performance.now() > until) throw new Error(`${left.length} visitors did not receive ${key}.`);
}

/** Prints a line for each server. `units` divides the costs. */
async function phase(system: CrowdSystem, title: string, units: number, work: () => Promise<unknown>): Promise<void> {
  const sample = () =>
    Promise.all(
      system.servers.map(async (server) => {
        const { sockets = 0, messages = 0, bytes = 0 } = traffic.get(server.port) ?? {};
        return { ...(await server.ask<Usage>("usage")), sockets, messages, bytes };
      }),
    );
  const [before, startedAt] = [await sample(), performance.now()];
  await work();
  const wall = `${((performance.now() - startedAt) / 1_000).toFixed(1)} s in all`;
  for (const [index, after] of (await sample()).entries()) {
    const each = (name: "cpuMs" | "messages" | "bytes") => ((after[name] - before[index]![name]) / units).toFixed(1);
    const megabytes = Math.round(after.residentBytes / 1e6);
    console.log(
      `${system.title}, server ${index + 1}, ${title}: ${each("cpuMs")} ms of CPU, ${each("messages")} messages and ` +
        `${each("bytes")} bytes sent; ${after.sockets} connections, ${megabytes} MB, ${wall}`,
    );
  }
}

async function measure(system: CrowdSystem): Promise<void> {
  await system.start(Array.from({ length: KEYS }, (_, i) => [`key${i}`, valueOf("first")]));
  const visitors: Visitor[] = [];
  const answers = new Map<string, string>();
  const allAnswer = (value: string) =>
    Promise.all(visitors.map(async (visitor) => visitor.answer && answers.set(await visitor.answer(value), value)));
  await phase(system, "before the first visitor", 1, () => Promise.resolve());
  await phase(system, "per join", guests, async () => {
    while (visitors.length < guests) {
      const length = Math.min(JOINS_AT_ONCE, guests - visitors.length);
      visitors.push(...(await Promise.all(Array.from({ length }, () => system.join()))));
      await allShow(visitors.slice(-length), `key${KEYS - 1}`, valueOf("first"));
    }
  });
  const spread = () =>
    phase(system, "per visitor until all have their own server", guests, () => setTimeout(SPREAD_MS));
  if (servers > 1) await spread();
  await phase(system, "per write that all receive", WRITES, async () => {
    for (let i = 0; i < WRITES; i++) {
      await visitors[i % guests]!.put(`key${i}`, valueOf("second"));
      await allShow(visitors, `key${i}`, valueOf("second"));
    }
  });
  if (system.answers) await phase(system, "per write when all write at once", guests, () => allAnswer("before"));
  await setTimeout(SETTLE_MS);
  await phase(system, "per idle second", seconds, () => setTimeout(1_000 * seconds));

  await system.servers[0]!.kill();
  const during = Promise.all([visitors[0]!.put("during", "the restart"), allAnswer("during")]);
  // The failure is reported below, once the server is back.
  during.catch(() => {});
  await system.servers[0]!.start();
  await phase(system, "per visitor that returns after a restart", guests, async () => {
    await during;
    await allShow(visitors, "during", "the restart");
    await visitors.at(-1)!.put("after", "the restart");
    await allShow(visitors, "after", "the restart");
    for (let i = 0; i < WRITES; i++) await allShow(visitors, `key${i}`, valueOf("second"));
  });
  if (servers > 1) await spread();
  const stored = (await system.answers?.()) ?? {};
  const lost = [...answers].filter(([key, value]) => stored[key] !== value).length;
  if (lost > 0) throw new Error(`${lost} of ${answers.size} acknowledged writes are lost.`);
  console.log(`${system.title}: all ${guests} visitors have every change; ${answers.size} private writes are stored.`);
  if (system.retries) console.log(`${system.title}: ${system.retries()} puts timed out and were repeated.`);
}

if (values.only === undefined) {
  (await import("./compare/libraries.ts")).installLibraries();
  for (const only of servers === 1 ? ["tabring", "y-websocket"] : ["tabring"]) {
    const args = [...process.execArgv, ...process.argv.slice(1), "--only", only];
    if (spawnSync(process.execPath, args, { stdio: "inherit" }).status !== 0) process.exitCode = 1;
  }
} else {
  if (!["tabring", "y-websocket"].includes(values.only)) throw new Error("--only must be tabring or y-websocket.");
  const folder = await mkdtemp(join(tmpdir(), "tabring-crowd-"));
  const system =
    values.only === "tabring"
      ? (await import("./crowd/tabring.ts")).tabring(folder, servers)
      : (await import("./crowd/y-websocket.ts")).yWebsocket();
  const stalls = monitorEventLoopDelay({ resolution: 100 });
  stalls.enable();
  try {
    await measure(system);
  } catch (error) {
    const open = [...traffic.values()].map(({ sockets }) => sockets).join(" and ");
    const stalledMs = Math.round(stalls.max / 1e6);
    console.error(`${open} connections were open. The visitors' own process stalled for up to ${stalledMs} ms.`);
    throw error;
  } finally {
    await Promise.all(system.servers.map((server) => server.kill()));
    await rm(folder, { recursive: true });
  }
  // Closing thousands of visitors one by one would only take time.
  process.exit();
}
