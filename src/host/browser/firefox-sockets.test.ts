/** Runs signaling clients against a model of Firefox's delay between failed WebSockets, in virtual time. */

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { EarlySocket, openEarly } from "./early-sockets.ts";
import { pageClock } from "./page-clock.ts";
import { SignalingClient } from "./signaling-client.ts";

const FIREFOX = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
const CHROME = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36";
/** The client's longest backoff without jitter, and a moment to connect. */
const BACKOFF_MS = 11_000;
const self = "a".repeat(32) as NodeId;
let servers = 0;

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] }));
afterEach(() => void vi.useRealTimers());

/** `http` says what a request gets while the server is down, or why it always fails. */
function browser({ userAgent = FIREFOX, http = "refused" } = {}) {
  const address = `ws://server-${++servers}/signal`;
  const stored = new Map<string, string>();
  const world = { address, stored, isUp: false, requests: 0, openTab, returnAfter };
  // The sockets of all tabs share one record of failures, and connect one at a time.
  let failure: { at: number; delayMs: number } | undefined;
  const queue: Socket[] = [];
  const connectFirst = () => {
    if (failure && Date.now() >= failure.at + failure.delayMs + 60_000) failure = undefined;
    const socket = queue[0];
    if (socket === undefined) return;
    socket.timer = setTimeout(
      () => {
        failure = world.isUp
          ? undefined
          : { at: Date.now(), delayMs: Math.min(60_000, failure ? failure.delayMs * 1.5 : 400) };
        socket.close();
        socket.dispatchEvent(new Event(world.isUp ? "open" : "close"));
      },
      failure ? Math.max(1, failure.at + failure.delayMs - Date.now()) : 1,
    );
  };
  class Socket extends EventTarget {
    static OPEN = 1;
    timer: ReturnType<typeof setTimeout> | undefined;
    constructor() {
      super();
      if (queue.push(this) === 1) connectFirst();
    }
    send(text: string) {
      const data = JSON.stringify({ type: "joined", node: self, members: [], seed: null });
      if (text.includes('"join"')) this.dispatchEvent(Object.assign(new Event("message"), { data }));
    }
    close() {
      const at = queue.indexOf(this);
      clearTimeout(this.timer);
      if (at >= 0) queue.splice(at, 1);
      if (at === 0) connectFirst();
    }
  }
  const page = new EventTarget();
  const globals = {
    WebSocket: Socket,
    navigator: { userAgent },
    addEventListener: page.addEventListener.bind(page),
    removeEventListener: page.removeEventListener.bind(page),
    localStorage: {
      getItem: (key: string) => stored.get(key) ?? null,
      setItem: (key: string, value: string) => stored.set(key, value),
      removeItem: (key: string) => stored.delete(key),
    },
    async fetch(blockedURI: string, { signal }: { signal: AbortSignal }) {
      world.requests++;
      const violation = Object.assign(new Event("securitypolicyviolation"), { blockedURI, disposition: "enforce" });
      if (http === "policy") setTimeout(() => page.dispatchEvent(violation));
      if (http === "policy" || http === "blocked") throw new TypeError("blocked");
      if (world.isUp) return { status: 404 };
      if (http === "proxy") return { status: 502 };
      if (http === "silent") await new Promise((resolve) => signal.addEventListener("abort", resolve));
      throw new TypeError("refused");
    },
  };
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);

  function openTab() {
    const options = { self, cluster: "shop", random: (count: number) => new Uint8Array(count), clock: pageClock };
    const tab = { client: new SignalingClient(address, { ...options, socket: EarlySocket }), hasJoined: false };
    tab.client.start({ joined: () => (tab.hasJoined = true), down() {} } as never);
    onTestFinished(() => tab.client.close());
    return tab;
  }
  async function returnAfter(outageMs: number, thenMs: number) {
    await vi.advanceTimersByTimeAsync(outageMs);
    world.isUp = true;
    await vi.advanceTimersByTimeAsync(thenMs);
  }
  return world;
}

test.each(["refused", "proxy", "silent"].flatMap((http) => [1, 5].map((count) => [count, http] as const)))(
  "%i tabs return within their own backoff after any outage, if requests find the server %s",
  async (count, http) => {
    for (const outageMs of [3_000, 25_000, 102_000, 200_000, 420_000, 900_000]) {
      const world = browser({ http });
      const tabs = Array.from({ length: count }, () => world.openTab());
      // An attempt in a tunnel may wait for 15 s.
      await world.returnAfter(outageMs, BACKOFF_MS + (http === "silent" ? 5_000 : 0));
      expect([outageMs, tabs.filter(({ hasJoined }) => hasJoined).length]).toEqual([outageMs, count]);
      expect(world.stored.size).toBe(0);
      for (const { client } of tabs) client.close();
    }
  },
);

test("new stores and wake-ups during an outage do not delay the return", async () => {
  const world = browser();
  for (let visit = 0; visit < 30; visit++) {
    const { client } = world.openTab();
    await vi.advanceTimersByTimeAsync(4_000);
    client.wake();
    await vi.advanceTimersByTimeAsync(4_000);
    client.close();
  }
  // A page that loads now opens no early socket.
  const before = [...world.stored];
  openEarly(world.address);
  expect([...world.stored]).toEqual(before);
  const tab = world.openTab();
  await world.returnAfter(0, BACKOFF_MS);
  expect(tab.hasJoined).toBe(true);
});

test("if a content security policy blocks the probe, the tab stops probing and dials as usual", async () => {
  const world = browser({ http: "policy" });
  const tab = world.openTab();
  await world.returnAfter(35_000, BACKOFF_MS);
  expect([tab.hasJoined, world.requests]).toEqual([true, 1]);
});

test("if the probe fails for an unknown reason, all tabs still return", async () => {
  const world = browser({ http: "blocked" });
  const tabs = [world.openTab(), world.openTab(), world.openTab()];
  await world.returnAfter(600_000, 90_000 + 2 * BACKOFF_MS);
  expect(tabs.map(({ hasJoined }) => hasJoined)).toEqual([true, true, true]);
});

test("a tab that closes during its probe opens no socket", async () => {
  const world = browser();
  const tab = world.openTab();
  await vi.advanceTimersByTimeAsync(20_000);
  world.isUp = true;
  tab.client.restart();
  tab.client.close();
  await vi.advanceTimersByTimeAsync(60_000);
  // An opened socket would have cleared the count.
  expect(world.stored.size).toBe(1);
});

test("other browsers neither probe nor store anything", async () => {
  const world = browser({ userAgent: CHROME });
  openEarly(world.address);
  world.openTab();
  await vi.advanceTimersByTimeAsync(60_000);
  expect([world.requests, world.stored.size]).toEqual([0, 0]);
});
