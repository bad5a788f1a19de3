import { expect, onTestFinished, test, vi } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { InMemoryRoom } from "./testing/in-memory-room.ts";
import { LateTransport } from "./late-transport.ts";
import { pageClock } from "./page-clock.ts";
import * as linkCode from "./webrtc-transport.ts";

const [ada, bob] = ["a", "b"].map((digit) => digit.repeat(32)) as [NodeId, NodeId];
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** Opens Ada's transport, whose lazy chunk is loaded by `code`, and requests a link to Bob. */
async function opened(code: () => Promise<typeof linkCode>) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const room = new InMemoryRoom(queueMicrotask);
  const optionsOf = (self: NodeId) => ({
    self,
    cluster: "shop",
    secret: new Uint8Array(32),
    seeds: ["ws://one.test"],
    random: (count: number) => crypto.getRandomValues(new Uint8Array(count)),
    clock: pageClock,
    greet: false,
    signaling: room.client(self),
    scheduleTurn: queueMicrotask,
  });
  const story: string[] = [];
  const silent = { connected() {}, lost() {}, received() {}, refused() {} };
  await new LateTransport(optionsOf(bob)).open(silent);
  const transport = new LateTransport(optionsOf(ada), code);
  transport.connect(bob);
  void transport
    .open({ ...silent, connected: () => story.push("linked"), refused: ({ message }) => story.push(message) })
    .then(() => story.push("open"));
  await pass(20_000);
  return { transport, story };
}

test("if the chunk fails to load, the transport opens, reports it once, and links after a retry", async () => {
  const code = vi.fn<() => Promise<typeof linkCode>>().mockRejectedValue(new Error("down"));
  const { transport, story } = await opened(code);
  expect([...story, transport.seedState]).toEqual(["down", "open", "connecting"]);
  expect(transport.loadError?.message).toBe("down");
  code.mockResolvedValue(linkCode);
  await pass(6_000);
  expect(transport.loadError).toBeUndefined();
  expect([...story, transport.seedState]).toEqual(["down", "open", "linked", "connected"]);
});

test.each<[string, (transport: LateTransport) => unknown]>([
  ["close", (transport) => transport.close()],
  ["disconnect", (transport) => transport.disconnect(bob)],
  ["setCut", (transport) => transport.setCut([bob])],
  ["setServerCut", (transport) => transport.setServerCut(true)],
])("a slow chunk does not block opening, and a call to %s during the load takes effect", async (_, call) => {
  const { transport, story } = await opened(() => new Promise((resolve) => setTimeout(resolve, 25_000, linkCode)));
  expect(story).toEqual(["open"]);
  await call(transport);
  await pass(20_000);
  expect(story).toEqual(["open"]);
});
