/** The service level of the Dynamo paper (section 2.2): 99.9 % within 300 ms, at 500 requests a second. */

import { setTimeout } from "node:timers/promises";
import { type System, load } from "../closed-loop.ts";
import { sum } from "../figures.ts";
import { openGuest } from "./open-guest.ts";
import { keyOf, range } from "../items.ts";
import { openFiguresOf, openLoop } from "../open-loop.ts";
import { type Job, phase, report } from "./job.ts";
import { startServers } from "./tabring.ts";

const GUESTS = 30;
const MIX = { workload: "a", keys: 1_000, seed: 1, perSecond: 500 } as const;
const LIMIT_MS = 300;

const clock = { now: () => performance.now(), sleep: (ms: number) => setTimeout(Math.max(0, ms)) };

export async function serviceLevel(job: Job): Promise<void> {
  const servers = await startServers(job.folder, 3);
  const noGroups = range(0, GUESTS).map(() => []);
  const grants = await servers[0].call("signUp", noGroups, true);
  const guests = await Promise.all(grants.map((grant) => openGuest(grant)));
  const buckets = guests.map(({ store, person }) => ({ notes: store.bucket<string>("notes"), person }));
  const owners = new Map(range(0, MIX.keys).map((key) => [keyOf(key), buckets[key % GUESTS]!]));
  const system: System = {
    isText: true,
    async get(key) {
      const { notes, person } = owners.get(key)!;
      const { value } = await notes.get(`${person}/${key}`);
      return value === undefined ? undefined : Buffer.from(value);
    },
    async put(key, value) {
      const { notes, person } = owners.get(key)!;
      await notes.put(`${person}/${key}`, Buffer.from(value).toString());
    },
  };
  const durationMs = 1_000 * job.seconds;
  const round = (row: string) =>
    phase(job, `service ${row}`, servers[1]!, async () => {
      const sample = await openLoop(system, { ...MIX, durationMs }, clock);
      const { p999Ms, acceptedP50Ms } = openFiguresOf([sample]);
      if (Object.keys(sample.misses).length > 0) console.log("Failed requests:", sample.misses);
      report("500 requests a second on three servers", row, {
        requests: sample.asked.gets + sample.asked.puts,
        "median, ms": acceptedP50Ms,
        "p99.9, ms": Number.isFinite(p999Ms) ? p999Ms : "failed",
        [`above ${LIMIT_MS} ms`]: [...sample.gets, ...sample.puts].filter((ms) => ms > LIMIT_MS).length,
        failed: sum(Object.values(sample.misses)),
      });
    });
  await load(system, range(0, MIX.keys), GUESTS);
  await openLoop(system, { ...MIX, durationMs }, clock);
  await round("all are up");
  await Promise.all([round("one is killed"), setTimeout(durationMs / 4).then(() => servers[0].kill())]);
}
