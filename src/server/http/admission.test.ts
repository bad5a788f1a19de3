/** Tests who gets a place and who holds an id, with real sockets and small limits. The test plays the seed. */

import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { guestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { joinMessage } from "../../host/wire/join-ticket.ts";
import { encodeRelay } from "../../host/wire/signaling.ts";
import { type ServerLimits, startSignaling } from "./http-server.ts";
import { Client } from "../../../signaling/testing/room-client.ts";

const HOUR_MS = 3_600_000;
const secret = new Uint8Array(32).fill(7);
const keyOf = (n: number) => `${n}`.padStart(32, "0");
const idOf = (n: number) => createHash("sha256").update(keyOf(n), "hex").digest("hex").slice(0, 32) as NodeId;
const guestOf = (n: number) => guestId(`${n}`.padStart(20, "0"), "0000");
const standings = (...clients: Client[]) => Promise.all(clients.map((client) => client.standing()));

/** By default no wait ever ends, so a join that succeeds did so without waiting. */
async function world(limits: Partial<ServerLimits> = {}, ownClusterOnly = false) {
  const notices: string[] = [];
  const server = await startSignaling({
    port: 0,
    limits: { claimWithinMs: HOUR_MS, proveWithinMs: HOUR_MS, joinWithinMs: HOUR_MS, pingMs: HOUR_MS, ...limits },
    ownClusterOnly,
    onNotice: (text) => notices.push(text),
  });
  onTestFinished(() => server.close());
  const room = server.attachSeed("shop", idOf(0), secret);
  const admitted = new Set<NodeId>();
  room.listen({ absent() {}, relay() {}, drained() {}, isAdmitted: (guest) => admitted.has(guest) });
  const enter = async (...join: [NodeId, string?, Parameters<typeof Client.joined>[3]?]) => {
    const client = await Client.joined(server, ...join);
    expect(await client.standing()).toBe("present");
    return client;
  };
  const refusal = async (...join: Parameters<typeof enter>) =>
    ((await (await Client.joining(server, ...join)).next()) as { code?: string }).code;
  const member = (n: number) => enter(idOf(n), "shop", { key: keyOf(n), secret });
  const guest = async (n: number) => {
    const client = await enter(guestOf(n), "shop", { key: keyOf(n) });
    admitted.add(guestOf(n));
    room.proved!(guestOf(n));
    return client;
  };
  return { server, room, notices, admitted, enter, refusal, member, guest };
}

describe("capacity", () => {
  test("a full server evicts the newest foreign socket for its own cluster, and tells the operator once", async () => {
    const { enter, refusal, member, guest, notices } = await world({ socketsMax: 3 });
    const others = [await enter(idOf(1), "a"), await enter(idOf(2), "b"), await enter(idOf(3), "c")];
    expect(await refusal(idOf(4), "a")).toBe("too-many-rooms");
    expect(await standings(await member(5), await guest(6))).toEqual(["present", "present"]);
    expect(await standings(...others)).toEqual(["present", "too-many-rooms", "too-many-rooms"]);
    expect(notices).toEqual([expect.stringContaining("--own-cluster-only")]);
  });

  test("strangers in a cluster's room evict each other, but no member, guest or node proved by its link", async () => {
    const { room, enter, member, guest } = await world({ membersMax: 4, strangersMax: 4 });
    const proved = [await member(1), await guest(2), await enter(idOf(3))];
    room.proved!(idOf(3));
    const wrongSecret = await enter(idOf(4), "shop", { key: keyOf(4), secret: new Uint8Array(32) });
    for (let n = 10; n < 20; n++) await enter(idOf(n));
    expect(await wrongSecret.standing()).toBe("room-full");
    expect(await standings(...proved, await guest(5))).toEqual(Array(4).fill("present"));
  });

  test("in a crowd of strangers, a newcomer is introduced only once it has proved itself", async () => {
    const { server, room, enter, member } = await world({ listedStrangersMax: 1 });
    await enter(idOf(1));
    const watcher = await member(2);
    await enter(idOf(3));
    const newcomer = await Client.joining(server, idOf(4));
    expect(await newcomer.next()).toMatchObject({ members: [], seed: idOf(0) });
    room.proved!(idOf(4));
    expect(await watcher.next()).toEqual({ type: "present", node: idOf(4) });
    for (const n of [1, 2]) expect(await newcomer.next()).toEqual({ type: "present", node: idOf(n) });
  });

  test("a room full of guests refuses a guest, and gives a member the newest guest's place", async () => {
    const { refusal, member, guest } = await world({ membersMax: 2 });
    const guests = [await guest(1), await guest(2)];
    expect(await refusal(guestOf(3))).toBe("room-full");
    await member(4);
    expect(await standings(...guests)).toEqual(["present", "room-full"]);
    await member(5);
    expect(await refusal(idOf(6), "shop", { key: keyOf(6), secret })).toBe("room-full");
    await member(5);
  });

  test("a revoked guest that keeps its socket open loses its reserved place", async () => {
    const { admitted, guest } = await world({ membersMax: 1, strangersMax: 1 });
    const revoked = await guest(1);
    admitted.clear();
    expect(await standings(await guest(2), revoked)).toEqual(["present", "room-full"]);
  });

  test("sockets that never join evict only each other", async () => {
    const { server, member } = await world({ outsideMax: 2 });
    const first = await member(1);
    const idle = [await Client.open(server), await Client.open(server)];
    expect(await standings(await member(2), first, idle[0]!)).toEqual(["present", "present", "closed"]);
  });

  test("connections that send no request evict only each other", async () => {
    const { server, member, notices } = await world({ tcpConnectionsMax: 4 });
    const first = await member(1);
    for (let i = 0; i < 8; i++)
      await once(
        connect(server.port, "127.0.0.1")
          .on("error", () => {})
          .resume(),
        "connect",
      );
    expect((await fetch(`${server.address}health`)).status).toBe(200);
    expect(await standings(await member(2), first)).toEqual(["present", "present"]);
    expect(notices).toEqual([expect.stringContaining("HTTP connections")]);
  });

  test("a stranger cannot overflow the send buffer of a member that reads slowly", async () => {
    const { enter, member } = await world({ bufferedBytesMax: 200_000 });
    const [slow, stranger] = [await member(1), await enter(idOf(2))];
    slow.socket.pause();
    for (let i = 0; i < 240; i++) stranger.socket.send(encodeRelay(idOf(1), new Uint8Array(65_536)));
    await stranger.standing();
    slow.socket.resume();
    expect(await slow.standing()).toBe("present");
  });

  test("with ownClusterOnly, another cluster is refused", async () => {
    const { refusal, member } = await world({}, true);
    await member(1);
    expect(await refusal(idOf(2), "other", { key: keyOf(2) })).toBe("other-cluster");
  });
});

describe.each(["shop", "without-a-seed"])("ids in the room %s", (cluster) => {
  test("a join with a listed id displaces nobody, even if the holder of a ticket is silent", async () => {
    const { enter, refusal } = await world({ claimWithinMs: 1_000 });
    const [current, other] = [await enter(guestOf(1), cluster, { key: keyOf(1) }), await enter(idOf(2), cluster)];
    current.socket.pause();
    const joins = [guestOf(1), idOf(2)].flatMap((id) => [
      refusal(id, cluster),
      refusal(id, cluster, { key: keyOf(9) }),
    ]);
    expect(await Promise.all(joins)).toEqual(Array(4).fill("id-in-use"));
    current.socket.resume();
    expect(await standings(current, other)).toEqual(["present", "present"]);
  });

  test("a node replaces its own connection without waiting, and the room is told", async () => {
    const { enter } = await world();
    const first = await enter(idOf(7), cluster, { key: keyOf(1) });
    const watcher = await enter(idOf(2), cluster);
    const second = await enter(idOf(7), cluster, { key: keyOf(1) });
    expect(await first.standing()).toBe("duplicate-node");
    expect(await first.next()).toMatchObject({ type: "closed" });
    for (const type of ["absent", "present"]) expect(await watcher.next()).toEqual({ type, node: idOf(7) });
    watcher.say({ type: "signal", to: idOf(7), session: "1", payload: "hello" });
    expect(await second.next()).toMatchObject({ type: "signal", from: idOf(2) });
  });

  test("a member's key takes its id from a stranger that came first", async () => {
    const { enter } = await world();
    const stranger = await enter(idOf(1), cluster, { key: keyOf(9) });
    await enter(idOf(1), cluster, { key: keyOf(1) });
    expect(await stranger.standing()).toBe("duplicate-node");
  });

  test("a join with another key gets its id as soon as the holder's socket closes", async () => {
    const { server, enter } = await world();
    const { socket } = await enter(idOf(1), cluster);
    const waiting = await Client.joining(server, idOf(1), cluster);
    waiting.say({ type: "probe" });
    expect(await waiting.next()).toEqual({ type: "probe-reply" });
    socket.close();
    expect(await waiting.next()).toMatchObject({ type: "joined" });
  });
});

describe("ids in the server's own cluster", () => {
  test("a light client and a returning guest take their ids from strangers", async () => {
    const { enter, guest } = await world();
    (await guest(1)).socket.close();
    const strangers = [await enter(guestOf(1), "shop", { key: keyOf(9) }), await enter(idOf(2))];
    await guest(1);
    await enter(idOf(2), "shop", { key: keyOf(8), secret });
    expect(await standings(...strangers)).toEqual(["duplicate-node", "duplicate-node"]);
  });

  test("a stranger that has not proved itself in time loses the id, but a guest does not", async () => {
    const { enter, guest, refusal } = await world({ proveWithinMs: 0, claimWithinMs: 20 });
    const stranger = await enter(guestOf(1), "shop", { key: keyOf(9) });
    await guest(1);
    expect([await stranger.standing(), await refusal(guestOf(1))]).toEqual(["duplicate-node", "id-in-use"]);
  });

  test("a member is not displaced by its key with an old secret, or by another member's ticket", async () => {
    const { server, member } = await world({ claimWithinMs: 100 });
    const holder = await member(1);
    for (const [node, given] of [
      [idOf(1), new Uint8Array(32)],
      [idOf(2), secret],
    ] as const) {
      const client = await Client.open(server);
      client.say({ ...joinMessage("shop", node, keyOf(1), given), node: idOf(1) });
      expect(await client.next()).toMatchObject({ type: "error" });
    }
    expect(await holder.standing()).toBe("present");
  });

  test("a socket that took the server's id during its start is evicted", async () => {
    const { server, enter } = await world();
    const stranger = await enter(idOf(1), "late");
    server.attachSeed("late", idOf(1), secret);
    expect(await stranger.standing()).toBe("duplicate-node");
  });

  test.each([undefined, { key: "zz", token: "" }, { key: keyOf(1), token: "00" }, { key: "0".repeat(33), token: "" }])(
    "malformed ticket %# is refused",
    async (ticket) => {
      const client = await Client.open((await world()).server);
      client.say({ ...joinMessage("shop", idOf(1), keyOf(1)), ticket });
      expect(await client.next()).toMatchObject({ code: "malformed" });
    },
  );
});
