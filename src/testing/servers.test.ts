import { expect, onTestFinished, test } from "vitest";
import { TableRestoreError, UnsentWritesError } from "../base/errors.ts";
import { check } from "../client/bindings/checks/check.ts";
import { InvalidArgumentError } from "../host/driver/arguments.ts";
import { files } from "../files.ts";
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

test("a server refuses to show or restore the history of a table, which the test cluster lacks", async () => {
  const server = (await withGuest(1)).cluster.stores[0]!;
  await server.setTable("seats", { partition: "seat", history: { keepMs: 3_600_000 } });
  for (const call of [() => server.tableHistory("seats"), () => server.restoreTable("seats", "copy", { at: 1 })]) {
    const error = await call().catch((error: unknown) => error);
    expect(error).toBeInstanceOf(TableRestoreError);
    expect(error).toMatchObject({ reason: "no-server", message: expect.stringContaining("test cluster") as unknown });
  }
});

test("a server removes the chunks of a deleted file whose author has gone", async () => {
  const cluster = await testCluster(1, { servers: 1, forgetAfterMs: 30_000 });
  onTestFinished(() => cluster.close());
  const [server, visitor] = [cluster.stores[0]!, await cluster.add({ light: true })];
  const photos = files(visitor, "photos", { autoCollect: false });
  await photos.put("a", new Blob(["tea"]));
  await photos.delete("a");
  await visitor.close();
  const keys = async () => (await server.bucket("photos", { unreadable: "report" }).list()).length;
  expect(await keys()).toBeGreaterThan(0);
  await cluster.pass(15 * 60_000);
  expect(await keys()).toBe(0);
});

test("a server that has left and starts again is a server with the same checks", async () => {
  const cluster = await testCluster(2, { servers: 2, checks: { notes: check({ allow: () => false }) } });
  onTestFinished(() => cluster.close());
  await cluster.stores[1]!.leave();
  const server = await cluster.restart(1);
  await server.ready();
  await server.setRole("writer", { write: ["notes/"] });
  expect(await server.roles()).toMatchObject([{ role: { checked: ["notes"] } }]);
});

test("`forgetAfterMs` needs a server", async () => {
  await expect(testCluster(1, { forgetAfterMs: 30_000 })).rejects.toThrow("Pass `servers: 1`");
});
