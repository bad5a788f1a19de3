/** A guest and a member in this browser's room, with real WebRTC and with the room's relay. */

import { expect, onTestFinished, test } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { guestOptions, issuer, MEMBER } from "../wire/testing/guest-ends.ts";
import { LateTransport } from "./late-transport.ts";
import { pageClock } from "./page-clock.ts";
import { SAME_BROWSER } from "./signaling.ts";

const random = (count: number) => crypto.getRandomValues(new Uint8Array(count));

function noWebRtc(): never {
  throw new Error("no WebRTC here");
}

test.each([
  ["webrtc", "the guest", "1"],
  ["webrtc", "the member", "9"],
  ["relayed", "the guest", "1"],
  ["relayed", "the member", "9"],
])("a %s link carries a large message each way when %s dials", async (kind, _, digit) => {
  const own = { ...issuer, cluster: `test-${crypto.randomUUID()}` };
  const common = { ...own, seeds: [SAME_BROWSER], random, clock: pageClock };
  const stories = [{ self: MEMBER }, guestOptions(digit, own)].map((who) => {
    const transport = new LateTransport({ ...common, ...who, ...(kind === "relayed" && { makeConnection: noWebRtc }) });
    onTestFinished(() => transport.close());
    const story: unknown[] = [];
    const use = (peer: NodeId, current: string): void => {
      if (current !== kind) return;
      story.unshift(kind);
      transport.send(peer, new Uint8Array(200_000), "foreground");
    };
    void transport.open({
      connected(peer, link) {
        story.push(link.guest?.role);
        use(peer, link.kind);
      },
      moved: use,
      received: (_peer, { length }) => story.push(length),
      refused: (error) => story.push(error),
      lost() {},
    });
    return story;
  });
  await expect
    .poll(() => stories, { timeout: 60_000 })
    .toEqual([
      [kind, "pupil", 200_000],
      [kind, undefined, 200_000],
    ]);
});
