import { expect, onTestFinished, test, vi } from "vitest";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { Refusals } from "../membership/refusals.ts";
import { PUPIL, classroom, refusedAs } from "./testing/classroom.ts";

test("a role reaches the other members, survives a restart, and reports the members that are cut off", async () => {
  const { cluster, teacher } = await classroom(2);
  const other = await cluster.restart(1);
  expect(await other.roles()).toEqual([{ name: "pupil", role: PUPIL }]);
  cluster.cut([0]);
  expect(await teacher.setRole("pupil", {})).toEqual({ unconfirmed: [other.status.node] });
  expect(await teacher.revoke({ user: "ada" })).toEqual({ unconfirmed: [other.status.node] });
});

test("changing the argument of setRole or the result of roles does not change the role", async () => {
  const { teacher } = await classroom();
  const read = ["a/"];
  const setting = teacher.setRole("pupil", { read });
  read.push("/");
  await setting;
  ((await teacher.roles())[0]!.role.read as string[]).push("/");
  expect(await teacher.roles()).toEqual([{ name: "pupil", role: { read: ["a/"] } }]);
});

test("options in an extra argument are rejected instead of ignored", async () => {
  const { teacher } = await classroom();
  const { grant, setRole } = teacher as Record<"grant" | "setRole", (...given: never[]) => Promise<unknown>>;
  const calls = [
    [grant, [{ role: "pupil", expiresMs: 60_000 }, { user: "ada" }]],
    [setRole, ["pupil", {}, { limits: { links: 1 } }]],
  ] as const;
  for (const [call, given] of calls)
    await expect(Reflect.apply(call, teacher, given)).rejects.toThrow("extra argument");
});

test("a member whose stored access list is corrupt reports it, and copies the list from another member", async () => {
  const cluster = await MemoryCluster.of(2);
  onTestFinished(() => cluster.close());
  await cluster.clock.during(cluster.stores[0]!.setRole("pupil", PUPIL));
  await cluster.clock.during(cluster.stores[1]!.close());
  cluster.disks.get(2)!.stores.meta.get("access")!.fill(7, 10, 14);
  const errors = vi.spyOn(Refusals.prototype, "note");
  onTestFinished(() => errors.mockRestore());
  const store = await cluster.open(2);
  expect(errors.mock.calls.map(([error]) => error.message).join()).toContain("roles and revocations is corrupt");
  expect(await cluster.clock.during(store.roles())).toEqual([{ name: "pupil", role: PUPIL }]);
});

test("no grant is issued for an unknown role or a revoked user", async () => {
  const { teacher, issue } = await classroom();
  await expect(issue({ role: "pupl" })).rejects.toMatchObject(refusedAs("unknown-role"));
  await teacher.revoke({ user: "ada" });
  await expect(issue({ user: "ada" })).rejects.toMatchObject(refusedAs("revoked"));
  expect((await issue({ user: "bob" })).person).toBe((await issue({ user: "bob" })).person);
});

test("invalid arguments are rejected with a message that names them", async () => {
  const { teacher, issue } = await classroom();
  const { grant, id } = await issue({ user: "ada" });
  const calls: [string, () => unknown][] = [
    ["role's name", () => teacher.setRole("a b", {})],
    ["role.reed", () => teacher.setRole("a", { reed: [] } as never)],
    ["`role`", () => teacher.setRole("a", undefined as never)],
    ["`role`", () => teacher.grant(undefined as never)],
    ["`expiresMs`", () => teacher.grant({ role: "pupil" } as never)],
    ["`expiresMs`", () => issue({ expiresMs: 60 })],
    ["`expiresMs`", () => issue({ expiresMs: Date.now() + 60_000 })],
    ["`user`", () => issue({ user: undefined as never })],
    ["`user`", () => issue({ user: "" })],
    ["`scope[0]`", () => issue({ scope: ["a/b"] })],
    ["`scope`", () => issue({ scopes: ["a"] } as never)],
    ["exactly one", () => teacher.revoke({ person: undefined as never })],
    ["exactly one", () => teacher.revoke({ user: "ada", grant })],
    ["`person`", () => teacher.revoke({ person: teacher.status.node })],
    ["`grant`", () => teacher.revoke({ grant: grant.slice(0, -1) })],
    ["`keepGuests`", () => teacher.revoke({ grant, keepGuests: true })],
    ["extra argument", () => (teacher.revoke as (...all: object[]) => unknown)({ grant: id }, { keepGuests: true })],
    ["action", () => teacher.can("edit" as never, "a")],
    ["personOf", () => teacher.personOf(undefined as never)],
  ];
  for (const [name, call] of calls) {
    const result = Promise.resolve().then(call);
    await expect(result, name).rejects.toThrow(InvalidArgumentError);
    await expect(result).rejects.toThrow(name);
  }
});

test("the 65th role is refused, and existing roles can still change", async () => {
  const { teacher } = await classroom();
  await Promise.all(Array.from({ length: 63 }, (_, i) => teacher.setRole(`role${i}`, {})));
  await expect(teacher.setRole("more", {})).rejects.toMatchObject(refusedAs("limit"));
  expect(await teacher.setRole("pupil", {})).toEqual({ unconfirmed: [] });
});

test("a node that has not met its cluster rejects roles() instead of returning none", async () => {
  const cluster = new MemoryCluster("test");
  onTestFinished(() => cluster.close());
  await expect((await cluster.open(2)).roles()).rejects.toMatchObject({ code: "not-ready" });
});

test("the status event reports guests as they come and go", async () => {
  const { cluster, teacher, issue } = await classroom();
  const seen = vi.fn<(guests: unknown) => void>();
  teacher.on("status", () => seen(teacher.guests()));
  const grant = await issue({ scope: ["red"] });
  const guest = await cluster.add({ grant });
  const { node, person } = guest.status;
  expect(seen).toHaveBeenLastCalledWith([{ node, person, role: "pupil", scopes: ["red"], grant: grant.id }]);
  expect([node, teacher.status.node].map((id) => teacher.personOf(id))).toEqual([person, undefined]);
  await guest.close();
  await cluster.pass(100);
  expect(seen).toHaveBeenLastCalledWith([]);
});

test("members' calls fail at a guest, even offline, and access calls also fail at a light client", async () => {
  const { cluster, issue } = await classroom();
  const guest = await cluster.add({ grant: await issue() });
  const light = await cluster.add({ light: true });
  cluster.cut([0]);
  const access = ["setRole", "roles", "grant", "revoke", "guests"] as const;
  const ring = ["plan", "commit", "leave", "remove", "goOnWithout", "clusterStatistics", "startCanary"] as const;
  const data = ["setBucket", "export", "restore", "previewRewind", "rewind", "leftBehind"] as const;
  for (const [store, names] of [
    [guest, [...access, ...ring, ...data]],
    [light, access],
  ] as const)
    for (const name of names) {
      const result = Promise.resolve().then(() => (store[name] as () => unknown)());
      await expect(result, name).rejects.toMatchObject(refusedAs("members-only"));
    }
  await expect(guest.setTable("books", { partition: "isbn" })).rejects.toMatchObject(refusedAs("members-only"));
  expect(light.can("write", "class/now")).toBe(true);
  expect(light.status).not.toHaveProperty("guest");
});
