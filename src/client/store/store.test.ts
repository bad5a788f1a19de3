/**
 * Stores on memory links and disks: statistics, canaries, warnings and light clients. The tests in real tabs are
 * in e2e.
 */

import { expect, onTestFinished, test } from "vitest";
import { InvalidKeyError, NotReadyError, TooManySiblingsError, WrongSecretError } from "../../base/errors.ts";
import { randomBytes } from "../../testing/memory-nodes.ts";
import { MemoryTransport } from "../../host/driver/memory-transport.ts";
import { MemoryCluster, nodeId as id } from "../../testing/memory-cluster.ts";
import { InvalidClusterOptionsError } from "./open-options.ts";

const bytes = (n: number) => new Uint8Array([n]);

/** Without a size, no node is open yet. */
/** Without `dormantAfterMs`, a member that is left alone soon goes on without those that have closed. */
const WAITING = { dormantAfterMs: 45_000 };

async function worldOf(size?: number, config = {}): Promise<MemoryCluster> {
  const world = size === undefined ? new MemoryCluster("test") : await MemoryCluster.of(size, "test", {}, config);
  onTestFinished(() => world.close());
  return world;
}

// Paper: D40, D42, E17.
test("statistics cover the requests through one store, and clusterStatistics those of all members", async () => {
  const world = await worldOf(3);
  const [a, b, c] = world.stores;
  const { clock } = world;
  await clock.pass(60_000);
  for (let n = 0; n < 10; n++) {
    await clock.during(a!.put(`carts/${n}`, bytes(n)));
    await clock.during(b!.get(`carts/${n}`));
  }
  await clock.during(c!.put("carts/0", bytes(99)));
  await clock.during(c!.get("carts/0"));
  expect(a!.statistics()).toMatchObject({ puts: { requests: 10, answered: 10 }, gets: { requests: 0 } });
  expect(b!.statistics()).toMatchObject({ versionsSeen: [0, 10, 0, 0, 0], answeredShare: 1, inTimeShare: 1 });
  expect(b!.statistics().gets.latency.count).toBe(10);

  await clock.pass(60_000);
  const all = await clock.during(a!.clusterStatistics());
  expect(all.members.map(({ node }) => node)).toEqual([id(1), id(2), id(3)]);
  expect(all.silent).toEqual([]);
  expect(all.merged).toMatchObject({
    puts: { requests: 11, answered: 11, timedOut: 0 },
    gets: { requests: 11 },
    versionsSeen: [0, 10, 1, 0, 0],
  });
  // Three nodes hold everything three times, so each serves all requests.
  expect(all.balance.outOfBalance).toEqual([]);
  expect(all.balance.nodes.map(({ perMinute, minutes }) => perMinute * minutes)).toEqual([22, 22, 22]);
});

test("clusterStatistics names members that do not answer, and can be aborted", async () => {
  const world = await worldOf(3);
  const [a, , c] = world.stores;
  const given = new AbortController();
  world.hub.cut(id(1), id(2));
  const waiting = a!.clusterStatistics({ signal: given.signal });
  given.abort(new Error("enough"));
  await expect(waiting).rejects.toThrow("enough");
  await expect(a!.clusterStatistics({ signal: given.signal })).rejects.toThrow("enough");
  const cut = await world.clock.during(a!.clusterStatistics({ timeoutMs: 300 }));
  expect(cut.silent).toEqual([id(2)]);
  world.hub.heal();
  await c!.close();
  await world.clock.pass(10_000);
  expect((await world.clock.during(a!.clusterStatistics())).silent).toEqual([id(3)]);
  await expect(c!.clusterStatistics()).rejects.toThrow(NotReadyError);
});

// Paper: E17.
test("a canary measures the store as a client does, in a bucket that is closed to clients", async () => {
  const world = await worldOf(3, WAITING);
  const [a, b, c] = world.stores;
  const canary = a!.startCanary({ intervalMs: 1_000 });
  expect(a!.startCanary()).toBe(canary);
  await world.clock.pass(9_500);
  expect(canary.report).toMatchObject({ rounds: 10, succeeded: 10, stale: 0, availability: 1 });
  expect(a!.statistics()).toMatchObject({ puts: { answered: 10 }, gets: { answered: 11 } });

  await Promise.all([b!.close(), c!.close()]);
  await world.clock.pass(30_000);
  expect(canary.report.availability).toBeLessThan(1);
  expect(canary.report.recent[0]).toMatchObject({ error: "quorum" });

  canary.stop();
  const { rounds } = canary.report;
  await world.clock.pass(30_000);
  expect(canary.report.rounds).toBe(rounds);
  expect(a!.startCanary()).not.toBe(canary);

  const key = `$canary/${id(1)}`;
  await expect(a!.get(key)).rejects.toThrow(InvalidKeyError);
  await expect(a!.put(key, bytes(1))).rejects.toThrow(InvalidKeyError);
  await expect(a!.delete(key)).rejects.toThrow(InvalidKeyError);
  for (const intervalMs of [999, 3_600_001, Number.NaN])
    expect(() => a!.startCanary({ intervalMs })).toThrow(InvalidClusterOptionsError);
});

test("closing a store stops its canary", async () => {
  const world = await worldOf(1);
  const [a] = world.stores;
  const canary = a!.startCanary({ intervalMs: 1_000 });
  await world.clock.pass(3_500);
  await a!.close();
  const { rounds } = canary.report;
  expect(rounds).toBe(4);
  await world.clock.pass(10_000);
  expect(canary.report.rounds).toBe(rounds);
  expect(() => a!.startCanary()).toThrow(NotReadyError);
});

test("25 siblings cause a warning; at 100, a put is rejected unless it has the context of a read", async () => {
  const world = await worldOf();
  const store = await world.open(1);
  const warnings: [string, string, number][] = [];
  store.on("warning", ({ kind, key, count }) => warnings.push([kind, key, count]));
  const put = () => world.clock.during(store.put("carts/ada", bytes(1)));
  for (let i = 1; i <= 24; i++) await put();
  expect(warnings).toEqual([]);
  await put();
  expect(warnings).toEqual([["many-siblings", "carts/ada", 25]]);
  for (let i = 26; i <= 100; i++) await put();
  await expect(put()).rejects.toBeInstanceOf(TooManySiblingsError);
  const { context, values } = await world.clock.during(store.get("carts/ada"));
  expect(values).toHaveLength(100);
  await expect(world.clock.during(store.put("carts/ada", bytes(2), { context }))).resolves.toMatchObject({
    siblings: 1,
  });
});

// Paper: D43.
test("the status shows background work throttling, and nodes() shows slow and hidden nodes", async () => {
  const world = await worldOf();
  const [first, second] = [await world.open(1), await world.open(2)];
  await world.clock.pass(10_000);
  expect(first.status).toMatchObject({ background: { share: 1, why: "idle", waiting: [] }, patience: 1 });
  second.setHidden(true);
  await world.clock.pass(3_000);
  expect(first.nodes().map(({ hidden, slow }) => [hidden, slow])).toEqual([
    [false, false],
    [true, false],
  ]);
  await world.clock.during(first.get("carts/ada"));
  expect(first.status.background.why).toBe("steady");
});

// Paper: D41.
test("a light client reads and writes without being a member, and its status says so", async () => {
  const world = await worldOf(3);
  const [a, b, c] = world.stores;
  const light = await world.open(9, true);
  await world.clock.during(light.ready());
  expect(light.status).toMatchObject({
    role: "light",
    state: "online",
    members: 3,
    reachable: 3,
    partitionsOwned: 0,
    partitionsHeld: 0,
    hintsOwed: 0,
  });
  expect(a!.status).toMatchObject({ role: "member", light: undefined });

  const { context, report } = await world.clock.during(light.put("carts/ada", bytes(1)));
  expect(report.coordinator).not.toBe(id(9));
  expect((await world.clock.during(c!.get("carts/ada"))).values).toEqual([bytes(1)]);
  await world.clock.during(b!.put("carts/ada", bytes(2), { context }));
  expect((await world.clock.during(light.get("carts/ada"))).values).toEqual([bytes(2)]);

  for (const store of [a!, b!, c!, light]) {
    expect(store.nodes().map(({ node }) => node)).toEqual([id(1), id(2), id(3)]);
    expect(store.preferenceList("carts/ada").map(({ node }) => node)).not.toContain(id(9));
  }
  // Its view gets older until the next refresh.
  await world.clock.pass(30_000);
  expect(light.status.light!.refreshes).toBeGreaterThanOrEqual(3);
  expect(light.status.light!.viewAgeMs).toBeLessThanOrEqual(12_500);
  expect(() => light.startCanary()).toThrow(InvalidClusterOptionsError);
});

test("a light client survives a lost member, reports when none is reachable, and reconnects", async () => {
  const world = await worldOf(3);
  const [a, b, c] = world.stores;
  const light = await world.open(9, true);
  await world.clock.during(light.ready());
  await b!.close();
  for (let n = 0; n < 10; n++) await world.clock.during(light.put(`carts/${n}`, bytes(n)));
  for (let n = 0; n < 10; n++) expect((await world.clock.during(light.get(`carts/${n}`))).values).toEqual([bytes(n)]);
  await world.clock.pass(10_000);
  expect(light.status).toMatchObject({ state: "degraded", members: 3, reachable: 2 });

  world.hub.cut(id(9), id(1));
  world.hub.cut(id(9), id(3));
  await world.clock.pass(30_000);
  expect(light.status).toMatchObject({ state: "alone", reachable: 0 });
  expect(light.status.reason).toMatch(/None of 3 nodes/);
  await expect(world.clock.during(light.get("carts/1"))).rejects.toThrow(/in time/);
  world.hub.heal();
  await world.clock.pass(60_000);
  expect((await world.clock.during(light.get("carts/1"))).values).toEqual([bytes(1)]);
  // The light client has not become a member, and the closed member is dormant by now.
  expect([a!.nodes().length, c!.nodes().length]).toEqual([3, 3]);
});

test("no member accepts a light client with a wrong secret", async () => {
  const world = await worldOf(2);
  const link = { self: id(9), cluster: "test", secret: new Uint8Array(32).fill(7) };
  const links = new MemoryTransport(world.hub, { ...link, clock: world.clock, random: randomBytes(9) });
  const transport = Object.assign(links, { setCut() {}, setServerCut() {}, seedState: "none" as const });
  world.partsOf = () => ({ transport });
  const stranger = await world.start(9, true);
  links.connect(id(1));
  await world.clock.pass(5_000);
  await expect(world.clock.during(stranger.ready())).rejects.toThrow(WrongSecretError);
  expect(stranger.status).toMatchObject({ role: "light", state: "waiting", members: 0 });
  expect(stranger.nodes()).toEqual([]);
  await expect(stranger.get("carts/ada")).rejects.toThrow(NotReadyError);
});
