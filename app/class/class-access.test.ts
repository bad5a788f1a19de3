import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../src/client/api.ts";
import { serveAccessCalls } from "../../src/client/bindings/access-relay.ts";
import { testCluster } from "../../src/testing.ts";
import { PUPIL, TO_PUPILS, TO_TEACHER } from "../shared/roles.ts";
import { DAY_MS, GuestLink } from "../state/guest-link.svelte.ts";
import { ClassAccess } from "./class-access.svelte.ts";
import { PupilState } from "./pupil-state.svelte.ts";
import type { Pupil } from "./pupil.ts";
import { markingOf, tasksByPopularity } from "./marking.ts";
import { taskNamed } from "./tasks.ts";
import { TeacherState } from "./teacher-state.svelte.ts";

const TASK = "#/lab/assignment/owners?seed=1";
const pupilOf = (id: string, name: string, answer = "a", task = TASK): Pupil => ({
  id,
  name,
  stamp: 1,
  answers: [{ task, answer: [answer], tries: 1, stamp: 2 }],
});

/** Stores 0 and 1 are members. The teacher is a light client, as on plain HTTP. */
async function classroom() {
  const cluster = await testCluster(2);
  const stop = new AbortController();
  const { signal } = stop;
  onTestFinished(async () => {
    stop.abort();
    await cluster.close();
  });
  for (const member of cluster.stores) serveAccessCalls(member);
  const store = await cluster.add({ light: true });
  const [teacher, access] = [new TeacherState(store, signal), new ClassAccess(store, signal)];
  const until = (isSo: () => boolean) =>
    vi.waitUntil(
      async () => {
        teacher.call();
        await cluster.pass(1_000);
        return isSo();
      },
      { timeout: 30_000, interval: 5 },
    );
  await until(() => access.link.current !== undefined);
  const { grant } = access.link.current!;
  const attend = (phone: Store, pupil: Pupil): PupilState => {
    const state = new PupilState({ pupil, confirmed: [] }, () => undefined);
    state.attend(phone, signal);
    return state;
  };
  const listed = () =>
    teacher.pupils.map(({ name, answers }) => `${name}: ${answers.flatMap((one) => one.answer).join()}`);
  return { cluster, teacher, access, signal, until, attend, listed, phone: () => cluster.add({ grant }) };
}

test("a copied id or an invalid record does not affect other students, and two can share a browser", async () => {
  const { until, attend, listed, phone } = await classroom();
  const [tablet, other] = [await phone(), await phone()];
  await other.put(`answers/${other.status.person!}`, Uint8Array.of(255));
  const copied = JSON.stringify([{ ...pupilOf("a", "\u202eEve\n", "z"), stamp: 9, person: tablet.status.person }]);
  await other.put(`answers/${other.status.person!}`, new TextEncoder().encode(copied));
  const pupils = [attend(tablet, pupilOf("a", "Ada")), attend(tablet, pupilOf("b", "Ben", "b"))];
  await until(() => pupils.every(({ backlog }) => backlog === undefined));
  expect(listed()).toEqual(["Ada: a", "Ben: b", "Eve: z"]);
});

test("a student who moves from an older link to a guest link is listed once", async () => {
  const { cluster, until, attend, listed, phone } = await classroom();
  await cluster.stores[0]!.bucket("pupils").put("a", pupilOf("a", "Ada"));
  const ada = attend(await phone(), pupilOf("a", "Ada"));
  ada.answer(TASK, ["b"]);
  await until(() => ada.backlog === undefined);
  expect(listed()).toEqual(["Ada: b"]);
});

test("an answer given while the class is stopped arrives only after the class continues", async () => {
  const { teacher, access, until, attend, listed, phone } = await classroom();
  const store = await phone();
  const ada = attend(store, pupilOf("a", "Ada"));
  await until(() => ada.backlog === undefined);
  await teacher.set({ frozen: true });
  await until(() => access.isLocked);
  ada.answer(TASK, ["b"]);
  await expect(store.bucket("answers").put(store.status.person!, [ada.pupil])).rejects.toMatchObject({
    code: "access",
  });
  expect(listed()).toEqual(["Ada: a"]);
  await teacher.set({ frozen: false });
  await until(() => ada.backlog === undefined);
  expect(listed()).toEqual(["Ada: b"]);
});

test("a page that asks for many receipts gets only a few between two calls", async () => {
  const { cluster, teacher, until, phone } = await classroom();
  const store = await phone();
  await until(() => teacher.list === "live");
  const heard = vi.fn();
  store.channel(TO_PUPILS).on(heard);
  for (let i = 0; i < 40; i++) store.channel(TO_TEACHER).send({ kind: "here", id: `${i}`, wantsReceipt: true });
  await cluster.pass(1_000);
  expect(heard).toHaveBeenCalledTimes(4);
  expect(teacher.present).toHaveLength(1);
});

test("ending a link also revokes one that another page issued during a network partition", async () => {
  const { cluster, signal } = await classroom();
  const links = cluster.stores.slice(0, 2).map((store) => new GuestLink(store, "other", signal));
  cluster.cut([0]);
  await cluster.pass(30_000);
  for (const link of links) await link.ensure({ role: PUPIL, expiresMs: 2 * DAY_MS });
  const grants = links.map(({ current }) => current!.grant);
  expect(grants[0]).not.toBe(grants[1]);
  cluster.heal();
  await cluster.pass(30_000);
  const guests = [await cluster.add({ grant: grants[0]! }), await cluster.add({ grant: grants[1]! })];
  await links[0]!.end({ keepGuests: false });
  await cluster.pass(3_000);
  expect(guests.map(({ status }) => status.guest?.access)).toEqual(["revoked", "revoked"]);
  expect(links.map(({ isEnded }) => isEnded)).toEqual([true, true]);
});

test("members do not relay the access calls of a guest, even if its role allows every channel", async () => {
  const { cluster } = await classroom();
  const member = cluster.stores[0]!;
  await member.setRole("talker", { channels: { send: ["/"] } });
  const guest = await cluster.add({ grant: await member.grant({ role: "talker", expiresMs: DAY_MS }) });
  for (const [name, store] of [
    ["by-guest", guest],
    ["by-teacher", cluster.stores[2]!],
  ] as const)
    store.channel("access-relay").send({ id: "1", call: "setRole", args: [name, {}] });
  await cluster.pass(3_000);
  expect((await member.roles()).map(({ name }) => name)).toEqual(["by-teacher", PUPIL, "talker"]);
});

test("the projected tally never shows text that a student sent", () => {
  const said = (id: string) => markingOf(taskNamed(id)!.place).questions[0]!.said(["constructor"]);
  expect(["cart", "make-versions", "owners"].map(said)).toEqual(["no prediction", "not done", "none of them"]);
});

test("a task that one person answered under many names ranks below a task of two persons", () => {
  const invented = ["x", "y", "z"].map((id) => ({ ...pupilOf(id, id, "a", "invented"), person: "eve" }));
  expect(tasksByPopularity([...invented, pupilOf("a", "Ada"), pupilOf("b", "Ben")])).toEqual([TASK, "invented"]);
});
