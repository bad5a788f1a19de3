/** Tests when a node serves reads and starts gets after its cluster has met one that was created separately. */

import { expect, test } from "vitest";
import { partitionOf, positionOf } from "../ring/address.ts";
import { ClusterMerge } from "./cluster-merge.ts";
import type { ForwardedRequest } from "../requests/forwarded-request.ts";
import type { Key, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import { MerkleForest } from "../repair/merkle-forest.ts";
import { StubEnvironment, nodeNamed, viewOf } from "../testing/stub-environment.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";

const [self, mate, stranger] = [nodeNamed(1), nodeNamed(2), nodeNamed(3)];
const key = "carts/ada" as Key;
const partition = partitionOf(positionOf(key), 8);
const get: ForwardedRequest = { kind: "get", key, r: undefined, pr: undefined };

class Fixture {
  readonly env = new StubEnvironment(self, viewOf({ nodes: 3, n: 3, r: 2, w: 2 }));
  readonly exchanges: { peer: NodeId; partitions: readonly Partition[]; serial: number }[] = [];
  readonly resumed: RequestId[] = [];
  readonly expired: RequestId[] = [];
  readonly exchange: Pick<TreeExchange, "start"> = {
    start: (peer, partitions, direction, purpose) => {
      expect([direction, purpose.kind]).toEqual(["pull", "merge"]);
      if (purpose.kind === "merge") this.exchanges.push({ peer, partitions, serial: purpose.serial });
      return true;
    },
  };
  readonly forest = new MerkleForest();
  readonly merge = new ClusterMerge(this.env, this.forest, this.exchange, {
    resume: (request) => this.resumed.push(request),
    expired: (request) => this.expired.push(request),
    changed: () => undefined,
  });

  pass(ms: number): void {
    if (this.env.pass(ms).includes("merge")) this.merge.onTimer();
  }

  /** Every member that was asked confirms that it knows of both sides. */
  tellAll(): void {
    for (const { to, message } of this.env.takeSent())
      if (message.kind === "known-request")
        this.merge.onReply(to, { kind: "known-reply", request: message.request, known: true, unopened: [] });
    this.pass(0);
  }

  compare(): void {
    for (const { peer, serial } of this.exchanges.splice(0)) this.merge.onExchanged(peer, serial, true);
    this.pass(0);
  }
}

test("a node serves reads of a partition after comparing it with the other side, and gets wait only for that", () => {
  const fixture = new Fixture();
  const { merge } = fixture;
  expect(merge.isApart(partition)).toBe(false);
  expect(merge.delays(1, get, undefined, 5_000)).toBe(false);
  merge.begin(new Set([stranger]));
  expect(merge.isApart(partition)).toBe(true);
  expect(merge.delays(2, get, undefined, 5_000)).toBe(true);
  fixture.pass(0);
  fixture.tellAll();
  // Only the other side is compared, because members of the node's own side have nothing that it lacks.
  expect(fixture.exchanges.map(({ peer }) => peer)).toEqual([stranger]);
  expect([merge.isApart(partition), fixture.resumed]).toEqual([true, []]);
  fixture.compare();
  expect([merge.isApart(partition), fixture.resumed, merge.size]).toEqual([false, [2], 0]);
});

test("a get waits for members of its own side that have not heard of the other side", () => {
  const fixture = new Fixture();
  fixture.merge.begin(new Set([stranger]));
  fixture.pass(0);
  for (const { to, message } of fixture.env.takeSent())
    if (message.kind === "known-request")
      fixture.merge.onReply(to, {
        kind: "known-reply",
        request: message.request,
        known: to !== mate,
        unopened: [],
      });
  fixture.pass(0);
  fixture.compare();
  expect(fixture.merge.isApart(partition)).toBe(false);
  expect(fixture.merge.delays(1, get, undefined, 300)).toBe(true);
  fixture.pass(400);
  expect([fixture.resumed, fixture.expired]).toEqual([[], [1]]);
});

test("an unreachable member blocks reads only while a first link may be pending, and again when it returns", () => {
  const fixture = new Fixture();
  const { merge, env } = fixture;
  env.down.add(stranger);
  merge.begin(new Set([stranger]));
  expect(merge.isApart(partition)).toBe(true);
  fixture.pass(3_000);
  expect(merge.isApart(partition)).toBe(false);
  env.down.clear();
  merge.onPeerUp();
  expect(merge.isApart(partition)).toBe(true);
  fixture.pass(100);
  fixture.tellAll();
  fixture.compare();
  expect(merge.isApart(partition)).toBe(false);
});

test("a finished comparison is not invalidated by a later failure while another member is down", () => {
  const fixture = new Fixture();
  fixture.env.down.add(mate);
  fixture.merge.begin(new Set([stranger]));
  fixture.pass(0);
  fixture.tellAll();
  fixture.compare();
  fixture.forest.recount(0, 0, 1);
  expect(fixture.forest.failuresIn(0)).toBe(1);
  expect(fixture.merge.apart()).toEqual([]);
});

test("after a restart a node compares with all reachable members and waits for no others", () => {
  const fixture = new Fixture();
  fixture.env.down.add(mate);
  fixture.merge.restart();
  expect(fixture.merge.isApart(partition)).toBe(true);
  fixture.env.down.add(stranger);
  expect(fixture.merge.isApart(partition)).toBe(false);
});
