/**
 * Compares the writes of a default bucket, with its cache and outbox, between this checkout and another. Each checkout
 * has its own keeping server and its own browser, with a member, a light client and a guest. They take short turns.
 *
 *     npm run bench:writes -- --against <checkout> [--only <regexp>] [--turns 4] [--ms 250] [--profile]
 */

import { fork } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { availableParallelism, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "esbuild";
import { median, sum } from "../figures.ts";
import { profile, profileTable } from "../profile.ts";
import { Scope } from "../scope.ts";
import { Tabs, totalOf } from "../tabs.ts";
import type { Workload, WritesPage } from "./page.ts";
import type { Links } from "./server.ts";

const ROLES = ["member", "light client", "guest"] as const;
const WORKLOADS: readonly Workload[] = ["put of a new key", "put of a known key", "update", "putMany"];
/** Long enough for the device to write what it has put off. */
const SETTLE_MS = 300;
const PROFILE_MS = 3_000;

declare const writes: WritesPage["writes"];
type Case = { readonly role: (typeof ROLES)[number]; readonly workload: Workload; readonly inFlight: number };
type Side = Awaited<ReturnType<typeof openSide>>;

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const text = { type: "string" } as const;
const { values } = parseArgs({
  options: { against: text, only: text, turns: text, ms: text, profile: { type: "boolean" } },
});
const [turns, turnMs] = [Number(values.turns ?? 4), Number(values.ms ?? 250)];
if (values.against === undefined) throw new Error("--against must name another checkout, with its packages installed.");
if (![turns, turnMs].every((given) => Number.isInteger(given) && given > 0))
  throw new Error("--turns and --ms must be whole numbers, at least 1.");

const titleOf = ({ role, workload, inFlight }: Case): string => `${role}, ${workload}, ${inFlight}`;
const cases = ROLES.flatMap((role) =>
  WORKLOADS.flatMap((workload) => [1, 32].map((inFlight): Case => ({ role, workload, inFlight }))),
).filter((each) => new RegExp(values.only ?? "").test(titleOf(each)));
if (cases.length === 0) throw new Error('--only matches no case. A case has a title such as "guest, update, 32".');

async function buildPage(checkout: string, folder: string): Promise<void> {
  const library = join(checkout, "src/index.ts");
  await build({
    entryPoints: [here("page.ts")],
    bundle: true,
    format: "esm",
    sourcemap: true,
    outfile: join(folder, "page.js"),
    plugins: [
      {
        name: "checkout",
        setup: (on) => on.onResolve({ filter: /^\.\.\/\.\.\/src\/index\.ts$/ }, () => ({ path: library })),
      },
    ],
  });
  const html = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="page.js"></script>';
  await writeFile(join(folder, "index.html"), html);
}

async function openSide(scope: Scope, checkout: string) {
  const server = fork(here("server.ts"), [checkout, await scope.folder("data")]);
  const exited = once(server, "exit");
  scope.defer(async () => server.kill() && (await exited));
  const reply = async <Reply>(): Promise<Reply> => {
    const died = exited.then(() => Promise.reject(new Error(`The server of ${checkout} has stopped.`)));
    return ((await Promise.race([once(server, "message"), died])) as [Reply])[0];
  };
  const links = await reply<Links>();
  const tabs = new Tabs(scope, await scope.folder("page"));
  await buildPage(checkout, tabs.builtFolder);
  await tabs.grow(ROLES.length);
  for (const [i, page] of tabs.pages.entries()) {
    await page.evaluate(([link, bucket]) => writes.open(link!, bucket!), [links[ROLES[i]!], `notes-${i}`]);
    await page.waitForFunction(() => writes.isLinked(), undefined, { polling: 100 });
    await page.evaluate(() => writes.load());
  }
  const serverSeconds = (): Promise<number> => (server.send("cpu"), reply<number>());
  const pageOf = ({ role }: Case) => tabs.pages[ROLES.indexOf(role)]!;
  return {
    turn: (given: Case, ms = turnMs) =>
      pageOf(given).evaluate((of) => writes.turn(of.workload, of.inFlight, of.ms), { ...given, ms }),
    profile: (given: Case, work: () => Promise<unknown>) => profile(pageOf(given), tabs.builtFolder, work),
    /** The CPU time of the browser's processes and the server. */
    async cpuSeconds(work: Promise<unknown>): Promise<number> {
      const before = await serverSeconds();
      const { cpu } = await tabs.timed(() => work);
      return totalOf(cpu) + (await serverSeconds()) - before;
    },
  };
}

/** Prints one row, and returns its two ratios. */
async function compare(sides: readonly Side[], given: Case): Promise<[rate: number, cpu: number]> {
  const samples = sides.map(() => [] as { keys: number; elapsedMs: number }[]);
  const takeTurns = async (): Promise<void> => {
    await pause(SETTLE_MS / 3);
    for (let turn = 0; turn < turns; turn++)
      for (const i of turn % 2 === 0 ? [0, 1] : [1, 0]) samples[i]!.push(await sides[i]!.turn(given));
    await pause(SETTLE_MS);
  };
  const work = takeTurns();
  const seconds = await Promise.all(sides.map((side) => side.cpuSeconds(work)));
  const rates = samples.map((side) => side.map(({ keys, elapsedMs }) => (1_000 * keys) / elapsedMs));
  const micros = samples.map((side, i) => (1e6 * seconds[i]!) / sum(side.map(({ keys }) => keys)));
  const [rate, cpu] = [median(rates[0]!.map((ours, turn) => ours / rates[1]![turn]!)), micros[0]! / micros[1]!];
  const cells = [...rates.map(median).map(Math.round), rate.toFixed(2), ...micros.map(Math.round), cpu.toFixed(2)];
  console.log(`| ${titleOf(given)} | ${cells.join(" | ")} |`);
  return [rate, cpu];
}

const scope = new Scope();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void scope.close().then(() => process.exit(1)));
try {
  const sides = await Promise.all([here("../.."), resolve(values.against)].map((path) => openSide(scope, path)));
  // These turns warm up the compilers.
  for (const given of cases) if (given.inFlight > 1) for (const side of sides) await side.turn(given);
  console.log("| role, call, in flight | keys/s | other | ratio | CPU µs/key | other | ratio |");
  console.log("|---|--:|--:|--:|--:|--:|--:|");
  const ratios: [number, number][] = [];
  for (const given of cases) ratios.push(await compare(sides, given));
  const mean = (i: 0 | 1) => Math.exp(sum(ratios.map((row) => Math.log(row[i]))) / ratios.length).toFixed(2);
  console.log(`| geometric mean | | | ${mean(0)} | | | ${mean(1)} |`);
  console.log(`Load average: ${loadavg()[0]!.toFixed(1)} on ${availableParallelism()} cores.`);
  for (const given of values.profile ? cases : [])
    for (const [i, side] of sides.entries()) {
      const title = `${titleOf(given)}, ${i === 0 ? "this" : "the other"} checkout`;
      console.log(profileTable(title, await side.profile(given, () => side.turn(given, PROFILE_MS))));
    }
} finally {
  await scope.close();
}
