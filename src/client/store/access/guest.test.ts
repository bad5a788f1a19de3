import { expect, test } from "vitest";
import { issueGrant } from "../../../host/wire/grant.ts";
import { BYTES, PUPIL, classroom, refusedAs } from "./testing/classroom.ts";

const foreignGrant = (secret: Uint8Array, role = "pupil") =>
  issueGrant({ cluster: "test", secret }, { id: "f".repeat(20), role, scopes: [] });

test("a guest puts, gets and deletes its own key, and only its versions have an author", async () => {
  const { cluster, teacher, issue } = await classroom(3);
  const grant = await issue();
  const guest = await cluster.add({ grant });
  await guest.ready();
  const { person } = guest.status;
  expect(guest.status).toMatchObject({
    role: "light",
    state: "online",
    guest: { access: "admitted", role: "pupil", grant: grant.id, expiresAt: grant.expiresAt },
  });
  const key = `answers/${person}`;
  await guest.put(key, BYTES);
  await teacher.put(key, BYTES);
  const { siblings, context } = await guest.get(key);
  expect(siblings).toHaveLength(2);
  expect(siblings.filter((sibling) => "author" in sibling)).toMatchObject([{ author: person }]);
  await guest.delete(key, { context });
  expect((await teacher.get(key)).values).toEqual([]);
});

test("a guest's repeated operation id counts once, and ids that differ in one digit count separately", async () => {
  const { cluster, teacher, issue } = await classroom();
  const guest = await cluster.add({ grant: await issue({ scope: ["red"] }) });
  const middle = "0".repeat(30);
  for (const operation of [`0${middle}0`, `0${middle}0`, `1${middle}0`, `0${middle}1`])
    await guest.put("teams/red/a", BYTES, { operation });
  expect((await teacher.get("teams/red/a")).siblings).toHaveLength(3);
});

test("after an offline start, a guest is the same person and applies its last known rights", async () => {
  const { cluster, teacher, issue } = await classroom();
  const { person } = (await cluster.add({ grant: await issue() })).status;
  await teacher.setRole("pupil", { ...PUPIL, read: ["news/"] });
  cluster.cut([0]);
  const guest = await cluster.restart(1);
  expect(guest.status).toMatchObject({ person, state: "waiting", guest: { access: "pending" } });
  expect([guest.can("read", "news/a"), guest.can("read", "class/a")]).toEqual([true, false]);
  await expect(guest.get("class/a")).rejects.toMatchObject({ ...refusedAs("rights"), target: "class/a" });
  await expect(guest.delete("news/a")).rejects.toMatchObject({ role: "pupil", allowed: [`answers/${person}`] });
  await expect(guest.put(`answers/${person}`, new Uint8Array(101))).rejects.toMatchObject(refusedAs("limit"));
});

test("two links in one browser are one person, and each keeps its own rights", async () => {
  const { cluster, issue } = await classroom();
  await cluster.add({ grant: await issue({ scope: ["red"] }) });
  await cluster.add({ grant: await issue({ scope: ["blue"] }), sameBrowserAs: 1 });
  cluster.cut([0]);
  const [red, blue] = [await cluster.restart(1), await cluster.restart(2)];
  expect(red.status.person).toBe(blue.status.person);
  expect([red, blue].map((guest) => guest.can("write", "teams/red/a"))).toEqual([true, false]);
});

test("a revoked guest reports it, also after an offline start, and others with the same link continue", async () => {
  const { cluster, teacher, issue } = await classroom();
  const grant = await issue();
  const [first, other] = [await cluster.add({ grant }), await cluster.add({ grant })];
  await teacher.revoke({ person: first.status.person! });
  cluster.cut([1]);
  for (const open of [async () => first, () => cluster.restart(1)]) {
    const guest = await open();
    expect(guest.status).toMatchObject({ state: "waiting", reachable: 0, guest: { access: "revoked" } });
    expect(guest.status.reason).toContain("revoked");
    expect(guest.can("read", "class/now")).toBe(false);
    await expect(guest.ready()).rejects.toMatchObject(refusedAs("revoked"));
    await expect(guest.get("class/now")).rejects.toMatchObject(refusedAs("revoked"));
  }
  expect((await other.get("class/now")).values).toEqual([]);
});

test("keepGuests refuses newcomers, but no tab of a browser that has already entered", async () => {
  const { cluster, teacher, issue } = await classroom();
  const grant = await issue();
  cluster.cut([0]);
  const lateTab = await cluster.add({ grant });
  cluster.cut([1]);
  await cluster.add({ grant, sameBrowserAs: 1 });
  await teacher.revoke({ grant: grant.id, keepGuests: true });
  cluster.heal();
  const guests = [lateTab, await cluster.restart(2), await cluster.add({ grant })];
  const access = () => guests.map(({ status }) => status.guest?.access);
  expect(access()).toEqual(["admitted", "admitted", "revoked"]);
  await teacher.revoke({ grant: grant.grant });
  expect(access()).toEqual(["revoked", "revoked", "revoked"]);
});

test("when its grant expires, a guest's calls fail with that reason", async () => {
  const { cluster, issue } = await classroom();
  const guest = await cluster.add({ grant: await issue({ expiresMs: 5_000 }) });
  await guest.ready();
  await cluster.pass(7_000);
  await expect(guest.ready()).rejects.toMatchObject(refusedAs("expired"));
  await expect(guest.get("class/now")).rejects.toMatchObject(refusedAs("expired"));
});

test("a grant of another secret is reported at the guest, and does not affect the member", async () => {
  const { cluster, teacher } = await classroom();
  const guest = await cluster.add({ grant: foreignGrant(new Uint8Array(32).fill(1)) });
  await expect(guest.ready()).rejects.toMatchObject(refusedAs("invalid-grant"));
  await expect(guest.get("class/now")).rejects.toMatchObject(refusedAs("invalid-grant"));
  expect([guest.status.guest?.access, teacher.status.state]).toEqual(["invalid-grant", "online"]);
  await expect(cluster.add({ grant: "nonsense" })).rejects.toMatchObject(refusedAs("invalid-grant"));
  await expect(cluster.add({ grant: undefined as never })).rejects.toThrow("`grant`");
});

test("a tab over the role's limit of links is admitted when another tab closes", async () => {
  const { cluster, teacher, issue } = await classroom();
  await teacher.setRole("pupil", { limits: { links: 1 } });
  const grant = await issue({ user: "ada" });
  const [first, second] = [await cluster.add({ grant }), await cluster.add({ grant })];
  await expect(second.ready()).rejects.toMatchObject(refusedAs("too-many-links"));
  await first.close();
  await cluster.pass(5_000);
  expect(second.status).toMatchObject({ state: "online", guest: { access: "admitted" } });
});

test("a guest's status reports its connection and its writes, and not the members", async () => {
  const { cluster, teacher, issue } = await classroom(2);
  const guest = await cluster.add({ grant: await issue({ scope: ["red"] }) });
  const heard = new Set<string>();
  const listen = (store: typeof guest) =>
    store.on(
      "status",
      ({ guest: own, reason }) => void heard.add(`${own!.connection} ${own!.waiting} ${own!.refused}: ${reason}`),
    );
  listen(guest);
  cluster.cut([1]);
  await cluster.pass(20_000);
  expect(guest.status).toMatchObject({ reason: "Online.", guest: { connection: "online" } });
  cluster.cut([2]);
  await cluster.pass(20_000);
  for (const key of "ab")
    await guest
      .bucket("teams")
      .put(`red/${key}`, 1)
      .then(() => cluster.pass(100));
  const again = await cluster.restart(2);
  expect(again.status).toMatchObject({ state: "waiting", guest: { connection: "connecting", waiting: 2 } });
  listen(again);
  await teacher.setRole("pupil", {});
  await cluster.pass(10_000);
  cluster.heal();
  await cluster.pass(30_000);
  expect([...heard]).toEqual(
    expect.arrayContaining([
      "offline 0 0: Offline.",
      "offline 1 0: Offline. 1 change is waiting to be sent.",
      "offline 2 0: Closed: it was closed by the page.",
      "online 0 2: Online. 2 changes were refused.",
    ]),
  );
  expect([...heard].join()).not.toMatch(/node|member|cluster|client/);
});
