/** Real servers, with stores that run in Node and act as tabs without WebRTC, each in a separate browser. */

import { test } from "vitest";
import { WebSocket } from "ws";
import type { Store } from "../../src/client/api.ts";
import type { WebRtcTransportOptions } from "../../src/host/browser/webrtc-transport.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { FULL } from "../support/full.ts";
import { holdsAll, linked, notes, until, world } from "../support/server-world.ts";

/** A tab that can connect to these addresses only. */
const reaching = (...addresses: readonly string[]) => ({
  socket: class extends WebSocket {
    constructor(address: string) {
      if (!addresses.includes(address)) throw new Error("unreachable");
      super(address);
    }
  },
});

test("tabs that know different servers meet, and keep working while a server restarts", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  const first = await server("first");
  const ada = await tab(first.invite);
  await linked(ada, first.store);
  await notes(ada).put("a", "before");
  const second = await server("second", { invite: first.invite });
  const bob = await tab({ ...second.invite, seeds: second.invite.seeds.slice(0, 1) });
  await Promise.all([linked(ada, bob), linked(ada, second.store), linked(bob, first.store), holdsAll(second.store)]);

  await first.close();
  await until(() => ada.status.reachable === 1);
  await linked(ada, bob);
  await notes(ada).put("b", "meanwhile");
  expect((await notes(bob).get("a")).value).toBe("before");
  expect(ada.status.seed).toBe("connected");

  // The first server has a new port now, and finds the second at the address saved in its data folder.
  const again = await server("first");
  await Promise.all([linked(again.store, second.store), linked(ada, again.store)]);
  await expect.poll(async () => (await notes(again.store).get("b")).value, { timeout: 90_000 }).toBe("meanwhile");
});

test("three servers all link, and a tab that reaches one links to all", async ({ expect, onTestFinished }) => {
  const { server, tab } = await world(onTestFinished);
  const { invite } = await server("first");
  const second = await server("second", { invite, capacity: 0 });
  const third = await server("third", { invite, capacity: 0 });
  await linked(second.store, third.store);
  for (const digits of ["01", "ff"]) {
    const ada = await tab(invite, { ...reaching(...invite.seeds), self: digits.repeat(16) as NodeId });
    await Promise.all([linked(ada, second.store), linked(ada, third.store)]);
  }
  await until(() => second.invite.seeds.length === 3);
  expect(second.invite.seeds).toContain(third.invite.seeds[0]);
});

test("a server that has left its cluster joins as a new member at its next start", async ({
  expect,
  onTestFinished,
}) => {
  const { server } = await world(onTestFinished);
  const first = await server("first");
  const second = await server("second", { invite: first.invite, capacity: 0 });
  await linked(second.store, first.store);
  await second.store.leave();
  await second.close();
  const again = await server("second", { capacity: 0 });
  await linked(first.store, again.store);
  expect(again.store.status.node).not.toBe(second.store.status.node);
});

test("the server's iceServers reach members, and are never sent in plaintext", async ({ expect, onTestFinished }) => {
  const { server, tab } = await world(onTestFinished);
  const iceServers = [{ urls: "turn:one.test", username: "ada", credential: "a password" }];
  const { invite, store } = await server("first", { iceServers: () => iceServers });
  const used: unknown[] = [];
  let traffic = "";
  const options: Partial<WebRtcTransportOptions> = {
    makeConnection: (_initiator, _handlers, list) => {
      used.push(list);
      throw new Error("no WebRTC here");
    },
    socket: class extends WebSocket {
      constructor(address: string) {
        super(address);
        this.on("message", (data) => (traffic += new TextDecoder().decode(data as ArrayBuffer)));
      }
    },
  };
  const ada = await tab(invite, { ...options, self: "00".repeat(15).concat("01") as NodeId });
  await linked(ada, store);
  await linked(ada, await tab(invite));
  expect(used[0]).toEqual(iceServers);
  expect(traffic).toContain(store.status.node);
  expect(traffic).not.toContain("a password");
});

test("a server copies all data when it gets a capacity, and keeps it while no tab can take over", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  let running = await server("first", { capacity: 0 });
  // The tab follows the server to its new port.
  const socket = class extends WebSocket {
    constructor() {
      super(running.invite.seeds[0]!);
    }
  };
  const ada = await tab(running.invite, { socket }, 1);
  await until(() => running.store.status.partitionsHeld === 0);
  await notes(ada).put("a", "kept");
  await running.close();
  const notices: string[] = [];
  running = await server("first", { onNotice: (text) => notices.push(text) });
  await until(() => notices.includes("This server has all data now."));
  await ada.close();
  await running.close();
  running = await server("first", { capacity: 0 });
  // No tab can take the data over, so the server still has it.
  expect((await notes(running.store).get("a")).value).toBe("kept");
});

test("a server that starts to keep data does not claim to have all of it while the tab that has it is away", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  const signaling = await server("first", { capacity: 0 });
  let address = signaling.invite.seeds[0]!;
  const socket = class extends WebSocket {
    constructor() {
      super(address);
    }
  };
  const ada = await tab(signaling.invite, { socket }, 1);
  await until(() => signaling.store.status.partitionsHeld === 0);
  await notes(ada).put("a", "kept");
  ada.faults.cutOff();
  await signaling.close();

  const notices: string[] = [];
  const keeping = await server("first", { dormantAfterMs: 1_000, onNotice: (text) => notices.push(text) });
  await holdsAll(keeping.store);
  await until(() => notices.some((text) => text.startsWith("This server has ")));
  expect((await notes(keeping.store).get("a")).value).toBeUndefined();
  expect(notices.filter((text) => text.startsWith("This server has "))).toEqual([
    expect.stringContaining("dormant members may have more"),
  ]);

  address = keeping.invite.seeds[0]!;
  ada.faults.heal();
  await expect.poll(async () => (await notes(keeping.store).get("a")).value, { timeout: 60_000 }).toBe("kept");
});

test("a server keeps more light clients than a tab does, and has what each of them wrote @long", async ({
  expect,
  onTestFinished,
}) => {
  const { server, tab } = await world(onTestFinished);
  const { invite, store } = await server("first");
  const phones: Store[] = [];
  let linksChangedMs = 0;
  store.inspector.observe({
    stored: () => {},
    stepped: ({ kind }) => {
      if (kind === "peer-connected" || kind === "peer-lost") linksChangedMs = performance.now();
    },
  });
  while (phones.length < (FULL ? 250 : 50)) {
    phones.push(...(await Promise.all(Array.from({ length: 10 }, () => tab(invite, {}, "light")))));
    await Promise.all(phones.map((phone) => linked(phone, store)));
  }
  for (const [i, phone] of phones.entries()) await notes(phone).put(`${i}`, "here");
  expect(await notes(store).list()).toHaveLength(phones.length);
  // A client beyond the limit would be rejected repeatedly, at intervals of at most three seconds.
  await until(() => performance.now() - linksChangedMs > 3_500);
});

test("a tab without links is notified when its server starts and stops", async ({ expect, onTestFinished }) => {
  const { server, tab } = await world(onTestFinished);
  const first = await server("first");
  const ada = await tab({ ...first.invite, cluster: "another" });
  let told = ada.status.seed;
  ada.on("status", ({ seed }) => (told = seed));
  await until(() => told === "connected");
  await first.close();
  await expect.poll(() => told, { timeout: 20_000 }).toBe("connecting");
});
