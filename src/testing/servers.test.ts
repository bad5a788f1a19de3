import { expect, onTestFinished, test } from "vitest";
import { UnsentWritesError } from "../base/errors.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import { testCluster } from "../testing.ts";

async function withGuest(servers: number) {
  const cluster = await testCluster(1, { servers });
  onTestFinished(() => cluster.close());
  await cluster.stores[0]!.setRole("writer", { write: ["notes/"] });
  const guest = await cluster.add({ grant: await cluster.stores[0]!.grant({ role: "writer", expiresMs: 3_600_000 }) });
  return { cluster, guest, notes: (index: number) => cluster.stores[index]!.bucket<string>("notes") };
}

test("a lone server's acknowledgement is the quorum, also after a pause and after a restart", async () => {
  const { cluster, notes } = await withGuest(1);
  cluster.cut([0]);
  const paused = notes(1).put("today", "tea");
  await cluster.pass(1_000);
  cluster.heal();
  expect(await paused).toMatchObject({ reached: true });
  await cluster.restart(0);
  expect((await notes(0).get("today")).value).toBe("tea");
  expect(await notes(1).put("today", "jam")).toMatchObject({ reached: true });
});

test("a write made while the server is down arrives after the guest's reload and the server's restart", async () => {
  const { cluster, notes } = await withGuest(1);
  await cluster.stores[0]!.close();
  expect(await notes(1).put("today", "tea")).toMatchObject({ local: true });
  await cluster.restart(1);
  await cluster.restart(0);
  await cluster.pass(30_000);
  expect((await notes(0).get("today")).value).toBe("tea");
});

test.each([0, 1])("with %i servers, a lone member's guest can sign out once its writes are stored", async (servers) => {
  const { cluster, guest, notes } = await withGuest(servers);
  await notes(1).put("today", "tea");
  expect(guest.unspread.current).toBe(0);
  cluster.cut([1]);
  await notes(1).put("tomorrow", "jam");
  await expect(guest.signOut()).rejects.toThrow(UnsentWritesError);
  cluster.heal();
  await cluster.pass(30_000);
  expect(guest.unspread.current).toBe(0);
  await guest.signOut();
  expect(await notes(0).list()).toMatchObject([{ value: "tea" }, { value: "jam" }]);
});

test.each([-1, 0.5, 3])("a cluster of two cannot have %d servers", async (servers) => {
  await expect(testCluster(2, { servers })).rejects.toThrow(InvalidArgumentError);
});
