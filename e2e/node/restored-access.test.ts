/** A backup lacks the revocations that came after it, so a restored server lets guests in only when it is told to. */

import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { openStore } from "../../src/node.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { archiveOf } from "../../src/client/store/backup/testing/archives.ts";
import type { ServerOptions, TabringServer } from "../../src/server/store-server.ts";
import { notes, until, world } from "../support/server-world.ts";

const run = async (...args: string[]) => {
  const { code, errors } = await new CommandRun(args).ended;
  expect(code, errors).toBe(0);
  return errors;
};
const grantFor = ({ store }: TabringServer, user: string) => store.grant({ role: "user", user, expiresMs: 3_600_000 });

async function read(server: TabringServer, grant: string) {
  const store = await openStore({ cluster: server.invite.cluster, seeds: server.invite.seeds, grant });
  return notes(store)
    .get("a")
    .then(({ value }) => value)
    .finally(() => store.close());
}

async function club() {
  const hosts = await world(onTestFinished);
  const notices: string[] = [];
  const at = (name: string) => join(hosts.folder, name);
  const start = (name: string, options: ServerOptions = {}) =>
    hosts.server(name, { quorum: { partitions: 16 }, onNotice: (text) => notices.push(text), ...options });
  const server = await start("data");
  await server.store.setRole("user", { read: ["notes/"], write: ["notes/"] });
  await server.store.addScopes("eve", ["flat"]);
  await notes(server.store).put("a", "private", { dw: 1 });
  const [ada, eve] = [(await grantFor(server, "ada")).grant, (await grantFor(server, "eve")).grant];
  return { hosts, notices, at, start, server, ada, eve };
}

type Club = Awaited<ReturnType<typeof club>>;

test.each<[string, (made: Club) => Promise<unknown>]>([
  ["a snapshot", ({ at }) => run("snapshot", at("backup"), "--data", at("data"))],
  [
    "a snapshot of release 0.6.0",
    async ({ at }) => {
      await run("snapshot", at("backup"), "--data", at("data"));
      await rm(at("backup/tabring.guests"), { force: true });
    },
  ],
  ["a copy of its folder", ({ at }) => cp(at("data"), at("backup"), { recursive: true })],
])("a server on %s refuses guests, also after a restart, until it is told to admit them", async (_, backUp) => {
  const made = await club();
  const { at, start, server, notices, ada, eve } = made;
  await server.close();
  await backUp(made);
  await (await start("backup")).close();
  const restored = await start("backup");
  await expect(read(restored, eve)).rejects.toThrow("restored from a backup");
  expect(notices.at(-1)).toContain("tabring admit-guests");
  expect(restored.health().missing).toEqual([expect.stringContaining("admits no guests")]);

  await restored.store.revoke({ user: "eve" });
  await run("admit-guests", "--data", at("backup"));
  expect(await read(restored, ada)).toBe("private");
  await expect(read(restored, eve)).rejects.toMatchObject({ reason: "revoked" });
  expect(restored.health().missing).toEqual([]);
  await restored.close();
  expect(await read(await start("backup"), ada)).toBe("private");
});

test("a guest that a restored server has refused connects by itself once guests are admitted @long", async () => {
  const { hosts, at, start, server, ada } = await club();
  await run("snapshot", at("backup"), "--data", at("data"));
  await server.close();
  const restored = await start("backup");
  const guest = await hosts.guest({ ...restored.invite, grant: ada });
  const refusals: string[] = [];
  guest.on("refused", ({ error }) => refusals.push(error.message));
  await until(() => refusals.some((message) => message.includes("restored from a backup")));
  await restored.admitGuests();
  await until(() => guest.status.reachable > 0);
  expect((await notes(guest).get("a")).value).toBe("private");
});

test("a salvage that has lost a revocation does not admit that user", async () => {
  const { at, start, server, eve } = await club();
  await server.close();
  await cp(at("data/tabring.db"), at("older.db"));
  const later = await start("data");
  await later.store.revoke({ user: "eve" });
  await later.close();
  await cp(at("older.db"), at("data/tabring.db"));
  await expect(read(await start("data", { salvage: true }), eve)).rejects.toThrow("restored from a backup");
});

test("an archive holds guests back in a new cluster, and undoes no erasure in its own", async () => {
  const { at, start, server, ada, eve } = await club();
  await run("export", at("archive"), "--data", at("data"));
  await server.store.eraseUser({ user: "eve" });
  await run("restore", at("archive"), "--existing", "replace", "--data", at("data"));
  expect(await read(server, ada)).toBe("private");
  await expect(read(server, eve)).rejects.toMatchObject({ code: "access" });

  const next = await start("next");
  expect(await run("restore", at("archive"), "--data", at("next"))).toContain("tabring admit-guests");
  await expect(read(next, (await grantFor(next, "eve")).grant)).rejects.toThrow("restored from a backup");
  await next.admitGuests();
  expect(await read(next, (await grantFor(next, "ada")).grant)).toBe("private");
});

test("another cluster's archive is refused through a link or a tab, unless the caller waives the hold", async () => {
  const { at, start, server } = await club();
  await run("export", at("archive"), "--data", at("data"));
  const next = await start("next");
  const tab = await openStore(next.invite);
  onTestFinished(() => tab.close());
  await expect(tab.restore(await archiveOf(server.store))).rejects.toThrow(/Nothing was restored.*`server.store`/);
  await writeFile(at("link"), inviteLink(next.invite, next.address).href);
  const restore = ["restore", at("archive"), "--link-file", at("link")];
  const refused = await new CommandRun(restore).ended;
  expect(refused).toMatchObject({ code: 2, errors: expect.stringContaining("--data") as string });
  expect(await next.store.roles()).toEqual([]);
  expect(await run(...restore, "--no-hold-guests")).toContain("before users can reach");
  expect(await read(next, (await grantFor(next, "ada")).grant)).toBe("private");
});

test("a server that restores another cluster's archive itself gets its settings, and holds guests back", async () => {
  const { at, start, server } = await club();
  await server.store.setBucket("sessions", { policy: "last-write-wins" });
  await run("export", at("archive"), "--data", at("data"));
  const next = await start("next");
  const refused = await new CommandRun(["restore", at("archive"), "--data", at("next")]).ended;
  expect(refused).toMatchObject({ code: 2, errors: expect.stringContaining('setBucket("sessions"') as string });
  await next.store.restore(await readFile(at("archive")), { onNotice: () => {} });
  await expect(read(next, (await grantFor(next, "eve")).grant)).rejects.toThrow("restored from a backup");
  expect(next.store.buckets()).toMatchObject([{ name: "sessions", properties: { policy: "last-write-wins" } }]);
  expect(await run("restore", at("archive"), "--data", at("next"))).toContain("tabring admit-guests");
});
