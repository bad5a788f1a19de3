/**
 * The acts of the seeds in which the cluster forgets. Devices go away with writes in every state, or are backed up.
 * A script and a server delete and overwrite what they have written, the floor rises, and they return.
 *
 * Limits: a profile is backed up only without unsent writes, because a restored profile would send them again. A second
 * server is restored only when the first one has all of its writes.
 */

import { floorOf, horizonOf } from "../../../core/dynamo/horizon/horizon.ts";
import { keyOfRecord } from "../../../core/dynamo/ring/address.ts";
import type { TabringStore } from "../../../client/store/store.ts";
import { INTERNALS } from "../../../client/store/internals.ts";
import { decodeRecord } from "../../../host/wire/record.ts";
import { backupOf } from "../../../client/testing/disk-backup.ts";
import { freshKey, hasRoom } from "./actions.ts";
import type { Application } from "./application.ts";
import { Browser } from "./browser.ts";
import { DiskChecker } from "./checkers/disks.ts";
import { checkFinalValues, drain, endFaults } from "./ending.ts";
import { type Write, formatTokens } from "./history.ts";
import { type KeyPlan, keyOf } from "./plan.ts";
import type { World } from "./world.ts";

const FATES = [
  "stays",
  "closed",
  "asleep",
  "unsent",
  "unsent",
  "unanswered",
  "unanswered",
  "lost",
  "restored",
  "restored",
] as const;
const SCRIPT = { type: "light", hasOneLink: false, hasLocks: false, diskMs: 1, aheadMs: 0 } as const;
/** More runs than a clock tolerates spare entries. */
const SCRIPT_RUNS = 19;
/** Enough to save a write, and for a server to store it. */
const SAVE_MS = 600;

const viewOf = ({ servers }: World) => (servers[0]!.store as TabringStore)[INTERNALS][0].driver().view;
export const floorIn = (world: World): number => floorOf(viewOf(world));
const sharedKeys = ({ keys }: World): KeyPlan[] => keys.filter(({ owner }) => owner === undefined);

function purge(world: World): Promise<void> {
  world.history.mayForget = true;
  world.history.note("the operator purges");
  return world.servers[0]!.store.purge();
}

export function purgeInBackground(world: World): void {
  purge(world).catch(world.history.onError);
}

export async function forgetWhileAway(world: World, browsers: readonly Browser[]): Promise<void> {
  const { prng, history, clock, plan } = world;
  if (floorOf(viewOf(world)) > 0) history.reached("floor rises during the faults");
  await endFaults(world, browsers);
  for (const browser of browsers) if (browser.pages.length === 0) await world.wait(browser.open());
  await drain(world, browsers);
  const firstToken = history.writes.length;
  for (const { apps } of browsers) useKeys(world, apps[0]!);
  await drain(world, browsers);
  const backup = world.servers.length > 1 && prng.chance(0.6) ? backupOf(world.machines[1]!.disk) : undefined;
  const returns: (() => Promise<void>)[] = [];
  for (const browser of browsers) returns.push(await leave(world, browser));
  await changeKeys(world, history.writes.slice(firstToken));
  if (world.servers.length > 1 && backup === undefined) await purgeWithoutServer(world);
  if (plan.forgets === "age" && prng.chance(0.7)) await awaitHorizon(world);
  else {
    await world.wait(purge(world), "a purge");
    history.reached("floor rises by a purge");
  }
  await clock.pass(prng.pick([0, 300, 2_000])!);
  history.note(`the floor is ${floorOf(viewOf(world))}`);
  if (prng.chance(0.3)) await changeKeys(world, []);
  if (backup !== undefined) {
    // The first server has everything once the second has been quiet for this long.
    await clock.pass(SAVE_MS);
    history.note("server 2 is restored");
    history.reached("server is restored from before the floor");
    await world.restoreServer(1, backup, new DiskChecker(history, "server 2"));
  }
  for (const comeBack of prng.shuffled(returns)) await comeBack();
  await drain(world, browsers);
  if (history.writes.some(({ isUnsent, leftAt }) => isUnsent === true && leftAt !== undefined))
    history.reached("unsent write is delivered after the floor");
  for (const { apps } of browsers) await checkReads(world, apps[0]!);
}

/** Fills the page's cache and live values, and writes. */
function useKeys(world: World, app: Application): void {
  const { prng } = world;
  for (const key of prng.shuffled(sharedKeys(world)).slice(0, 3))
    if (prng.chance(0.5)) void app.read(key);
    else app.follow(key, key.kind !== "yjs" && prng.chance(0.5));
  writeKeys(world, app);
}

function writeKeys(world: World, app: Application): Write[] {
  const { prng, history } = world;
  const first = history.writes.length;
  const keys = prng.shuffled(sharedKeys(world)).slice(0, prng.between(1, 2));
  for (const key of keys) if (hasRoom(world, key)) void app.write(key, prng.pick(key.verbs)!);
  // Nothing but the horizon tells that a key which had only this write was deleted.
  const kinds = keys.filter(({ verbs }) => verbs.includes("put")).map(({ kind }) => kind);
  void app.write(freshKey(world, keyOf(prng.pick(["plain" as const, ...kinds])!, "")), "put");
  return history.writes.slice(first);
}

/** Resolves with the function that brings the browser back. */
async function leave(world: World, browser: Browser): Promise<() => Promise<void>> {
  const { prng, history, network, clock } = world;
  const { line, plan } = browser;
  const fate = prng.pick(FATES)!;
  history.note(`${plan.name} ${fate === "stays" ? "stays" : `goes away: ${fate}`}`);
  if (fate === "stays") return async () => undefined;
  if (fate === "closed" || fate === "unsent") browser.closeAll("closed");
  const isInDoubt = fate === "unanswered";
  if (fate !== "restored") network.setSilence(line, isInDoubt ? "incoming" : "both");
  if (fate === "unsent") await world.wait(browser.open());
  const [app] = browser.apps;
  if (app !== undefined && (fate === "unsent" || fate === "lost" || isInDoubt))
    for (const write of writeKeys(world, app)) write.isUnsent = fate === "unsent" && write.isKept;
  await clock.pass(SAVE_MS);
  const restore = fate === "restored" ? browser.backUp() : undefined;
  if (restore !== undefined) {
    writeKeys(world, app!);
    await drain(world, [browser]);
  } else if (fate !== "asleep" && prng.chance(0.6)) browser.closeAll(prng.pick(["closed", "crashed"] as const)!);
  return async () => {
    const isMember = plan.type === "member";
    history.note(`${plan.name} ${restore === undefined ? "returns" : "is restored"}`);
    if (restore === undefined) history.reached(`floor passes a ${isMember ? "member" : "browser"} that is away`);
    else history.reached(`${isMember ? "member" : "profile"} is restored from before the floor`);
    restore?.();
    network.setSilence(line, "none");
    if (browser.pages.length === 0) await world.wait(browser.open());
    // The page shows and writes before it has heard of the floor.
    useKeys(world, browser.apps[0]!);
    await clock.pass(prng.pick([0, 10, 500])!);
  };
}

/** Deletes or overwrites most of the keys of these writes, and some others. */
async function changeKeys(world: World, recent: readonly Write[]): Promise<void> {
  const { prng, history, servers } = world;
  const script = new Browser(world, { ...SCRIPT, name: `script ${world.newId()}.`, isScript: true });
  const change = async (key: KeyPlan, verb: "put" | "delete", byScript: boolean): Promise<void> => {
    if (byScript) await world.wait(script.open());
    const app = script.apps[0] ?? servers[0]!;
    await world.wait(app.read(key));
    await world.wait(app.write(key, verb));
    script.closeAll("closed");
  };
  const keys = sharedKeys(world).filter(({ verbs }) => verbs.includes("delete"));
  for (const key of keys) {
    const writes = recent.filter(({ subject }) => subject === key);
    if (!prng.chance(writes.length > 0 ? 0.9 : 0.3)) continue;
    const verb = prng.chance(0.8) ? "delete" : "put";
    const isInDoubt = ({ leftAt, outcome }: Write) =>
      leftAt !== undefined && !(typeof outcome === "object" && outcome.reached);
    if (verb === "delete" && writes.some(isInDoubt)) history.reached("stored write in doubt is deleted and forgotten");
    await change(key, verb, prng.chance(0.3));
  }
  const busy = prng.pick(keys.filter(({ kind }) => kind === "plain"))!;
  if (recent.length > 0 && prng.chance(0.4)) for (let n = 0; n < SCRIPT_RUNS; n++) await change(busy, "put", true);
}

/** A server that is only away is never passed by the floor, because it may have the only copy of a write. */
async function purgeWithoutServer(world: World): Promise<void> {
  const { history, network, clock, machines } = world;
  history.note("server 2 loses its link");
  network.setSilence(machines[1]!.line, "both");
  const { begun } = horizonOf(viewOf(world))!;
  purgeInBackground(world);
  await clock.pass(8_000);
  if (floorOf(viewOf(world)) > begun) history.fail("no-resurrection", "the floor has passed server 2, which is away");
  history.reached("purge waits for a server");
  history.note("server 2 is online again");
  network.setSilence(machines[1]!.line, "none");
}

async function awaitHorizon(world: World): Promise<void> {
  // The scrub shows the sweep a page every ten seconds.
  await world.clock.pass(11_000);
  const { begun } = horizonOf(viewOf(world))!;
  await world.expect(
    () => floorOf(viewOf(world)) > begun,
    "answered",
    () => "the floor does not rise",
  );
  world.history.reached("floor rises by age");
}

/** No cache adds anything to what the servers have. */
async function checkReads(world: World, app: Application): Promise<void> {
  for (const key of sharedKeys(world).filter(({ verbs }) => verbs.includes("delete"))) {
    const [own, expected] = (await world.wait(Promise.all([app.read(key), world.servers[0]!.read(key)]))).map((one) =>
      one instanceof Error ? String(one) : one.values.map(formatTokens).sort().join(" and ") || "nothing",
    );
    if (own !== expected)
      world.history.fail("convergence", `${app.visit.name} reads ${key.address} = ${own}, not ${expected}`, key);
  }
}

/** After a last purge no server has a tombstone, and all values are still right. */
export async function checkForgotten(world: World, browsers: readonly Browser[]): Promise<void> {
  for (const browser of browsers) if (browser.plan.type !== "member") browser.closeAll("closed");
  // A read prunes its key, so only a key that nobody reads shows that the sweep does.
  const unread = world.servers[0]!.store.bucket("unread");
  await world.wait(unread.put("key", 1).then(() => unread.delete("key")));
  await world.wait(purge(world), "a purge");
  const tombstones = () =>
    world.machines.flatMap(({ disk: { stores } }, n) =>
      stores.records
        .keys()
        .filter((address) => decodeRecord(stores.records.get(address)!).set.siblings.every(({ value }) => !value))
        .map((address) => `${keyOfRecord(address)} on server ${n + 1}`),
    );
  for (let left = 30; left > 0 && tombstones().length > 0; left--) await world.clock.pass(1_000);
  if (tombstones().length > 0) world.history.fail("forgotten", `a purge has left ${tombstones().join(", ")}`);
  await checkFinalValues(world);
}
