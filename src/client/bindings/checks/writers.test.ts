/** Tests that a check's refusal is final only if it has seen the real writer, with that writer's role and scopes. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../api.ts";
import { testCluster } from "../../../testing.ts";
import { type Check, check } from "./check.ts";

const notes = (store: Store) => store.bucket<string>("notes");

/** Each key has one holder. */
async function room(notesCheck: Check, size: number) {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  const cluster = await testCluster(size, { n: 1, r: 1, w: 1, checks: { notes: notesCheck } });
  onTestFinished(() => cluster.close().then(() => warn.mockRestore()));
  const server = cluster.stores[0]!;
  for (const role of ["user", "editor"]) await server.setRole(role, { write: ["notes/"], checked: ["notes"] });
  const issue = (user: string, role = "user") => server.grant({ role, user, expiresMs: 3_600_000 });
  const holderOf = (key: string) =>
    cluster.stores.findIndex(({ status }) => status.node === server.preferenceList(key)[0]!.node);
  return { cluster, server, issue, holderOf };
}

const KEYS = Array.from({ length: 32 }, (_, i) => String(i));

test("a check does not see a user without its scopes while their holder is unreachable", async () => {
  const inTrip = check({ allow: ({ writer }) => writer.scopes.includes("trip") });
  const { cluster, server, issue, holderOf } = await room(inTrip, 3);
  await server.addScopes("ada", ["trip"]);
  const before = await cluster.add({ grant: await issue("ada") });
  const ofRecord = holderOf(`$tabring-users/${before.status.person}`);
  const key = KEYS.find((each) => holderOf(`notes/${each}`) !== ofRecord)!;
  await before.close();
  cluster.cut([ofRecord]);
  await cluster.pass(20_000);
  const page = await cluster.restart(3);
  cluster.cut([ofRecord]);
  await cluster.pass(20_000);
  await notes(page).put(key, "hotel");
  cluster.heal();
  await cluster.pass(30_000);
  expect([(await notes(server).get(key)).value, page.refusedWrites.current]).toEqual(["hotel", []]);
});

test("a write that fails the check under another tab's role is left to its own tab", async () => {
  const { cluster, server, issue } = await room(check({ allow: ({ writer }) => writer.role === "editor" }), 1);
  const editor = await cluster.add({ grant: await issue("ada", "editor") });
  const other = await cluster.add({ grant: await issue("ada"), sameBrowserAs: 1 });
  cluster.cut([0]);
  await cluster.pass(20_000);
  await notes(editor).put("a", "draft");
  await editor.close();
  cluster.heal();
  await cluster.pass(60_000);
  expect(other.refusedWrites.current).toEqual([]);
  await cluster.restart(1);
  await cluster.pass(5_000);
  expect((await notes(server).get("a")).value).toBe("draft");
});

test("such a write is refused in the end if the user's login no longer gives its role", async () => {
  const { cluster, issue } = await room(check({ allow: ({ writer }) => writer.role === "editor" }), 1);
  let role = "editor";
  const editor = await cluster.add({ grant: () => issue("ada", role) });
  cluster.cut([0]);
  await cluster.pass(20_000);
  await notes(editor).put("a", "draft");
  role = "user";
  const page = await cluster.restart(1);
  cluster.heal();
  await cluster.pass(60_000);
  expect(page.refusedWrites.current).toMatchObject([{ error: { reason: "invalid" } }]);
});
