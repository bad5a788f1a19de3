/** Links through the real server, in Node: between a tab and the seed, and between two tabs without WebRTC. */

import { describe, expect, test, vi } from "vitest";
import { randomBytes } from "node:crypto";
import { WebSocket } from "ws";
import { WebRtcTransport, type WebRtcTransportOptions } from "../../src/host/browser/webrtc-transport.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { TransportHandlers } from "../../src/host/driver/ports.ts";
import { describeTransportContract } from "../../src/host/driver/testing/transport-contract.ts";
import { SeedTransport } from "../../signaling/seed/seed-transport.ts";
import { type RunningServer, startSignaling } from "../../src/server/http/http-server.ts";
import { pageClock as clock } from "../../src/host/browser/page-clock.ts";

const random = (count: number) => new Uint8Array(randomBytes(count));
const newId = () => randomBytes(16).toString("hex") as NodeId;
const secret = random(32);
const otherSecret = random(32);
const cluster = "shop";

/** A tab without WebRTC, so that all its links go through the server. */
function tab(server: RunningServer, self: NodeId, options: Partial<WebRtcTransportOptions> = {}): WebRtcTransport {
  return new WebRtcTransport({
    self,
    cluster,
    secret,
    seeds: [server.signalAddress],
    random,
    clock,
    greet: false,
    socket: WebSocket,
    makeConnection: () => {
      throw new Error("no WebRTC here");
    },
    scheduleTurn: queueMicrotask,
    ...options,
  });
}

/**
 * Makes `open` wait until the nodes have met, because the contract test calls `connect` immediately afterwards.
 */
function openWhenMet(transport: WebRtcTransport, nodes: readonly NodeId[]): WebRtcTransport {
  const open = transport.open.bind(transport);
  transport.open = async (handlers) => {
    await open(handlers);
    const met = (): unknown[] => [transport.seedNode, ...transport.present];
    await vi.waitFor(() => expect(met()).toEqual(expect.arrayContaining([...nodes])), { timeout: 20_000, interval: 5 });
  };
  return transport;
}

describe("the seed", () => {
  describeTransportContract("seed transport", async () => {
    const server = await startSignaling({ port: 0 });
    const [aId, bId, strangerId] = [newId(), newId(), newId()];
    const room = server.attachSeed(cluster, aId);
    return {
      a: new SeedTransport({ self: aId, cluster, secret, room, clock, random }),
      aId,
      b: openWhenMet(tab(server, bId), [aId]),
      bId,
      stranger: {
        id: strangerId,
        transport: openWhenMet(tab(server, strangerId, { secret: otherSecret }), [aId]),
      },
      cleanup: () => server.close(),
    };
  });

  // Paper: D35.
  test("gets a websocket link to every tab that joins, and the tab reports it", async () => {
    const server = await startSignaling({ port: 0 });
    const [seedId, tabId] = [newId(), newId()];
    const seed = new SeedTransport({
      self: seedId,
      cluster,
      secret,
      room: server.attachSeed(cluster, seedId),
      clock,
      random,
    });
    await seed.open(silent);
    const transport = tab(server, tabId, { greet: true });
    expect(transport.seedState).toBe("connecting");
    const up = new Promise((resolve) => {
      void transport.open({ ...silent, connected: (peer, { kind }) => resolve([peer, kind]) });
    });
    expect(await up).toEqual([seedId, "websocket"]);
    expect(transport.seedState).toBe("connected");
    expect(transport.linkOf(seedId)).toBe("websocket");
    await transport.close();
    await seed.close();
    await server.close();
  });

  test("a tab that returns with the same id replaces its old link", async () => {
    const server = await startSignaling({ port: 0 });
    const [seedId, tabId] = [newId(), newId()];
    const room = server.attachSeed(cluster, seedId, secret);
    const seed = new SeedTransport({ self: seedId, cluster, secret, room, clock, random });
    const story: string[] = [];
    let wake = () => {};
    const note = (line: string) => {
      story.push(line);
      wake();
    };
    await seed.open({
      ...silent,
      connected: () => note("connected"),
      lost: (_, reason) => note(`lost: ${reason}`),
    });
    const tabs = [tab(server, tabId, { greet: true }), tab(server, tabId, { greet: true })];
    for (const [i, each] of tabs.entries()) {
      await each.open(silent);
      while (story.filter((line) => line === "connected").length <= i)
        await new Promise<void>((resolve) => (wake = resolve));
    }
    expect(story).toEqual(["connected", "lost: left the server", "connected"]);
    for (const each of tabs) await each.close();
    await seed.close();
    await server.close();
  });

  test("loses its links when the server stops, and gets new links after a restart", async () => {
    const first = await startSignaling({ port: 0 });
    const [seedId, tabId] = [newId(), newId()];
    const attach = async (server: RunningServer) => {
      const room = server.attachSeed(cluster, seedId);
      await new SeedTransport({ self: seedId, cluster, secret, room, clock, random }).open(silent);
    };
    await attach(first);
    const transport = tab(first, tabId, { greet: true });
    const story: string[] = [];
    let wake = () => {};
    const note = (line: string) => {
      story.push(line);
      wake();
    };
    await transport.open({
      ...silent,
      connected: () => note("connected"),
      lost: (_, reason) => note(`lost: ${reason}`),
    });
    const until = async (count: number) => {
      while (story.length < count) await new Promise<void>((resolve) => (wake = resolve));
    };
    await until(1);
    await first.close();
    await until(2);
    expect(transport.seedState).toBe("connecting");
    const second = await startSignaling({ port: first.port });
    await attach(second);
    await until(3);
    expect(story).toEqual(["connected", "lost: the server is gone", "connected"]);
    await transport.close();
    await second.close();
  });
});

describe("two tabs that cannot reach each other", () => {
  describeTransportContract("relayed link", async () => {
    const server = await startSignaling({ port: 0 });
    const [aId, bId, strangerId] = [newId(), newId(), newId()];
    const all = [aId, bId, strangerId];
    const others = (self: NodeId) => all.filter((id) => id !== self);
    // The last transport to open sees all others, and by then the first two also see each other and the third.
    return {
      a: tab(server, aId),
      aId,
      b: openWhenMet(tab(server, bId), [aId]),
      bId,
      stranger: {
        id: strangerId,
        transport: openWhenMet(tab(server, strangerId, { secret: otherSecret }), others(strangerId)),
      },
      cleanup: () => server.close(),
    };
  });
});

const silent: TransportHandlers = { connected: () => {}, lost: () => {}, received: () => {}, refused: () => {} };
