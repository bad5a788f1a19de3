/** The parts with many open lists: an import beside them, and a long private list for each guest. */

import { randomUUID } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { setTimeout } from "node:timers/promises";
import type { LiveList } from "../../src/client/api.ts";
import { forEach } from "../closed-loop.ts";
import { openGuest } from "./open-guest.ts";
import { range } from "../items.ts";
import { groupName } from "./expense.ts";
import { type Job, phase, report, untilAll } from "./job.ts";
import { countedSocket } from "./system.ts";
import { EXPENSES, startServers } from "./tabring.ts";

const OPEN = { guests: 50, lists: 1_000, rows: 8 };
const IMPORTED_PER_LIST = 2_100;
/** Longer than the period in which servers renew their leases. */
const WATCH_MS = 12_000;
/** Guests move to their own servers within this time. A connection after that means that one was lost. */
const SPREAD_MS = 40_000;
const PRIVATE_ROWS = 500;
const JOINS_AT_ONCE = 16;
const THREADS = "/proc/self/task";

const shows = (list: LiveList<unknown>, rows: number): boolean => list.state === "live" && list.current.length === rows;

/** Real guests do not use the server's cores. On Linux, each thread has its own priority. */
function yieldToServers(): void {
  const threads = existsSync(THREADS) ? readdirSync(THREADS).map(Number) : [process.pid];
  for (const thread of threads) setPriority(thread, constants.priority.PRIORITY_LOW);
}

export async function stall(job: Job, serverCount: number): Promise<void> {
  const servers = await startServers(job.folder, serverCount);
  const [first] = servers;
  const groupsOf = range(0, OPEN.guests).map((user) => range(user, OPEN.lists, OPEN.guests));
  const grants = await first.call("signUp", groupsOf, true);
  await first.call("makeExpenses", range(0, OPEN.lists), OPEN.rows);
  await first.call("importExpenses");
  const traffic = { messages: 0, connections: 0 };
  const open: { list: LiveList<unknown>; rows: number }[] = [];
  await forEach(range(0, OPEN.guests), JOINS_AT_ONCE, async (user) => {
    const { store } = await openGuest(grants[user]!, countedSocket(traffic));
    for (const group of groupsOf[user]!) {
      const list = store.bucket("expenses", EXPENSES).live({ prefix: `${groupName(group)}/` });
      list.subscribe(() => {});
      open[group] = { list, rows: OPEN.rows };
    }
  });
  const upToDate = () => untilAll(open, ({ list, rows }) => shows(list, rows), "lists lack rows or are not live");
  await upToDate();
  if (serverCount > 1) await setTimeout(SPREAD_MS).then(upToDate);
  yieldToServers();
  let next = 0;
  for (const rows of job.imports) {
    const groups = range(0, rows, IMPORTED_PER_LIST).map(() => next++ % OPEN.lists);
    const count = Math.ceil(rows / groups.length);
    for (const group of groups) open[group]!.rows += count;
    await first.call("makeExpenses", groups, count);
    const { connections } = traffic;
    let seconds = 0;
    const stalls: { wallMs: number; cpuMs: number }[] = [];
    await phase(job, `import ${rows} on ${serverCount}`, first, async () => {
      for (const server of servers) await server.call("watchStalls");
      const [watched, startedAt] = [setTimeout(WATCH_MS), performance.now()];
      await first.call("importExpenses");
      await upToDate();
      seconds = (performance.now() - startedAt) / 1_000;
      await watched.then(upToDate);
      for (const server of servers) stalls.push(await server.call("longestStall"));
    });
    const where = serverCount === 1 ? "one server" : `${serverCount} servers`;
    report("an import beside 1,000 open lists", `${rows.toLocaleString("en")} rows, ${where}`, {
      "longest stall, ms": Math.max(...stalls.map(({ wallMs }) => wallMs)),
      "in CPU ms": Math.max(...stalls.map(({ cpuMs }) => cpuMs)),
      "seconds until shown": seconds,
      "new connections": traffic.connections - connections,
    });
  }
}

export async function privateLists(job: Job): Promise<void> {
  const [server] = await startServers(job.folder, 1);
  const users = range(0, job.guests);
  const noGroups = users.map(() => []);
  const grants = await server.call("signUp", noGroups, true);
  const persons = grants.map(({ person }) => person!);
  const stored = await phase(job, "private rows", server, () => server.call("addNotes", persons, PRIVATE_ROWS));
  console.log(`Storing the private rows took ${stored.seconds.toFixed(0)} s.`);
  const lists: LiveList<string>[] = [];
  const { seconds, cpuMs } = await phase(job, "private lists", server, () =>
    forEach(users, JOINS_AT_ONCE, async (user) => {
      const { store, person } = await openGuest(grants[user]!);
      const list = store.bucket<string>("notes").live({ prefix: `${person}/` });
      list.subscribe(() => {});
      lists.push(list);
      await untilAll([list], () => shows(list, PRIVATE_ROWS) || list.error !== undefined, "lists did not load");
      if (list.error !== undefined) throw list.error;
    }),
  );
  const text = randomUUID();
  await server.call("watchStalls");
  const watched = setTimeout(WATCH_MS);
  await server.call("changeNotes", persons, text);
  const isLive = (list: LiveList<string>) => shows(list, PRIVATE_ROWS) && list.current[0]!.value === text;
  await untilAll(lists, isLive, "private lists did not get a change");
  await watched;
  report(`${PRIVATE_ROWS} private rows each`, `${job.guests.toLocaleString("en")} guests`, {
    "live lists": lists.filter(isLive).length.toLocaleString("en"),
    "seconds to open all": seconds,
    "CPU ms per join": cpuMs / job.guests,
    "longest stall after that, CPU ms": (await server.call("longestStall")).cpuMs,
    "memory, MB": (await server.call("usage")).megabytes,
  });
}
