import { expect, test } from "vitest";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";
import { decodeLinkPayload, type Route } from "../wire/link-payload.ts";
import { MemberSignaling } from "./member-signaling.ts";

const node = (n: number) => n.toString(16).padStart(32, "0") as NodeId;
const self = node(1);
const [guest, refused] = [guestId("a".repeat(20), "0001"), guestId("b".repeat(20), "0001")];
let nowMs = 0;
const clock: Clock = { now: () => nowMs, wall: () => nowMs, after: () => () => {} };

/** A node with these neighbours, the messages that it has sent, and the signals that it has received. */
function member(neighbours: readonly NodeId[]) {
  const sent: { to: NodeId; route: Route }[] = [];
  const arrived: { route: Route; via: NodeId }[] = [];
  const signaling = new MemberSignaling({
    self,
    clock,
    random: (count) => new Uint8Array(count),
    neighbours: () => [...neighbours],
    isAdmitted: (node) => node === guest,
    send: (to, message) => {
      const payload = decodeLinkPayload(message);
      if (payload.kind === "route") sent.push({ to, route: payload.route });
    },
    arrived: (route, via) => arrived.push({ route, via }),
  });
  return { signaling, sent, arrived };
}
const route = (more: Partial<Route> = {}): Route => ({
  to: node(9),
  from: node(5),
  session: 7,
  sequence: 1,
  hops: 2,
  payload: "signal",
  ...more,
});

test("a signal goes through the neighbour that delivered the peer's signal, or else through up to 16", () => {
  const few = member([node(2), node(3)]);
  few.signaling.send(node(9), 7, 1, "signal", node(3));
  expect(few.sent).toEqual([{ to: node(3), route: route({ from: self }) }]);
  few.signaling.send(node(9), 7, 2, "signal", node(8));
  expect(few.sent.slice(1).map(({ to }) => to)).toEqual([node(2), node(3)]);
  const many = member(Array.from({ length: 60 }, (_, i) => node(i + 2)));
  many.signaling.send(node(100), 7, 1, "signal", undefined);
  expect(new Set(many.sent.map(({ to }) => to)).size).toBe(16);
});

test("a signal for this node is delivered once, however many copies arrive", () => {
  const { signaling, arrived, sent } = member([node(2), node(3)]);
  for (const via of [node(2), node(3)]) signaling.receive(route({ to: self }), via);
  expect(arrived).toEqual([{ route: route({ to: self }), via: node(2) }]);
  signaling.receive(route({ to: self, sequence: 2 }), node(3));
  expect(arrived).toHaveLength(2);
  // The node ignores its own signal when it loops back.
  signaling.receive(route({ to: self, from: self, sequence: 3 }), node(3));
  expect(arrived).toHaveLength(2);
  expect(sent).toEqual([]);
});

test("a signal for a neighbour is forwarded only to it, with one hop less", () => {
  const { signaling, sent } = member([node(2), node(3), node(9)]);
  signaling.receive(route(), node(2));
  expect(sent).toEqual([{ to: node(9), route: route({ hops: 1 }) }]);
  signaling.receive(route(), node(3));
  expect(sent).toHaveLength(1);
});

test("a signal for an unknown node is forwarded one more hop, never backwards, and only if hops remain", () => {
  const { signaling, sent } = member([node(2), node(3), node(4), node(5)]);
  signaling.receive(route(), node(2));
  // It goes neither to the neighbour that delivered it nor to its original sender.
  expect(sent.map(({ to }) => to)).toEqual([node(3), node(4)]);
  signaling.receive(route({ sequence: 2, hops: 1 }), node(2));
  expect(sent).toHaveLength(2);
});

test("a neighbour that sends too many signals is limited for a while, and others are not affected", () => {
  const { signaling, sent } = member([node(2), node(3), node(9)]);
  for (let i = 0; i < 1_000; i++) signaling.receive(route({ sequence: i }), node(2));
  expect(sent).toHaveLength(200);
  signaling.receive(route({ sequence: 5_000 }), node(3));
  expect(sent).toHaveLength(201);
  nowMs += 1_000;
  for (let i = 0; i < 100; i++) signaling.receive(route({ sequence: 6_000 + i }), node(2));
  expect(sent).toHaveLength(251);
});

test("a signal with no hops left is dropped, even if its target is a neighbour", () => {
  const { signaling, sent } = member([node(2), node(9)]);
  signaling.receive(route({ hops: 0 }), node(2));
  expect(sent).toEqual([]);
});

test("no signal is forwarded from or to a guest that is not admitted", () => {
  const { signaling, sent } = member([node(2), node(9)]);
  signaling.receive(route({ from: refused }), refused);
  signaling.receive(route({ to: refused }), node(2));
  expect(sent).toEqual([]);
});

test("a guest pays by size for its signals and for the replies, and members keep their allowance", () => {
  const { signaling, sent } = member([node(2), node(9)]);
  const payload = "x".repeat(10_000);
  for (let sequence = 0; sequence < 300; sequence++) {
    signaling.receive(route({ from: guest, to: node(2), sequence, payload }), guest);
    signaling.receive(route({ from: node(2), to: guest, sequence, payload }), node(2));
  }
  expect(sent.splice(0)).toHaveLength(20);
  signaling.receive(route(), node(2));
  expect(sent).toMatchObject([{ to: node(9) }]);
});
