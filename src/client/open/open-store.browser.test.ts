/**
 * Opens stores with the browser's own locks, databases and channels. If one of them fails, nothing may stay open.
 */

import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { deleteSlots } from "../../host/browser/slots.ts";
import type { OpenStoreOptions } from "../api.ts";
import { inviteLink, parseInvite } from "./invite.ts";
import { newCluster, openStore } from "./open-store.ts";

const broken = (): never => {
  throw new DOMException("It is broken.", "UnknownError");
};

/** A socket that never gets an answer. */
class SilentSocket extends EventTarget {
  static readonly open = new Set<SilentSocket>();
  readonly bufferedAmount = 0;
  constructor() {
    super();
    SilentSocket.open.add(this);
  }
  close(): void {
    SilentSocket.open.delete(this);
  }
}

/** Lets `skipped` matching calls pass, and makes the next ones fail. */
function breakOpen(match: RegExp, skipped = 0): void {
  const open = indexedDB.open.bind(indexedDB);
  let calls = 0;
  vi.spyOn(indexedDB, "open").mockImplementation((name, version) =>
    match.test(name) && calls++ >= skipped ? broken() : open(name, version),
  );
}

function breakListening(type: string): void {
  const listen = window.addEventListener.bind(window);
  vi.spyOn(window, "addEventListener").mockImplementation(
    (name: string, listener: EventListenerOrEventListenerObject, how?: unknown) =>
      name === type ? broken() : listen(name, listener, how as AddEventListenerOptions),
  );
}

let options: OpenStoreOptions;
beforeEach(() => {
  options = { ...newCluster(), seeds: ["ws://localhost/signal"], found: true };
  SilentSocket.open.clear();
  vi.stubGlobal("WebSocket", SilentSocket);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

async function expectNothingLeft(): Promise<void> {
  vi.restoreAllMocks();
  expect(SilentSocket.open.size).toBe(0);
  const locks = async () => {
    const { held = [], pending = [] } = await navigator.locks.query();
    return [...held, ...pending].flatMap(({ name = "" }) => (name.includes(options.cluster) ? name : []));
  };
  // `close` releases the room's lock without waiting, because a page that is being left gets no further task.
  expect((await locks()).filter((name) => !name.startsWith("tabring-room/"))).toEqual([]);
  await expect.poll(locks, { timeout: 60_000 }).toEqual([]);
  // An open connection would block the deletion of its database.
  expect((await deleteSlots(options.cluster)).held).toEqual([]);
}

describe("a step that fails while a store opens leaves nothing open", () => {
  test.each<readonly [string, Partial<OpenStoreOptions>, () => void]>([
    ["the identity's database", {}, () => breakOpen(/\/\d+$/)],
    ["the profile's database", {}, () => breakOpen(/profile$/)],
    ["the node's database", {}, () => breakOpen(/\/\d+$/, 1)],
    ["the room of this browser", { seeds: ["same-browser"] }, () => vi.stubGlobal("BroadcastChannel", broken)],
    ["the watch of the page", {}, () => breakListening("pageshow")],
    ["the watch of the page, alone", { seeds: ["same-browser"] }, () => breakListening("pagehide")],
    ["the watch of a light client's page", { light: true, found: false }, () => breakListening("pagehide")],
  ])("%s", async (_, more, breaks) => {
    options = { ...options, ...more };
    breaks();
    await expect(openStore(options)).rejects.toThrow(/It is broken|not a constructor/);
    await expectNothingLeft();
  });

  test("claiming the lock for creating the cluster", async () => {
    const request = navigator.locks.request.bind(navigator.locks) as (...given: unknown[]) => Promise<unknown>;
    vi.spyOn(navigator.locks, "request").mockImplementation((...given: unknown[]) =>
      String(given[0]).endsWith("founding") ? broken() : request(...given),
    );
    await expect(openStore({ ...options, seeds: ["same-browser"] })).rejects.toThrow(/It is broken/);
    await expectNothingLeft();
  });

  test("after an opening that succeeds, close leaves nothing open", async () => {
    const store = await openStore({ ...options, found: false });
    expect(SilentSocket.open.size).toBe(1);
    await store.close();
    await expectNothingLeft();
  });
});

test.each([false, true])("a worker is refused as a node, and nothing stays open (light: %s)", async (light) => {
  const address = new URL("./open-store.ts", import.meta.url).href;
  const source = `import(${JSON.stringify(address)})
    .then(({ openStore }) => openStore(${JSON.stringify({ ...options, light, found: false })}))
    .then(() => postMessage("open"), (error) => postMessage(error.name + ": " + error.message));`;
  const worker = new Worker(URL.createObjectURL(new Blob([source], { type: "text/javascript" })), { type: "module" });
  const said = await new Promise((resolve) => worker.addEventListener("message", ({ data }) => resolve(data)));
  expect(said).toMatch(/^InsecureContextError: A worker cannot be a node: .* Nothing was stored or sent\./);
  await expectNothingLeft();
  worker.terminate();
});

describe("a page is one member", () => {
  test("after ten hot reloads, with and without the invite in its address", async () => {
    const { cluster } = options;
    const first = await openStore({ cluster });
    await first.bucket<string>("notes").put("today", "milk");
    const link = inviteLink(first.invite, location.href);
    const stores = await Promise.all(
      Array.from({ length: 10 }, (_, i) => openStore(parseInvite(i % 2 === 0 ? link : "") ?? { cluster })),
    );
    await first.close();
    for (const store of stores) {
      expect(store.status).toMatchObject({ node: first.status.node, members: 1, state: "online" });
      expect((await store.bucket("notes").get("today")).value).toBe("milk");
      await store.close();
    }
    await expectNothingLeft();
  });

  test.each([true, false])("after open, abort, open, close, open, as in StrictMode (local: %s)", async (isLocal) => {
    const given = isLocal ? { cluster: options.cluster } : { ...options, seeds: ["same-browser"], shared: true };
    const stop = new AbortController();
    const aborted = openStore({ ...given, signal: stop.signal });
    stop.abort();
    const [second] = await Promise.all([openStore(given), expect(aborted).rejects.toBe(stop.signal.reason)]);
    const { node } = second.status;
    void second.close();
    const third = await openStore(given);
    await third.ready();
    expect(third.status).toMatchObject({ node, members: 1, state: "online" });
    expect(third.invite).toEqual(second.invite);
    await third.close();
    await expectNothingLeft();
  });

  test("unless it opens twice with a secret and without `shared`", async () => {
    const stores = await Promise.all([1, 2].map(() => openStore({ ...options, found: false })));
    expect(new Set(stores.map(({ status }) => status.node)).size).toBe(2);
    for (const store of stores) await store.close();
  });
});

test.each([
  [{}, 1],
  [{ persist: false }, 0],
  [{ light: true, found: false }, 0],
])("with %j the browser is asked %i times to keep the data, and nothing waits for its answer", async (more, times) => {
  const persist = vi.spyOn(navigator.storage, "persist").mockReturnValue(new Promise(() => {}));
  await (await openStore({ ...options, seeds: ["same-browser"], ...more })).close();
  expect(persist).toHaveBeenCalledTimes(times);
});

test("an ICE address that browsers refuse is rejected before anything is opened", async () => {
  const iceServers = [{ urls: "stun:127.0.0.1?transport=udp" }];
  await expect(openStore({ ...options, iceServers })).rejects.toThrow(/`iceServers`.*query.*Nothing was opened/);
});

test.each([
  ["stun:127.0.0.1:3478", "webrtc"],
  ["", "relayed"],
])("a browser's refusal of %j is in the status and a warning, and the link is %s", async (key, link) => {
  class Refusing extends RTCPeerConnection {
    constructor(config: RTCConfiguration) {
      if (JSON.stringify(config).includes(key)) throw new DOMException("Not here.", "NotSupportedError");
      super(config);
    }
  }
  vi.stubGlobal("RTCPeerConnection", Refusing);
  const shared = { ...options, seeds: ["same-browser"], iceServers: [{ urls: "stun:127.0.0.1:3478" }] };
  const first = await openStore(shared);
  const warnings: unknown[] = [];
  first.on("warning", (warning) => warnings.push(warning));
  const second = await openStore({ ...shared, found: false });
  second.on("warning", (warning) => warnings.push(warning));
  await expect.poll(() => first.nodes().find(({ self }) => !self)?.link, { timeout: 60_000 }).toBe(link);
  expect(warnings).toContainEqual({ kind: "rtc-refused", key, count: 1 });
  // The node with the lower id initiates the link. If that fails, the other node never creates a connection.
  const { status } = first.status.node < second.status.node ? first : second;
  expect(status.rtcRefusal).toContain("NotSupportedError: Not here.");
  expect(status.reason).toContain(status.rtcRefusal);
  for (const store of [first, second]) await store.close();
});

test("a member's clock believes a week of sleep, but not a jump of a year", async () => {
  const store = await openStore({ ...options, seeds: [] });
  const [start, now] = [Date.now(), vi.spyOn(Date, "now")];
  const doubts = [7, 372].map((days) => {
    now.mockReturnValue(start + days * 86_400_000);
    return store.status.clockJumpMs !== undefined;
  });
  now.mockRestore();
  await store.close();
  expect(doubts).toEqual([false, true]);
});
