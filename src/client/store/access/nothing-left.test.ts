/** After a sign-out or an erasure, the browser's disk has nothing of the user, whatever the user has done. */

import { expect, onTestFinished, test, vi } from "vitest";
import { add, counter } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { MemoryDevice } from "../../../host/driver/device-disk.ts";
import { testCluster } from "../../../testing.ts";
import { check } from "../../bindings/checks/check.ts";

async function busyUser(who: { user?: string }) {
  const disks = vi.spyOn(MemoryDevice.prototype, "disk");
  const checks = { notes: check({ allow: () => true }) };
  const cluster = await testCluster(1, { servers: 1, checks });
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.setRole("user", { write: ["notes/", "photos/", "counts/"] });
  const page = await cluster.add({ grant: await server.grant({ role: "user", ...who, expiresMs: 3_600_000 }) });
  for (const text of ["first", "second"]) await page.bucket("notes").put("diary", text);
  await page.bucket("counts", counter()).update("visits", add(1));
  await files(page, "photos").put("cat", new Blob(["cat"]));
  await cluster.pass(5_000);
  const { values } = disks.mock.contexts.at(-1) as MemoryDevice;
  expect([...values.keys()].join()).toContain("receipt-step/");
  return { cluster, server, page, names: () => [...values.keys()] };
}

test.each([
  ["a user", { user: "ada" }],
  ["a shared link", {}],
])("signOut leaves no entry of %s on the disk", async (_, who) => {
  const { page, names } = await busyUser(who);
  await page.signOut();
  expect(names()).toEqual([]);
});

test("a device that learns of its user's erasure deletes its cache and its unsent writes", async () => {
  const { cluster, server, page, names } = await busyUser({ user: "ada" });
  const diary = page.bucket("notes").live("diary");
  diary.subscribe(() => {});
  cluster.cut([1]);
  await page.bucket("notes").put("diary", "unsent");
  await server.eraseUser({ user: "ada" });
  cluster.heal();
  await cluster.pass(30_000);
  expect([names(), diary.current, page.status.signedOut]).toEqual([[], undefined, true]);
  await page.signOut();
});
