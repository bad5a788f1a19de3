/** The signaling server remembers when each member was last online. */

import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "../../../signaling/testing/room-client.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { lightId } from "../../host/browser/light-ids.ts";
import { startSignaling } from "./http-server.ts";

const [ada, bob, eve, seed] = ["a", "b", "e", "5"].map((digit) => digit.repeat(32)) as [NodeId, NodeId, NodeId, NodeId];

async function start() {
  const server = await startSignaling({ port: 0 });
  onTestFinished(() => server.close());
  return server;
}

test("a later tab learns when members left the room, although it was empty, and hears of no light client", async () => {
  const server = await start();
  for (const node of [ada, lightId(eve)]) {
    const client = await Client.joined(server, node);
    client.say({ type: "leave" });
    await client.next();
  }
  const [{ time, since, visitors }] = (await Client.joined(server, bob)).visits as [Client["visits"][0]];
  expect(visitors).toEqual([
    {
      node: ada,
      arrivedAt: null,
      cameAt: expect.any(Number) as number,
      leftAt: expect.toSatisfy((at: number) => at >= since - 1 && at <= time) as number,
    },
    { node: bob, arrivedAt: expect.any(Number) as number, cameAt: null, leftAt: null },
  ]);
  expect((await Client.joined(server, eve, "another-cluster")).visits[0]!.visitors).toHaveLength(1);
});

test.each(["close", "terminate"] as const)("the %s of a socket that answers is a sign of life", async (how) => {
  vi.useFakeTimers({ toFake: ["Date", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const server = await start();
  const [one, two] = [await Client.joined(server, ada), await Client.joined(server, bob)];
  const joinedAt = Date.now();
  vi.advanceTimersByTime(20_000);
  two.socket[how]();
  expect([await one.next(), await one.next()]).toMatchObject([{ type: "present" }, { type: "absent" }]);
  expect(one.visits.at(-1)!.visitors).toEqual([{ node: bob, arrivedAt: null, cameAt: joinedAt, leftAt: Date.now() }]);
});

test("in the server's own cluster, a stranger is neither recorded nor told", async () => {
  const server = await start();
  const secret = new Uint8Array(32);
  server.attachSeed("shop", seed, secret);
  const stranger = await Client.joined(server, eve);
  const member = await Client.joined(server, ada, "shop", { key: "0".repeat(32), secret });
  expect([await stranger.standing(), await member.standing()]).toEqual(["present", "present"]);
  expect(stranger.visits).toEqual([]);
  expect(member.visits).toMatchObject([{ visitors: [{ node: ada }] }]);
});
