/** Channels and presence with guests. */

import { expect, test, vi } from "vitest";
import type { Role } from "../api.ts";
import { AccessError } from "../../base/errors.ts";
import { presence } from "../../presence.ts";
import { classroom, refusedAs } from "./access/testing/classroom.ts";

const ROLE: Role = { channels: { listen: ["chat", "news"], send: ["chat"] }, presence: [""] };

async function room(limits: Role["limits"] = {}) {
  const { cluster, teacher, issue } = await classroom();
  const setRole = (role: Role) => teacher.setRole("pupil", role).then(() => cluster.pass(1_000));
  await setRole({ ...ROLE, limits });
  const grant = await issue();
  return { cluster, teacher, setRole, ada: await cluster.add({ grant }), bob: await cluster.add({ grant }) };
}

test("a guest's message carries its person whatever the payload says, and a member's has no author", async () => {
  const { cluster, teacher, ada, bob } = await room();
  const listener = vi.fn();
  bob.channel("chat").on(listener);
  teacher.channel("chat").send("hello");
  ada.channel("chat").send({ author: "teacher" });
  await cluster.pass(100);
  expect(listener.mock.calls).toEqual([
    ["hello", teacher.status.node],
    [{ author: "teacher" }, ada.status.node, ada.status.person],
  ]);
});

test("a missing right, the size and the rate each throw, and every accepted message arrives", async () => {
  const { cluster, teacher, ada } = await room({ valueBytes: 100, requestsPerSecond: 2 });
  expect(() => ada.channel("news").send(1)).toThrow(/"pupil" may not send on the channel "news".*"chat"/);
  expect(() => ada.channel("staff").on(vi.fn())).toThrow(AccessError);
  expect(() => presence(ada, {}, "staff")).toThrow(/may not enter the presence room "staff"/);
  expect(() => ada.channel("chat").send("é".repeat(50))).toThrow(/valueBytes/);
  const listener = vi.fn();
  teacher.channel("chat").on(listener);
  for (let i = 0; i < 6; i++) ada.channel("chat").send(i);
  expect(() => ada.channel("chat").send(6)).toThrow(/allows 2 messages/);
  const [here, seen] = [presence(ada, { x: "" }), presence(teacher, { x: "" }).others];
  expect(() => here.set({ x: "x".repeat(100) })).toThrow(AccessError);
  await cluster.pass(2_500);
  expect([listener.mock.calls.length, seen.current.length]).toEqual([6, 1]);
});

test("a listener and a room report a lost right, and resume when it returns", async () => {
  const { cluster, teacher, setRole, ada } = await room();
  const [listener, onError] = [vi.fn(), vi.fn()];
  ada.channel("news").on(listener, { onError });
  ada.channel("news").on(listener, { onError })();
  presence(teacher, {});
  const here = presence(ada, { x: 0 });
  await cluster.pass(100);
  await setRole({});
  here.set({ x: 1 });
  teacher.channel("news").send("missed");
  await setRole({ read: ["other"] });
  expect(onError.mock.calls).toMatchObject([[{ ...refusedAs("rights"), action: "listen", target: "news" }]]);
  expect(here.others).toMatchObject({ current: [], state: "offline", error: refusedAs("rights") });
  await setRole(ROLE);
  teacher.channel("news").send("heard");
  await cluster.pass(100);
  expect(listener.mock.calls).toEqual([["heard", teacher.status.node]]);
  expect(here.others.current).toStrictEqual([{ node: teacher.status.node, device: "device-0", state: {} }]);
  await teacher.revoke({ person: ada.status.person! });
  await cluster.pass(5_000);
  expect(here.others.error).toMatchObject(refusedAs("revoked"));
  here.leave();
});

test("a guest cannot replace or remove another's presence, fill the room, or break it with bad messages", async () => {
  const { cluster, teacher, ada, bob } = await room({ requestsPerSecond: 1_000 });
  const { others } = presence(teacher, {});
  const send = (message: unknown) => bob.channel("$presence/").send(message);
  let id = "";
  bob.channel<{ id: string }>("$presence/").on((message, _, author) => (id = author ? message.id : id));
  for (let i = 0; i < 1_030; i++) send({ id: `id${i}`, state: {}, asks: [] });
  await cluster.pass(100);
  presence(ada, { name: "Ada" });
  await cluster.pass(1_000);
  send({ id, state: null, asks: [] });
  send({ id, state: { name: "Forged" }, author: ada.status.person, node: ada.status.node, asks: [] });
  const deep: unknown = JSON.parse("[".repeat(99) + "]".repeat(99));
  for (const bad of [null, 7, [], { id: 7 }, { id: "x".repeat(16_000), state: {} }, { id, state: { deep } }]) send(bad);
  await cluster.pass(10);
  expect(others.current).toEqual([
    { node: bob.status.node, device: bob.status.person, author: bob.status.person, state: { name: "Forged" } },
    { node: ada.status.node, device: ada.status.person, author: ada.status.person, state: { name: "Ada" } },
  ]);
  await cluster.pass(12_000);
  expect(others.current).toMatchObject([{ state: { name: "Ada" } }]);
});
