/** Tests checks with the recorded build of 0.3.0. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../api.ts";
import { MemoryDevice } from "../../../host/driver/device-disk.ts";
import { MemoryCluster } from "../../../memory-cluster.ts";
import { MemoryKeyring } from "../../store/access/keyring.ts";
import { randomBytes } from "../../../testing/memory-nodes.ts";
import { version4 } from "../../testing/recorded-release.ts";
import { check } from "./check.ts";
import { nodeChecks } from "./node-checks.ts";

const ROLE = { write: ["notes/"], tables: { write: ["notes"] }, checked: ["notes"] };
const CHECKS = { notes: check<{ id: string; text: string }>({ allow: ({ value }) => value?.text === "good" }) };
const note = (text: string) => ({ id: "1", text });

function clusterWith({ old, checking }: { old: number; checking: number }) {
  const cluster = new MemoryCluster("test", { r: 1, w: 1 });
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  cluster.buildOf = (n) => (n === old ? version4 : undefined);
  cluster.partsOf = (n) => ({ checks: n === checking ? nodeChecks(CHECKS, "test", console.warn) : undefined });
  return { cluster, run: <Result>(call: Promise<Result>) => cluster.clock.during(call) };
}

test("a guest of 0.3.0 is admitted, and its invalid writes are refused, also from its outbox", async () => {
  const { cluster, run } = clusterWith({ old: 2, checking: 1 });
  const server = await cluster.open(1);
  await run(server.setRole("user", ROLE));
  await run(server.setTable("notes", { partition: "id" }));
  const { grant } = await run(server.grant({ role: "user", expiresMs: 3_600_000 }));
  const options = { grant, keyring: new MemoryKeyring(), cache: true, random: randomBytes(2) };
  cluster.devices.set(2, new MemoryDevice());
  const guest: Store = await cluster.start(
    2,
    true,
    undefined,
    new version4.Guest(await version4.Credentials.open(options)),
  );
  guest.refusedWrites.subscribe(() => undefined);
  await cluster.clock.pass(5_000);
  const refused = { code: "access", reason: "rights" };
  await run(guest.bucket("notes").put("1", note("good")));
  await expect(run(guest.bucket("notes").put("2", note("bad")))).rejects.toMatchObject(refused);
  await run(guest.table("notes").put(note("good")));
  await expect(run(guest.table("notes").put(note("bad")))).rejects.toMatchObject(refused);

  await run(server.close());
  await cluster.clock.pass(20_000);
  await run(guest.bucket("notes").put("3", note("bad")));
  const restarted = await cluster.open(1);
  await cluster.clock.pass(120_000);
  expect(guest.refusedWrites.current).toMatchObject([{ key: "notes/3", error: refused }]);
  expect(await run(restarted.bucket("notes").list())).toMatchObject([{ key: "1" }]);
});

test("a table's leader of 0.3.0 is never sent a write that must be checked", async () => {
  const { cluster, run } = clusterWith({ old: 1, checking: 2 });
  const leader = await cluster.open(1);
  await run(leader.setTable("notes", { partition: "id" }));
  const server = await cluster.open(2);
  await cluster.clock.pass(20_000);
  await run(server.setRole("user", ROLE));
  const guest = await cluster.guest(3, await run(server.grant({ role: "user", expiresMs: 3_600_000 })));
  cluster.hub.cut(leader.status.node, guest.status.node);
  await cluster.clock.pass(20_000);
  await expect(run(guest.table("notes").put(note("bad")))).rejects.toThrow("runs an older version");
  expect((await run(server.table("notes").scan())).items).toEqual([]);
});
