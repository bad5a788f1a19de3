/** `npm run bench:network`: measures Tabring in real Chromium through shaped lines. `README.md` has the method. */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism, cpus, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { chromium } from "@playwright/test";
import { chromiumLaunch } from "../../e2e/support/browser.ts";
import { CommandLine, FLAG, TEXT } from "../command-line.ts";
import { ROOT, installLibraries, versionOf } from "../compare/libraries.ts";
import { medians } from "../figures.ts";
import { Scope } from "../scope.ts";
import { CASES, type Case, type Figures } from "./cases.ts";
import { type Outcome, publish, tableOf } from "./report.ts";
import type { RigOptions } from "./rig.ts";
import { buildSite } from "./site.ts";

const USAGE = `npm run bench:network -- [options]
  --only A,B       the cases whose names start with A or B
  --checkout PATH  measures another checkout, whose packages are installed
  --rounds N       how often short cases run; 3 by default
  --stun           gives Tabring a STUN server, so that tabs link directly
  --sources        skips building the package; not for the cases that time the loading of a page
  --write          updates bench/results.md; not with --stun or --sources
Cases: ${CASES.map(({ name }) => name).join(", ")}`;
const NAMESPACES = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const PACKAGES = { "y-webrtc": "y-webrtc", PouchDB: "pouchdb-browser" };

const cli = new CommandLine(USAGE);
const given = cli.parse({ only: TEXT, checkout: TEXT, rounds: TEXT, stun: FLAG, sources: FLAG, write: FLAG });
const [checkout, rounds] = [resolve(given.checkout ?? ROOT), cli.rounds(given.rounds, 3)];
const starts = given.only?.split(",") ?? [""];
const unknown = starts.find((start) => !CASES.some(({ name }) => name.startsWith(start)));
if (unknown !== undefined) cli.refuse(`No case starts with "${unknown}".`);
if (given.write && (given.stun || given.sources)) cli.refuse("The manual shows the package with its default options.");
const cases = CASES.filter(({ name }) => starts.some((start) => name.startsWith(start)));
if (given.sources && cases.some(({ name }) => /^(visits|homes|first-list)/.test(name)))
  cli.refuse("With --sources a page is split into dozens of files, which distorts visits, homes and first-list.");
if (!existsSync(join(checkout, "signaling/main.ts"))) cli.refuse(`${checkout} is not a checkout of Tabring.`);
if (process.platform !== "linux" || process.getuid?.() !== 0)
  cli.refuse("This benchmark creates network namespaces, so it needs Linux and root.");
const missing = ["unshare", "nsenter", "ip", "sysctl", "python3", "openssl"].filter(
  (program) => spawnSync(program, ["--help"]).error !== undefined,
);
if (missing.length > 0) cli.refuse(`Install ${missing.join(", ")} first.`);
if (spawnSync("unshare", [...NAMESPACES, "test", "-c", "/dev/net/tun"]).status !== 0)
  cli.refuse("This system does not allow namespaces or lacks /dev/net/tun. A container needs --privileged.");

const scope = new Scope();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void scope.close().then(() => process.exit(1)));

async function measure({ name }: Case, options: RigOptions): Promise<Outcome> {
  const command = [process.execPath, "--import", "tsx", join(import.meta.dirname, "measure.ts")];
  const child = spawn("unshare", [...NAMESPACES, ...command, name, JSON.stringify(options)], {
    cwd: ROOT,
    // Browsers are killed without cleaning up, so their temporary files belong in the folder that is removed.
    env: { ...process.env, TMPDIR: options.folder },
    stdio: ["ignore", 2, 2, "ipc"],
  });
  let outcome: Outcome = "failed";
  child.on("message", (sent: Outcome) => (outcome = sent));
  const closed = once(child, "close");
  scope.defer(async () => child.kill("SIGKILL") && (await closed));
  await closed;
  console.error(
    `${name}: ${JSON.stringify(outcome, (_, of: unknown) => (typeof of === "number" ? Math.round(of) : of))}`,
  );
  return outcome;
}

/** Within a round the libraries take turns, so that other load on the machine affects them alike. */
async function measureAll(cases: readonly Case[], options: RigOptions): Promise<Record<string, Outcome>> {
  const samples = new Map(cases.map(({ name }) => [name, [] as Outcome[]]));
  for (const atOnce of new Set(cases.map((each) => each.atOnce))) {
    const queue = Array.from({ length: rounds }, (_, round) =>
      cases.filter((each) => each.atOnce === atOnce && (round === 0 || each.isRepeated)),
    ).flat();
    const work = async (): Promise<void> => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift())
        samples.get(next.name)!.push(await measure(next, options));
    };
    await Promise.all(Array.from({ length: atOnce }, work));
  }
  // A median would hide a round that did not finish.
  const summaryOf = (all: Outcome[]): Outcome => all.find((of) => typeof of === "string") ?? medians(all as Figures[]);
  return Object.fromEntries([...samples].map(([name, all]) => [name, summaryOf(all)]));
}

function conditionsOf(): string {
  const { executablePath = chromium.executablePath() } = chromiumLaunch();
  const browser = /[\d.]+/.exec(execFileSync(executablePath, ["--version"], { encoding: "utf8", stdio: "pipe" }))?.[0];
  const congestion = readFileSync("/proc/sys/net/ipv4/tcp_congestion_control", "utf8").trim();
  return (
    `${new Date().toISOString().slice(0, 10)}, ${availableParallelism()} cores of ${cpus()[0]?.model}, ` +
    `load average ${loadavg()[0]!.toFixed(1)} before the run, TCP with ${congestion};\n  Chromium ${browser}`
  );
}

try {
  const others = cases.flatMap(({ library }) => library ?? []);
  if (others.length > 0) installLibraries();
  const libraries = Object.fromEntries(others.map((name) => [name, versionOf({ npm: PACKAGES[name] })]));
  const conditions = conditionsOf();
  const pages = new Set(cases.map(({ page }) => page));
  const site = await buildSite(await scope.folder("network"), checkout, pages, given.sources === true);
  const run = { conditions, libraries, outcomes: await measureAll(cases, { ...site, hasStun: given.stun === true }) };
  const { version } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as { version: string };
  console.log(tableOf({ [version]: run }));
  if (given.write) publish(version, run);
  if (Object.values(run.outcomes).some((outcome) => typeof outcome === "string")) process.exitCode = 1;
} finally {
  await scope.close();
}
