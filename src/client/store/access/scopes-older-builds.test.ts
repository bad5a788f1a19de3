/** Stored scopes and ended sessions, together with guests and members of release 0.3.0. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryCluster } from "../../../memory-cluster.ts";
import { randomBytes } from "../../../testing/memory-nodes.ts";
import { version4 } from "../../testing/recorded-release.ts";
import { Credentials } from "./credentials.ts";
import { Guest } from "./guest.ts";
import { MemoryKeyring } from "./keyring.ts";

async function mixed() {
  const cluster = await MemoryCluster.of(1, "test", { r: 1, w: 1 });
  onTestFinished(() => cluster.close());
  const [server, { clock }, old] = [cluster.stores[0]!, cluster, new Set<number>()];
  const run = <Result>(call: Promise<Result>) => clock.during(call);
  cluster.buildOf = (n) => (old.has(n) ? version4 : undefined);
  await run(server.setRole("user", { write: ["notes/{scope}/"] }));
  const open = async (build: "old" | "new", grant?: string) => {
    const n = cluster.stores.length + 1;
    const code = build === "old" ? version4 : { Credentials, Guest };
    const options = { keyring: new MemoryKeyring(), cache: true, random: randomBytes(n) };
    const guest = grant === undefined ? undefined : new code.Guest(await code.Credentials.open({ grant, ...options }));
    if (build === "old") old.add(n);
    return cluster.start(n, guest !== undefined, undefined, guest).finally(() => clock.pass(8_000));
  };
  const issue = async () => (await run(server.grant({ role: "user", user: "ada", expiresMs: 3_600_000 }))).grant;
  return { server, run, open, issue, pass: (ms: number) => clock.pass(ms) };
}

test("a guest of 0.3.0 uses a dated grant, gains and loses scopes, and its session ends", async () => {
  const { server, run, open, issue, pass } = await mixed();
  const page = await open("old", await issue());
  const mayWrite = () => pass(100).then(() => page.can("write", "notes/trip/a"));
  await run(server.addScopes("ada", ["trip"]));
  await pass(60_000);
  expect(await mayWrite()).toBe(true);
  await run(server.removeScopes("ada", ["trip"]));
  expect(await mayWrite()).toBe(false);
  await run(server.endSessions("ada"));
  await pass(100);
  expect(page.status.guest!.access).toBe("expired");
});

test("a member of 0.3.0 serves users until they have a record, and is then reported", async () => {
  const { server, run, open, issue } = await mixed();
  const older = await open("old");
  await open("new", await issue());
  const guests = () => [server, older].map((member) => member.guests().length);
  expect(guests()).toEqual([1, 1]);
  expect((await run(server.endSessions("ada"))).olderMembers).toEqual([older.status.node]);
  const page = await open("new", await issue());
  // The older member still serves the first grant, and cannot verify the second.
  expect([guests(), page.status.guest!.access]).toEqual([[1, 1], "admitted"]);
  expect(server.guests()[0]!.node).toBe(page.status.node);
});
