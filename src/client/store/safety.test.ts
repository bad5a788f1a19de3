import { expect, test } from "vitest";
import type { Store } from "../api.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { testCluster } from "../../testing/test-cluster.ts";

function watch(store: Store): string[] {
  const states: string[] = [];
  store.safety.subscribe(({ state }) => state === states.at(-1) || states.push(state));
  return states;
}

test("a second tab of the same browser does not make the work safe, but another device does", async () => {
  await using cluster = await testCluster(1);
  const [store] = cluster.stores as [Store];
  const states = watch(store);
  const tab = await cluster.add({ sameBrowserAs: 0 });
  await store.bucket("cards").put("a", 1);
  await cluster.pass(10_000);
  expect(store.unspread.current).toBe(0);
  expect([states, tab.safety.current.text]).toEqual([["device-only"], "Saved on this device only."]);
  await cluster.add();
  expect([states.at(-1), tab.safety.current.state]).toEqual(["safe", "safe"]);
});

test.each([
  [1, false],
  [1, true],
  [2, false],
  [2, true],
])(
  "closing a second tab keeps a list live, with %i devices of which one is open (mailbox: %s)",
  async (size, mailbox) => {
    await using cluster = await testCluster(size, { mailbox });
    await cluster.stores[1]?.close();
    await cluster.pass(60_000);
    const tab = await cluster.add({ sameBrowserAs: 0 });
    await tab.bucket("cards").put("a", 1);
    const list = cluster.stores[0]!.bucket("cards").live();
    const seen = new Set<string>();
    list.subscribe(() => seen.add(list.state));
    await cluster.pass(2_000);
    await tab.close();
    await cluster.pass(60_000);
    expect([...seen]).toEqual(["loading", "live"]);
  },
);

test("an edit is saving and then safe, and without a connection it is on the device only", async () => {
  await using cluster = await testCluster(2);
  const [store] = cluster.stores as [Store];
  const states = watch(store);
  await store.bucket("cards").put("a", 1);
  await cluster.pass(1_000);
  expect(states.splice(0)).toEqual(["safe", "saving", "safe"]);
  cluster.cut([0]);
  await store.bucket("cards").put("b", 2);
  await cluster.pass(6_000);
  expect(states).toEqual(["saving", "device-only"]);
  const reloaded = await cluster.restart(0);
  expect(reloaded.safety.current.state).toBe("device-only");
  expect([store.safety.current.state, states.at(-1)]).toEqual(["closed", "closed"]);
  cluster.heal();
  await cluster.pass(30_000);
  expect(reloaded.safety.current.state).toBe("safe");
});

test("work that another device has stays safe after an offline reload", async () => {
  await using cluster = await testCluster(2);
  await cluster.stores[0]!.bucket("cards").put("a", 1);
  await cluster.stores[1]!.close();
  expect((await cluster.restart(0)).safety.current.state).toBe("safe");
});

test.each(["joins", "founds it again"])("a page that %s while all others are closed is waiting", async (how) => {
  const cluster = new MemoryCluster("board");
  const first = await cluster.open(1);
  await cluster.clock.during(first.bucket("cards").put("a", 1));
  const second = await cluster.open(2);
  for (const store of [first, second]) await cluster.clock.during(store.close());
  if (how !== "joins") for (const disks of [cluster.disks, cluster.devices]) disks.delete(1);
  const store = await cluster.open(how === "joins" ? 3 : 1);
  await cluster.clock.pass(2_000);
  expect(store.safety.current).toEqual({ state: "waiting", text: "Waiting for somebody who has this to come online." });
  await cluster.close();
});

test("a guest's work is safe once the server has it", async () => {
  await using cluster = await testCluster(1, { servers: 1 });
  const [server] = cluster.stores as [Store];
  await server.setRole("editor", { write: ["cards/"] });
  const guest = await cluster.add({ grant: await server.grant({ role: "editor", expiresMs: 3_600_000 }) });
  await guest.bucket("cards").put("a", 1);
  expect([guest.safety.current.state, server.safety.current.state]).toEqual(["safe", "safe"]);
});

test("a founder without capacity does not make the first tab's work safe while it hands over", async () => {
  const config = { capacity: 0 };
  const cluster = new MemoryCluster("board", {}, config);
  await cluster.open(1);
  config.capacity = 1;
  const store = await cluster.clock.during(cluster.start(2));
  const states = watch(store);
  await cluster.clock.during(store.bucket("cards").put("a", 1));
  await cluster.clock.pass(10_000);
  expect(states).not.toContain("safe");
  expect(states.at(-1)).toBe("device-only");
  await cluster.close();
});
