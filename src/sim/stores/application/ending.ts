/** Ends all faults. Every outbox must then drain, and all servers and pages must agree with the model. */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { InvariantViolation } from "../../checkers/invariant.ts";
import { UNLIMITED } from "../../world/lines.ts";
import { INTERNALS } from "../../../client/store/internals.ts";
import type { Application } from "./application.ts";
import type { Browser, Page } from "./browser.ts";
import { checkFinalValue } from "./checkers/effects.ts";
import { type Reading, type Write, formatTokens, formatWrite } from "./history.ts";
import { GUESTS, PERSONS, keyOf } from "./plan.ts";
import type { World } from "./world.ts";

/** Enough for a new page to load its outbox, and for a write to reach the nodes that its quorum did not need. */
const QUIET_MS = 500;

export async function endFaults(world: World, browsers: readonly Browser[]): Promise<void> {
  const { history, network } = world;
  history.note("the faults end");
  for (const { line } of browsers) {
    line.side = 0;
    network.setSilence(line, "none");
    line.latencyMs = 1;
    line.bytesPerMs = Infinity;
    if (world.plan.slowestKbit !== undefined) network.setRate(line, UNLIMITED);
  }
  if (world.onceDenied.size > 0) await world.wait(Promise.all(GUESTS.map((guest) => world.setRole(guest))));
  await world.expect(
    () => browsers.every(({ isBusy }) => !isBusy),
    "answered",
    () => "a sign-out does not end",
  );
  for (const browser of browsers) browser.openMembers();
  await drain(world, browsers);
}

/** Calls `onDrained` whenever the open pages have sent everything, which happens at least once for each person. */
export async function endSeed(
  world: World,
  browsers: readonly Browser[],
  onDrained: () => Promise<void>,
): Promise<void> {
  await endFaults(world, browsers);
  await onDrained();
  await checkLiveValues(
    world,
    browsers.flatMap(({ apps }) => apps),
  );
  await returnEveryone(world, browsers, onDrained);
  // A server that was restored from before the floor counts in no quorum until it has copied its partitions again.
  const hasJoined = () => world.servers.every(({ store }) => store.status.state !== "joining");
  if (!hasJoined()) {
    await world.expect(hasJoined, "served", () => "a server does not finish joining");
    await drain(world, browsers);
  }
  for (const browser of browsers) await checkReached(world, browser);
  await checkFinalValues(world);
}

/** Each person returns once, because only that person's pages may deliver its outbox. */
export async function returnEveryone(
  world: World,
  browsers: readonly Browser[],
  onDrained: () => Promise<void>,
): Promise<void> {
  for (const turn of [0, 1]) {
    for (const browser of browsers) {
      const person = PERSONS[browser.plan.type][turn];
      if (person === undefined) continue;
      browser.closeAll("closed");
      browser.person = person;
      void browser.open().then(() => followPrivateKeys(world, browser));
      browser.openMembers();
    }
    await drain(world, browsers);
    await onDrained();
  }
}

export async function checkFinalValues(world: World): Promise<void> {
  const { history } = world;
  for (const server of world.servers)
    for (const key of world.keys) checkFinalValue(history, key, await readAt(world, server, key));
  history.throwIfFailed();
}

/** The page caches its own key, and asks for those of other people before any member has answered. */
function followPrivateKeys({ keys }: World, { apps: [app] }: Browser): void {
  for (const key of keys) if (key.owner !== undefined) app?.follow(key, false);
}

/** Waits until every member is in the ring of every other one, and reaches it. */
export async function meet(world: World, browsers: readonly Browser[]): Promise<void> {
  const pages = browsers.flatMap((browser) => browser.pages).filter(({ member }) => member !== undefined);
  const count = pages.length + world.servers.length;
  const apart = () =>
    pages.find(({ app }) => {
      const { state, reachable = 0, dormant } = app?.store.status ?? {};
      return state !== "online" || reachable < count || dormant !== 0;
    });
  await world.expect(
    () => apart() === undefined,
    "served",
    () => `${apart()!.visit.name} does not meet all ${count} members: ${JSON.stringify(apart()!.store?.status)}`,
  );
}

export async function drain(world: World, browsers: readonly Browser[]): Promise<void> {
  const { history, clock } = world;
  const pages = browsers.flatMap((browser) => browser.pages);
  const isLinked = ({ store }: Application) => store.status.reachable > 0 && store.status.state !== "joining";
  await world.expect(
    () => pages.every(({ app }) => app !== undefined && isLinked(app)),
    "served",
    () => "a page does not connect",
  );
  if (world.plan.hasDevices === true) await meet(world, browsers);
  const waiting = () => pages.find((page) => page.store!.unspread.current > 0 || stuckKeys(page).length > 0);
  // A Yjs edit ends only at its quorum, which a browser that is not being drained may be unable to reach.
  const mustEnd = ({ visit, subject }: Write) =>
    visit.end === undefined &&
    (subject.kind !== "yjs" || [...pages, ...world.servers].some((own) => own.visit === visit));
  const unfinished = () => history.writes.find((write) => write.outcome === undefined && mustEnd(write));
  do {
    await world.expect(
      () => waiting() === undefined,
      "drained",
      () => describeOutbox(waiting()!),
      () => ({ address: stuckKeys(waiting()!)[0] ?? "" }),
    );
    await world.expect(
      () => unfinished() === undefined,
      "answered",
      () => `${formatWrite(unfinished()!)} does not end`,
    );
    await clock.pass(QUIET_MS);
  } while (waiting() ?? unfinished());
  for (const { app } of pages) app!.checkUnspread();
}

const stuckKeys = ({ store }: Page): string[] => [...store![INTERNALS][1].outbox.keys()];

function describeOutbox(page: Page): string {
  const { outbox } = page.store![INTERNALS][1];
  const entries = stuckKeys(page).flatMap((key) => outbox.rowsOf(key as Key));
  const text = JSON.stringify(entries, (name, value: unknown) =>
    name === "write" || name === "clock" ? undefined : value,
  );
  return `${page.visit.name} keeps counting ${outbox.count.current} unspread writes: ${text}`;
}

async function checkLiveValues(world: World, apps: readonly Application[]): Promise<void> {
  const [server] = world.servers;
  if (server === undefined) return;
  const sorted = (app: Application, address: string, merges: boolean) => {
    const tokens = app.shown.get(address) ?? [];
    return formatTokens(merges ? tokens.toSorted((a, b) => a - b) : tokens);
  };
  for (const key of world.keys) {
    const followers = apps.filter((app) => app.follows(key) && (key.owner ?? app.visit.person) === app.visit.person);
    if (followers.length === 0) continue;
    server.follow(key, false);
    const shown = (app: Application) => sorted(app, key.address, key.merges);
    const stale = () => followers.find((app) => shown(app) !== shown(server));
    await world.expect(
      () => stale() === undefined,
      "convergence",
      () => `${stale()!.visit.name} shows ${key.address} = ${shown(stale()!)}, but the server has ${shown(server)}`,
      () => key,
    );
  }
}

/** On a healthy link, a write is `reached` and leaves nothing in the outbox. */
async function checkReached(world: World, { apps: [app], plan }: Browser): Promise<void> {
  const { history } = world;
  const key = keyOf("plain", `last-${plan.name}`);
  world.keys.push(key);
  // A member counts itself as reachable, so `drain` does not wait for its first link.
  const isLinked = () => app!.store.status.state !== "alone";
  if (!isLinked()) await world.expect(isLinked, "served", () => "a member does not connect");
  await world.wait(app!.write(key, "put"));
  const { outcome } = history.writes.at(-1)!;
  if (typeof outcome !== "object" || !outcome.reached || app!.store.unspread.current > 0)
    history.fail("drained", `${formatWrite(history.writes.at(-1)!)} is not reached on a healthy link`, key);
  if (plan.hasOneLink && world.servers.length > 1) history.reached("write reaches its quorum through one link");
}

async function readAt(world: World, server: Application, key: World["keys"][number]): Promise<Reading> {
  const reading = await world.wait(server.read(key));
  if (!(reading instanceof Error)) return reading;
  world.history.onError(
    new InvariantViolation("served", `${server.visit.name} cannot read ${key.address}: ${String(reading)}`),
    key,
  );
  throw world.history.violation!.error;
}
