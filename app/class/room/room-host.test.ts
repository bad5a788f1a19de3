import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../../src/client/api.ts";
import { testCluster } from "../../../src/testing.ts";
import { classBuckets } from "../class-record.ts";
import { ROOM_ACCESS, ROOM_TO_TEACHER } from "./room-access.ts";
import { RoomHost, type Student } from "./room-host.svelte.ts";
import { POLL_MS } from "./room-messages.ts";
import { RoomRemote } from "./room-remote.svelte.ts";

/** A running ring with the guests Ada and Ben. */
async function classroom() {
  const cluster = await testCluster(2);
  const stop = new AbortController();
  const { signal } = stop;
  onTestFinished(async () => {
    stop.abort();
    await cluster.close();
  });
  const teacher = cluster.stores[0]!;
  await teacher.setRole("student", { channels: { listen: ROOM_ACCESS.listen, send: ROOM_ACCESS.send } });
  const grant = await teacher.grant({ role: "student", expiresMs: 86_400_000 });
  const students: Student[] = [];
  const hosts = [new RoomHost(teacher, () => students, signal)];
  const remotes: RoomRemote[] = [];
  const open = (store: Store, id: string): RoomRemote => {
    remotes.push(new RoomRemote(store, id, signal));
    return remotes.at(-1)!;
  };
  const join = async (name: string) => {
    const store = await cluster.add({ grant });
    const { person } = store.status;
    students.push({ id: name, person, name, here: true });
    return { store, remote: open(store, name) };
  };
  const pass = async (): Promise<void> => {
    for (const remote of remotes) remote.poll();
    await cluster.pass(POLL_MS / 2);
    for (const host of hosts) host.pass(POLL_MS);
    await cluster.pass(POLL_MS / 2);
  };
  const until = (isSo: () => boolean) => vi.waitUntil(() => pass().then(isSo), { timeout: 30_000, interval: 1 });
  const [ada, ben, host] = [await join("Ada"), await join("Ben"), hosts[0]!];
  const clock = vi.spyOn(Date, "now");
  host.start();
  const run = clock.mock.results[0]!.value as number;
  await until(() => remotes.every(({ node }) => node !== undefined));
  const news = () => host.board!.news.map(({ name, words }) => `${name} ${words}`);
  return { cluster, signal, teacher, students, hosts, host, run, ada, ben, open, join, pass, until, news };
}

test("a lost request is sent again, and a repeated request counts once", async () => {
  const { cluster, run, ada, pass, until, news } = await classroom();
  cluster.cut([cluster.stores.indexOf(ada.store)]);
  await cluster.pass(30_000);
  ada.remote.ask({ do: "read" });
  await pass();
  expect(news()).toEqual([]);
  cluster.heal();
  await until(() => !ada.remote.isBusy);
  ada.store.channel(ROOM_TO_TEACHER).send({ id: "Ada", request: { run, sequence: 1, action: { do: "read" } } });
  await pass();
  expect(news()).toEqual(["Ada read an empty cart"]);
});

test("a student cannot act as a classmate, and invalid requests are ignored", async () => {
  const { run, ben, pass, news } = await classroom();
  const channel = ben.store.channel(ROOM_TO_TEACHER);
  const request = { run, sequence: 1, action: { do: "add", book: "Emma" } };
  channel.send({ id: "Ada", request });
  for (const wrong of [{ run: run - 1 }, { sequence: 2 }, { action: { do: "add", book: "<b>" } }, { action: "cut" }])
    channel.send({ id: "Ben", request: { ...request, ...wrong } });
  channel.send(null);
  await pass();
  expect(news()).toEqual([]);
  channel.send({ id: "Ben", request });
  await pass();
  expect(news()).toEqual(["Ben added Emma (V1)"]);
});

test("a late student gets a node, a reloaded page keeps it, and a removed student loses control", async () => {
  const { students, host, ada, open, join, until, news } = await classroom();
  ada.remote.ask({ do: "add", book: "Emma" });
  const late = await join("Cem");
  await until(() => late.remote.node !== undefined && !ada.remote.isBusy);
  const reloaded = open(ada.store, "Ada");
  await until(() => reloaded.node !== undefined);
  expect(reloaded.node).toMatchObject({ sequence: 1, cart: [{ by: "Ada", books: ["Emma"] }] });
  students.shift();
  reloaded.ask({ do: "add", book: "Kim" });
  await until(() => reloaded.whyNoNode === "unlisted");
  expect(news()).toEqual(["(left) added Emma (V1)"]);
  expect(host.board!.nodes.map(({ name }) => name).sort()).toEqual(["(left)", "Ben", "Cem"]);
});

test("requests are refused while the class is stopped", async () => {
  const { teacher, ada, pass, until, news } = await classroom();
  await classBuckets(teacher).now.put("now", { n: 1, frozen: true });
  await pass();
  ada.remote.ask({ do: "add", book: "Emma" });
  await until(() => !ada.remote.isBusy);
  expect(ada.remote.node?.result?.words).toBe("Your teacher has stopped the class. Nothing was done.");
  expect(news()).toEqual([]);
});

test("a run that a second tab starts ends the first, and students are told of the restart", async () => {
  const { cluster, signal, students, hosts, host, ada, until } = await classroom();
  const second = new RoomHost(cluster.stores[1]!, () => students, signal);
  hosts.push(second);
  await until(() => second.runsElsewhere);
  expect(host.board).toBeDefined();
  second.start();
  await until(() => host.runsElsewhere && ada.remote.hasRestarted);
  expect([host.board, second.board?.phase]).toEqual([undefined, "whole"]);
  hosts.pop();
  await until(() => ada.remote.isTeacherAway && !host.runsElsewhere);
});
