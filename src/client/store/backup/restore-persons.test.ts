/** Users stay the same persons when an archive is restored into a cluster with another id. */

import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import type { ExportOptions, Login, RestoreOptions, Role, Store } from "../../api.ts";
import { toBase64Url } from "../../../base/base64.ts";
import { check } from "../../bindings/checks/check.ts";
import { nodeChecks } from "../../bindings/checks/node-checks.ts";
import { add, counter, record } from "../../../crdt.ts";
import { files } from "../../../files.ts";
import { issueGrant } from "../../../grant.ts";
import { personOfUser } from "../../../host/wire/grant.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { TabringProvider } from "../../../yjs.ts";
import { Credentials } from "../access/credentials.ts";
import { Guest } from "../access/guest.ts";
import { MemoryKeyring } from "../access/keyring.ts";
import { archiveOf } from "./testing/archives.ts";

const USER: Role = {
  write: ["drafts/{self}/", "notes/{scope}/", "photos/*/{self}/", "profiles/{self}"],
  tables: { write: ["orders/{self}"] },
  documents: { write: ["{self}"] },
};
const GRANT = { role: "user", expiresMs: 3_600_000 };
const ownOnly = check({ allow: ({ value, writer }) => value !== "as Ada" || writer.isUser("ada") });

/** A cluster with its own id. */
async function clusterNamed(id: string, size = 1) {
  const cluster = new MemoryCluster(id, { r: size, w: size });
  onTestFinished(() => cluster.close());
  const checks = nodeChecks({ drafts: ownOnly }, id, () => undefined);
  cluster.partsOf = (n) => (n <= size ? { checks } : {});
  for (let n = 1; n <= size; n++) await cluster.open(n);
  await cluster.clock.pass(20_000);
  const server: Store = cluster.stores[0]!;
  const run = <Result>(call: Promise<Result>) => cluster.clock.during(call);
  await run(server.setRole("user", USER));
  const notices: string[] = [];
  const open = async (grant: string | Login): Promise<Store> => {
    const random = (bytes: number) => new Uint8Array(randomBytes(bytes));
    const credentials = await run(Credentials.open({ grant, keyring: new MemoryKeyring(), cache: false, random }));
    const page = await cluster.start(cluster.stores.length + 1, true, new Guest(credentials));
    await cluster.clock.pass(5_000);
    return page;
  };
  return {
    ...{ cluster, server, run, notices, open },
    signIn: (user: string, at = server) => open(() => at.grant({ ...GRANT, user })),
    personOf: async (user: string, at = server) => (await run(at.grant({ ...GRANT, user }))).person,
    export: (options?: ExportOptions) => run(archiveOf(server, options)),
    restore: (archive: Uint8Array, options?: RestoreOptions, by = server) =>
      run(by.restore(archive, { onNotice: (text) => notices.push(text), ...options })),
    drafts: async (at = server, prefix = "") =>
      (await run(at.bucket<string>("drafts").list({ prefix }))).map(({ value }) => value),
  };
}

async function withAdasDiary(id = "lost") {
  const lost = await clusterNamed(id);
  const ada = await lost.signIn("ada");
  const person = ada.status.person!;
  await lost.run(ada.bucket("drafts").put(`${person}/diary`, `written in ${id}`));
  return { ...lost, ada, person };
}

async function archiveWithAda(): Promise<Uint8Array> {
  const lost = await withAdasDiary();
  const { person } = lost;
  await lost.run(lost.server.setTable("orders", { partition: "buyer" }));
  await lost.run(lost.ada.table("orders").put({ buyer: person, book: "Emma" }));
  await lost.run(files(lost.ada, "photos", { autoCollect: false }).put(`${person}/me`, new Blob(["a photo"])));
  await lost.run(lost.ada.bucket("profiles", record<{ name: string }>()).put(person, { name: "Ada" }));
  return lost.export();
}

/** What `archiveWithAda` returned in a release. "After a restore", a second cluster has exported the same data. */
function recordedArchive(release: string): Uint8Array {
  const lines = readFileSync(new URL("../../../../e2e/recordings/user-archives.tsv", import.meta.url), "utf8");
  const [, base64] = lines
    .split("\n")
    .map((line) => line.split("\t"))
    .find(([name]) => name === release)!;
  return new Uint8Array(Buffer.from(base64!, "base64"));
}

test.each(["0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.6.0 after a restore", "this release"])(
  "after an archive of %s is restored into a new cluster, a user has her data, and an erasure deletes it",
  async (release) => {
    const archive = release === "this release" ? await archiveWithAda() : recordedArchive(release);
    const person = personOfUser("lost", "ada");
    const next = await clusterNamed("next");
    await next.restore(archive);

    const ada = await next.signIn("ada");
    expect(await next.drafts(ada, `${ada.status.person}/`)).toEqual(["written in lost"]);
    expect((await next.run(ada.table("orders").get({ buyer: person }))).item).toMatchObject({ book: "Emma" });
    const photo = await next.run(files(ada, "photos", { autoCollect: false }).get(`${person}/me`));
    expect(await photo?.text()).toBe("a photo");
    await next.run(ada.bucket("drafts").put(`${person}/checked`, "as Ada"));
    expect(await next.run(next.server.reclaim({ user: "ada", prefix: "drafts/", dryRun: true }))).toMatchObject({
      keys: 2,
    });
    expect(await next.run(next.server.eraseUser({ user: "ada" }))).toMatchObject({
      deleted: [
        ...[`drafts/${person}/checked`, `drafts/${person}/diary`, `photos/files/${person}/me`],
        ...[`profiles/${person}`, `table:orders/${person}`],
      ],
      kept: [],
      complete: true,
    });
    expect(await next.drafts()).toEqual([]);
  },
);

test("a restored document and counter are still their user's, and count towards her quota", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  const { person } = lost;
  const edit = async ({ run }: typeof next, page: Store, text: string) => {
    const provider = new TabringProvider(page, person, new Y.Doc());
    await run(provider.whenSynced);
    provider.doc.getText().insert(0, text);
    await run(page.bucket("profiles", counter()).update(person, add(1)));
    await run(provider.flush());
    provider.destroy();
    return [provider.doc.getText().toJSON(), (await run(page.bucket("profiles", counter()).get(person))).value?.total];
  };
  await edit(lost, lost.ada, "world");
  await next.restore(await lost.export());
  expect((await next.run(next.server.usage({ user: "ada" }))).persons).toMatchObject([{ person }]);
  expect(await edit(next, await next.signIn("ada"), "hello ")).toEqual(["hello world", 2]);
  expect(await next.run(next.server.eraseUser({ user: "ada" }))).toMatchObject({
    deleted: [`$yjs/"${person}"/`, `drafts/${person}/diary`, `profiles/${person}`],
    kept: [],
  });
});

test("groups, erasures and revocations carry over, and later changes reach the same persons", async () => {
  const lost = await withAdasDiary();
  await lost.run(lost.server.addScopes("ada", ["flat", "trip"]));
  await lost.run(lost.server.eraseUser({ user: "eve" }));
  await lost.run(lost.server.revoke({ user: "mallory" }));
  const next = await clusterNamed("next", 2);
  const script = await next.cluster.open(3, true);
  const report = await next.restore(await lost.export(), {}, script);
  expect(report).toMatchObject({ personsFrom: "lost", roles: [{ name: "user" }] });
  expect(await next.run(next.server.roles())).toMatchObject([{ name: "user" }]);
  for (const user of ["eve", "mallory"]) await expect(next.personOf(user)).rejects.toMatchObject({ reason: "revoked" });

  const ada = await next.signIn("ada", next.cluster.stores[1]);
  expect(ada.status).toMatchObject({ person: lost.person, guest: { scopes: ["flat", "trip"] } });
  await next.run(script.removeScopes("ada", ["flat"]));
  await next.cluster.clock.pass(5_000);
  expect(ada.status.guest!.scopes).toEqual(["trip"]);
  await next.run(next.server.revoke({ user: "ada" }));
  await next.cluster.clock.pass(5_000);
  expect(ada.status.guest!.access).toBe("revoked");
});

test("a restore says before it writes who cannot carry over, and continues after an interruption", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  const [archive, stop] = [await lost.export(), new AbortController()];
  const onNotice = vi.fn<(text: string) => void>(() => stop.abort());
  await expect(next.restore(archive, { onNotice, signal: stop.signal })).rejects.toThrow(/aborted/);
  expect(onNotice.mock.calls).toEqual([[expect.stringMatching(/shared links.*personsFrom: "lost"/s)]]);
  expect(await next.drafts()).toEqual([]);
  expect(await next.restore(archive)).toMatchObject({ written: 1 });
  await next.run((await next.signIn("bob")).bucket("drafts").put(`${await next.personOf("bob")}/a`, "new"));
  expect(await next.restore(archive)).toMatchObject({ written: 0, unchanged: 1, personsFrom: "lost" });
});

test.each([{}, { bucket: "drafts" }, { roles: false }])(
  "persons carry over into a third cluster from an export with %o, also under another name",
  async (options) => {
    const [lost, next, third] = [await withAdasDiary(), await clusterNamed("next"), await clusterNamed("third")];
    await next.restore(await lost.export(options));
    await third.restore(await next.export(options), { bucket: "drafts", into: "copy" });
    expect(await third.personOf("ada")).toBe(lost.person);
    expect(await third.run(third.server.eraseUser({ user: "ada" }))).toMatchObject({
      deleted: [`copy/${lost.person}/diary`],
    });
  },
);

test("a second restore gives back the data that a restore by 0.5.0 has cut off", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  await lost.run(lost.server.addScopes("ada", ["flat"]));
  // That release restored roles and keys, but did not note where their persons came from.
  await next.run(next.server.bucket("drafts").put(`${lost.person}/diary`, "edited in next"));
  expect(await next.personOf("ada")).not.toBe(lost.person);
  await next.restore(await lost.export(), { deleted: "keep", existing: "keep", persons: "archive" });
  const ada = await next.signIn("ada");
  expect(await next.drafts(ada, `${ada.status.person}/`)).toEqual(["edited in next"]);
  expect(ada.status.guest!.scopes).toEqual(["flat"]);
});

test("a restore refuses a cluster whose users have data, and an erasure finds both after either choice", async () => {
  const lost = await withAdasDiary();
  const archive = await lost.export();
  for (const persons of ["archive", "cluster"] as const) {
    const next = await withAdasDiary("next");
    await expect(next.restore(archive)).rejects.toThrow(/cannot both keep.*Nothing was restored.*`persons`/s);
    expect([await next.drafts(), await next.personOf("ada")]).toEqual([["written in next"], next.person]);
    await next.restore(archive, { persons });
    expect(await next.personOf("ada")).toBe(persons === "archive" ? lost.person : next.person);
    expect(next.notices.join()).toMatch(/cannot reach/);
    expect((await next.run(next.server.eraseUser({ user: "ada" }))).deleted).toHaveLength(2);
    expect(await next.drafts()).toEqual([]);
  }
});

test("an item, or a key that the server wrote for a user, counts as a user's data", async () => {
  const archive = await (await withAdasDiary()).export();
  const [withKey, withItem] = [await clusterNamed("key"), await clusterNamed("item")];
  await withKey.run(withKey.server.bucket("drafts").put(`${await withKey.personOf("ada")}/welcome`, "hello"));
  await withItem.run(withItem.server.setTable("orders", { partition: "buyer" }));
  await withItem.run(withItem.server.table("orders").put({ buyer: await withItem.personOf("ada") }));
  for (const source of [withKey, withItem]) {
    await expect(source.restore(archive)).rejects.toThrow(/cannot both keep/);
    const next = await clusterNamed("next");
    await next.restore(await source.export());
    expect(await next.personOf("ada")).toBe(await source.personOf("ada"));
  }
});

test("a part of an archive that names no person leaves the persons as they are", async () => {
  const [lost, next] = [await withAdasDiary(), await withAdasDiary("next")];
  await lost.run(lost.server.bucket("prices").put("tea", 3));
  expect(await next.restore(await lost.export(), { bucket: "prices" })).not.toHaveProperty("personsFrom");
  expect([await next.personOf("ada"), next.notices]).toEqual([next.person, []]);
});

test("a user who signed in before the restore cannot go on writing as the former person", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  const early = await next.signIn("ada");
  await next.restore(await lost.export());
  await next.cluster.clock.pass(5_000);
  expect(early.status.state).toBe("closed");
  expect((await next.signIn("ada")).status.person).toBe(lost.person);
});

test("a stateless route's grant is admitted only with `personsFrom`", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  await next.restore(await lost.export());
  vi.spyOn(Date, "now").mockImplementation(() => next.cluster.clock.wall());
  onTestFinished(() => void vi.restoreAllMocks());
  const options = { ...GRANT, user: "ada", cluster: "next", secret: toBase64Url(new Uint8Array(32)) };
  expect((await next.open(issueGrant(options).grant)).status.guest!.access).toBe("expired");
  const ada = await next.open(issueGrant({ ...options, personsFrom: "lost" }).grant);
  expect(await next.drafts(ada, `${lost.person}/`)).toEqual(["written in lost"]);
});

test("a page of the lost cluster closes when its login names the new one for the same person", async () => {
  const [lost, next] = [await withAdasDiary(), await clusterNamed("next")];
  await next.restore(await lost.export());
  let grant = await lost.run(lost.server.grant({ ...GRANT, user: "ada" }));
  const page = await lost.open(async () => grant);
  grant = await next.run(next.server.grant({ ...GRANT, user: "ada" }));
  await expect(lost.run(page.renewGrant())).rejects.toThrow(/another cluster/);
  await lost.cluster.clock.pass(1_000);
  expect(page.status.state).toBe("closed");
});
