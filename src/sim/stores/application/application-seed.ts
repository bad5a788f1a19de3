/**
 * The workload "application" of `npm run sim`: one or two keeping servers, and browsers whose tabs are whole stores
 * with a cache and an outbox. Users act (`actions.ts`) while faults strike (`faults.ts`), and then everything must
 * settle (`ending.ts`). The model is `history.ts` with the files in `checkers`.
 *
 * The pages also edit shared lists (`editors.ts`). In the workload "edits" they do nothing else, and servers pause and
 * restart as well. Half of its seeds have only a signaling server. The pages then type into a Yjs document
 * (`typists.ts`).
 */

import { setMaxListeners } from "node:events";
import { Prng } from "../../../base/prng.ts";
import { useNativeCrypto } from "../../../client/node/native-crypto.ts";
import { loadLightClient } from "../../../host/driver/driver.ts";
import { SLOWEST_KBITS } from "../../lines/line-rates.ts";
import type { SeedOrder, SeedReport } from "../../seed-order.ts";
import { type SeedOutcome, failureFrom } from "../../swarm.ts";
import { workloadsOf } from "../../workloads.ts";
import { ACTIONS, deleteBeforePut } from "./actions.ts";
import { actors } from "../../../client/bindings/page-actors.ts";
import type { Application } from "./application.ts";
import { Browser } from "./browser.ts";
import { DiskChecker } from "./checkers/disks.ts";
import { jumpClock } from "./clock-jump.ts";
import { Editors } from "./editors.ts";
import { endSeed, meet } from "./ending.ts";
import { DEVICE_FAULTS, FAULTS, loseReplies } from "./faults.ts";
import { checkForgotten, forgetWhileAway, purgeInBackground } from "./forgetting.ts";
import { History } from "./history.ts";
import {
  GUESTS,
  PERSONS,
  describePlan,
  editSetupOf,
  keyOf,
  samplePlan,
  skewMsOf,
  withBusyUsers,
  withDevices,
  withForgetting,
  withOnlyMembers,
} from "./plan.ts";
import { deployRelease } from "./releases.ts";
import { restoreServer } from "./restore.ts";
import { interruptServer } from "./server-faults.ts";
import { changeLine, moveLargeValues } from "./slow-lines.ts";
import { Typists } from "./typists.ts";
import { SeedClock, withSeededGlobals } from "./virtual-time.ts";
import { World } from "./world.ts";

/** Short pauses let a fault strike in the middle of a write, and long ones let links time out. */
const PAUSES_MS = [0, 0, 1, 3, 10, 30, 30, 100, 200, 200, 500, 1_500, 4_000];
const BUSY_PAUSES_MS = [0, 20, 100, 300, 600];
/** The ring continues without a member that it misses for this long. */
const DORMANT_MS = 25_000;
const FILE_READ_MS = 250;
const TIMELINE_LINES = 2_000;

// Node warns of a page with more than ten documents, because each listens for the store to close.
setMaxListeners(0);
// Node's cryptography returns the same bytes as that of a page, in a fraction of the time.
useNativeCrypto();

export async function runOrder({ seed, options, twice }: SeedOrder): Promise<SeedReport> {
  // While this code loads for the first time, pages that open together can swap places, so the run would not repeat.
  await loadLightClient();
  const outcome = await runSeed(seed, options);
  return { outcome, same: !twice || (await runSeed(seed, options)).transcriptHash === outcome.transcriptHash };
}

async function runSeed(seed: number, options: SeedOrder["options"]): Promise<SeedOutcome> {
  const workloads = workloadsOf(seed, options.workloads);
  const hasLines = workloads.includes("lines");
  const { onLine, without = [] } = options;
  const prng = Prng.fromNumber(seed);
  const sampled = samplePlan(prng.fork(), Object.keys(FAULTS), without, skewMsOf(seed));
  const usual = workloads.includes("edits") ? { ...sampled, onlyEdits: true, keys: [keyOf("plain", "new")] } : sampled;
  const forgets = (workloads.includes("forgetting") || [0, 6].includes(seed % 7)) && !without.includes("forgetting");
  const varied = hasLines
    ? { ...usual, slowestKbit: prng.pick(SLOWEST_KBITS) }
    : forgets
      ? withForgetting(prng.fork(), usual, without)
      : usual;
  const typed = workloads.includes("members") ? withOnlyMembers(varied) : varied;
  const isBusy = workloads.includes("busy");
  const setup = isBusy ? "tabs alone" : workloads.includes("edits") ? editSetupOf(seed) : "as in application";
  const deviceFaults = Object.keys(DEVICE_FAULTS).filter((name) => !without.includes(name));
  // Without a server, "edits" and "edits,members" would otherwise run the same seeds.
  if (setup === "tabs alone" && workloads.includes("members")) prng.fork();
  const placed =
    setup === "as in application" ? typed : withDevices(prng.fork(), typed, setup === "tabs and server", deviceFaults);
  const plan = isBusy ? withBusyUsers(placed) : placed;
  // The pages of all seeds share this module, and a seed that runs twice generates the same actors again.
  actors.forget();
  const clock = new SeedClock();
  const history = new History(clock.now, without, onLine);
  const world = new World(plan, clock, history, prng.fork());
  const globals = prng.fork();
  const editors = new Editors(world, prng.fork());
  const failure = await withSeededGlobals(clock, globals, () => run(world, editors, seed, without)).then(
    () => undefined,
    failureFrom,
  );
  return {
    seed,
    failure,
    reports: history.costs.reports,
    acknowledged: history.writes.filter(({ outcome }) => typeof outcome === "object").length,
    lost: failure?.invariant === "no-lost-write" ? 1 : 0,
    nodes: plan.servers + plan.browsers.length,
    simulatedMs: clock.now(),
    settledMs: undefined,
    tablesServedMs: undefined,
    events: 0,
    usedCodec: true,
    sometimes: history.sometimes.counts,
    transcriptHash: history.transcript.hash,
    timeline: failure === undefined ? [] : (editors.story ?? history.timeline.slice(-TIMELINE_LINES)),
    shape: describePlan(plan),
    faultClasses: plan.faults,
    actions: [],
  };
}

async function run(world: World, editors: Editors, seed: number, without: readonly string[]): Promise<void> {
  const { plan, prng, clock, history } = world;
  const { onlyEdits = false } = plan;
  const outages = (["pause", "restart"] as const).filter(
    (how) => onlyEdits && plan.servers > 0 && !without.includes(`server-${how}`),
  );
  const browsers = await (plan.servers > 0 ? setUp(world) : setUpTabs(world));
  if (plan.hasDevices === true) await meet(world, browsers);
  editors.watch(browsers);
  if (plan.slowestKbit !== undefined) for (const browser of browsers) changeLine(world, browser);
  const faults = plan.faults.flatMap((name) => {
    const { weight, strike } = FAULTS[name] ?? DEVICE_FAULTS[name]!;
    return Array.from({ length: weight }, () => strike);
  });
  const step = (browser: Browser): unknown => {
    const app = prng.pick(browser.apps);
    if (plan.isBusy === true) return prng.chance(0.06) && loseReplies(world, browser);
    if (prng.chance(0.35)) return prng.pick(faults)?.(world, browser);
    if (plan.hasDevices === true && browser.pages.length === 0 && prng.chance(0.7)) return browser.openMembers();
    if (browser.pages.length === 0) return browser.open();
    return app && !onlyEdits && prng.pick(ACTIONS)!(world, browser, app);
  };
  let browser = browsers[0]!;
  for (let left = plan.steps; left > 0; left--) {
    if (plan.forgets !== undefined && prng.chance(0.08)) purgeInBackground(world);
    // Staying with one browser makes its faults follow its writes closely.
    if (prng.chance(0.4)) browser = prng.pick(browsers)!;
    if (!browser.isBusy) Promise.resolve(step(browser)).catch(history.onError);
    if (!without.includes("edits")) editors.step(browser, browsers, onlyEdits ? 0.5 : 0.2);
    if (outages.length > 0 && prng.chance(0.03))
      await interruptServer(world, prng.pick(outages)!, () => editors.step(prng.pick(browsers)!, browsers, 1));
    const isLong = browser.plan.type === "member" && plan.isBusy !== true && prng.chance(0.06);
    await clock.pass(isLong ? DORMANT_MS : prng.pick(plan.isBusy === true ? BUSY_PAUSES_MS : PAUSES_MS)!);
    if (isLong && (world.servers[0]?.store.status.dormant ?? 0) > 0) history.reached("member is dormant");
    for (const app of browsers.flatMap(({ apps }) => apps)) app.checkUnspread();
    history.throwIfFailed();
  }
  if (plan.browsers[0]!.aheadMs > 60_000 && !onlyEdits) await deleteBeforePut(world, browsers[0]!);
  if (plan.forgets !== undefined && !onlyEdits) await forgetWhileAway(world, browsers);
  await endSeed(world, browsers, () => editors.settle(browsers));
  await editors.finish(browsers, without);
  if (onlyEdits) {
    if (plan.isBusy === true || without.includes("typing")) return;
    const strike = async (at: Browser): Promise<void> => {
      if (!at.isBusy) Promise.resolve(step(at)).catch(history.onError);
      if (outages.length > 0 && prng.chance(0.03)) await interruptServer(world, prng.pick(outages)!, () => undefined);
    };
    return new Typists(world, editors, browsers).run(strike, without);
  }
  if (plan.forgets !== undefined) return checkForgotten(world, browsers);
  if (plan.slowestKbit !== undefined) return moveLargeValues(world, browsers);
  if (prng.chance(1 / 3) && !without.includes("restore")) await restoreServer(world, browsers);
  if (seed % 3 === 0 && !without.includes("deployment")) await deployRelease(world, browsers);
  if (seed % 4 === 1 && !without.includes("clock-jump")) await jumpClock(world, browsers);
}

async function setUpTabs(world: World): Promise<Browser[]> {
  const browsers = world.plan.browsers.map((each) => new Browser(world, each));
  await world.wait(browsers[0]!.open());
  await world.wait(browsers[0]!.apps[0]!.store.ready());
  for (const browser of browsers) browser.openMembers();
  await world.expect(
    () => browsers.every(({ met }) => met.size > 0),
    "served",
    () => "a page does not connect",
  );
  return browsers;
}

async function setUp(world: World): Promise<Browser[]> {
  const { plan, history, clock } = world;
  for (let n = 1; n <= plan.servers; n++)
    await world.startServer(`server ${n}`, new DiskChecker(history, `server ${n}`));
  const [first] = world.servers as [Application];
  const isOnline = ({ store }: Application) => store.status.state === "online" || plan.servers === 1;
  await world.wait(first.store.ready());
  await world.expect(
    () => world.servers.every(isOnline),
    "served",
    () => "the servers do not meet",
  );
  for (const guest of GUESTS) {
    await world.wait(world.setRole(guest));
    const user = (PERSONS.login as readonly string[]).includes(guest) && { user: guest };
    world.grants.set(
      guest,
      (await world.wait(first.store.grant({ role: guest, expiresMs: 86_400_000, ...user }))).grant,
    );
  }
  for (const key of plan.keys) if (key.first !== undefined) await world.wait(first.write(key, key.first));
  world.onServerStored = (address, server) => void clock.after(1, () => void checkFile(world, server, address));
  const browsers = plan.browsers.map((each) => new Browser(world, each));
  for (const browser of browsers) {
    void browser.open();
    browser.openMembers();
  }
  await world.expect(
    () => browsers.every(({ met }) => met.size > 0),
    "served",
    () => "a page does not connect",
  );
  return browsers;
}

/** Whenever a server lists a file, its content must be complete. */
async function checkFile({ keys, history, plan }: World, server: Application, address: string): Promise<void> {
  const key = keys.find((each) => each.address === address && each.kind === "file");
  const startedAt = history.now();
  const reading = key && (await server.read(key));
  // A read waits for missing chunks. Only an absent member or server gives it another reason to be slow.
  const mayBeAbsent = plan.browsers.some(({ type }) => type === "member") || (plan.forgets && plan.servers > 1);
  if (history.now() - startedAt > FILE_READ_MS && mayBeAbsent !== true)
    history.fail("files", `${server.visit.name} has listed ${address} before its content arrived`, key);
  if (reading instanceof Error)
    history.fail("files", `${server.visit.name} lists ${address}, but: ${String(reading)}`, key);
}
