/**
 * The last act of some seeds: a server is killed during writes and restored from an earlier backup, while some pages
 * sleep. A restore loses writes to tables, which the model of the other acts forbids, so this act has its own data
 * (`bank-page.ts`) and its own checker (`checkers/restores.ts`).
 */

import { backupOf } from "../../../client/testing/disk-backup.ts";
import type { Application } from "./application.ts";
import { ACCOUNTS, BANK_ROLE, BankPage } from "./bank-page.ts";
import type { Browser } from "./browser.ts";
import { checkNotes, checkPages, checkTransfers } from "./checkers/restores.ts";
import { GUESTS } from "./plan.ts";
import type { World } from "./world.ts";

const PAUSES_MS = [0, 0, 1, 3, 10, 30, 100, 300];
/** Enough for splits, for the choice of voters, and for nodes to compare their histories. */
const SETTLE_MS = 15_000;

export async function restoreServer(world: World, browsers: readonly Browser[]): Promise<void> {
  const { prng, clock, history, network, servers } = world;
  const pages = await openBank(world, browsers);
  const atServers = () => servers.map((app) => new BankPage(world, app));
  const write = async (writers: readonly BankPage[], count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      void prng.pick(writers)!.write();
      await clock.pass(prng.pick(PAUSES_MS)!);
    }
  };
  const n = prng.below(servers.length);
  await write([...pages, ...atServers()], prng.between(0, 10));
  await world.wait(Promise.all(pages.map((page) => page.moveNote("none", "early"))));
  history.note(`server ${n + 1} is backed up`);
  const backup = backupOf(world.machines[n]!.disk);
  await world.wait(Promise.all(pages.map((page) => page.moveNote("early", "late"))));
  await write([...pages, ...atServers()], prng.between(1, 25));
  const sleepers = browsers.filter(({ plan }) => plan.type !== "member" && prng.chance(0.7));
  for (const { line } of sleepers) network.setSilence(line, "both");
  history.note(`server ${n + 1} is killed`);
  world.machines[n]!.kill();
  await clock.pass(prng.pick([10, 500, 8_000])!);
  history.note(`server ${n + 1} is restored`);
  const isAlone = servers.length === 1 && browsers.every(({ plan }) => plan.type !== "member");
  history.reached(isAlone ? "only copy is restored" : "server is restored beside a newer copy");
  await world.restartServer(n, backup);
  // As the manual says, the other copies meet the restored server before users do.
  if (!isAlone) await clock.pass(SETTLE_MS);
  await recoverIfNeeded(world, servers[n]!);
  await write(atServers(), prng.between(0, 30));
  for (const { line } of sleepers) network.setSilence(line, "none");
  await write([...pages, ...atServers()], prng.between(0, 10));
  await clock.pass(SETTLE_MS);
  await checkTransfers(world);
  await checkPages(world, pages);
  await checkNotes(world, pages);
}

async function openBank(world: World, browsers: readonly Browser[]): Promise<BankPage[]> {
  const { prng, clock } = world;
  const { store } = world.servers[0]!;
  for (const browser of browsers) browser.closeAll("closed");
  await world.wait(Promise.all(GUESTS.map((guest) => store.setRole(guest, BANK_ROLE))));
  await world.wait(Promise.all(browsers.map((browser) => browser.open())));
  await clock.pass(5_000);
  const partitions = prng.chance(0.7) && { partitions: { splitAtBytes: 4_000, max: 4 } };
  await world.wait(store.setTable("accounts", { partition: "id", ...partitions }, { timeoutMs: 60_000 }));
  const puts = ACCOUNTS.map((id) => ({ table: store.table("accounts"), put: { id, filler: "x".repeat(1_000) } }));
  await world.wait(store.batch(puts, { timeoutMs: 60_000 }));
  await clock.pass(SETTLE_MS);
  for (const { line } of browsers) line.latencyMs = prng.pick([1, 20])!;
  const pages = browsers.flatMap(({ apps }) => apps.map((app) => new BankPage(world, app)));
  for (const page of pages) page.follow();
  await clock.pass(1_000);
  return pages;
}

async function recoverIfNeeded(world: World, { store }: Application): Promise<void> {
  const plan = await world.wait(store.plan({ kind: "recover" }));
  if (!plan.isNeeded) return;
  world.history.note("the tables are recovered");
  await world.wait(store.commit(plan, { accept: "loss" }));
}
