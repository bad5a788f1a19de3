import { expect, test } from "vitest";
import type { Message } from "../protocol/message.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import { IdlePace } from "./idle-pace.ts";
import { PeerSender } from "./peer-sender.ts";

const [SELF, LINKED, ROUTED] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];
const STILL_WORKING = { kind: "still-working" } as const;

/** `oldest` is the protocol version of the ring's oldest member, and `linkedReads` that of the only linked one. */
function senderWith(oldest: number, linkedReads: number) {
  const env = new StubEnvironment(SELF, viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  env.protocol = oldest;
  const detector = {
    epochOf: () => 1,
    readsOf: (node: string) => (node === LINKED ? linkedReads : undefined),
    reachable: () => true,
    pace: new IdlePace(env),
  };
  const routes = { routes: (node: string) => node === ROUTED, epochOf: () => 1, send: () => true };
  return new PeerSender(env, detector, { mayReceive: () => true, sent: () => undefined }, routes);
}

test("a routed peer is sent only what every member on the way can pass on", () => {
  expect([5, 4, 3].map((oldest) => senderWith(oldest, 5).versionWith(ROUTED))).toEqual([5, 4, 4]);
  expect(senderWith(4, 5).versionWith(LINKED)).toBe(5);
  expect(senderWith(4, 5).send(ROUTED, STILL_WORKING, "foreground")).toBe(false);
});

test("a routed message is not passed to a member that cannot read what it carries", () => {
  const sender = { node: SELF, version: 1, epoch: 1 };
  const routed = { kind: "routed", to: ROUTED, epoch: 1, sender, relays: [], lane: "foreground" } as const;
  const carrying = (message: Message, reads: number) =>
    senderWith(5, reads).send(LINKED, { ...routed, message } as Message, "foreground");
  expect([carrying(STILL_WORKING, 5), carrying(STILL_WORKING, 4)]).toEqual([true, false]);
  expect(carrying({ kind: "probe", sequence: 1, target: ROUTED }, 4)).toBe(true);
});
