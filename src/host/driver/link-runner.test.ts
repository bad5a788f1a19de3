import { expect, test, vi } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type FrameChannel, LinkRunner, TurnFlusher } from "./link-runner.ts";
import { ManualClock } from "./testing/manual-clock.ts";

const [ada, bob] = ["a", "b"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const secret = new Uint8Array(32);

/** Two runners on two channels, in virtual time. Turns and frames advance only when the test says so. */
class Pair {
  readonly clock = new ManualClock();
  readonly #turns: (() => void)[] = [];
  readonly story: string[] = [];
  readonly put: { to: "a" | "b"; bytes: number }[] = [];
  /** How many bytes the channel of `a` claims to hold. */
  buffered = 0;
  onMessage: (text: string) => void = () => {};
  readonly a: LinkRunner;
  readonly b: LinkRunner;

  constructor() {
    const flusher = new TurnFlusher((callback) => this.#turns.push(callback));
    const make = (name: "a" | "b"): LinkRunner => {
      const [self, peer] = name === "a" ? [ada, bob] : [bob, ada];
      const pair = () => (name === "a" ? this.b : this.a);
      const channel: FrameChannel = {
        put: (frame) => {
          this.put.push({ to: name === "a" ? "b" : "a", bytes: frame.length });
          const copy = frame.slice();
          this.#turns.push(() => pair().receive(copy));
        },
        bufferedBytes: 0,
        close: () => this.story.push(`${name} closes its channel`),
      };
      if (name === "a") Object.defineProperty(channel, "bufferedBytes", { get: () => this.buffered });
      return new LinkRunner(
        {
          self,
          peer,
          cluster: "shop",
          secret,
          role: name === "a" ? "initiator" : "responder",
          nonce: new Uint8Array(32).fill(name === "a" ? 1 : 2),
          binding: undefined,
          frameBytesMax: 65_536,
        },
        channel,
        this.clock,
        flusher,
        {
          up: (other) => this.story.push(`${name} up with ${other.slice(0, 1)}`),
          message: (bytes) => {
            const text = String.fromCharCode(...bytes.subarray(0, 20));
            this.story.push(`${name} got ${text}`);
            this.onMessage(text);
          },
          closed: (reason) => this.story.push(`${name} closed: ${reason}`),
        },
      );
    };
    this.a = make("a");
    this.b = make("b");
    this.run();
  }

  run(forMs = 0): void {
    this.clock.advance(forMs, () => {
      while (this.#turns.length > 0) this.#turns.shift()!();
    });
  }

  say(text: string): boolean {
    return this.a.send(
      Uint8Array.from(text, (character) => character.charCodeAt(0)),
      "foreground",
    );
  }
}

test("the handshake completes automatically, and then messages are delivered", () => {
  const pair = new Pair();
  expect(pair.story).toEqual(["a up with b", "b up with a"]);
  expect(pair.say("hello")).toBe(true);
  pair.run();
  expect(pair.story.at(-1)).toBe("b got hello");
});

// Paper: D38.
test("all messages of one turn are sent as one frame at its end", () => {
  const pair = new Pair();
  pair.put.length = 0;
  for (let i = 0; i < 100; i++) pair.say(`message ${i}`);
  expect(pair.put).toEqual([]);
  pair.run();
  expect(pair.put.filter(({ to }) => to === "b")).toHaveLength(1);
  expect(pair.story.at(-1)).toBe("b got message 99");
});

test("sending frames does not set a new timer for each frame", () => {
  const pair = new Pair();
  const setTimer = vi.spyOn(pair.clock, "after");
  for (let i = 0; i < 200; i++) {
    pair.say("again");
    pair.run(10);
  }
  // Expect about one timer per second at each end for two seconds, not one for each of the 200 frames.
  expect(setTimer.mock.calls.length).toBeLessThan(12);
});

test("a full channel holds frames back until it has drained", () => {
  const pair = new Pair();
  pair.put.length = 0;
  pair.buffered = 2_000_000;
  pair.say("later");
  pair.run();
  expect(pair.put).toEqual([]);
  pair.buffered = 0;
  pair.a.drained();
  pair.run();
  expect(pair.story.at(-1)).toBe("b got later");
});

test("a link that is closed while it processes a frame delivers no more messages from that frame", () => {
  const pair = new Pair();
  pair.story.length = 0;
  pair.onMessage = () => pair.b.close("enough");
  for (const text of ["one", "two", "three"]) pair.say(text);
  pair.run();
  expect(pair.story).toEqual([
    "b got one",
    "b closes its channel",
    "a closes its channel",
    "a closed: goodbye: enough",
  ]);
  expect(pair.say("more")).toBe(false);
});

test("an abandoned link sends no goodbye, and the other side times out", () => {
  const pair = new Pair();
  pair.story.length = 0;
  pair.a.abandon();
  pair.run(32_000);
  expect(pair.story).toEqual(["a closes its channel"]);
  pair.run(1_000);
  expect(pair.story.slice(1)).toEqual(["b closes its channel", "b closed: silent"]);
});
