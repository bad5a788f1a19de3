import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { encodeRelay } from "../wire/signaling.ts";
import { SignalingClient } from "./signaling-client.ts";
import type { SocketLike } from "./socket-like.ts";
import type { SignalingHandlers } from "./signaling.ts";
import { ManualClock } from "../driver/testing/manual-clock.ts";

const [ada, bob, seed] = ["a", "b", "5"].map((digit) => digit.repeat(32)) as [NodeId, NodeId, NodeId];

type Listener = (event: { readonly data: unknown }) => void;

/** A fake socket whose remote end is controlled by the test. */
class FakeSocket implements SocketLike {
  binaryType = "blob";
  bufferedAmount = 0;
  closed = false;
  isDead = false;
  readonly sent: unknown[] = [];
  readonly #listeners = new Map<string, Listener>();

  addEventListener(type: string, listener: Listener | (() => void)): void {
    this.#listeners.set(type, listener);
  }
  send(data: string | Uint8Array): void {
    this.sent.push(typeof data === "string" ? JSON.parse(data) : data);
    if (!this.isDead && data === '{"type":"probe"}') this.happens("message", '{"type":"probe-reply"}');
  }
  close(): void {
    this.closed = true;
  }
  happens(type: "open" | "message" | "close" | "error", data?: unknown): void {
    this.#listeners.get(type)?.({ data });
  }
  says(message: unknown): void {
    this.happens("message", JSON.stringify(message));
  }
}

/** Creates a client with a manual clock, and records its sockets and events. */
function world(server = "ws://one") {
  const sockets: (FakeSocket & { readonly address: string })[] = [];
  const told: unknown[] = [];
  const clock = new ManualClock();
  const client = new SignalingClient(server, {
    self: ada,
    cluster: "shop",
    random: (count) => new Uint8Array(count),
    clock,
    socket: class extends FakeSocket {
      readonly address: string;
      constructor(address: string) {
        super();
        this.address = address;
        if (address === "bad") throw new SyntaxError("no address");
        sockets.push(this);
      }
    },
  });
  const tell =
    (name: string) =>
    (...facts: unknown[]): void =>
      void told.push([name, ...facts]);
  const handlers: SignalingHandlers = {
    joined: tell("joined"),
    present: tell("present"),
    absent: tell("absent"),
    signal: tell("signal"),
    undeliverable: tell("undeliverable"),
    relay: tell("relay"),
    drained: tell("drained"),
    refused: (error) => told.push(["refused", error.code]),
    down: tell("down"),
  };
  client.start(handlers);
  return {
    client,
    sockets,
    told,
    latest: () => sockets.at(-1)!,
    join: () => {
      sockets.at(-1)!.happens("open");
      sockets.at(-1)!.says({ type: "joined", node: ada, members: [], seed: null });
    },
    holdUp: (ms: number) => clock.holdUp(ms),
    pass: (ms: number) => clock.advance(ms),
  };
}

test("a reply that arrived while the page was busy is read before the connection times out", () => {
  const { sockets, told, holdUp, join, pass } = world();
  holdUp(60_000);
  join();
  pass(60_000);
  expect(sockets).toHaveLength(1);
  expect(told).toEqual([["joined", [], undefined]]);
});

test("the client joins when the socket opens, and reports what the server says", () => {
  const { client, latest, told } = world();
  expect(client.signal(bob, "1", "too early")).toBe(false);
  latest().happens("open");
  expect(latest().sent).toEqual([
    { type: "join", protocol: 2, cluster: "shop", node: ada, ticket: { key: "0".repeat(32), token: "" } },
  ]);
  expect(client.relay(bob, new Uint8Array(1))).toBe(false);
  latest().says({ type: "joined", node: ada, members: [bob], seed });
  latest().says({ type: "present", node: bob });
  latest().says({ type: "absent", node: bob });
  latest().says({ type: "signal", from: bob, session: "7", payload: "offer" });
  latest().says({ type: "undeliverable", to: bob, session: "7" });
  latest().happens("message", encodeRelay(bob, new Uint8Array([1, 2])).slice().buffer);
  expect(told).toEqual([
    ["joined", [bob], seed],
    ["present", bob],
    ["absent", bob],
    ["signal", bob, "7", "offer"],
    ["undeliverable", bob, "7"],
    ["relay", bob, new Uint8Array([1, 2])],
  ]);
  expect(client.signal(bob, "8", "x")).toBe(true);
  expect(latest().sent.at(-1)).toEqual({ type: "signal", to: bob, session: "8", payload: "x" });
});

// Paper: E19.
test("a lost server is retried after 250 ms, doubling up to 10 s, until the client has joined", () => {
  const { sockets, latest, told, join, pass, client } = world();
  join();
  latest().happens("close");
  expect(told.at(-1)).toEqual(["down"]);
  expect(client.signal(bob, "1", "x")).toBe(false);
  const waits: number[] = [];
  for (let i = 0; i < 8; i++) {
    const before = sockets.length;
    let waited = 0;
    while (sockets.length === before) {
      pass(250);
      waited += 250;
    }
    waits.push(waited);
    latest().happens("error");
    latest().happens("close");
  }
  expect(waits).toEqual([250, 500, 1_000, 2_000, 4_000, 8_000, 10_000, 10_000]);
  pass(10_000);
  join();
  latest().happens("close");
  pass(250);
  expect(sockets).toHaveLength(11);
});

test("the client reconnects if joining times out", () => {
  const { sockets, pass } = world();
  sockets[0]!.happens("open");
  pass(5_000);
  expect(sockets[0]!.closed).toBe(true);
  pass(250);
  expect(sockets.map(({ address }) => address)).toEqual(["ws://one", "ws://one"]);
  // Messages of the first socket are ignored now.
  sockets[0]!.says({ type: "joined", node: ada, members: [], seed: null });
  sockets[0]!.happens("close");
  pass(4_000);
  expect(sockets).toHaveLength(2);
});

test("a refusal is reported, and the retry uses the longest backoff", () => {
  const { sockets, latest, told, pass } = world();
  latest().happens("open");
  latest().says({ type: "error", code: "room-full", message: "The room is full." });
  latest().happens("close");
  expect(told).toEqual([["refused", "room-full"]]);
  pass(9_999);
  expect(sockets).toHaveLength(1);
  pass(1);
  expect(sockets).toHaveLength(2);
});

test("a refusal stays available until a later attempt joins or finds no server", () => {
  const { client, latest, join, pass } = world();
  for (const nextAttempt of [() => latest().happens("close"), join]) {
    latest().says({ type: "error", code: "room-full", message: "The server is full." });
    latest().happens("close");
    pass(10_000);
    expect(client.refusal?.code).toBe("room-full");
    nextAttempt();
    expect(client.refusal).toBeUndefined();
    pass(10_000);
  }
});

test("an invalid message ends the connection and is reported, and so is an invalid address", () => {
  const { latest, told, join } = world();
  join();
  latest().says({ type: "joined", members: "all" });
  expect(told.slice(1)).toEqual([["refused", "malformed-message"], ["down"]]);
  expect(latest().closed).toBe(true);
  expect(world("bad").told).toEqual([["refused", "bad-address"]]);
});

test("restart reconnects immediately; close leaves the room and does not reconnect", () => {
  const { client, sockets, latest, told, join, pass } = world();
  join();
  client.restart();
  expect(told.at(-1)).toEqual(["down"]);
  expect(sockets[0]!.closed).toBe(true);
  expect(sockets).toHaveLength(2);
  join();
  client.close();
  client.close();
  expect(latest().sent.at(-1)).toEqual({ type: "leave" });
  expect(latest().closed).toBe(true);
  latest().happens("close");
  client.restart();
  pass(60_000);
  expect(sockets).toHaveLength(2);
});

test("a suspended client leaves in every state, and stays away until it is restarted", () => {
  const { client, sockets, latest, told, join, pass } = world();
  join();
  client.suspend();
  expect(told.at(-1)).toEqual(["down"]);
  expect([latest().closed, latest().sent.length]).toEqual([true, 1]);
  latest().happens("close");
  pass(60_000);
  expect(sockets).toHaveLength(1);
  client.restart();
  expect(sockets).toHaveLength(2);
  // Suspend while the client is waiting to retry.
  latest().happens("close");
  client.suspend();
  pass(60_000);
  expect(sockets).toHaveLength(2);
  client.restart();
  join();
  expect(told.at(-1)).toEqual(["joined", [], undefined]);
});

test("drained is called after a full buffer was read and has emptied", () => {
  const { client, latest, told, join, pass } = world();
  join();
  latest().bufferedAmount = 2_000_000;
  expect(client.bufferedBytes).toBe(2_000_000);
  pass(1_000);
  expect(told).toHaveLength(1);
  latest().bufferedAmount = 0;
  pass(20);
  expect(told.at(-1)).toEqual(["drained"]);
  pass(1_000);
  expect(told).toHaveLength(2);
});

test.each([
  ["within 35 seconds of its last message", false, 33_000],
  ["within seconds when the page wakes", true, 3_500],
])("a socket that looks open but carries nothing is replaced %s", (_, wakes, withinMs) => {
  const { client, sockets, latest, told, join, pass } = world();
  join();
  client.wake();
  pass(53_000);
  expect(told).toHaveLength(1);
  latest().isDead = true;
  if (wakes) client.wake();
  pass(withinMs);
  expect(told.at(-1)).toEqual(["down"]);
  expect(sockets.map(({ closed }) => closed)).toEqual([true, false]);
});

test("an idle socket carries a message well within a load balancer's 30 seconds, again and again", () => {
  const { latest, join, pass } = world();
  join();
  for (let round = 0; round < 4; round++) {
    const { length } = latest().sent;
    pass(27_000);
    expect(latest().sent.length).toBeGreaterThan(length);
  }
});

test("a silent link costs the socket only if the socket is silent too", () => {
  const { client, sockets, latest, join, pass } = world();
  join();
  pass(10_000);
  latest().says({ type: "present", node: bob });
  client.restartIfSilent();
  pass(10_000);
  expect(sockets).toHaveLength(1);
  client.restartIfSilent();
  expect(sockets).toHaveLength(2);
});

test("in a tunnel, one attempt follows another, and some wait long enough for a very slow line", () => {
  const { sockets, told, join, pass } = world();
  pass(10_600 + 14_000);
  expect(sockets).toHaveLength(3);
  pass(1_500);
  expect(sockets).toHaveLength(4);
  join();
  expect(told).toHaveLength(1);
});

test("waking skips the retry delay, unless the client is suspended", () => {
  const { client, sockets, latest } = world();
  latest().happens("close");
  client.wake();
  client.wake();
  expect(sockets).toHaveLength(2);
  latest().happens("close");
  client.suspend();
  client.wake();
  expect(sockets).toHaveLength(2);
});

test.each([true, false])("a socket that does not open is replaced early only behind a balancer (%s)", (isBalanced) => {
  const { client, sockets, join, pass } = world();
  join();
  client.isBalanced = isBalanced;
  client.restart();
  pass(3_000);
  expect(sockets).toHaveLength(isBalanced ? 3 : 2);
});

test.each([
  [{ type: "other-protocol", protocol: 3 }, "server", "Reload this page"],
  [{ type: "error", code: "protocol-version", message: "" }, undefined, "Its operator must upgrade it"],
] as const)("the refusal %o says which side is outdated", (refusal, newer, advice) => {
  const { client, latest } = world();
  latest().happens("open");
  latest().says(refusal);
  expect(client.refusal).toMatchObject({ newer, message: expect.stringContaining(advice) as string });
});
