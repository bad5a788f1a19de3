/** What a server gives to the clusters that pages create, for which it has no node. */

import { expect, onTestFinished, test } from "vitest";
import type { ServerOptions } from "../../src/server/store-server.ts";
import { until, world } from "../support/server-world.ts";

const STUN = { urls: "stun:stun.test" };
const BOTH = { urls: ["stun:both.test", "turn:both.test"], username: "ada", credential: "hunter2" };
const TURN = { urls: "turns:turn.test", username: "ada", credential: "hunter2" };

test.each<[string, ServerOptions, unknown]>([
  ["the STUN servers, and no password", {}, [{ urls: [STUN.urls] }, { urls: ["stun:both.test"] }]],
  ["the TURN servers too, with `shareTurn`", { shareTurn: true }, [STUN, BOTH, TURN]],
])("the first connection of a cluster that a page has created gets %s", async (_, options, expected) => {
  const hosts = await world(onTestFinished);
  const { invite } = await hosts.server("a", { iceServers: [STUN, BOTH, TURN], ...options });
  const lists: unknown[] = [];
  const makeConnection = (_initiator: boolean, _handlers: unknown, list: unknown) => {
    lists.push(list);
    throw new Error("no WebRTC here");
  };
  const ofPage = { cluster: "of-a-page", secret: "A".repeat(43), seeds: invite.seeds };
  await Promise.all([hosts.tab(ofPage, { makeConnection }, 1), hosts.tab(ofPage, { makeConnection }, 1)]);
  await until(() => lists.length > 0);
  expect(lists[0]).toEqual(expected);
});
