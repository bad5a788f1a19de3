/** Light clients and guests of several real servers: each uses one of them, and the others as fallbacks. */

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { type TestContext, test } from "vitest";
import { WebSocket } from "ws";
import * as Y from "yjs";
import { saveSnapshot } from "../../src/server/storage/snapshot.ts";
import type { TabringServer } from "../../src/server/store-server.ts";
import type { Store } from "../../src/client/api.ts";
import { rendezvousOrder } from "../../src/base/rendezvous.ts";
import { lightId } from "../../src/host/browser/light-ids.ts";
import type { LastVisit } from "../../src/host/browser/server-memory.ts";
import { files } from "../../src/files.ts";
import { TabringProvider } from "../../src/yjs.ts";
import { holdsAll, linked, notes, until, world } from "../support/server-world.ts";

const PATIENT = { timeoutMs: 60_000 };
const POLL = { timeout: 60_000, interval: 50 };
const addressOf = ({ invite }: TabringServer) => invite.seeds[0]!;

/** A client's network and localStorage. */
class Device {
  readonly open = new Set<WebSocket>();
  /** Addresses whose messages are lost. */
  readonly silent = new Set<string>();
  /** Addresses that lead nowhere. */
  readonly blocked = new Set<string>();
  visit: LastVisit | undefined;

  get addresses(): string[] {
    return [...this.open].map(({ url }) => url);
  }

  /** Whether the only connection is to the first server in the client's order. */
  isAtItsOwn(servers: readonly TabringServer[]): boolean {
    const addresses = new Map(servers.map((each) => [each.store.status.node, addressOf(each)]));
    return this.addresses.join() === addresses.get(rendezvousOrder(this.visit!.key, addresses.keys())[0]!);
  }

  options(moveWithinMs: number) {
    const { open, silent, blocked } = this;
    const socket = class extends WebSocket {
      constructor(address: string) {
        if (blocked.has(address)) throw new Error("unreachable");
        super(address);
        this.on("open", () => open.add(this)).on("close", () => open.delete(this));
      }
      override emit(event: string, ...rest: unknown[]): boolean {
        return !(event === "message" && silent.has(this.url)) && super.emit(event, ...rest);
      }
    };
    const memory = { read: () => this.visit, write: (visit?: LastVisit) => void (this.visit = visit) };
    return { socket, memory, moveWithinMs };
  }
}

async function cluster(onTestFinished: TestContext["onTestFinished"], count: number) {
  const hosts = await world(onTestFinished);
  const notices: string[] = [];
  const servers = [await hosts.server("0", { onNotice: (text) => notices.push(text) })];
  const { invite, store } = servers[0]!;
  while (servers.length < count) servers.push(await hosts.server(`${servers.length}`, { invite }));
  await until(() => servers.every((each) => each.store.status.reachable === count));
  await Promise.all(servers.map((each) => holdsAll(each.store)));
  await store.setRole("writer", {
    write: ["notes/", "files/"],
    documents: { write: ["a"] },
    channels: { listen: ["room"], send: ["room"] },
    tables: { write: ["seats"] },
  });
  const grant = await store.grant({ role: "writer", expiresMs: 3_600_000 });
  /** By default a client stays at the server that invited it for longer than a test takes. */
  const guest = async (at: TabringServer, device = new Device(), moveWithinMs = 3_600_000) => {
    const own = await hosts.guest({ ...grant, seeds: [addressOf(at)] }, undefined, device.options(moveWithinMs));
    await until(() => own.status.state === "online" && device.visit !== undefined);
    return { store: own, device };
  };
  const light = async (at: TabringServer, device = new Device()) => {
    const options = { ...device.options(3_600_000), self: lightId(randomBytes(16).toString("hex")) };
    const own = await hosts.tab({ ...invite, seeds: [addressOf(at)] }, options, "light");
    await until(() => own.status.state === "online");
    return { store: own, device };
  };
  return { ...hosts, servers, notices, guest, light };
}

function watch(store: Store) {
  const list = notes(store).live();
  list.subscribe(() => {});
  return () => list.current.map(({ key }) => key);
}

test("four servers share the guests of one link and the keys, and one of them can retire @long", async (context) => {
  const { expect } = context;
  const { servers, notices, guest, light, server, folder } = await cluster(context.onTestFinished, 4);
  const guests = await Promise.all(Array.from({ length: 12 }, () => guest(servers[0]!, new Device(), 200)));
  const lists = guests.map(({ store }) => watch(store));
  // These writes are in flight while their guests move.
  await Promise.all(guests.map(({ store }, i) => notes(store).put(`${i}`, "", PATIENT)));
  await until(() => guests.every(({ device }) => device.isAtItsOwn(servers)));
  await until(() => lists.every((keys) => keys().length === 12));
  expect(guests.map(({ store }) => store.status.reachable)).toEqual(Array(12).fill(4));

  const keys = guests.map((_, i) => `notes/${i}`);
  const holders = async (key: string) =>
    (await Promise.all(servers.map(({ store }) => store.inspector.recordsOf(key)))).filter(({ record }) => record);
  for (const key of keys) await expect.poll(() => holders(key), POLL).toHaveLength(3);
  await until(() => servers.every(({ store }) => Math.abs(store.status.partitionsHeld - 192) < 40));
  expect(notices.findLast((text) => !text.includes("may fail"))).toContain("a snapshot of one server is partial");
  for (const { store } of guests.splice(4)) await store.close();

  // An export and a survey ask every server, also one whose address the client cannot reach.
  const device = new Device();
  device.blocked.add(addressOf(servers[2]!));
  const { store: operator } = await light(servers[0]!, device);
  expect(await operator.clusterStatistics(PATIENT)).toMatchObject({ silent: [] });
  const { parts, records } = await operator.verifyArchive(() => operator.export());
  expect(parts.flatMap(({ unread }) => unread)).toEqual([]);
  // A key that also has a hint counts twice.
  expect(records).toBeGreaterThanOrEqual(12);

  await servers[3]!.close();
  expect(await saveSnapshot(join(folder, "3"), join(folder, "copy"))).toMatchObject({ isComplete: false });
  const leaving = await server("3", { leave: true });
  await until(() => leaving.store.status.state === "closed");
  await Promise.all(servers.slice(0, 3).map(({ store }) => until(() => store.status.partitionsHeld === 256)));
  await notes(operator).put("last", "", PATIENT);
  await until(() => lists.slice(0, 4).every((listed) => listed().length === 13));
});

test.concurrent("guests of different servers share channels, documents, files, tables and revocations", async ({
  expect,
  onTestFinished,
}) => {
  const { servers, guest } = await cluster(onTestFinished, 2);
  const [first, second] = servers as [TabringServer, TabringServer];
  const [{ store: ada, device }, { store: bob }] = await Promise.all([guest(first), guest(second)]);

  const heard: string[] = [];
  const room = bob.channel<string>("room");
  room.on((text) => heard.push(text));
  ada.channel<string>("room").send("hello");
  await expect.poll(() => heard, POLL).toEqual(["hello"]);
  room.close();

  const [mine, theirs] = [ada, bob].map((store) => new TabringProvider(store, "a", new Y.Doc()));
  mine!.doc.getText().insert(0, "text");
  mine!.awareness.setLocalState({ name: "ada" });
  await expect.poll(() => theirs!.doc.getText().toJSON(), POLL).toBe("text");
  await expect.poll(() => [...theirs!.awareness.getStates().values()], POLL).toContainEqual({ name: "ada" });
  for (const provider of [mine!, theirs!]) provider.destroy();

  await files(ada, "files").put("a", new Blob(["bytes"]));
  expect(await (await files(bob, "files").get("a"))?.text()).toBe("bytes");

  await first.store.setTable("seats", { partition: "seat" }, PATIENT);
  for (const [seat, store] of [ada, bob].entries()) await store.table("seats").put({ seat: `${seat}` }, PATIENT);
  expect((await ada.table("seats").get({ seat: "1" }, PATIENT)).item).toEqual({ seat: "1" });
  expect((await bob.table("seats").get({ seat: "0" }, PATIENT)).item).toEqual({ seat: "0" });
  expect(device.addresses).toEqual([addressOf(first)]);

  await first.store.setRole("writer", { read: ["notes/"] });
  await expect(notes(bob).put("a", "")).rejects.toMatchObject({ code: "access" });
  await first.store.revoke({ person: bob.status.person! });
  await expect.poll(() => bob.status.guest?.access, POLL).toBe("revoked");
});

test.concurrent("a client fails over when its server stops, also after a reload, and returns to it", async ({
  expect,
  onTestFinished,
}) => {
  const { servers, guest, server } = await cluster(onTestFinished, 2);
  const [first, second] = servers as [TabringServer, TabringServer];
  const guests = await Promise.all(Array.from({ length: 4 }, () => guest(first, new Device(), 200)));
  const { store, device } = await guest(first);
  const keys = watch(store);
  await notes(store).put("before", "", PATIENT);
  await Promise.all([notes(store).put("during", "", PATIENT), first.close()]);
  await notes(second.store).put("later", "", PATIENT);
  await expect.poll(keys, POLL).toEqual(["before", "during", "later"]);

  const reloaded = new Device();
  reloaded.visit = { ...device.visit!, home: addressOf(first) };
  const opening = guest(first, reloaded);
  await until(() => reloaded.visit?.home === addressOf(second));
  const again = await server("0", { port: Number(first.address.port) });
  await opening;
  await until(() => guests.every((each) => each.device.isAtItsOwn([again, second])));
});

test.concurrent("a client leaves a server that is silent, or cut off from the others", async ({
  expect,
  onTestFinished,
}) => {
  const { servers, light } = await cluster(onTestFinished, 3);
  const [first, second, third] = servers as [TabringServer, TabringServer, TabringServer];
  const [ada, bob] = await Promise.all([light(first), light(second)]);
  const keys = watch(bob.store);
  ada.device.silent.add(addressOf(first));
  await notes(ada.store).put("silent", "", PATIENT);

  second.store.faults.cut([first, third].map(({ store }) => store.status.node));
  await until(() => bob.device.open.size === 1 && bob.device.addresses[0] !== addressOf(second));
  await notes(third.store).put("cut off", "", PATIENT);
  await expect.poll(keys, POLL).toEqual(["cut off", "silent"]);
});

test.concurrent("a client whose first server is full uses the next one of its link", async ({ onTestFinished }) => {
  const { server, tab } = await world(onTestFinished);
  const first = await server("first");
  const second = await server("second", { invite: first.invite, connectionsMax: 2 });
  await linked(first.store, second.store);
  const light = (seeds: readonly string[]) =>
    tab(
      { ...first.invite, seeds },
      { self: lightId(randomBytes(16).toString("hex")), moveWithinMs: 3_600_000 },
      "light",
    );
  await until(() => first.invite.seeds.length === 2);
  await linked(await light([addressOf(second)]), second.store);
  await linked(await light(second.invite.seeds), first.store);
});
