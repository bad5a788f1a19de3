/** What users do in an open page. An action starts its calls and returns, so that faults can strike while they run. */

import type { Application } from "./application.ts";
import type { Browser } from "./browser.ts";
import { WRITES_PER_KEY_MAX } from "./kinds.ts";
import { type KeyPlan, keyOf } from "./plan.ts";
import type { World } from "./world.ts";

const IMPORT_WRITES = 60;
const IMPORT_MS = 1_000;

type Action = (world: World, browser: Browser, app: Application) => void | Promise<void>;

export const ACTIONS: readonly Action[] = [
  write,
  write,
  write,
  writeInARow,
  writeInARow,
  writeMany,
  importSometimes,
  read,
  read,
  follow,
  follow,
];

function keysOf({ keys }: World, { visit }: Application): KeyPlan[] {
  return keys.filter(({ owner }) => owner === undefined || owner === visit.person || visit.person !== "secret");
}

function pickKey(world: World, app: Application): KeyPlan | undefined {
  const key = world.prng.pick(keysOf(world, app));
  if (key?.owner !== undefined && key.owner !== app.visit.person)
    world.history.reached("page asks for another person's key");
  return key;
}

export const hasRoom = ({ history }: World, key: KeyPlan): boolean => history.writesOf(key).length < WRITES_PER_KEY_MAX;

function write(world: World, browser: Browser, app: Application): Promise<void> | undefined {
  const key = pickKey(world, app);
  if (key === undefined || key.owner !== undefined || !world.prng.chance(0.3))
    return key && writeKey(world, browser, app, key);
  return writeKey(world, browser, app, freshKey(world, key));
}

export function freshKey({ keys }: World, { kind }: KeyPlan): KeyPlan {
  keys.push(keyOf(kind, `fresh-${keys.length}`));
  return keys.at(-1)!;
}

/** A page whose clock is ahead deletes a key offline, and a server writes it afterwards. Chance rarely does this. */
export async function deleteBeforePut(world: World, browser: Browser): Promise<void> {
  const [app] = browser.apps;
  if (app === undefined || app.isOver || browser.isBusy) return;
  const key = freshKey(world, keyOf(world.prng.pick(["record", "file"] as const)!, ""));
  world.network.setSilence(browser.line, "both");
  await world.wait(app.write(key, "delete"));
  await world.clock.pass(1_000);
  await world.wait(world.servers[0]!.write(key, "put"));
  world.history.reached("late delete meets a newer value");
}

/** A page whose writes are acknowledged in a steady stream saves them later than other pages do. */
async function importSometimes(world: World, browser: Browser, app: Application): Promise<void> {
  const like = pickKey(world, app);
  if (like === undefined || !["plain", "record", "counter"].includes(like.kind) || !world.prng.chance(0.15)) return;
  const keys = [0, 1, 2, 3].map(() => freshKey(world, like));
  const startedAt = world.clock.now();
  for (let n = 0; n < IMPORT_WRITES; n++) {
    if (app.isOver || world.clock.now() - startedAt > IMPORT_MS) return;
    await writeKey(world, browser, app, keys[n % keys.length]!);
  }
  world.history.reached("page imports a stream of writes");
}

async function writeKey(world: World, browser: Browser, app: Application, key: KeyPlan): Promise<void> {
  if (!hasRoom(world, key) || app.isOver || browser.isBusy) return;
  if (!browser.isOnline && app.store.status.reachable > 0) world.history.reached("write is made on a silent link");
  if (browser.wasEvicted) world.history.reached("key is written after its eviction");
  return app.write(key, world.prng.pick(key.verbs)!);
}

async function writeInARow(world: World, browser: Browser, app: Application): Promise<void> {
  const key = pickKey(world, app);
  const isAwaited = world.prng.chance(0.5);
  for (let left = world.prng.between(2, 4); key !== undefined && left > 0; left--) {
    const writing = writeKey(world, browser, app, key);
    if (isAwaited) await writing;
  }
}

function writeMany(world: World, _: Browser, app: Application): Promise<void> | undefined {
  const { prng } = world;
  const keys = keysOf(world, app).filter(
    (key) =>
      key.verbs.includes("create") && key.verbs.includes("put") && key.owner === undefined && hasRoom(world, key),
  );
  const { kind } = prng.pick(keys) ?? {};
  const chosen = prng.shuffled(keys.filter((key) => key.kind === kind)).slice(0, 3);
  return kind && app.writeMany(chosen, prng.chance(0.7) ? "put" : "delete");
}

async function read(world: World, browser: Browser, app: Application): Promise<void> {
  const key = pickKey(world, app);
  if (key === undefined) return;
  const { history } = world;
  const { name, person } = app.visit;
  const wasOffline = !browser.isOnline;
  const isKept = () => browser.downloaded.has(`${person} ${app.shown.get(key.address)?.[0]}`);
  const wasKept = isKept();
  const reading = await app.read(key);
  if (key.kind !== "file" || app.isOver) return;
  if (reading instanceof Error) {
    if (wasKept && isKept())
      history.fail("files", `${name} has shown ${key.address}, but cannot read it again: ${String(reading)}`, key);
  } else if (reading.value !== undefined) {
    if (browser.met.has(person)) browser.downloaded.add(`${person} ${reading.value[0]}`);
    if (wasOffline && !browser.isOnline) history.reached("file is read offline");
  }
}

function follow(world: World, _: Browser, app: Application): void {
  const key = pickKey(world, app);
  if (key !== undefined) app.follow(key, key.owner === undefined && key.kind !== "yjs" && world.prng.chance(0.5));
}
