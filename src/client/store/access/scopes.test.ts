import { expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { Store } from "../../api.ts";
import { files } from "../../../files.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { presence } from "../../../presence.ts";
import { TabringProvider } from "../../../yjs.ts";
import { subscribed } from "../buckets/testing/guest-room.ts";
import { BYTES, refusedAs } from "./testing/classroom.ts";
import { groups, notes, scopesAt } from "./testing/groups.ts";

const many = (count: number) => Array.from({ length: count }, (_, i) => `group-${String(i).padStart(4, "0")}`);

async function archiveOf(store: Store): Promise<Blob> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of store.export()) chunks.push(new Uint8Array(chunk));
  return new Blob(chunks);
}

test.each([1, 5])("with %i members, a live list starts, ends and resumes with its user's scope", async (size) => {
  const { cluster, server, signIn } = await groups(size);
  await notes(server).put("trip/a", "hotel");
  const [{ page }, { page: bob }] = [await signIn(), await signIn("bob")];
  const list = subscribed(notes(page).live({ prefix: "trip/" }));
  const shown = () => list.current.map(({ value }) => value);
  await cluster.pass(100);
  expect(list.error).toMatchObject(refusedAs("rights"));

  expect(await server.addScopes("ada", ["trip"])).toEqual({ scopes: ["trip"], reached: true });
  await cluster.pass(700);
  expect([shown(), list.error, scopesAt(page), scopesAt(bob)]).toEqual([["hotel"], undefined, ["trip"], []]);
  expect(cluster.stores.slice(0, size).flatMap((member) => member.guests())).toContainEqual(
    expect.objectContaining({ person: page.status.person, scopes: ["trip"] }),
  );

  await server.removeScopes("ada", ["trip"]);
  await notes(server).put("trip/b", "secret");
  await cluster.pass(100);
  expect([shown(), scopesAt(page), page.can("read", "notes/trip/a")]).toEqual([[], [], false]);
  expect(list.error).toMatchObject(refusedAs("rights"));

  await server.setScopes("ada", ["trip"]);
  await cluster.pass(700);
  expect(shown()).toEqual(["hotel", "secret"]);
});

test("channels, presence, documents, files and tables follow the scopes", async () => {
  const { cluster, server, signIn } = await groups();
  await server.setTable("orders", { partition: "group" });
  await files(server, "photos").put("trip/a", new Blob([BYTES]));
  await server.addScopes("ada", ["trip"]);
  const { page } = await signIn();
  const heard: string[] = [];
  page.channel<string>("chat/trip").on((text) => heard.push(text), { onError: () => undefined });
  const [own, theirs] = [new Y.Doc(), new Y.Doc()];
  const providers = [new TabringProvider(page, "trip", own), new TabringProvider(server, "trip", theirs)];
  onTestFinished(() => providers.forEach((provider) => void provider.destroy()));
  presence(page, {}, "trip");
  const room = subscribed(presence(server, {}, "trip").others);
  const round = async (text: string) => {
    await cluster.pass(1_000);
    server.channel<string>("chat/trip").send(text);
    theirs.getText().insert(0, text);
    await cluster.pass(30_000);
    const calls = [files(page, "photos").list({ prefix: "trip/" }), page.table("orders").put({ group: "trip" })];
    const outcomes = (await Promise.allSettled(calls)).map(({ status }) => status);
    return [heard.join(""), own.getText().toJSON(), room.current.length, ...outcomes];
  };
  expect(await round("1")).toEqual(["1", "1", 1, "fulfilled", "fulfilled"]);
  await server.removeScopes("ada", ["trip"]);
  expect(await round("2")).toEqual(["1", "1", 0, "rejected", "rejected"]);
  await server.addScopes("ada", ["trip"]);
  expect(await round("3")).toEqual(["13", "321", 1, "fulfilled", "fulfilled"]);
});

test("concurrent calls all take effect, at one member and at several", async () => {
  const { cluster, server } = await groups(3);
  await server.addScopes("ada", ["old"]);
  await Promise.all([
    ...many(30).map((scope, i) => cluster.stores[i % 3]!.addScopes("ada", [scope])),
    cluster.stores[1]!.removeScopes("ada", ["old"]),
  ]);
  expect(await server.scopes("ada")).toEqual(many(30));
});

test("after a partition heals, a removal holds against the other side's changes", async () => {
  const { cluster, server, signIn } = await groups(2);
  await server.addScopes("ada", ["trip"]);
  const { page, index } = await signIn();
  cluster.cut([0], [1, index]);
  await cluster.pass(20_000);
  expect(await server.removeScopes("ada", ["trip"])).toMatchObject({ scopes: [], reached: false });
  await cluster.pass(1_000);
  await cluster.stores[1]!.setScopes("ada", ["trip", "flat"]);
  await cluster.pass(1_000);
  expect(scopesAt(page)).toEqual(["flat", "trip"]);
  cluster.heal();
  await cluster.pass(10_000);
  expect([scopesAt(page), await server.scopes("ada")]).toEqual([["flat"], ["flat"]]);
});

test("offline writes arrive for a group that the user is in, and stay available for one that it left", async () => {
  const { cluster, server, signIn } = await groups();
  await server.setScopes("ada", ["flat", "trip"]);
  const { page: before, index } = await signIn();
  cluster.cut([0]);
  await cluster.pass(20_000);
  await Promise.all([notes(before).put("flat/a", "rent"), notes(before).put("trip/a", "hotel")]);
  await server.setScopes("ada", ["club", "flat"]);
  const page = await cluster.restart(index);
  cluster.heal();
  await cluster.pass(20_000);
  expect((await notes(server).list()).map(({ key }) => key)).toEqual(["flat/a"]);
  expect(page.refusedWrites.current).toMatchObject([{ error: refusedAs("rights") }]);
  await server.addScopes("ada", ["trip"]);
  await cluster.pass(500);
  await page.refusedWrites.current[0]!.retry();
  await cluster.pass(2_000);
  expect((await notes(server).get("trip/a")).value).toBe("hotel");
});

test("an offline write is delivered although the grant's own scopes have changed too", async () => {
  const { cluster, server, signIn, issue } = await groups();
  await server.addScopes("ada", ["flat"]);
  const { page, login, index } = await signIn();
  cluster.cut([0]);
  await cluster.pass(20_000);
  await notes(page).put("flat/a", "rent");
  login.mockImplementation(() => issue("ada", ["staff"]));
  await cluster.restart(index);
  cluster.heal();
  await cluster.pass(20_000);
  expect((await notes(server).get("flat/a")).value).toBe("rent");
});

test("a user in 2,000 groups starts offline, gets short errors, and is sent the scopes only once", async () => {
  const { cluster, server, signIn } = await groups();
  await server.setScopes("ada", many(2_000));
  await expect(server.addScopes("ada", ["more"])).rejects.toMatchObject(refusedAs("limit"));
  const { page: before, login, index } = await signIn();
  await cluster.pass(1_000);
  const parse = vi.spyOn(JSON, "parse");
  await cluster.pass(300_000);
  const standings = parse.mock.calls.filter(([text]) => text.startsWith('{"type":"admitted"'));
  parse.mockRestore();
  expect(Math.max(...standings.map(([text]) => text.length))).toSatisfy((length) => length > 0 && length < 1_000);
  expect(scopesAt(before)).toHaveLength(2_000);

  cluster.cut([0]);
  login.mockRejectedValue(new TypeError("Failed to fetch"));
  const page = await cluster.restart(index);
  expect(scopesAt(page)).toEqual(many(2_000));
  await notes(page).put("group-1999/a", "offline");
  const error = await notes(page)
    .put("other/a", "")
    .catch((thrown: unknown) => thrown);
  expect(String(error)).toMatch(/^.{0,1000}16 of 2000 scopes/);
  cluster.heal();
  await cluster.pass(20_000);
  expect((await notes(server).get("group-1999/a")).value).toBe("offline");
});

test("a user stays offline, with its outbox, while no holder of its record is reachable", async () => {
  const { cluster, server, signIn } = await groups(3, { n: 1, r: 1 });
  await server.addScopes("ada", ["flat"]);
  const { page: before, index, login } = await signIn();
  const [owner] = server.preferenceList(`$tabring-users/${before.status.person}`);
  const holder = cluster.stores.findIndex(({ status }) => status.node === owner!.node);
  login.mockRejectedValue(new TypeError("Failed to fetch"));
  await before.close();
  cluster.cut([holder]);
  await cluster.pass(20_000);
  const page = await cluster.restart(index);
  cluster.cut([holder]);
  await notes(page).put("flat/a", "rent");
  await cluster.pass(20_000);
  expect(page.status.guest).toMatchObject({ scopes: ["flat"], connection: "offline", waiting: 1, refused: 0 });
  cluster.heal();
  await cluster.pass(30_000);
  expect(page.status.guest).toMatchObject({ connection: "online", waiting: 0, refused: 0 });
});

test("scopes survive a restart and a restore into another cluster, and a restore undoes no removal", async () => {
  const { cluster, server, signIn } = await groups();
  await server.setScopes("ada", ["flat", "trip"]);
  const archive = await archiveOf(server);
  await server.removeScopes("ada", ["trip"]);
  const restarted = await cluster.restart(0);
  await restarted.restore(archive);
  await restarted.restore(archive, { existing: "beside" });
  expect(scopesAt((await signIn()).page)).toEqual(["flat"]);

  const other = await MemoryCluster.of(1, "another", { r: 1, w: 1 });
  onTestFinished(() => other.close());
  await other.clock.during(other.stores[0]!.restore(archive));
  expect(await other.clock.during(other.stores[0]!.scopes("ada"))).toEqual(["flat", "trip"]);
});

test("a restore that replaces brings scopes back, but no session that has ended", async () => {
  const { cluster, server, issue } = await groups();
  await server.addScopes("ada", ["trip"]);
  const [grant, archive] = [await issue(), await archiveOf(server)];
  await Promise.all([server.setScopes("ada", []), server.endSessions("ada")]);
  await server.restore(archive, { existing: "replace" });
  expect(await server.scopes("ada")).toEqual(["trip"]);
  await expect((await cluster.add({ grant })).ready()).rejects.toMatchObject(refusedAs("expired"));
});

test("a scope is one scope in every Unicode spelling, and adds to those of the grant", async () => {
  const { cluster, server, issue } = await groups();
  const page = await cluster.add({ grant: await issue("ada", ["staff"]) });
  await server.addScopes("ada", ["cafe\u0301"]);
  await cluster.pass(100);
  expect([scopesAt(page), page.can("read", "notes/cafe\u0301/a")]).toEqual([["staff", "caf\u00e9"], true]);
  await server.removeScopes("ada", ["caf\u00e9", "staff"]);
  await cluster.pass(100);
  expect(scopesAt(page)).toEqual(["staff"]);
});

test("a light client can change scopes, a guest cannot, and invalid arguments change nothing", async () => {
  const { cluster, server, signIn } = await groups();
  const [light, { page }] = [await cluster.add({ light: true }), await signIn()];
  await light.addScopes("ada", ["flat"]);
  await expect(page.addScopes("ada", ["trip"])).rejects.toMatchObject(refusedAs("members-only"));
  await expect(page.get(`$tabring-users/${page.status.person}`)).rejects.toMatchObject(refusedAs("rights"));
  for (const scopes of ["trip", undefined, ["a/b"], [""], ["x".repeat(65)], [1]])
    await expect(server.setScopes("ada", scopes as never)).rejects.toThrow(/The argument `scopes/);
  for (const user of [undefined, "", 17]) await expect(server.endSessions(user as never)).rejects.toThrow(/The user/);
  expect(await light.scopes("ada")).toEqual(["flat"]);
  cluster.cut([0]);
  await cluster.pass(20_000);
  await expect(light.removeScopes("ada", ["flat"])).rejects.toBeInstanceOf(Error);
  await expect(light.scopes("ada")).rejects.toBeInstanceOf(Error);
});
