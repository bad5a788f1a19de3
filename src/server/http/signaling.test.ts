import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { encodeRelay, type ServerMessage } from "../../host/wire/signaling.ts";
import { type RunningServer, type ServerOptions, startSignaling } from "./http-server.ts";
import { Client } from "../../../signaling/testing/room-client.ts";
import { joinMessage } from "../../host/wire/join-ticket.ts";

const [ada, bob, eve, seed] = ["a", "b", "e", "5"].map((digit) => digit.repeat(32)) as [NodeId, NodeId, NodeId, NodeId];

const running: RunningServer[] = [];
afterEach(async () => {
  for (const server of running.splice(0)) await server.close();
});

async function start(options: Partial<ServerOptions> = {}): Promise<RunningServer> {
  const server = await startSignaling({ port: 0, ...options });
  running.push(server);
  return server;
}

const error = (code: string): unknown => expect.objectContaining({ type: "error", code });
const closed = { type: "closed", code: 1008 };

describe("signaling", () => {
  test("a node that joins learns who is present, and only its room learns that it came or left", async () => {
    const server = await start();
    const one = await Client.joined(server, ada);
    const elsewhere = await Client.joined(server, eve, "another-cluster");
    const two = await Client.open(server);
    two.join(bob);
    expect(await two.next()).toEqual({ type: "joined", node: bob, members: [ada], seed: null });
    expect(await one.next()).toEqual({ type: "present", node: bob });
    two.say({ type: "leave" });
    expect(await one.next()).toEqual({ type: "absent", node: bob });
    expect(await two.next()).toEqual({ type: "closed", code: 1000 });
    elsewhere.say({ type: "signal", to: ada, session: "1", payload: "x" });
    expect(await elsewhere.next()).toEqual({ type: "undeliverable", to: ada, session: "1" });
  });

  test("a room holds 250 clients from one address, and each learns of all @long", async () => {
    const server = await start();
    const nodes = Array.from({ length: 249 }, (_, i) => `${i + 1}`.padStart(32, "0") as NodeId);
    for (const node of nodes) (await Client.joined(server, node)).socket.removeAllListeners("message");
    const last = await Client.open(server);
    last.join(ada);
    expect(await last.next()).toMatchObject({ members: nodes.slice(0, 64) });
    for (const node of nodes.slice(64)) expect(await last.next()).toEqual({ type: "present", node });
  });

  test("a tab's signal to itself is echoed, so the tab can check that its socket is alive", async () => {
    const client = await Client.joined(await start(), ada);
    client.say({ type: "signal", to: ada, session: "probe", payload: "" });
    expect(await client.next()).toMatchObject({ type: "signal", from: ada });
  });

  test("a signal reaches its target with the sender's true id and only the known fields", async () => {
    const server = await start();
    const one = await Client.joined(server, ada);
    const two = await Client.joined(server, bob);
    await one.next();
    two.say({ type: "signal", to: ada, session: "7", payload: "offer" });
    expect(await one.next()).toEqual({ type: "signal", from: bob, session: "7", payload: "offer" });
    two.say({ type: "signal", to: ada, session: "7", payload: "offer", from: eve });
    expect(await two.next()).toEqual(error("malformed"));
  });

  test("relay envelopes of any size reach their target with the sender's id, unless relaying is off", async () => {
    for (const relay of [true, false]) {
      const server = await start({ relay });
      const one = await Client.joined(server, ada);
      const two = await Client.joined(server, bob);
      await one.next();
      two.socket.send(encodeRelay(ada, new Uint8Array(65_536)));
      two.socket.send(encodeRelay(ada, new Uint8Array([1, 2, 3])));
      two.say({ type: "signal", to: ada, session: "1", payload: "after" });
      if (relay) {
        expect(await one.next()).toMatchObject({ type: "relay", from: bob, bytes: { length: 65_536 } });
        expect(await one.next()).toEqual({ type: "relay", from: bob, bytes: [1, 2, 3] });
      }
      expect(await one.next()).toMatchObject({ type: "signal", payload: "after" });
      two.socket.send(encodeRelay(eve, new Uint8Array([1])));
      expect(await two.next()).toEqual({ type: "undeliverable", to: eve, session: "relay" });
    }
  });

  test("tabs learn the seed's id and exchange envelopes with it, and no tab can join under that id", async () => {
    const server = await start();
    const early = await Client.joined(server, bob);
    const room = server.attachSeed("shop", seed);
    const heard: unknown[] = [];
    room.listen({
      absent: (node) => heard.push(["absent", node]),
      relay: (from, payload) => {
        heard.push([from, [...payload]]);
        room.send(from, new Uint8Array([9]));
      },
      drained: () => {},
    });
    expect(await early.next()).toEqual({ type: "joined", node: bob, members: [], seed });
    const client = await Client.open(server);
    client.join(ada);
    expect(await client.next()).toEqual({ type: "joined", node: ada, members: [bob], seed });
    client.socket.send(encodeRelay(seed, new Uint8Array([4, 2])));
    expect(await client.next()).toEqual({ type: "relay", from: seed, bytes: [9] });
    client.say({ type: "leave" });
    expect(await client.next()).toEqual({ type: "closed", code: 1000 });
    expect(heard).toEqual([
      [ada, [4, 2]],
      ["absent", ada],
    ]);
    expect(room.send(ada, new Uint8Array([1]))).toBe(false);
    const thief = await Client.open(server);
    thief.join(seed);
    expect(await thief.next()).toEqual(error("duplicate-node"));
  });
});

describe("bad input", () => {
  test.each([
    ["no JSON", "}{", "malformed"],
    ["an unknown type", JSON.stringify({ type: "obey" }), "malformed"],
    ["a bad node id", JSON.stringify(joinMessage("shop", "me" as NodeId, "0".repeat(32))), "malformed"],
    ["a bad cluster name", JSON.stringify(joinMessage("../etc", ada, "0".repeat(32))), "malformed"],
    ["a text over 64 KiB", JSON.stringify({ type: "leave", more: "x".repeat(70_000) }), "oversized"],
    ["a prototype", '{"type":"leave","__proto__":{"admin":true}}', "malformed"],
    ["half an envelope", new Uint8Array([2, 2, 3]), "malformed"],
    ["a signal before the join", JSON.stringify({ type: "signal", to: ada, session: "1", payload: "" }), "not-joined"],
  ])("%s is refused with an error code, and the third time closes the socket", async (_, data, code) => {
    const server = await start();
    const witness = await Client.joined(server, bob);
    const client = await Client.open(server);
    for (let i = 0; i < 3; i++) client.socket.send(data);
    for (let i = 0; i < 3; i++) expect(await client.next()).toEqual(error(code));
    expect(await client.next()).toEqual(closed);
    witness.say({ type: "signal", to: eve, session: "1", payload: "" });
    expect(await witness.next()).toMatchObject({ type: "undeliverable" });
  });

  test("two bad messages are tolerated, a third closes the socket even after a good one", async () => {
    const server = await start();
    const client = await Client.open(server);
    client.socket.send("rubbish");
    client.socket.send("rubbish");
    client.join(ada);
    for (const wanted of [error("malformed"), error("malformed"), expect.objectContaining({ type: "joined" })])
      expect(await client.next()).toEqual(wanted);
    client.join(ada);
    expect(await client.next()).toEqual(error("malformed"));
    expect(await client.next()).toEqual(closed);
  });

  test("other protocols are refused in a form that they read, and the operator is told once of each", async () => {
    const notices: string[] = [];
    const server = await start({ onNotice: (text) => notices.push(text) });
    for (const protocol of [1, 1, 99, 99]) {
      const client = await Client.open(server);
      client.say({ type: "join", protocol, cluster: "shop", node: ada });
      const refusal = protocol === 1 ? error("protocol-version") : { type: "other-protocol", protocol: 2 };
      expect(await client.next()).toEqual(refusal);
      expect(await client.next()).toEqual(closed);
    }
    expect(notices).toEqual([expect.stringContaining("an older release"), expect.stringContaining("a newer release")]);
  });

  test("a frame over 128 KiB closes only its own socket", async () => {
    const server = await start();
    const client = await Client.joined(server, ada);
    client.socket.send(new Uint8Array(131_073));
    expect(await client.next()).toMatchObject({ type: "closed", code: 1009 });
    await Client.joined(server, bob);
  });

  test("a socket is closed if a megabyte arrives without completing a message", async () => {
    const client = await Client.joined(await start(), ada);
    client.socket.send("{", { fin: false });
    for (let i = 0; i < 9_000; i++) client.socket.pong(new Uint8Array(125));
    expect(await client.next()).toMatchObject({ type: "closed" });
  });

  test("a node that finds the room full, or too many rooms, is refused with a specific error", async () => {
    const server = await start({ limits: { foreignRoomMax: 2, roomsMax: 2 } });
    await Client.joined(server, ada, "shop", { key: ada });
    await Client.joined(server, bob);
    const third = await Client.open(server);
    third.join(eve);
    expect(await third.next()).toEqual(error("room-full"));
    expect(await third.next()).toEqual(closed);
    await Client.joined(server, eve, "second");
    const fourth = await Client.open(server);
    fourth.join(eve, "third");
    expect(await fourth.next()).toEqual(error("too-many-rooms"));
    // A node that is already in the full room may join again.
    await Client.joined(server, ada, "shop", { key: ada });
  });

  test("a socket that does not join in time is closed", async () => {
    const client = await Client.open(await start({ limits: { joinWithinMs: 20 } }));
    expect(await client.next()).toEqual(error("not-joined"));
    expect(await client.next()).toEqual(closed);
  });

  test("a sender slightly over the rate is slowed down without loss, one far over it is closed", async () => {
    const slow = await start({ limits: { textsPerSecond: 500, textsBurst: 10 } });
    const patient = await Client.joined(slow, ada);
    for (let i = 0; i < 60; i++) patient.say({ type: "signal", to: bob, session: `${i + 1}`, payload: "" });
    for (let i = 0; i < 60; i++)
      expect(await patient.next()).toEqual({ type: "undeliverable", to: bob, session: `${i + 1}` });

    const strict = await start({ limits: { textsPerSecond: 1, textsBurst: 10, pauseMsMax: 20 } });
    const flooding = await Client.joined(strict, ada);
    for (let i = 0; i < 60; i++) flooding.say({ type: "signal", to: bob, session: "1", payload: "" });
    let last = await flooding.next();
    while ((last as ServerMessage).type === "undeliverable") last = await flooding.next();
    expect(last).toEqual(error("rate-limited"));
    expect(await flooding.next()).toEqual(closed);
  });

  test("a socket that answers no pings is closed", async () => {
    const server = await start({ limits: { pingMs: 20 } });
    const witness = await Client.joined(server, bob);
    const dead = new WebSocket(server.signalAddress, { autoPong: false });
    dead.on("open", () => dead.send(JSON.stringify(joinMessage("shop", ada, "0".repeat(32)))));
    dead.on("error", () => {});
    expect(await witness.next()).toEqual({ type: "present", node: ada });
    expect(await witness.next()).toEqual({ type: "absent", node: ada });
  });

  test("a socket whose page sends nothing is pinged before a load balancer's 30 seconds are over", async () => {
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const server = await start();
    vi.advanceTimersByTime(4_000);
    const idle = await Client.joined(server, ada);
    const pings = vi.fn();
    idle.socket.on("ping", pings);
    vi.advanceTimersByTime(28_000);
    await idle.standing();
    expect(pings).toHaveBeenCalledOnce();
  });

  test("a socket whose messages arrive is kept, even if its pongs do not", async () => {
    const server = await start({ limits: { pingMs: 100 } });
    const busy = new WebSocket(server.signalAddress, { autoPong: false });
    busy.on("open", () => busy.send(JSON.stringify(joinMessage("shop", ada, "0".repeat(32)))));
    busy.on("error", () => {});
    let pings = 0;
    await new Promise((resolve) => {
      busy.on("ping", () => (++pings === 4 ? resolve(undefined) : busy.send(encodeRelay(ada, Uint8Array.of(1)))));
      busy.on("close", resolve);
    });
    expect(pings).toBe(4);
    busy.terminate();
  });

  test("a socket that does not read is closed before its backlog grows", async () => {
    const server = await start({ limits: { bufferedBytesMax: 200_000 } });
    const lazy = await Client.joined(server, ada);
    const busy = await Client.joined(server, bob);
    lazy.socket.pause();
    // Far more than the kernel buffers between the two.
    const sending = setInterval(() => {
      for (let i = 0; i < 16; i++) busy.socket.send(encodeRelay(ada, new Uint8Array(65_536)));
    }, 1);
    try {
      expect(await busy.next()).toEqual({ type: "absent", node: ada });
    } finally {
      clearInterval(sending);
    }
  });
});
