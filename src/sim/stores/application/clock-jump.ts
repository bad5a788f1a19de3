/**
 * The last act of some seeds: the first server's system clock jumps by a year, while it runs or while it is stopped.
 * The checks use the seed's true time: nothing expires early, no grant outlives its term, and none is revived.
 */

import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { type ClockRecord, DAY_MS, GuardedClock } from "../../../host/driver/guarded-clock.ts";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { TabringStore } from "../../../client/store/store.ts";
import { Credentials } from "../../../client/store/access/credentials.ts";
import { Guest } from "../../../client/store/access/guest.ts";
import { MemoryKeyring } from "../../../client/store/access/keyring.ts";
import { backupOf } from "../../../client/testing/disk-backup.ts";
import type { Browser } from "./browser.ts";
import { CLUSTER } from "./kinds.ts";
import { Line, VirtualTransport } from "./network.ts";
import { PageClock } from "./virtual-time.ts";
import type { World } from "./world.ts";

const YEAR_MS = 365 * DAY_MS;
/** Enough for an election, and for a sweep of expired items. */
const SETTLE_MS = 15_000;
/** A grant's expiry is rounded up to a second, and a jump ahead adds 5 seconds to the own time, to end leases. */
const EXCESS_MS_MAX = 6_000;
const PATIENT = { timeoutMs: 60_000 };
const JUMPS = ["ahead", "ahead while stopped", "back"] as const;

export async function jumpClock(world: World, browsers: readonly Browser[]): Promise<void> {
  const { prng, clock, history } = world;
  const server = new JumpingServer(world);
  // Members keep running, because the tables may need their votes.
  for (const browser of browsers) if (browser.plan.type !== "member") browser.closeAll("closed");
  await server.restart(0);
  await world.wait(server.store.setRole("reader", { read: ["holds/"] }));
  await world.wait(server.store.setTable("holds", { partition: "id", expires: "until" }, PATIENT));
  await world.wait(server.store.table("holds").put({ id: 1, until: clock.wall() + DAY_MS }, PATIENT));
  await world.wait(server.store.bucket("holds").put("1", "kept", { expiresMs: DAY_MS }));
  const [expired, valid] = [await server.grant(1_000), await server.grant(DAY_MS)];
  await clock.pass(SETTLE_MS);

  const jump = prng.pick(JUMPS)!;
  history.note(`the clock of server 1 jumps a year ${jump}`);
  history.reached(`server's clock jumps ${jump}`);
  if (jump === "ahead while stopped") await server.restart(YEAR_MS);
  else server.shiftMs = jump === "ahead" ? YEAR_MS : -YEAR_MS;
  await clock.pass(SETTLE_MS);
  await checkKept(world, server.store);
  // Only a jump ahead that the uptime has measured is certain. After the others, the server may refuse to grant.
  await server.grant(DAY_MS).catch((error: unknown) => {
    if ((error as { code?: string }).code !== "not-ready") throw error;
    if (jump === "ahead") history.fail("guest-served", `no grant is issued: ${String(error)}`);
  });
  if (await isServed(world, expired)) history.fail("revocation", "an expired grant is revived");
  if (jump === "ahead" && !(await isServed(world, valid))) history.fail("guest-served", "a valid grant is refused");
  // The server cannot tell this jump from a year of downtime, after which the grant would have expired.
  if (jump === "ahead while stopped" && (await isServed(world, valid)))
    history.fail("revocation", "a grant is accepted although it may have expired a year ago");

  history.note("the clock of server 1 is corrected");
  server.shiftMs = 0;
  await clock.pass(SETTLE_MS);
  await checkKept(world, server.store);
  if (!(await isServed(world, await server.grant(DAY_MS)))) history.fail("guest-served", "a new grant is refused");
  history.throwIfFailed();
}

/** The first server, with a guarded clock like that of `src/server/node/server-clock.ts`. */
class JumpingServer {
  /** How far the system clock is ahead of the true time. */
  shiftMs: Millis = 0;
  readonly #world: World;
  #clock: GuardedClock | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  get store() {
    return this.#world.servers[0]!.store;
  }

  async restart(shiftMs: Millis): Promise<void> {
    const world = this.#world;
    const before = this.#clock?.record();
    const { disk } = world.machines[0]!;
    world.machines[0]!.kill();
    this.shiftMs = shiftMs;
    await world.restartServer(0, backupOf(disk), (clock) => (this.#clock = this.#guarded(clock, before)));
    await world.clock.pass(SETTLE_MS);
  }

  /** Issues a grant, and checks its term. */
  async grant(expiresMs: Millis): Promise<string> {
    const { clock, history } = this.#world;
    const { grant, expiresAt } = await this.#world.wait(this.store.grant({ role: "reader", expiresMs }));
    const excessMs = expiresAt - clock.wall() - expiresMs;
    if (excessMs > EXCESS_MS_MAX) history.fail("revocation", `a grant outlives its term by ${excessMs} ms`);
    if (excessMs < -SETTLE_MS) history.fail("guest-served", `a grant ends ${-excessMs} ms before its term`);
    return grant;
  }

  #guarded({ now, wall, after }: PageClock, before: ClockRecord | undefined): GuardedClock {
    const system = { now, after, wall: () => wall() + this.shiftMs };
    return new GuardedClock(system, { toleranceMs: DAY_MS, uptime: now, before });
  }
}

async function checkKept(world: World, store: JumpingServer["store"]): Promise<void> {
  const { item } = await world.wait(store.table("holds").get({ id: 1 }, PATIENT));
  const { value } = await world.wait(store.bucket("holds").get("1"));
  if (item === undefined || value === undefined)
    world.history.fail("expiry", `${item === undefined ? "an item" : "a value"} has expired a day early`);
  world.history.throwIfFailed();
}

/** Whether a new page with this grant, which can link only to the first server, is admitted. */
async function isServed(world: World, grant: string): Promise<boolean> {
  const random = world.newRandom();
  const guest = new Guest(await Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random }));
  const { self, guest: link } = guest.newNode(random);
  const line = Object.assign(new Line(), { onlyPeer: world.network.seed });
  const transport = new VirtualTransport(world.network, { self, line, grant: link.grant });
  const parts = { node: self, cluster: CLUSTER, secretBytes: new Uint8Array(32), guest, transport, random };
  const clock = new PageClock(world.clock);
  const store = new TabringStore({ ...parts, light: true, storage: new MemoryStorage(), clock, zone: "light" });
  try {
    store.open(undefined).catch(() => undefined);
    return await world.clock.until(() => store.status.guest?.access === "admitted", SETTLE_MS);
  } finally {
    await world.wait(store.close());
  }
}
