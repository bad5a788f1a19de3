/** Channels and presence among two members and two light clients, which have no link to each other. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { Store } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { InvalidArgumentError } from "../../host/driver/arguments.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { type Presence, presence } from "../../presence.ts";
import { ChannelLimitError } from "./channels.ts";

let cluster: MemoryCluster;
let [a, b, phone, tablet] = [] as unknown as [Store, Store, Store, Store];
const pass = (ms: number) => cluster.clock.pass(ms);

beforeEach(async () => {
  cluster = new MemoryCluster("channels");
  [a, b] = [await cluster.open(1), await cluster.open(2)];
  [phone, tablet] = [await cluster.open(3, true), await cluster.open(4, true)];
});
afterEach(() => cluster.close());

function receivedAt(store: Store, name = "chat"): unknown[] {
  const received: unknown[] = [];
  store.channel(name).on((message) => received.push(message));
  return received;
}

describe("a channel", () => {
  test("delivers messages once and in order to all other nodes, and stores nothing", async () => {
    const received = [receivedAt(a), receivedAt(b), receivedAt(tablet), receivedAt(phone), receivedAt(a, "other")];
    const effects = new Set<string>();
    a.inspector.observe({ stepped: (_, all) => all.forEach(({ kind }) => effects.add(kind)), stored: () => undefined });
    const sent = [1, null, "\ud800 ä", { list: [false] }];
    const chat = phone.channel("chat");
    for (const message of sent) chat.send(message);
    await pass(0);
    expect(received).toEqual([sent, sent, sent, [], []]);
    expect([...effects]).toEqual(["channel-heard", "send"]);
  });

  test("does not relay a message if the sender has a link to every node", async () => {
    const effects: string[] = [];
    b.inspector.observe({ stepped: (_, all) => effects.push(...all.map(({ kind }) => kind)), stored: () => undefined });
    a.channel("chat").send("hello");
    await pass(0);
    expect(effects).toEqual(["channel-heard"]);
  });

  test("delivers a reply only to the sender", async () => {
    const received = [receivedAt(a), receivedAt(phone)];
    const chat = tablet.channel("chat");
    chat.on((_, from) => chat.send("pong", [from]));
    phone.channel("chat").send("ping");
    await pass(0);
    expect(received).toEqual([["ping"], ["pong"]]);
  });

  test("rejects invalid arguments, oversized messages and excess messages, and still works afterwards", async () => {
    const received = receivedAt(b);
    const chat = a.channel("chat");
    for (const name of ["", "x".repeat(257), "\ud800", 7])
      expect(() => a.channel(name as string)).toThrow(InvalidArgumentError);
    for (const message of [undefined, new Map(), NaN]) expect(() => chat.send(message)).toThrow(InvalidArgumentError);
    for (const to of [["ada"], nodeId(2)]) expect(() => chat.send(1, to as string[])).toThrow(InvalidArgumentError);
    expect(() => chat.on(undefined as never)).toThrow(InvalidArgumentError);
    expect(() => chat.send("ä".repeat(8_192))).toThrow(ChannelLimitError);
    chat.send("ä".repeat(8_191));
    for (let i = 1; i < 120; i++) chat.send(i);
    expect(() => chat.send(120)).toThrow(expect.objectContaining({ code: "channel-limit", limit: "rate" }));
    await pass(1_000);
    for (let i = 0; i < 60; i++) chat.send(i);
    await pass(0);
    expect(received).toHaveLength(180);
  });

  test("drops excess messages from a node that opens a new channel for each message", async () => {
    const received = receivedAt(b);
    for (let i = 0; i < 2_100; i++) a.channel("chat").send(i, [nodeId(2)]);
    await pass(0);
    expect(received).toHaveLength(2_000);
  });

  test("neither receives nor sends once closed, and leaves other channels of that name open", async () => {
    const received = receivedAt(b);
    const [closed, open] = [b.channel("chat"), b.channel("chat")];
    closed.on(() => received.push("closed"));
    open.on(() => received.push("removed"))();
    closed.close();
    a.channel("chat").send("hello");
    await pass(0);
    expect(received).toEqual(["hello"]);
    expect(() => closed.send(1)).toThrow(NotReadyError);
    await b.close();
    expect(() => open.send(1)).toThrow(NotReadyError);
    expect(() => b.channel("chat")).toThrow(NotReadyError);
  });
});

describe("presence", () => {
  const names = ({ others }: Presence<{ name: string }>) => others.current.map(({ state }) => state.name).sort();

  test("shows a new node its room immediately, batches changes, and emits nothing while idle", async () => {
    const ada = presence(phone, { name: "Ada", x: 0 });
    presence(a, { name: "elsewhere" }, "attic");
    await pass(1_000);
    const bob = presence(tablet, { name: "Bob", x: 0 });
    await pass(0);
    expect(bob.others.current).toEqual([{ node: nodeId(3), device: "zone-3", state: { name: "Ada", x: 0 } }]);
    const seen: unknown[] = [];
    bob.others.subscribe(([first]) => seen.push(first?.state.x));
    for (let x = 1; x <= 500; x++) ada.set({ x });
    await pass(15_000);
    ada.leave();
    await pass(0);
    expect(seen).toEqual([0, 500, undefined]);
    expect(names(ada)).toEqual([]);
  });

  test("removes a closed page quickly, even on nodes that had no link to it", async () => {
    const [ada, bob] = [presence(a, { name: "Ada" }), presence(tablet, { name: "Bob" })];
    const cyd = presence(phone, { name: "Cyd" });
    await pass(100);
    expect(names(bob)).toEqual(["Ada", "Cyd"]);
    await phone.close();
    await pass(1_500);
    expect([names(ada), names(bob), names(cyd)]).toEqual([["Bob"], ["Ada"], []]);
  });

  test("repairs a lost update, removes a partitioned page, and shows it again after healing", async () => {
    const [ada, bob] = [presence(phone, { name: "?" }), presence(tablet, { name: "Bob" })];
    await pass(100);
    phone.faults.lose(1_000);
    ada.set({ name: "Ada" });
    await pass(100);
    phone.faults.lose(0);
    expect(names(bob)).toEqual(["?"]);
    await pass(4_000);
    expect(names(bob)).toEqual(["Ada"]);
    for (const member of [1, 2]) cluster.hub.cut(nodeId(3), nodeId(member));
    await pass(11_000);
    expect([names(ada), names(bob), ada.others.state]).toEqual([[], [], "offline"]);
    cluster.hub.heal();
    await pass(20_000);
    expect([names(ada), names(bob), ada.others.state]).toEqual([["Bob"], ["Ada"], "live"]);
  });

  test("lists a node once if it enters twice", async () => {
    const bob = presence(b, { name: "Bob" });
    const first = presence(a, { name: "first" });
    presence(a, { name: "second" });
    await pass(5_000);
    expect(names(bob)).toEqual(["second"]);
    first.leave();
    await pass(0);
    expect(names(bob)).toEqual(["second"]);
  });

  test("rejects invalid arguments, and keeps its own copy of the state", () => {
    expect(() => presence(Promise.resolve(a) as never, {})).toThrow(/must be a store/);
    expect(() => presence(a, [])).toThrow(InvalidArgumentError);
    expect(() => presence(a, {}, 7 as never)).toThrow(InvalidArgumentError);
    const given = { name: "Ada" };
    const ada = presence(a, given);
    given.name = ada.state.name = "changed";
    expect(() => ada.set({ name: "x".repeat(16_000) })).toThrow(ChannelLimitError);
    expect(() => ada.set(new Map() as never)).toThrow(InvalidArgumentError);
    expect(ada.state).toEqual({ name: "Ada" });
  });
});
