/** Transports that share one room, in virtual time. A data channel is a pair of objects. */

import { expect } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { Prng } from "../../../base/prng.ts";
import type { NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import { codeLoading } from "../../driver/on-demand.ts";
import { issuer } from "../../wire/testing/guest-ends.ts";
import type { Signaling } from "../signaling.ts";
import { VirtualRtc } from "./virtual-rtc.ts";
import { WebRtcTransport, type WebRtcTransportOptions } from "../webrtc-transport.ts";
import { InMemoryRoom } from "./in-memory-room.ts";
import { ManualClock } from "../../driver/testing/manual-clock.ts";

/** Event loop turns and timers in virtual time. */
class VirtualTime {
  readonly clock = new ManualClock();
  readonly #turns: (() => void)[] = [];

  readonly post = (callback: () => void): void => void this.#turns.push(callback);

  /** Runs everything that happens within `forMs`, including promise callbacks. */
  async run(forMs = 100): Promise<void> {
    const untilMs = this.clock.time + forMs;
    for (;;) {
      await codeLoading();
      const turn = this.#turns.shift();
      if (turn !== undefined) turn();
      else if (!this.clock.leap(untilMs)) return;
    }
  }
}

export interface Tab {
  readonly id: NodeId;
  readonly transport: WebRtcTransport;
  readonly signaling: Signaling;
  readonly story: string[];
}

export class World {
  readonly time = new VirtualTime();
  readonly room = new InMemoryRoom(this.time.post);
  readonly rtc = new VirtualRtc(this.time.post);
  readonly tabs = new Map<NodeId, Tab>();

  async add(id: NodeId, options: Partial<WebRtcTransportOptions> = {}): Promise<Tab> {
    const prng = Prng.fromNumber(this.tabs.size + 1);
    const signaling = this.room.client(id);
    const transport = new WebRtcTransport({
      self: id,
      ...issuer,
      seeds: [],
      random: (count) => Uint8Array.from({ length: count }, () => prng.below(256)),
      clock: this.time.clock,
      greet: false,
      signaling,
      makeConnection: this.rtc.factory,
      scheduleTurn: this.time.post,
      ...options,
    });
    const story: string[] = [];
    const short = (node: NodeId | undefined) => node?.slice(0, 1) ?? "?";
    await transport.open({
      connected: (peer, { kind, guest }) =>
        story.push(`connected ${short(peer)} ${kind}${guest ? ` as ${guest.role}` : ""}`),
      // The story gives the kind of channel that a link ended up on.
      moved: (peer, kind) => {
        const at = story.findLastIndex((line) => line.startsWith(`connected ${short(peer)} relayed`));
        if (at >= 0) story[at] = story[at]!.replace("relayed", kind);
      },
      cut: (peer, isCut) => story.push(`${isCut ? "cut" : "uncut"} ${short(peer)}`),
      lost: (peer, reason) => story.push(`lost ${short(peer)}: ${reason}`),
      received: (peer, bytes) => story.push(`${short(peer)}: ${String.fromCharCode(...bytes)}`),
      refused: (error, peer) => story.push(`refused ${short(peer)}: ${error.name}`),
    });
    const tab: Tab = { id, transport, signaling, story };
    this.tabs.set(id, tab);
    await this.time.run();
    return tab;
  }

  /** Links `a` and `b` and clears what was recorded so far. */
  async linked(...pairs: (readonly [Tab, Tab])[]): Promise<void> {
    for (const [a, b] of pairs) {
      a.transport.connect(b.id);
      await this.time.run();
      expect(a.transport.linkOf(b.id)).toBe("webrtc");
    }
    for (const tab of this.tabs.values()) tab.story.length = 0;
  }

  say(from: Tab, to: Tab, text: string): void {
    from.transport.send(to.id, utf8Encode(text), "foreground");
  }
}
