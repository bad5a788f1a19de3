import { expect, onTestFinished, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import type { Store } from "../../index.ts";
import { decodeContext } from "../../host/wire/context.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { testCluster } from "../../testing.ts";

const RELOADS = 12;

async function clockOf(store: Store, key: string) {
  return decodeContext(key as Key, (await store.get(key)).context).clock;
}

async function clusterWith(role: "alone" | "member" | "light client" | "guest") {
  const cluster = await testCluster(role === "member" ? 3 : 1, { servers: ["alone", "member"].includes(role) ? 0 : 1 });
  onTestFinished(() => cluster.close());
  if (role === "light client") await cluster.add({ light: true, cache: true });
  if (role === "guest") {
    await cluster.stores[0]!.setRole("writer", { write: ["notes/"] });
    await cluster.add({ grant: await cluster.stores[0]!.grant({ role: "writer", expiresMs: 86_400_000 }) });
  }
  return { cluster, index: cluster.stores.length - 1 };
}

test.each(["alone", "member", "light client", "guest"] as const)(
  "the clocks of keys that a tab writes after each reload stay short: %s",
  async (role) => {
    const { cluster, index } = await clusterWith(role);
    for (let visit = 1; visit <= RELOADS; visit++) {
      const notes = (await cluster.restart(index)).bucket<number>("notes");
      await notes.put("put", visit);
      await notes.get("update");
      // A page that leaves a key alone passes its actor on.
      if (visit % 4 !== 0) await notes.update("update", (count = 0) => count + 1);
    }
    await cluster.pass(5_000);
    const reader = cluster.stores[0]!;
    expect((await reader.bucket("notes").get("put")).values).toEqual([RELOADS]);
    expect((await reader.bucket("notes").get("update")).values).toEqual([RELOADS * 0.75]);
    for (const key of ["notes/put", "notes/update"]) expect((await clockOf(reader, key)).length).toBeLessThanOrEqual(5);
  },
);

test("a page that has not seen its predecessor's last write takes a new actor, and both writes survive", async () => {
  const { cluster, index } = await clusterWith("light client");
  const notes = () => cluster.stores[index]!.bucket<string>("notes");
  for (let visit = 0; visit < 6; visit++) {
    await cluster.restart(index);
    await notes().put("k", "old");
  }
  const { context } = await notes().get("k");
  await notes().put("k", "first", { context });
  await cluster.restart(index);
  await notes().put("k", "second", { context });
  await cluster.pass(5_000);
  expect((await cluster.stores[0]!.bucket("notes").get("k")).values.toSorted()).toEqual(["first", "second"]);
});

test.each(["member", "light client", "guest"] as const)(
  "appends from a tab that keeps reloading, on and off the network, all survive beside another writer's: %s",
  async (role) => {
    for (let seed = 1; seed <= 2; seed++) {
      const { cluster, index } = await clusterWith(role);
      const random = Prng.fromNumber(seed);
      const resolved: number[] = [];
      for (let step = 0; step < 60; step++) {
        if (random.chance(0.6)) await cluster.restart(index);
        const notes = cluster.stores[random.chance(0.8) ? index : 0]!.bucket<number[]>("notes");
        if (step === 0 || random.chance(0.8)) await notes.get("k");
        // A call that the next reload interrupts may reject, and then promises nothing.
        const appending = notes
          .update("k", (steps = []) => [...steps, step])
          .then(
            () => resolved.push(step),
            () => undefined,
          );
        if (step === 0 || random.chance(0.7))
          await notes.get("other").then(() => cluster.pass(random.pick([5, 300, 6_000])!));
        void appending;
        if (random.chance(0.1)) cluster.cut([index]);
        else if (random.chance(0.4)) cluster.heal();
      }
      cluster.heal();
      await cluster.pass(60_000);
      const { values } = await cluster.stores[0]!.bucket<number[]>("notes").get("k");
      expect(resolved.length).toBeGreaterThan(20);
      expect(
        resolved.filter((step) => !values.flat().includes(step)),
        `lost with seed ${seed}`,
      ).toEqual([]);
      for (const steps of values) expect(new Set(steps).size, `repeated with seed ${seed}`).toBe(steps.length);
      await cluster.close();
    }
  },
);
