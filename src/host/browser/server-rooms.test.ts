import { expect, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { LeapingClock } from "../driver/leaping-clock.ts";
import { SERVERS_MAX } from "../wire/signaling-news.ts";
import type { ServerMessage } from "../wire/signaling.ts";
import { ServerRooms } from "./server-rooms.ts";
import type { SocketConstructor } from "./socket-like.ts";
import type { SignalingHandlers } from "./signaling.ts";

const [self, ada, seed] = ["1", "2", "3"].map((digit) => digit.repeat(32)) as [NodeId, NodeId, NodeId];
const [ONE, TWO] = ["ws://one.test", "ws://two.test"];

function world(...seeds: string[]) {
  const open = new Map<string, EventTarget>();
  const story: string[] = [];
  const clock = new LeapingClock();
  class Socket extends EventTarget {
    readonly #address: string;
    constructor(address: string) {
      super();
      open.set((this.#address = address), this);
    }
    send = (data: unknown): void => {
      if (typeof data !== "string" || !data.includes('"probe"')) story.push(`sent to ${this.#address}`);
      else this.dispatchEvent(new MessageEvent("message", { data: '{"type":"probe-reply"}' }));
    };
    close = (): void => void open.delete(this.#address);
  }
  const socket = Socket as unknown as SocketConstructor;
  const rooms = new ServerRooms({ self, cluster: "a", seeds, clock, random: (count) => new Uint8Array(count), socket });
  rooms.start(new Proxy({} as SignalingHandlers, { get: (_, name) => () => story.push(String(name)) }));
  const says = (address: string, message: ServerMessage) =>
    open.get(address)!.dispatchEvent(new MessageEvent("message", { data: JSON.stringify(message) }));
  const joins = (address: string) => says(address, { type: "joined", node: self, members: [ada], seed });
  const stops = (address: string) => open.get(address)!.dispatchEvent(new Event("close"));
  return { rooms, clock, story, says, joins, stops, addresses: () => [...open.keys()] };
}

test("a node keeps its server until it leaves it, and the room is down only when all servers are", () => {
  const { rooms, story, says, joins, stops } = world(ONE, TWO);
  joins(TWO);
  joins(ONE);
  rooms.relay(ada, new Uint8Array(1));
  says(TWO, { type: "absent", node: ada });
  rooms.relay(ada, new Uint8Array(1));
  expect(story.splice(0)).toEqual(["joined", "joined", `sent to ${TWO}`, "absent", "present", `sent to ${ONE}`]);
  stops(ONE);
  stops(TWO);
  expect(story).toEqual(["absent", "joined", "down"]);
});

test("if two addresses lead to one server, one is suspended until the other fails", async () => {
  const { clock, story, says, joins, stops, addresses } = world(ONE, TWO);
  joins(ONE);
  says(ONE, { type: "error", code: "duplicate-node", message: "" });
  joins(TWO);
  await clock.pass(60_000);
  expect(addresses()).toEqual([TWO]);
  stops(TWO);
  expect(addresses()).toEqual([ONE]);
  expect(story).not.toContain("refused");
});

test("learned servers are bounded in number, and exclude duplicates and another computer's localhost", () => {
  const { rooms, clock, joins, addresses } = world(ONE);
  joins(ONE);
  const learn = (node: NodeId, address: string) => rooms.learn(seed, { iceServers: [], servers: [{ node, address }] });
  learn(seed, TWO);
  learn(ada, "ws://localhost:1/signal");
  learn(ada, "ws://172.17.0.2:1/signal");
  expect(addresses()).toEqual([ONE]);
  for (let port = 1; port <= 20; port++) learn(ada, `${TWO}:${port}`);
  expect(addresses()).toHaveLength(1 + SERVERS_MAX);
  rooms.close();
  expect([addresses(), clock.pending]).toEqual([[], 0]);
});
