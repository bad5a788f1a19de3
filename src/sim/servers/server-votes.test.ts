/** Who votes while servers fail, stop, leave and are replaced. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import * as voterSelection from "../../core/tables/raft/voter-selection.ts";
import { LOG_ONLY, ServerCluster } from "./server-cluster.ts";

/** The first server leads. */
function threeServers(third: Partial<Config> = {}, all: Partial<Config> = {}) {
  const cluster = new ServerCluster(1);
  const { simulator } = cluster;
  const a = cluster.add(all);
  cluster.pass(3_000);
  cluster.define(a, "stock");
  const [b, c] = [cluster.add(all), cluster.add({ ...all, ...third })];
  cluster.pass(8_000);
  const statusAt = (node: NodeId) => simulator.inspect(node)!.tables!;
  return { cluster, simulator, a, b, c, statusAt };
}

/** Writes an item, and returns the number of disks that have it at the acknowledgement. */
function write(cluster: ServerCluster, node: NodeId): number {
  const id = `<${cluster.operation()}>`;
  cluster.put(node, "stock", { id });
  return cluster.disksWith(id).length;
}

function swap(cluster: ServerCluster, killed: NodeId, restarted: NodeId): void {
  cluster.simulator.crash(killed);
  cluster.simulator.restart(restarted);
  cluster.untilLinked(cluster.simulator.running);
}

test.each([
  ["three servers", {}, {}],
  ["a log replica", LOG_ONLY, {}],
  ["shared votes", {}, { tableVotes: "shared" }],
] as const)("a killed server keeps its vote, and serves once the leader is killed: %s", (_, third, all) => {
  const { cluster, simulator, a, b, statusAt } = threeServers(third, all);
  simulator.crash(b);
  cluster.pass(8_000);
  expect(write(cluster, a)).toBe(2);
  expect(statusAt(a)).toMatchObject({ needed: 2, missing: [{ node: b, votes: 1 }] });
  swap(cluster, a, b);
  expect(write(cluster, b)).toBe(2);
});

test("a leader that stops transfers leadership and keeps its vote, even while another server is down", () => {
  const { cluster, simulator, a, b, c, statusAt } = threeServers();
  simulator.crash(c);
  cluster.pass(5_000);
  cluster.ask(a, { kind: "resign" });
  cluster.pass(100);
  expect(statusAt(b)).toMatchObject({ role: "leading", needed: 2 });
  swap(cluster, a, c);
  expect(write(cluster, c)).toBe(2);
});

test.each([
  ["three servers", {}, {}],
  ["a log replica", LOG_ONLY, {}],
  ["partitions and a log replica", LOG_ONLY, { partitions: { max: 2 } }],
])("a server that is down when the first table is created gets a vote: %s", (_, second, settings) => {
  const cluster = new ServerCluster(1);
  const [a, , c] = [cluster.add(), cluster.add(second), cluster.add()];
  cluster.pass(8_000);
  cluster.simulator.crash(c);
  cluster.pass(5_000);
  cluster.define(a, "stock", settings);
  expect(cluster.disksWith("partition")).toHaveLength(2);
  cluster.put(a, "stock", { id: "<early>" });
  expect(cluster.disksWith("<early>")).toHaveLength(2);
  cluster.pass(1_000);
  swap(cluster, a, c);
  expect(write(cluster, c)).toBe(2);
  const keys = [{ table: "stock", key: { id: "<early>" } }];
  expect(cluster.ask(c, { kind: "get", keys, isEventual: false })).toMatchObject({
    items: [{ text: '{"id":"<early>"}' }],
  });
});

test("a log replica keeps the writes while a full server replaces its corrupt copy", () => {
  const { cluster, simulator, a, b, c, statusAt } = threeServers(LOG_ONLY);
  simulator.crash(b);
  simulator.diskOf(b).damageTable("table/0/page/0");
  simulator.restart(b);
  const votes = () =>
    [...statusAt(a).reached, ...statusAt(a).missing].some((seat) => seat.node === b && seat.votes > 0);
  while (votes() && simulator.now < 60_000) simulator.step();
  expect(votes()).toBe(false);
  simulator.network.hold(a, b);
  cluster.put(a, "stock", { id: "<meanwhile>" });
  expect([write(cluster, a), write(cluster, a)]).toEqual([2, 2]);
  expect(cluster.disksWith("<meanwhile>")).toEqual([a, c]);
  simulator.network.release(a, b);
  cluster.until("all three vote", () => cluster.hasVoters(3));
});

test("a group that 0.4.0 has shrunk to one voter writes to two disks after an upgrade", () => {
  // That release had no rule for three servers, so it took the votes of both others when one of them was down.
  const rule = vi.spyOn(voterSelection, "serversAmong").mockReturnValue([]);
  onTestFinished(() => rule.mockRestore());
  const { cluster, simulator, a, b, c, statusAt } = threeServers();
  expect(statusAt(a).needed).toBe(2);
  simulator.crash(c);
  cluster.pass(8_000);
  expect(statusAt(a).needed).toBe(1);
  cluster.put(a, "stock", { id: "<before>" });
  for (const node of [a, b]) simulator.crash(node);
  rule.mockRestore();
  for (const node of [a, b]) simulator.restart(node);
  cluster.untilLinked(simulator.running);
  expect(write(cluster, a)).toBe(2);
  expect(statusAt(a)).toMatchObject({ needed: 2, missing: [{ node: c }] });
  cluster.pass(1_000);
  swap(cluster, a, c);
  expect(write(cluster, c)).toBe(2);
  const keys = [{ table: "stock", key: { id: "<before>" } }];
  expect(cluster.ask(c, { kind: "get", keys, isEventual: false })).toMatchObject({
    items: [{ text: '{"id":"<before>"}' }],
  });
});

test.each(["before", "after"])("an empty server replaces a dead one %s its removal", (when) => {
  const { cluster, simulator, a, b, c } = threeServers();
  simulator.crash(c);
  cluster.servers.delete(c);
  cluster.pass(5_000);
  if (when === "after") {
    cluster.remove(c, a);
    cluster.until("one of two servers votes", () => cluster.hasVoters(1));
  }
  cluster.add();
  cluster.until("the new server votes", () => cluster.hasVoters(3));
  simulator.crash(a);
  expect(write(cluster, b)).toBe(2);
});

test("three servers become one when two leave", () => {
  const { cluster, simulator, a, b, c } = threeServers();
  for (const node of [a, b]) {
    simulator.changeMembership(node, { kind: "leave", planned: undefined }, () => undefined);
    cluster.until("the server has left", () => !simulator.running.includes(node));
    cluster.servers.delete(node);
  }
  expect(write(cluster, c)).toBe(1);
});

test("every server reports the vote of one whose disk fails as missing, until that disk works", () => {
  const { cluster, simulator, a, b, c, statusAt } = threeServers();
  simulator.diskOf(c).failCommits(1_000, "table", false);
  write(cluster, a);
  cluster.pass(8_000);
  for (const node of [a, b, c]) expect(statusAt(node).missing).toEqual([{ node: c, votes: 1 }]);
  simulator.diskOf(c).failCommits(0, "table", false);
  cluster.until("all three vote", () => cluster.hasVoters(3));
});

test("servers that lose their leader one after the other elect a new one without backing off", () => {
  const { cluster, simulator, a, b, c, statusAt } = threeServers();
  // The lower id wins a tie between two pre-candidates.
  const [first, second] = b < c ? [b, c] : [c, b];
  for (const node of [first, second]) {
    simulator.network.cut(a, node);
    simulator.network.disconnect(node, a);
    simulator.noticeCut(node, a, true);
    cluster.pass(150);
    expect(statusAt(first).role).toBe(node === first ? "asking" : "leading");
  }
});

test("an old leader that returns between the pre-vote and the vote does not delay its successor", () => {
  const { cluster, simulator, a, b, c, statusAt } = threeServers();
  for (const node of [b, c]) simulator.network.hold(a, node, "table-message");
  const keys = [{ table: "stock", key: { id: "any" } }];
  simulator.table(b, { kind: "get", keys, isEventual: false }, undefined, () => undefined);
  while (statusAt(b).role !== "standing" && simulator.now < 60_000) simulator.step();
  for (const node of [a, c]) simulator.network.hold(b, node);
  simulator.network.release(a, c);
  cluster.pass(20);
  simulator.network.release(b, c);
  cluster.pass(150);
  expect(statusAt(b).role).toBe("leading");
});
